//! Turns a cluster's alerts and new reports into changes of state: opened, still open, resolved.
//! It does no I/O and reads no clock.
//!
//! How a roll ended is announced from its report, because a newer roll may replace the alert
//! between two polls. The alert then only causes the reminders.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::Digest;
use windlass_report::preview::repeats;
use windlass_report::report::alert::{Alert, AlertKey, AlertKind, Alerts};
use windlass_report::report::escape::clean;
use windlass_report::report::message::Message;
use windlass_report::report::public::Public as _;

use super::notification::{Notification, NotificationChange};
use super::wording::{self, ReminderReason, report_message};
use crate::overview::alert_class::AlertClass;
use crate::overview::of_reports::{is_about_nodes, is_inconclusive, kind_of};
use crate::overview::paths;

pub(super) const DAY: SignedDuration = SignedDuration::from_hours(24);
const WEEK: SignedDuration = SignedDuration::from_hours(7 * 24);
/// A refusal outlasts its cause until the worker has rolled again.
const NEXT_ROLL: SignedDuration = SignedDuration::from_mins(15);
/// Three health checks: a further site that fails once is no news.
const SETTLING: SignedDuration = SignedDuration::from_secs(150);
/// An outage has ended and its cause has not: by then a full recovery would have been announced.
const EASING: SignedDuration = SignedDuration::from_secs(20);

/// What one poll found of one cluster.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClusterPoll<'a> {
    pub(super) cluster: &'a str,
    /// `None`: they could not be read.
    pub(super) alerts: Option<&'a Alerts>,
    /// Those stored since the last poll, the oldest first.
    pub(super) reports: &'a [Report],
    pub(super) now: Timestamp,
    pub(super) public_url: Option<&'a str>,
    /// Whether every roll that succeeds is announced.
    pub(super) success: bool,
}

/// A notification, and what it is about in words that are the same at every worker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Announcement {
    pub(super) key: String,
    pub(super) notification: Notification,
}

/// What has been announced of one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AnnouncedState {
    /// Reports that ended earlier are history, also when another worker replicates them later.
    since: Timestamp,
    /// The id of the report that was read last.
    pub(super) report: i64,
    /// A failed roll was announced, and no good one since; with whether it was urgent.
    failed: Option<bool>,
    /// A report of this kind was announced, and its alert has not been seen yet.
    awaited: Option<AlertClass>,
    open: BTreeMap<String, AnnouncedAlert>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AnnouncedAlert {
    kind: AlertClass,
    subject: String,
    /// As announced last.
    headline: String,
    path: String,
    since: Timestamp,
    /// When it is announced next.
    due: Timestamp,
    announced: bool,
    urgent: bool,
    /// A report announces its end.
    ends_by_report: bool,
    /// As announced last; of a certificate, as seen last.
    #[serde(default)]
    parts: BTreeSet<String>,
    /// Since when there are others.
    #[serde(default)]
    differs: Option<Timestamp>,
    /// It is kept only because some of its parts do not answer.
    #[serde(default)]
    unheard: bool,
}

impl AnnouncedState {
    pub(super) fn new(since: Timestamp) -> Self {
        Self {
            since,
            report: 0,
            failed: None,
            awaited: None,
            open: BTreeMap::new(),
        }
    }

    /// Something was announced, and its end was not.
    pub(super) fn is_open(&self) -> bool {
        self.open.values().any(|open| open.announced)
    }

    pub(super) fn has_announced(&self, alert: &AlertKey) -> bool {
        let key = key(AlertClass::of(alert.kind), &alert.subject);
        self.open.get(&key).is_some_and(|open| open.announced)
    }

    /// The alert whose end this worker will announce. Not those of rolls, whose reports all
    /// workers get.
    pub(super) fn unresolved(&self, key: &str) -> Option<&AnnouncedAlert> {
        let open = self.open.get(key)?;
        (open.announced && !open.is_of_roll()).then_some(open)
    }

    /// Continues an alert that another worker has announced.
    pub(super) fn adopt(&mut self, key: &str, alert: AnnouncedAlert) {
        self.open.insert(key.to_owned(), alert);
    }

    /// The next good roll announces the end of a failure.
    pub(super) fn has_failed_roll(&self) -> bool {
        self.failed.is_some() || self.open.values().any(|open| open.is_of_roll())
    }

    pub(super) fn advance(&mut self, poll: &ClusterPoll<'_>) -> Vec<Announcement> {
        let reports = poll.reports.iter();
        let mut found: Vec<_> = reports
            .filter_map(|own| self.of_report(own, poll))
            .collect();
        let Some(alerts) = poll.alerts else {
            return found;
        };
        let mut gone = std::mem::take(&mut self.open);
        for alert in &alerts.open {
            let key = key(AlertClass::of(alert.key.kind), &alert.key.subject);
            let known = gone.remove(&key).or_else(|| self.open.remove(&key));
            let Some(mut open) = self.track(known, alert, poll.now) else {
                continue;
            };
            found.extend(open.announce(alert, alerts, poll));
            self.open.insert(key, open);
        }
        for (key, mut open) in gone {
            let silent = open.entry_in(&alerts.silent_parts);
            let is_unheard = silent.is_some_and(|silent| !silent.is_disjoint(&open.parts));
            open.unheard |= is_unheard;
            if is_unheard || open.is_unknown(alerts) {
                self.open.insert(key, open);
            } else if open.announced && !open.ends_by_report {
                found.push(open.resolved(alerts, poll));
            }
        }
        self.awaited.take_if(|kind| {
            !kind.covers_any(&alerts.unknown)
                || alerts.open.iter().any(|alert| kind.covers(alert.key.kind))
        });
        found
    }

    fn track(
        &self,
        known: Option<AnnouncedAlert>,
        alert: &Alert,
        now: Timestamp,
    ) -> Option<AnnouncedAlert> {
        let mut new = AnnouncedAlert {
            kind: AlertClass::of(alert.key.kind),
            subject: alert.key.subject.clone(),
            headline: String::new(),
            path: String::new(),
            since: now,
            due: now,
            announced: false,
            urgent: alert.urgent,
            ends_by_report: false,
            parts: BTreeSet::new(),
            differs: None,
            unheard: false,
        };
        if self.awaited == Some(new.kind) {
            (new.announced, new.ends_by_report) = (true, true);
            new.due = later(now, DAY);
            return Some(new);
        }
        // What has come up meanwhile is no reminder of that.
        let is_other = |own: &AnnouncedAlert| {
            own.unheard && own.headline != alert.message.headline.public().plain()
        };
        match known {
            Some(known) if is_other(&known) && !alert.silenced => Some(AnnouncedAlert {
                parts: known.parts,
                ..new
            }),
            Some(known) if known.announced || !alert.silenced => Some(known),
            _ if !alert.silenced => Some(new),
            known if alert.key.kind == AlertKind::Refused => {
                let mut waiting = known.unwrap_or(new);
                // Moved on once a minute, so that not every poll writes to the database.
                if waiting.due < later(now, NEXT_ROLL - SignedDuration::from_mins(1)) {
                    waiting.due = later(now, NEXT_ROLL);
                }
                Some(waiting)
            }
            _ => None,
        }
    }

    fn of_report(&mut self, report: &Report, poll: &ClusterPoll<'_>) -> Option<Announcement> {
        let is_history = report.ended < self.since || later(report.ended, DAY) < poll.now;
        let alert = key(AlertClass::of(AlertKind::RolledBack), &report.commit);
        let waits_again = report.outcome.waits_for_action() && self.open.contains_key(&alert);
        if is_history || is_inconclusive(report) || waits_again || is_effect(report, poll) {
            return None;
        }
        let kind = kind_of(&report.outcome);
        // Another application's roll does not resolve a failed release, whose alert ends by itself.
        let mut alerts = poll
            .alerts
            .iter()
            .flat_map(|alerts| &alerts.open)
            .map(|alert| &alert.key);
        let is_unresolved = kind.is_none()
            && alerts.any(|open| {
                open.kind == AlertKind::RolledBack
                    && open.subject != report.commit
                    && self
                        .open
                        .contains_key(&key(AlertClass::of(open.kind), &open.subject))
            });
        let mut failed = self.failed.take().filter(|_| !is_unresolved);
        for open in self.open.values_mut().filter(|open| open.is_of_roll()) {
            if is_unresolved {
                open.ends_by_report = false;
            } else if open.announced && !std::mem::replace(&mut open.ends_by_report, true) {
                failed = failed.max(Some(open.urgent));
            }
        }
        self.awaited = kind.map(AlertClass::of);
        let is_stuck = kind == Some(AlertKind::Stuck);
        let (change, urgent) = match (kind, failed, &report.outcome) {
            (Some(_), ..) => {
                self.failed = failed.max(Some(is_stuck));
                (NotificationChange::Opened, is_stuck)
            }
            (None, Some(urgent), _) => (NotificationChange::Resolved, urgent),
            (None, None, Outcome::RolledOut { .. }) if poll.success => {
                (NotificationChange::RolledOut, false)
            }
            (None, None, _) => return None,
        };
        let path = paths::of_roll(poll.cluster, report.id);
        let message = report_message(report, change);
        let notification = Notification {
            kind: kind.map_or_else(|| "roll".to_owned(), |kind| AlertClass::of(kind).word()),
            subject: report.commit.clone(),
            urgent,
            ..Notification::new(change, poll.cluster, &message, report.ended)
        };
        Some(Announcement {
            key: format!("roll/{}", report.roll.as_ref().unwrap_or(&report.commit)),
            notification: notification.linked(poll.public_url, &path),
        })
    }
}

impl AnnouncedAlert {
    fn announce(
        &mut self,
        alert: &Alert,
        alerts: &Alerts,
        poll: &ClusterPoll<'_>,
    ) -> Option<Announcement> {
        let is_due = poll.now >= self.due;
        let became_urgent = self.announced && alert.urgent && !self.urgent;
        let is_kept = !self.parts.is_empty();
        let mut parts = alert.parts.clone();
        if let Some(silent) = alerts.silent_parts.get(&alert.key) {
            // For all that is known, these are as they were.
            parts.extend(silent & &self.parts);
        }
        let has_eased = self.announced && self.urgent && !alert.urgent;
        let settling = if has_eased { EASING } else { SETTLING };
        let has_changed = self.has_changed(alert.key.kind, &parts, poll.now, settling);
        self.unheard &= alert.silenced;
        if alert.silenced || !(is_due || became_urgent || has_changed) {
            return None;
        }
        (self.parts, self.differs) = (parts, None);
        let message = alert.message.public();
        self.headline = message.headline.plain();
        self.path = paths::of_alert(poll.cluster, alert);
        self.urgent |= alert.urgent;
        if !std::mem::replace(&mut self.announced, true) {
            self.due = later(poll.now, DAY);
            let mut opened = self.announcement(NotificationChange::Opened, &message, poll);
            if is_kept {
                // It was never resolved, so another worker's claim of its first opening stands.
                opened.key = format!("{}/{}", opened.key, Digest::of(self.headline.as_bytes()));
            }
            return Some(opened);
        }
        let reason = if is_due {
            self.due = later(poll.now, WEEK);
            ReminderReason::Due
        } else if became_urgent {
            ReminderReason::Urgent
        } else if has_eased {
            self.urgent = false;
            ReminderReason::Eased
        } else {
            ReminderReason::Changed
        };
        let message = wording::reminder(message, reason, poll.now.duration_since(self.since));
        let mut reminder = self.announcement(NotificationChange::StillOpen, &message, poll);
        reminder.notification.urgent = alert.urgent || (has_eased && !is_due);
        if has_changed {
            // Else another worker's claim of an earlier change would pass for this one's.
            let parts: Vec<&str> = self.parts.iter().map(String::as_str).collect();
            let parts = Digest::of(parts.join(" ").as_bytes());
            reminder.key = format!("{}/{parts}", reminder.key);
        }
        Some(reminder)
    }

    /// A search, because the stored kind may stand for several.
    fn entry_in<'a, T>(&self, map: &'a BTreeMap<AlertKey, T>) -> Option<&'a T> {
        map.iter()
            .find(|(key, _)| self.kind.covers(key.kind) && key.subject == self.subject)
            .map(|(_, entry)| entry)
    }

    fn is_of_roll(&self) -> bool {
        use AlertKind::{Refused, RolledBack, Stuck};
        self.kind.covers_any(&[Stuck, RolledBack, Refused])
    }

    /// Whether it has been about other parts for a while. That events are fewer is a person's doing.
    fn has_changed(
        &mut self,
        kind: AlertKind,
        parts: &BTreeSet<String>,
        now: Timestamp,
        settling: SignedDuration,
    ) -> bool {
        let differs = match kind {
            AlertKind::DeadEvents => !parts.is_subset(&self.parts),
            _ => *parts != self.parts,
        };
        // Earlier versions stored no parts. The nodes that lack a certificate change with every roll.
        if self.parts.is_empty() || kind == AlertKind::Certificate {
            self.parts.clone_from(parts);
            return false;
        }
        self.differs = differs.then(|| self.differs.unwrap_or(now));
        self.differs
            .is_some_and(|since| now >= later(since, settling))
    }

    /// Whether its being absent says nothing. A node that is away does not tell how it is.
    fn is_unknown(&self, alerts: &Alerts) -> bool {
        let is_of_node = self.kind.covers_any(&[AlertKind::Drift, AlertKind::Stuck]);
        let is_of_service = self.kind.covers_any(&AlertKind::OF_SERVICES);
        let is_about = |node: &String| {
            (is_of_node && *node == self.subject) || (is_of_service && self.parts.contains(node))
        };
        self.kind.covers_any(&alerts.unknown)
            || alerts
                .open
                .iter()
                .any(|alert| alert.key.kind == AlertKind::NodeAway && is_about(&alert.key.subject))
    }

    /// As urgent as the alert was: an operator whom it woke must learn that it is over.
    fn resolved(&self, alerts: &Alerts, poll: &ClusterPoll<'_>) -> Announcement {
        let message = wording::resolved(
            self.entry_in(&alerts.recoveries).map(String::as_str),
            &self.headline,
            poll.now.duration_since(self.since),
        );
        self.announcement(NotificationChange::Resolved, &message, poll)
    }

    fn announcement(
        &self,
        change: NotificationChange,
        message: &Message,
        poll: &ClusterPoll<'_>,
    ) -> Announcement {
        let notification = Notification {
            kind: self.kind.word(),
            subject: clean(&self.subject),
            urgent: self.urgent,
            ..Notification::new(change, poll.cluster, message, poll.now)
        };
        Announcement {
            key: key(self.kind, &self.subject),
            notification: notification.linked(poll.public_url, &self.path),
        }
    }
}

/// A refusal that only repeats a rollback, or that a node's alert explains. That alert may be
/// over by now, if a later report has come.
fn is_effect(report: &Report, poll: &ClusterPoll<'_>) -> bool {
    let mut alerts = poll.alerts.iter().flat_map(|alerts| &alerts.open);
    let is_silenced =
        alerts.any(|alert| alert.silenced && alert.is(AlertKind::Refused, &report.commit));
    let Outcome::Refused { findings } = &report.outcome else {
        return false;
    };
    let is_followed = poll.reports.iter().any(|own| own.id > report.id);
    repeats(&report.outcome) || ((is_silenced || is_followed) && is_about_nodes(findings))
}

fn key(kind: AlertClass, subject: &str) -> String {
    format!("{}/{subject}", kind.word())
}

pub(super) fn later(time: Timestamp, by: SignedDuration) -> Timestamp {
    time.checked_add(by).unwrap_or(Timestamp::MAX)
}
