//! Schedules one cluster's orders as events. An event says that a certificate may be due, and the
//! worker that leases it checks and orders. With a broker that may be any worker: it holds the
//! order lock meanwhile and shares all that it stores, so that no two workers order the same.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use uuid::Uuid;
use windlass_adapters::queue::consumer::{Disposition, Handler};
use windlass_adapters::queue::{
    CertificateDue, Event, EventKind, EventQueue as _, QueueBackend, RollEnded,
};
use windlass_adapters::store::Store;
use windlass_model::ids::ClusterName;

use super::renewer::Renewer;
use crate::acme::{PublishIssued, RenewalRequest};
use crate::periodic::PeriodicTask;
use crate::roll::live_status::LiveStatus;

/// The longest wait: clocks jump, and operators change files.
const LONGEST: SignedDuration = SignedDuration::from_hours(1);
/// The same with several workers: the one that knows the next date may have died.
const LONGEST_SHARED: SignedDuration = SignedDuration::from_mins(5);
const SHORTEST: SignedDuration = SignedDuration::from_secs(1);
/// How long a worker that starts waits for its first deploy to end.
const FIRST: Duration = Duration::from_secs(60);

/// Publishes that a certificate may be due: after each roll, and when the time has come. Several
/// workers may publish the same; that does no harm.
pub(crate) struct RenewalScheduler {
    pub(crate) cluster: ClusterName,
    pub(crate) queue: QueueBackend,
    pub(crate) store: Store,
    pub(crate) live: LiveStatus,
    /// Notified when a roll has ended: it may have added a missing route.
    pub(crate) rolled: Arc<Notify>,
    /// When a certificate is due next, from this worker's last check.
    pub(crate) next: watch::Receiver<Timestamp>,
    pub(crate) shared: bool,
}

struct RenewalTask {
    scheduler: RenewalScheduler,
    due: Instant,
    has_rolled: bool,
    has_published: bool,
}

impl PeriodicTask for RenewalTask {
    const NAME: &'static str = "renewals";
    const FINISHES_PASS: bool = true;

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        if !self.has_rolled && self.scheduler.is_in_first_roll().await {
            return Ok(FIRST);
        }
        if self.has_rolled || Instant::now() >= self.due {
            self.scheduler.next.mark_unchanged();
            let published = self.scheduler.publish_due(self.has_rolled).await;
            published.context("cannot queue the certificate check")?;
            (self.has_rolled, self.has_published) = (false, true);
            self.due = Instant::now() + self.scheduler.longest().unsigned_abs();
        }
        Ok(self.due - Instant::now())
    }

    async fn woken(&mut self) {
        let scheduler = &mut self.scheduler;
        tokio::select! {
            () = scheduler.rolled.notified() => self.has_rolled = true,
            Ok(()) = scheduler.next.changed(), if self.has_published => {
                let next = scheduler.next.borrow_and_update().duration_since(Timestamp::now());
                self.due = Instant::now() + next.clamp(SHORTEST, scheduler.longest()).unsigned_abs();
            }
        }
    }
}

impl RenewalScheduler {
    pub(crate) fn into_task(self) -> impl PeriodicTask {
        RenewalTask {
            scheduler: self,
            // The deploy comes first: it restores certificates from the nodes, which then need no
            // order.
            due: Instant::now() + FIRST,
            has_rolled: false,
            has_published: false,
        }
    }

    /// That roll sets up the proxies and name servers. An earlier order fails, and raises an alert.
    async fn is_in_first_roll(&self) -> bool {
        if self.live.trace(&self.cluster).is_none() {
            return false;
        }
        let record = self.store.cluster(&self.cluster).await;
        record.is_ok_and(|record| record.rolled.is_none())
    }

    async fn publish_due(&self, rolled: bool) -> anyhow::Result<()> {
        let mut due = CertificateDue::default();
        if rolled {
            let record = self.store.cluster(&self.cluster).await?;
            due.rolled = Some(RollEnded {
                commit: record.rolled.or(record.seen),
                at: Timestamp::now(),
            });
        }
        let id = Uuid::new_v4().to_string();
        let event = Event::new(EventKind::Order, "/timer", &self.cluster, id).with(json!(due));
        self.queue.publish(&event).await?;
        Ok(())
    }

    fn longest(&self) -> SignedDuration {
        if self.shared { LONGEST_SHARED } else { LONGEST }
    }
}

/// Checks which certificates are due, and orders them.
pub(crate) struct RenewalHandler<A> {
    pub(crate) renewer: Renewer<A>,
    pub(crate) next: watch::Sender<Timestamp>,
    /// When the last roll ended.
    pub(crate) rolled: Mutex<Option<Timestamp>>,
}

impl<A: PublishIssued + 'static> Handler for RenewalHandler<A> {
    async fn handle(&self, event: Event) -> Disposition {
        match self.renew_if_locked(&event).await {
            Ok(Some(next)) => {
                self.next.send_replace(next);
                Disposition::Ack
            }
            Ok(None) => {
                let why = "another worker holds the order lock";
                tracing::info!(cluster = %event.subject, why, "certificate check deferred");
                Disposition::Retry(why.to_owned())
            }
            Err(error) => {
                let why = format!("{error:#}");
                tracing::warn!(cluster = %event.subject, error = why, "certificate check failed; retrying");
                Disposition::Retry(why)
            }
        }
    }
}

impl<A: PublishIssued> RenewalHandler<A> {
    /// When to check again. `None`: another worker holds the order lock.
    async fn renew_if_locked(&self, event: &Event) -> anyhow::Result<Option<Timestamp>> {
        let Some(lock) = self.renewer.order_runner.journal.lock().await? else {
            return Ok(None);
        };
        let served = self.renew_due(event).await;
        lock.release().await;
        served.map(Some)
    }

    async fn renew_due(&self, event: &Event) -> anyhow::Result<Timestamp> {
        let data = event.data.clone().unwrap_or_default();
        let due: CertificateDue = serde_json::from_value(data).unwrap_or_default();
        let journal = &self.renewer.order_runner.journal;
        journal.seal().await?;
        if let Some(name) = &due.certificate {
            let asked = if due.force {
                RenewalRequest::AtOnce
            } else {
                RenewalRequest::Yes
            };
            journal.ask_by(name, asked, &event.id).await?;
        }
        if let Some(rolled) = &due.rolled {
            let mut last = self.rolled.lock();
            *last = (*last).max(Some(rolled.at));
        }
        if let Some(RollEnded {
            commit: Some(commit),
            at,
        }) = &due.rolled
            && journal.is_common()
        {
            journal.roll_ended(commit, *at).await?;
        }
        let rolled = *self.rolled.lock();
        self.renewer.round(rolled).await
    }
}
