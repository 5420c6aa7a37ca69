//! The queue backend that `worker.yaml` names. An enum, because `EventQueue` has async functions
//! and cannot be a trait object.

use std::time::Duration;

use windlass_model::ids::ClusterName;

#[cfg(feature = "rabbitmq")]
use super::amqp::AmqpQueue;
use super::embedded::EmbeddedQueue;
use super::{
    BulkResult, Event, EventQueue, Lease, Published, QueueEntry, QueueError, QueueFigures,
    Selection,
};
use crate::store::Store;

#[derive(Debug, Clone)]
pub enum QueueBackend {
    Embedded(EmbeddedQueue),
    #[cfg(feature = "rabbitmq")]
    Amqp(AmqpQueue),
}

impl QueueBackend {
    /// `patience`: how long a lease lasts without `extend`.
    pub fn embedded(store: Store, patience: Duration) -> Self {
        Self::Embedded(EmbeddedQueue::new(store, patience))
    }

    /// Whether several workers share the queue: another one may lease the next event.
    pub fn is_shared(&self) -> bool {
        !matches!(self, Self::Embedded(_))
    }

    /// Closes the connections; call it before the program ends.
    pub async fn close(&self) {
        match self {
            Self::Embedded(_) => {}
            #[cfg(feature = "rabbitmq")]
            Self::Amqp(queue) => queue.close().await,
        }
    }

    /// Whether there is a broker, and no session with it.
    pub fn is_away(&self) -> bool {
        match self {
            Self::Embedded(_) => false,
            #[cfg(feature = "rabbitmq")]
            Self::Amqp(queue) => queue.is_away(),
        }
    }

    /// How many dead letters each of the broker's queues has, without reading one.
    pub async fn dead_at_the_broker(&self) -> Option<Vec<u32>> {
        match self {
            Self::Embedded(_) => None,
            #[cfg(feature = "rabbitmq")]
            Self::Amqp(queue) => queue.count_dead().await,
        }
    }
}

macro_rules! either {
    ($backend:expr, $queue:ident => $call:expr) => {
        match $backend {
            Self::Embedded($queue) => $call,
            #[cfg(feature = "rabbitmq")]
            Self::Amqp($queue) => $call,
        }
    };
}

impl EventQueue for QueueBackend {
    async fn publish(&self, event: &Event) -> Result<Published, QueueError> {
        either!(self, queue => queue.publish(event).await)
    }

    async fn next(&self, cluster: &ClusterName) -> Result<Lease, QueueError> {
        either!(self, queue => queue.next(cluster).await)
    }

    async fn next_shared(&self, clusters: &[ClusterName]) -> Result<Lease, QueueError> {
        either!(self, queue => queue.next_shared(clusters).await)
    }

    async fn wait_for_event(&self, cluster: &ClusterName) {
        either!(self, queue => queue.wait_for_event(cluster).await)
    }

    fn lease_duration(&self) -> Duration {
        either!(self, queue => queue.lease_duration())
    }

    async fn extend(&self, lease: &Lease) -> Result<(), QueueError> {
        either!(self, queue => queue.extend(lease).await)
    }

    async fn ack(&self, lease: Lease, then: &[Event]) -> Result<(), QueueError> {
        either!(self, queue => queue.ack(lease, then).await)
    }

    async fn retry(&self, lease: Lease, delay: Duration, why: &str) -> Result<(), QueueError> {
        either!(self, queue => queue.retry(lease, delay, why).await)
    }

    async fn dead_letter(&self, lease: Lease, why: &str) -> Result<(), QueueError> {
        either!(self, queue => queue.dead_letter(lease, why).await)
    }

    async fn ready(&self) -> Result<(), QueueError> {
        either!(self, queue => queue.ready().await)
    }

    async fn figures(&self) -> QueueFigures {
        either!(self, queue => queue.figures().await)
    }

    async fn list(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        either!(self, queue => queue.list(limit).await)
    }

    async fn show(&self, id: &str) -> Result<Option<QueueEntry>, QueueError> {
        either!(self, queue => queue.show(id).await)
    }

    async fn dead_letters(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        either!(self, queue => queue.dead_letters(limit).await)
    }

    async fn replay(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        either!(self, queue => queue.replay(which).await)
    }

    async fn discard(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        either!(self, queue => queue.discard(which).await)
    }
}
