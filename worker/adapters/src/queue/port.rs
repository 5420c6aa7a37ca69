//! The port that both backends of the queue implement, the embedded one and the message broker, so
//! that no caller depends on the one that `worker.yaml` names.

use std::collections::BTreeMap;
use std::future::Future;
use std::time::Duration;

use jiff::Timestamp;
use windlass_model::backoff;
use windlass_model::ids::ClusterName;

use super::{BulkResult, Event, QueueEntry, Selection};

#[derive(Debug, thiserror::Error)]
pub enum QueueError {
    /// The backend is unreachable or failed; the caller retries.
    #[error("the queue failed: {0}")]
    Backend(String),
    /// The lease has expired or the broker was away, and another worker may have the event.
    #[error("the lease of event {0} is lost")]
    Lost(String),
    #[error("there is no event {0} among the dead letters")]
    Unknown(String),
}

/// A leased event. The queue delivers it again if the lease expires before the handler is done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    pub event: Event,
    /// 1 at the first delivery.
    pub attempt: u32,
    /// Failed attempts so far. A deferred attempt does not count.
    pub breaks: u32,
    /// Identifies this delivery at the backend.
    pub token: String,
}

impl Lease {
    /// Counts a failed attempt; `retry` and `dead_letter` store the count with the event.
    pub fn broken(mut self) -> Self {
        self.breaks = self.breaks.saturating_add(1);
        self
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Published {
    New,
    /// An event with this id is known already.
    Duplicate,
}

/// The figures of all queues, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QueueFigures {
    /// Whether there is a session with the broker; `None` where there is no broker.
    pub connected: Option<bool>,
    pub queues: BTreeMap<String, Figures>,
}

/// The figures of one queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Figures {
    /// Events that no worker has; `None`: the broker did not say.
    pub ready: Option<u64>,
    /// Events that were delivered to this worker and are not done.
    pub held: u64,
    /// When the oldest event that this worker can see was published.
    pub oldest: Option<Timestamp>,
    /// Retries of the events that this worker's database still has.
    pub retries: u64,
}

impl Figures {
    pub(super) fn record(&mut self, published: Timestamp) {
        let oldest = self.oldest.get_or_insert(published);
        *oldest = (*oldest).min(published);
    }
}

/// The longest wait before another attempt.
const MAX_DELAY: Duration = Duration::from_secs(300);

/// How long to wait after the given attempt failed: 5 s, doubling, at most five minutes.
pub(crate) fn delay_after(attempt: u32) -> Duration {
    backoff::doubled(Duration::from_secs(5), attempt.saturating_sub(1), MAX_DELAY)
}

pub trait EventQueue: Send + Sync {
    /// Returns when the event is durable.
    fn publish(&self, event: &Event) -> impl Future<Output = Result<Published, QueueError>> + Send;

    /// Waits for an event of this cluster's own lane and leases it. Until that lease ends, no other
    /// event of the lane is leased. An event that waits for a retry does not block those behind it.
    /// A roll's next turn comes first, then the oldest event.
    fn next(&self, cluster: &ClusterName)
    -> impl Future<Output = Result<Lease, QueueError>> + Send;

    /// Waits for an event of the shared lane of one of these clusters and leases it. Any number may
    /// be leased at once, here and at other workers; of a kind that `is_serial`, only one for each
    /// cluster. The oldest comes first.
    fn next_shared(
        &self,
        clusters: &[ClusterName],
    ) -> impl Future<Output = Result<Lease, QueueError>> + Send;

    /// Waits until an event may have arrived in this cluster's own lane, leased or not. It may
    /// return too often, and may miss what arrives between two calls.
    fn wait_for_event(&self, cluster: &ClusterName) -> impl Future<Output = ()> + Send;

    /// How long a lease lasts without `extend`.
    fn lease_duration(&self) -> Duration;

    /// Extends the lease by another `lease_duration`.
    fn extend(&self, lease: &Lease) -> impl Future<Output = Result<(), QueueError>> + Send;

    /// Ends the event for good. `then` is what follows from it: durable before the event is
    /// forgotten, so that a crash in between repeats the event and never loses what comes next.
    fn ack(
        &self,
        lease: Lease,
        then: &[Event],
    ) -> impl Future<Output = Result<(), QueueError>> + Send;

    /// Delivers the event again after `delay`, with the lease's count of failures.
    fn retry(
        &self,
        lease: Lease,
        delay: Duration,
        why: &str,
    ) -> impl Future<Output = Result<(), QueueError>> + Send;

    /// Moves the event to the dead letters, where it waits for the operator.
    fn dead_letter(
        &self,
        lease: Lease,
        why: &str,
    ) -> impl Future<Output = Result<(), QueueError>> + Send;

    /// Whether events can be published; readiness probes call it often.
    fn ready(&self) -> impl Future<Output = Result<(), QueueError>> + Send;

    /// For metrics.
    fn figures(&self) -> impl Future<Output = QueueFigures> + Send;

    /// Dead letters first, then other events that are not done, then the latest that are; newest
    /// first.
    fn list(&self, limit: u32) -> impl Future<Output = Result<Vec<QueueEntry>, QueueError>> + Send;

    fn show(&self, id: &str)
    -> impl Future<Output = Result<Option<QueueEntry>, QueueError>> + Send;

    /// The dead letters, at most `limit` of each kind.
    fn dead_letters(
        &self,
        limit: u32,
    ) -> impl Future<Output = Result<Vec<QueueEntry>, QueueError>> + Send;

    /// Delivers dead letters again, with attempts and failures counted from zero. If one of the
    /// named events is missing, none is touched.
    fn replay(
        &self,
        which: &Selection,
    ) -> impl Future<Output = Result<BulkResult, QueueError>> + Send;

    /// Discards dead letters. If one of the named events is missing, none is touched.
    fn discard(
        &self,
        which: &Selection,
    ) -> impl Future<Output = Result<BulkResult, QueueError>> + Send;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_to_a_limit() {
        let seconds: Vec<u64> = (0..12).map(|n| delay_after(n).as_secs()).collect();
        assert_eq!(
            seconds,
            [5, 5, 10, 20, 40, 80, 160, 300, 300, 300, 300, 300]
        );
        assert_eq!(delay_after(u32::MAX).as_secs(), 300);
    }
}
