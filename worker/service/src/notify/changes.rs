//! Turns a cluster's concerns and new reports into changes of state: opened, still open, resolved.
//! It does no I/O and reads no clock.
//!
//! How a roll ended is announced from its report, because a newer roll may replace the concern
//! between two polls. The concern then only causes the reminders.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::Digest;
use windlass_report::preview::repeats;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Message;

use super::notification::{Notification, NotificationChange};
use super::wording::{self, ReminderReason, report_message};
use crate::overview::concern::{Concern, ConcernKind, ConcernParts, ConcernRecoveries, Concerns};
use crate::overview::of_reports::is_about_nodes;

pub(super) const DAY: SignedDuration = SignedDuration::from_hours(24);
const WEEK: SignedDuration = SignedDuration::from_hours(7 * 24);
/// A refusal outlasts its cause until the worker has rolled again.
const NEXT_ROLL: SignedDuration = SignedDuration::from_mins(15);
/// Three surveys: a further site that fails once is no news.
const SETTLING: SignedDuration = SignedDuration::from_secs(150);
/// An outage has ended and its cause has not: by then a full recovery would have been announced.
const EASING: SignedDuration = SignedDuration::from_secs(20);

/// What one poll found of one cluster.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClusterPoll<'a> {
    pub(super) cluster: &'a str,
    /// `None`: they could not be read.
    pub(super) concerns: Option<&'a Concerns>,
    pub(super) parts: &'a ConcernParts,
    /// Those of which nothing is known at the moment.
    pub(super) silent_parts: &'a ConcernParts,
    pub(super) recoveries: &'a ConcernRecoveries,
    /// Those stored since the last poll, the oldest first.
    pub(super) reports: &'a [Report],
    pub(super) now: Timestamp,
    pub(super) public_url: Option<&'a str>,
    /// Whether every roll that succeeds is announced.
    pub(super) success: bool,
}

/// A notification, and what it is about in words that are the same at every worker.
#[derive(Debug, Clone)]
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
    /// A report of this kind was announced, and its concern has not been seen yet.
    awaited: Option<ConcernKind>,
    open: BTreeMap<String, OpenConcern>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct OpenConcern {
    kind: ConcernKind,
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

    pub(super) fn advance(&mut self, poll: &ClusterPoll<'_>) -> Vec<Announcement> {
        let reports = poll.reports.iter();
        let mut found: Vec<_> = reports
            .filter_map(|own| self.of_report(own, poll))
            .collect();
        let Some(concerns) = poll.concerns else {
            return found;
        };
        let mut gone = std::mem::take(&mut self.open);
        for concern in &concerns.open {
            let key = key(concern.kind, &concern.subject);
            let known = gone.remove(&key).or_else(|| self.open.remove(&key));
            let Some(mut open) = self.track(known, concern, poll.now) else {
                continue;
            };
            found.extend(open.announce(concern, poll));
            self.open.insert(key, open);
        }
        for (key, mut open) in gone {
            open.unheard |= !open.silent_parts(poll).is_empty();
            if open.is_unknown(concerns) || !open.silent_parts(poll).is_empty() {
                self.open.insert(key, open);
            } else if open.announced && !open.ends_by_report {
                found.push(open.resolved(poll));
            }
        }
        self.awaited.take_if(|kind| {
            !concerns.unknown.contains(kind) || concerns.open.iter().any(|own| own.kind == *kind)
        });
        found
    }

    fn track(
        &self,
        known: Option<OpenConcern>,
        concern: &Concern,
        now: Timestamp,
    ) -> Option<OpenConcern> {
        let mut new = OpenConcern {
            kind: concern.kind,
            subject: concern.subject.clone(),
            headline: String::new(),
            path: String::new(),
            since: now,
            due: now,
            announced: false,
            urgent: concern.urgent,
            ends_by_report: false,
            parts: BTreeSet::new(),
            differs: None,
            unheard: false,
        };
        if self.awaited == Some(concern.kind) {
            (new.announced, new.ends_by_report) = (true, true);
            new.due = later(now, DAY);
            return Some(new);
        }
        // What has come up meanwhile is no reminder of that.
        let is_other =
            |own: &OpenConcern| own.unheard && own.headline != concern.message.headline.plain();
        match known {
            Some(known) if is_other(&known) && !concern.silenced => Some(OpenConcern {
                parts: known.parts,
                ..new
            }),
            Some(known) if known.announced || !concern.silenced => Some(known),
            _ if !concern.silenced => Some(new),
            known if concern.kind == ConcernKind::Refused => {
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
        let is_no_failure = report.outcome.was_called_off()
            || report.is_refused_rollback()
            || report.awaits_first_push();
        let concern = key(ConcernKind::RolledBack, &report.commit);
        let waits_again = report.outcome.waits_for_action() && self.open.contains_key(&concern);
        if is_history || is_no_failure || waits_again || is_effect(report, poll) {
            return None;
        }
        let kind = match report.outcome {
            Outcome::Stuck { .. } => Some(ConcernKind::Stuck),
            Outcome::RolledBack { .. } => Some(ConcernKind::RolledBack),
            Outcome::Refused { .. } => Some(ConcernKind::Refused),
            _ => None,
        };
        let mut failed = self.failed.take();
        for open in self.open.values_mut().filter(|open| is_of_roll(open.kind)) {
            if open.announced && !std::mem::replace(&mut open.ends_by_report, true) {
                failed = failed.max(Some(open.urgent));
            }
        }
        self.awaited = kind;
        let is_stuck = kind == Some(ConcernKind::Stuck);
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
        let path = format!("/clusters/{}/rolls/{}", poll.cluster, report.id);
        let message = report_message(report, change);
        let notification = Notification {
            kind: kind.map_or_else(|| "roll".to_owned(), word),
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

impl OpenConcern {
    fn announce(&mut self, concern: &Concern, poll: &ClusterPoll<'_>) -> Option<Announcement> {
        let is_due = poll.now >= self.due;
        let became_urgent = self.announced && concern.urgent && !self.urgent;
        let is_kept = !self.parts.is_empty();
        let parts = poll.parts.get(&(self.kind, self.subject.clone()));
        let mut parts = parts.cloned().unwrap_or_default();
        parts.extend(self.silent_parts(poll));
        let has_eased = self.announced && self.urgent && !concern.urgent;
        let settling = if has_eased { EASING } else { SETTLING };
        let has_changed = self.has_changed(&parts, poll.now, settling);
        self.unheard &= concern.silenced;
        if concern.silenced || !(is_due || became_urgent || has_changed) {
            return None;
        }
        (self.parts, self.differs) = (parts, None);
        let message = concern.message.clone();
        self.headline = message.headline.plain();
        self.path.clone_from(&concern.path);
        self.urgent |= concern.urgent;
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
        reminder.notification.urgent = concern.urgent || (has_eased && !is_due);
        if has_changed {
            // Else another worker's claim of an earlier change would pass for this one's.
            let parts: Vec<&str> = self.parts.iter().map(String::as_str).collect();
            let parts = Digest::of(parts.join(" ").as_bytes());
            reminder.key = format!("{}/{parts}", reminder.key);
        }
        Some(reminder)
    }

    /// Those of its parts that may be as they were, for all that is known.
    fn silent_parts(&self, poll: &ClusterPoll<'_>) -> BTreeSet<String> {
        let silent = poll.silent_parts.get(&(self.kind, self.subject.clone()));
        silent.map(|own| own & &self.parts).unwrap_or_default()
    }

    /// Whether it has been about other parts for a while. That events are fewer is a person's doing.
    fn has_changed(
        &mut self,
        parts: &BTreeSet<String>,
        now: Timestamp,
        settling: SignedDuration,
    ) -> bool {
        let differs = match self.kind {
            ConcernKind::DeadEvents => !parts.is_subset(&self.parts),
            _ => *parts != self.parts,
        };
        // Earlier versions stored no parts. The nodes that lack a certificate change with every roll.
        if self.parts.is_empty() || self.kind == ConcernKind::Certificate {
            self.parts.clone_from(parts);
            return false;
        }
        self.differs = differs.then(|| self.differs.unwrap_or(now));
        self.differs
            .is_some_and(|since| now >= later(since, settling))
    }

    /// Whether its being absent says nothing. A node that is away does not tell how it is.
    fn is_unknown(&self, concerns: &Concerns) -> bool {
        let is_about = |node: &String| match self.kind {
            ConcernKind::Drift | ConcernKind::Stuck => *node == self.subject,
            ConcernKind::Members | ConcernKind::SiteDown => self.parts.contains(node),
            _ => false,
        };
        concerns.unknown.contains(&self.kind)
            || concerns
                .open
                .iter()
                .any(|it| it.kind == ConcernKind::NodeAway && is_about(&it.subject))
    }

    /// As urgent as the concern was: an operator whom it woke must learn that it is over.
    fn resolved(&self, poll: &ClusterPoll<'_>) -> Announcement {
        let recovery = poll.recoveries.get(&(self.kind, self.subject.clone()));
        let message = wording::resolved(
            recovery.unwrap_or(&self.headline),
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
            kind: word(self.kind),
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

/// A refusal that only repeats a rollback, or that a node's concern explains. That concern may be
/// over by now, if a later report has come.
fn is_effect(report: &Report, poll: &ClusterPoll<'_>) -> bool {
    let mut concerns = poll.concerns.iter().flat_map(|concerns| &concerns.open);
    let is_silenced = concerns.any(|own| {
        own.silenced && own.kind == ConcernKind::Refused && own.subject == report.commit
    });
    let Outcome::Refused { findings } = &report.outcome else {
        return false;
    };
    let is_followed = poll.reports.iter().any(|own| own.id > report.id);
    repeats(&report.outcome) || ((is_silenced || is_followed) && is_about_nodes(findings))
}

fn is_of_roll(kind: ConcernKind) -> bool {
    use ConcernKind::{Refused, RolledBack, Stuck};
    matches!(kind, Stuck | RolledBack | Refused)
}

fn word(kind: ConcernKind) -> String {
    let word = serde_json::to_value(kind).unwrap_or_default();
    word.as_str().unwrap_or_default().to_owned()
}

fn key(kind: ConcernKind, subject: &str) -> String {
    format!("{}/{subject}", word(kind))
}

pub(super) fn later(time: Timestamp, by: SignedDuration) -> Timestamp {
    time.checked_add(by).unwrap_or(Timestamp::MAX)
}
