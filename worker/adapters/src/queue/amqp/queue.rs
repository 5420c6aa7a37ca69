//! `EventQueue` with RabbitMQ. An event is acknowledged only when the broker has confirmed all that
//! follows from it, so that a crash in between repeats it and loses nothing.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use lapin::message::Delivery;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};
use windlass_model::ids::ClusterName;

use super::deliveries::NextDelivery;
use super::message::{self, Count};
use super::outbox_table::OutboxTable;
use super::session::{acknowledge, requeue};
use super::settings::Settings;
use super::state::{AmqpState, DeliveryLane};
use super::{dead_letters, metrics, reconnect, topology};
use crate::queue::{
    BulkResult, Event, EventQueue, Lane, Lease, Published, QueueEntry, QueueError, QueueFigures,
    QueueState, Selection,
};
use crate::store::Store;

/// A queue at a broker; cheap to clone. `close` it before the program ends: dropping the last clone
/// ends the connections as well, but without closing them properly.
#[derive(Clone)]
pub struct AmqpQueue {
    state: Arc<AmqpState>,
    stop: CancellationToken,
    keeper: Arc<Mutex<Option<JoinHandle<()>>>>,
    _alive: Arc<DropGuard>,
}

impl std::fmt::Debug for AmqpQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AmqpQueue({:?})", self.state.settings)
    }
}

impl AmqpQueue {
    pub(crate) fn is_away(&self) -> bool {
        self.state.session_now().is_none()
    }

    pub(crate) async fn count_dead(&self) -> Option<Vec<u32>> {
        dead_letters::count(self.state.session_now()?).await
    }

    /// Connects in the background, and reconnects for as long as the queue exists. `store` is this
    /// worker's own; `patience` is how long a lease lasts without `extend`.
    pub fn start(settings: Settings, store: Store, patience: Duration) -> Self {
        let state = Arc::new(AmqpState::new(settings, store, patience));
        let stop = CancellationToken::new();
        let keeper = tokio::spawn(reconnect::keep_connected(Arc::clone(&state), stop.clone()));
        Self {
            state,
            _alive: Arc::new(stop.clone().drop_guard()),
            stop,
            keeper: Arc::new(Mutex::new(Some(keeper))),
        }
    }

    /// Puts an event into the outbox of a worker's database; that worker sends it, now or when it
    /// runs again.
    pub async fn store_in_outbox(store: Store, event: &Event) -> Result<Published, QueueError> {
        OutboxTable::new(store).enter(event).await
    }

    /// Closes the connections; the broker gives unacknowledged events to another worker.
    pub async fn close(&self) {
        self.stop.cancel();
        let keeper = self.keeper.lock().take();
        if let Some(keeper) = keeper {
            // The task ends by itself, and a panic in it has been reported.
            let _ = keeper.await;
        }
    }

    /// Whether there is a session with the broker.
    pub fn is_connected(&self) -> bool {
        self.state.session_now().is_some()
    }

    /// Publishes the message, waits for the confirm, and only then acknowledges the event.
    async fn publish_and_ack(
        &self,
        lease: Lease,
        exchange: &str,
        message: impl FnOnce(&Delivery) -> (String, message::Outgoing),
    ) -> Result<(), QueueError> {
        let delivery = self.state.leased(&lease)?;
        let session = self.state.session().await?;
        let (key, message) = message(&delivery);
        session
            .publish(exchange, &key, message)
            .await
            .map_err(backend)?;
        self.release(&lease).await
    }

    async fn wait_at(&self, place: &DeliveryLane, wanted: impl Fn(&Event) -> bool) -> Lease {
        loop {
            // Registered before reading the buffer, so that an event delivered in between is not
            // missed.
            let delivered = self.state.delivered.notified();
            tokio::pin!(delivered);
            delivered.as_mut().enable();
            let patience = self.state.patience;
            let next = self
                .state
                .with_buffer(place, |buffer| buffer.lease_next(patience, &wanted));
            match next {
                NextDelivery::Event(lease) => return lease,
                NextDelivery::Expired(Some(delivery)) => {
                    // If the connection is lost too, the broker has requeued it already.
                    requeue(&delivery).await;
                }
                NextDelivery::Expired(None) => {}
                NextDelivery::Nothing { until: None } => delivered.await,
                NextDelivery::Nothing { until: Some(until) } => {
                    let wait = until.saturating_duration_since(Instant::now());
                    // After either, read the buffer again.
                    let _ = tokio::time::timeout(wait, delivered).await;
                }
            }
        }
    }

    async fn release(&self, lease: &Lease) -> Result<(), QueueError> {
        let delivery = self.state.release(lease);
        match delivery {
            Some(delivery) if acknowledge(&delivery).await => Ok(()),
            _ => Err(QueueError::Lost(lease.event.id.clone())),
        }
    }
}

impl EventQueue for AmqpQueue {
    async fn publish(&self, event: &Event) -> Result<Published, QueueError> {
        let published = self.state.outbox.enter(event).await?;
        self.state.entered.notify_waiters();
        Ok(published)
    }

    async fn next(&self, cluster: &ClusterName) -> Result<Lease, QueueError> {
        self.state.subscribe(cluster, Lane::Cluster);
        let place = DeliveryLane::Cluster(cluster.clone());
        Ok(self.wait_at(&place, |_| true).await)
    }

    async fn next_shared(&self, clusters: &[ClusterName]) -> Result<Lease, QueueError> {
        for cluster in clusters {
            self.state.subscribe(cluster, Lane::Shared);
        }
        let wanted = |event: &Event| clusters.contains(&event.subject);
        Ok(self.wait_at(&DeliveryLane::Shared, wanted).await)
    }

    /// The cluster's active worker is given events ahead of their handling.
    async fn wait_for_event(&self, _: &ClusterName) {
        self.state.delivered.notified().await;
    }

    fn lease_duration(&self) -> Duration {
        self.state.patience
    }

    async fn extend(&self, lease: &Lease) -> Result<(), QueueError> {
        if self.state.extend(lease) {
            Ok(())
        } else {
            Err(QueueError::Lost(lease.event.id.clone()))
        }
    }

    async fn ack(&self, lease: Lease, then: &[Event]) -> Result<(), QueueError> {
        self.state.leased(&lease)?;
        if !then.is_empty() {
            let session = self.state.session().await?;
            for event in then {
                session.ensure(&event.subject).await.map_err(backend)?;
                let outgoing = message::outgoing(event).map_err(QueueError::Backend)?;
                let key = topology::key(event);
                self.state.expect(event);
                let published = session.publish(topology::EVENTS, &key, outgoing);
                published.await.map_err(backend)?;
            }
        }
        self.state.outbox.acknowledged(&lease.event, then).await?;
        self.release(&lease).await
    }

    async fn retry(&self, lease: Lease, delay: Duration, why: &str) -> Result<(), QueueError> {
        let (exchange, delay) = topology::delay_for(delay);
        let (event, count) = (lease.event.clone(), count(&lease));
        self.publish_and_ack(lease, &exchange, |delivery| {
            (topology::key(&event), message::again(delivery, count, why))
        })
        .await?;
        self.state
            .outbox
            .delayed(&event, count.tried, delay, why)
            .await
    }

    async fn dead_letter(&self, lease: Lease, why: &str) -> Result<(), QueueError> {
        let (event, count) = (lease.event.clone(), count(&lease));
        self.publish_and_ack(lease, topology::DEAD, |delivery| {
            (topology::key(&event), message::again(delivery, count, why))
        })
        .await?;
        self.state.outbox.released(&event).await
    }

    /// The outbox accepts events even while the broker is unreachable.
    async fn ready(&self) -> Result<(), QueueError> {
        self.state.outbox.list(1).await.map(drop)
    }

    async fn figures(&self) -> QueueFigures {
        metrics::queue_figures(&self.state).await
    }

    async fn list(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        let mut all = self.dead_letters(limit).await?;
        let mut known: BTreeSet<String> = all.iter().map(|queued| queued.id().to_owned()).collect();
        let here = self.state.here();
        let others = self.state.outbox.list(limit).await?;
        for queued in here.into_iter().chain(others) {
            if known.insert(queued.id().to_owned()) {
                all.push(queued);
            }
        }
        all.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
        Ok(all)
    }

    async fn show(&self, id: &str) -> Result<Option<QueueEntry>, QueueError> {
        if let Some(here) = self
            .state
            .here()
            .into_iter()
            .find(|queued| queued.id() == id)
        {
            return Ok(Some(here));
        }
        let found = self.state.outbox.find(id).await?;
        if let Some(queued) = &found
            && queued.state != QueueState::Sent
        {
            return Ok(found);
        }
        let session = self.state.session().await?;
        let dead = dead_letters::find(session, id.to_owned()).await?;
        Ok(dead.or(found))
    }

    async fn dead_letters(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        dead_letters::list(self.state.session().await?, limit).await
    }

    async fn replay(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        dead_letters::replay(self.state.session().await?, which.clone()).await
    }

    async fn discard(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        dead_letters::discard(self.state.session().await?, which.clone()).await
    }
}

/// The attempts so far, this one included.
fn count(lease: &Lease) -> Count {
    Count {
        tried: lease.attempt,
        broke: lease.breaks,
    }
}

fn backend(error: impl std::fmt::Display) -> QueueError {
    QueueError::Backend(error.to_string())
}
