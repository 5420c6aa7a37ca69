//! What the queue's callers and the tasks of its connection share: the session, the deliveries and
//! the subscribed clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use lapin::message::Delivery;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use windlass_model::ids::ClusterName;

use super::deliveries::{DeliveryBuffer, Tries};
use super::message;
use super::outbox_table::OutboxTable;
use super::session::BrokerSession;
use super::settings::Settings;
use crate::queue::{Content, Event, Lane, Lease, QueueEntry, QueueError, QueueState};
use crate::store::Store;

/// How long a call waits for a session before it fails.
const CONNECTED: Duration = Duration::from_secs(5);

/// Which buffer a delivery belongs in: each cluster's own lane has one, and the shared lane has one
/// for all clusters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DeliveryLane {
    Cluster(ClusterName),
    Shared,
}

impl DeliveryLane {
    fn of(event: &Event) -> Self {
        match event.kind.lane() {
            Lane::Cluster => Self::Cluster(event.subject.clone()),
            Lane::Shared => Self::Shared,
        }
    }
}

/// What the last scan of a queue of dead letters found.
#[derive(Debug)]
pub(super) struct DeadLetterScan {
    pub(super) count: u64,
    pub(super) oldest: Option<Timestamp>,
    pub(super) at: Instant,
}

pub(super) struct AmqpState {
    pub(super) settings: Settings,
    pub(super) outbox: OutboxTable,
    pub(super) store: Store,
    pub(super) patience: Duration,
    shelves: Mutex<BTreeMap<DeliveryLane, DeliveryBuffer<Arc<Delivery>>>>,
    pub(super) delivered: Notify,
    subscribed: Mutex<BTreeSet<(ClusterName, Lane)>>,
    pub(super) wanted_more: Notify,
    pub(super) entered: Notify,
    /// For metrics: the last scan of each queue of dead letters.
    pub(super) dead_letter_scans: Mutex<BTreeMap<String, DeadLetterScan>>,
    session: watch::Sender<Option<Arc<BrokerSession>>>,
    trouble: Mutex<String>,
}

impl AmqpState {
    pub(super) fn new(settings: Settings, store: Store, patience: Duration) -> Self {
        Self {
            settings,
            outbox: OutboxTable::new(store.clone()),
            store,
            patience,
            shelves: Mutex::default(),
            delivered: Notify::new(),
            subscribed: Mutex::default(),
            wanted_more: Notify::new(),
            entered: Notify::new(),
            dead_letter_scans: Mutex::default(),
            session: watch::Sender::new(None),
            trouble: Mutex::new("not connected yet".to_owned()),
        }
    }

    pub(super) fn session_now(&self) -> Option<Arc<BrokerSession>> {
        self.session.borrow().clone()
    }

    pub(super) fn connected(&self, session: &Arc<BrokerSession>) {
        let mut trouble = self.trouble.lock();
        trouble.clear();
        tracing::info!(broker = self.settings.address(), "connected to the broker");
        drop(trouble);
        self.session.send_replace(Some(Arc::clone(session)));
    }

    /// `None`: the worker stops.
    pub(super) fn disconnected(&self, why: Option<&str>) {
        why.unwrap_or("the worker stops")
            .clone_into(&mut self.trouble.lock());
        self.session.send_replace(None);
        for buffer in self.shelves.lock().values_mut() {
            buffer.disconnect();
        }
        if let Some(why) = why {
            let broker = self.settings.address();
            tracing::warn!(broker, why, "disconnected from the broker");
        }
    }

    /// Logs each failure once, however often it repeats.
    pub(super) fn log_failure(&self, why: &str) {
        let mut trouble = self.trouble.lock();
        if *trouble != why {
            why.clone_into(&mut trouble);
            tracing::error!(
                broker = self.settings.address(),
                why,
                "cannot use the broker; retrying"
            );
        }
    }

    /// The session, or the error that prevents one.
    pub(super) async fn session(&self) -> Result<Arc<BrokerSession>, QueueError> {
        let mut session = self.session.subscribe();
        let waiting = session.wait_for(Option::is_some);
        if let Ok(Ok(session)) = tokio::time::timeout(CONNECTED, waiting).await
            && let Some(session) = session.as_ref()
        {
            return Ok(Arc::clone(session));
        }
        let trouble = self.trouble.lock().clone();
        let broker = self.settings.address();
        Err(QueueError::Backend(format!(
            "cannot use the broker {broker}: {trouble}"
        )))
    }

    pub(super) fn subscribe(&self, cluster: &ClusterName, lane: Lane) {
        if self.subscribed.lock().insert((cluster.clone(), lane)) {
            self.wanted_more.notify_waiters();
        }
    }

    pub(super) fn subscriptions(&self) -> BTreeSet<(ClusterName, Lane)> {
        self.subscribed.lock().clone()
    }

    pub(super) fn expect(&self, event: &Event) {
        self.with_buffer(&DeliveryLane::of(event), |buffer| buffer.expect(event));
    }

    pub(super) fn put(&self, event: Event, delivery: Delivery) -> Option<Arc<Delivery>> {
        let same = self.with_buffer(&DeliveryLane::of(&event), |buffer| {
            let tries = Tries {
                attempt: message::attempt(&delivery),
                breaks: message::count(&delivery).broke,
            };
            buffer.put(event, tries, Arc::new(delivery))
        });
        self.delivered.notify_waiters();
        same
    }

    /// Deliveries older than `age` that a copy can renew: only those of queues with one active
    /// consumer, because the copy must come back to this worker.
    pub(super) fn aged(&self, age: Duration) -> Vec<(Event, Arc<Delivery>)> {
        let mut buffers = self.shelves.lock();
        let own = buffers
            .iter_mut()
            .filter(|(place, _)| **place != DeliveryLane::Shared);
        own.flat_map(|(_, buffer)| buffer.aged(age)).collect()
    }

    /// Removes shared events that no handler has started for `age`: any worker may have them.
    pub(super) fn left_over(&self, age: Duration) -> Vec<Arc<Delivery>> {
        self.with_buffer(&DeliveryLane::Shared, |buffer| buffer.left_over(age))
    }

    pub(super) fn extend(&self, lease: &Lease) -> bool {
        let place = DeliveryLane::of(&lease.event);
        self.with_buffer(&place, |buffer| buffer.extend(&lease.token, self.patience))
    }

    /// The delivery of a lease. A lease without one is released, so that the next event can be
    /// leased.
    pub(super) fn leased(&self, lease: &Lease) -> Result<Arc<Delivery>, QueueError> {
        let held = self.with_buffer(&DeliveryLane::of(&lease.event), |buffer| {
            let held = buffer.leased(&lease.token);
            if held.is_none() {
                buffer.release(&lease.token);
            }
            held
        });
        held.ok_or_else(|| QueueError::Lost(lease.event.id.clone()))
    }

    pub(super) fn release(&self, lease: &Lease) -> Option<Arc<Delivery>> {
        let released = self.with_buffer(&DeliveryLane::of(&lease.event), |buffer| {
            buffer.release(&lease.token)
        });
        self.delivered.notify_waiters();
        released
    }

    pub(super) fn with_buffer<T>(
        &self,
        place: &DeliveryLane,
        work: impl FnOnce(&mut DeliveryBuffer<Arc<Delivery>>) -> T,
    ) -> T {
        work(self.shelves.lock().entry(place.clone()).or_default())
    }

    /// The events that were delivered to this worker.
    pub(super) fn here(&self) -> Vec<QueueEntry> {
        let buffers = self.shelves.lock();
        let events = buffers.values().flat_map(DeliveryBuffer::events);
        events
            .map(|(event, attempts, held)| QueueEntry {
                event: Content::Event(event.clone()),
                state: if held {
                    QueueState::Leased
                } else {
                    QueueState::Ready
                },
                attempts,
                due: Timestamp::now(),
                why: String::new(),
            })
            .collect()
    }
}
