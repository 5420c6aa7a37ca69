//! Lets one of a cluster's workers send what all of them find. A worker claims a notification at the
//! broker, and confirms it once it is delivered. The others keep their copies until then, and take
//! over an unconfirmed claim. If the broker stays unreachable, each sends: twice is better than never.
//!
//! A claim also holds its open alert, so that another worker resolves it if the sender vanishes.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_adapters::ports::SharedStore;

use super::changes::{AnnouncedAlert, AnnouncedState, Announcement, DAY};
use super::failover::FAILOVER;
use super::notification::NotificationChange::{Opened, Resolved, StillOpen};
use super::notification::{Notification, NotificationChange};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than a replicated report is announced.
const KEPT: SignedDuration = SignedDuration::from_hours(DAY.as_hours() + 1);
/// Longer than a failover of the broker delays a confirmation.
const TAKEOVER: SignedDuration = SignedDuration::from_mins(3);
/// Between two readings of the claims while nothing is sent; several fit into `TAKEOVER`.
pub(super) const REVIEW: SignedDuration = SignedDuration::from_mins(1);
/// So soon after an opening, `StillOpen` is no reminder, but another worker's view of that opening.
const SAME_NEWS: SignedDuration = SignedDuration::from_hours(1);

/// The latest claim for each subject.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NotificationClaims(BTreeMap<String, Claim>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Claim {
    worker: String,
    change: NotificationChange,
    urgent: bool,
    time: Timestamp,
    /// When the worker found the change. A stored claim may lack it.
    found: Option<Timestamp>,
    /// The notification's id, until the worker confirms its delivery.
    undelivered: Option<String>,
    /// The alert, until its end is delivered.
    #[serde(default)]
    open: Option<WatchedAlert>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct WatchedAlert {
    alert: AnnouncedAlert,
    /// When a worker last confirmed that it will announce the end.
    renewed: Timestamp,
    /// When any worker last reached the claims.
    seen: Timestamp,
}

impl Claim {
    /// Whether `new` adds nothing. Workers check at different moments, so their views differ.
    fn covers(&self, new: &Notification) -> bool {
        let is_as_urgent = self.urgent || !new.urgent;
        self.found.is_some_and(|found| found > new.time)
            || match (self.change, new.change) {
                (Opened | StillOpen, Opened) | (StillOpen, StillOpen) => is_as_urgent,
                (Opened, StillOpen) => {
                    is_as_urgent && new.time.duration_since(self.time) < SAME_NEWS
                }
                (last, new) => last == new,
            }
    }
}

/// What one worker still has to settle at the broker.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ClaimBacklog {
    waiting: Vec<Announcement>,
    has_unconfirmed: bool,
    failing_since: Option<Timestamp>,
    /// When subjects were last sent without a claim, which outdates their earlier claims.
    unclaimed: BTreeMap<String, Timestamp>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct ClaimingWorker<'a> {
    pub(super) name: &'a str,
    /// Whether a target has received all that this worker claimed so far.
    pub(super) has_delivered: bool,
    pub(super) now: Timestamp,
}

impl ClaimBacklog {
    pub(super) fn add(&mut self, found: Vec<Announcement>, now: Timestamp) {
        self.waiting
            .retain(|own| now.duration_since(own.notification.time) < DAY);
        self.waiting.extend(found);
    }

    pub(super) fn needs_broker(&self, has_delivered: bool) -> bool {
        !self.waiting.is_empty() || (self.has_unconfirmed && has_delivered)
    }

    /// Returns what this worker sends. Its own claims do not count against it: it may have crashed
    /// before it stored the notification.
    pub(super) fn settle(
        &mut self,
        claims: &mut NotificationClaims,
        worker: ClaimingWorker<'_>,
    ) -> Vec<Announcement> {
        let (before, now) = (std::mem::take(self), worker.now);
        claims.0.retain(|key, claim| {
            if worker.has_delivered && claim.worker == worker.name {
                claim.undelivered = None;
            }
            now.duration_since(claim.time) < KEPT
                && before
                    .unclaimed
                    .get(key)
                    .is_none_or(|sent| *sent <= claim.time)
        });
        let mut own = Vec::new();
        for mut next in before.waiting {
            let last = claims
                .0
                .get(&next.key)
                .filter(|last| last.worker != worker.name);
            let is_under_way = last.is_some_and(|last| {
                last.undelivered.is_some() && now.duration_since(last.time).abs() < TAKEOVER
            });
            if is_under_way {
                self.waiting.push(next);
                continue;
            }
            let new = &mut next.notification;
            match last {
                Some(last) if last.covers(new) => match &last.undelivered {
                    None => continue,
                    // It may have arrived, and a receiver can ignore a repeated id.
                    Some(id) if last.change == new.change => new.id.clone_from(id),
                    Some(_) => {}
                },
                Some(last) if last.change == Opened && new.change == Opened => {
                    new.change = StillOpen
                }
                _ => {}
            }
            claims.insert(&next, worker);
            own.push(next);
        }
        self.has_unconfirmed = !own.is_empty() || (before.has_unconfirmed && !worker.has_delivered);
        own
    }

    /// Returns what this worker sends although it cannot claim: nothing during a failover.
    pub(super) fn without_broker(
        &mut self,
        broker_away: Option<Timestamp>,
        now: Timestamp,
    ) -> Vec<Announcement> {
        let failing = *self.failing_since.get_or_insert(now);
        let since = broker_away.map_or(failing, |away| away.min(failing));
        if now.duration_since(since).abs() < FAILOVER {
            return Vec::new();
        }
        self.take_unclaimed(now)
    }

    pub(super) fn take_unclaimed(&mut self, now: Timestamp) -> Vec<Announcement> {
        self.unclaimed
            .extend(self.waiting.iter().map(|own| (own.key.clone(), now)));
        // The next failure may be another failover.
        self.failing_since = None;
        self.has_unconfirmed = false;
        std::mem::take(&mut self.waiting)
    }

    /// Runs `settle` and `review` on a record at the broker. An error changes nothing here.
    pub(super) async fn settle_at(
        &mut self,
        shared: &dyn SharedStore,
        record: &str,
        announced: &mut AnnouncedState,
        worker: ClaimingWorker<'_>,
    ) -> Result<Vec<Announcement>, String> {
        let (mut backlog, mut reviewed) = (self.clone(), announced.clone());
        let claiming = async {
            let opened = shared.open().await?;
            let mut locked = opened.ok_or("another worker does not release the claims")?;
            let stored = locked.records().get(record);
            let stored = stored.and_then(|bytes| serde_json::from_slice(bytes).ok());
            let stored: NotificationClaims = stored.unwrap_or_default();
            let mut claims = stored.clone();
            let own = backlog.settle(&mut claims, worker);
            claims.review(&mut reviewed, worker);
            if claims != stored {
                let bytes = serde_json::to_vec(&claims).map_err(|error| error.to_string())?;
                locked.put(record, bytes).await?;
            }
            locked.close().await;
            Ok::<_, String>(own)
        };
        let own = tokio::time::timeout(TIMEOUT, claiming).await;
        let own = own.map_err(|_| "the broker does not answer")??;
        (*self, *announced) = (backlog, reviewed);
        Ok(own)
    }
}

impl NotificationClaims {
    /// Renews the alerts that this worker will resolve, and adopts those that no worker renews.
    pub(super) fn review(&mut self, announced: &mut AnnouncedState, worker: ClaimingWorker<'_>) {
        let renewed = worker.now;
        for (key, claim) in &mut self.0 {
            if claim.change == Resolved && claim.undelivered.is_none() {
                claim.open = None;
            } else if let Some(alert) = announced.unresolved(key).cloned() {
                let seen = renewed;
                claim.open = Some(WatchedAlert {
                    alert,
                    renewed,
                    seen,
                });
            } else if let Some(open) = &mut claim.open {
                // While the broker was away, nobody could renew the alert.
                let was_away = renewed.duration_since(open.seen) >= 2 * REVIEW;
                open.seen = renewed;
                if was_away || claim.worker == worker.name {
                    open.renewed = renewed;
                } else if renewed.duration_since(open.renewed) >= TAKEOVER {
                    open.renewed = renewed;
                    announced.adopt(key, open.alert.clone());
                }
            }
        }
    }

    fn insert(&mut self, announcement: &Announcement, worker: ClaimingWorker<'_>) {
        let Announcement { key, notification } = announcement;
        if notification.change == Resolved {
            // The changes of this incident must not cover those of the next.
            let changes = format!("{key}/");
            self.0.retain(|other, _| !other.starts_with(&changes));
        }
        let claim = Claim {
            worker: worker.name.to_owned(),
            change: notification.change,
            urgent: notification.urgent,
            time: worker.now,
            found: Some(notification.time),
            undelivered: Some(notification.id.clone()),
            open: self.0.remove(key).and_then(|last| last.open),
        };
        self.0.insert(key.clone(), claim);
    }
}
