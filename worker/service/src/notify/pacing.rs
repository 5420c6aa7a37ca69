//! Holds notifications back in quiet hours and beyond the hourly limit, and sums them up afterwards.
//! Urgent ones always pass. It reads no clock.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_report::report::message::{Level, Message};

use super::changes::{Announcement, later};
use super::notification::{Notification, NotificationChange, NotificationLevel, cut};
use super::quiet_hours::QuietHours;

const HOUR: SignedDuration = SignedDuration::from_hours(1);
/// Lines of a summary, and bytes of each; earlier ones are counted.
const MOST_LINES: usize = 15;
const LONGEST_LINE: usize = 170;

#[derive(Debug, Clone)]
pub(super) struct PacingRules {
    pub(super) quiet: Option<QuietHours>,
    pub(super) zone: TimeZone,
    pub(super) per_hour: usize,
    pub(super) public_url: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PacingState {
    /// What counts against the limit, and whether it was about a roll.
    passed: Vec<(Timestamp, bool)>,
    /// Until when. `Store::muted_until` reads it too.
    #[serde(default)]
    muted: BTreeMap<Allowance, Timestamp>,
    held: Vec<HeldLine>,
    /// Held ones for which the summary has no line.
    earlier: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct HeldLine {
    key: String,
    time: Timestamp,
    title: String,
    level: NotificationLevel,
    urgent: bool,
    #[serde(default)]
    allowance: Allowance,
}

/// Each has the limit to itself, so that failed pushes cannot hide a failing node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Allowance {
    #[default]
    Alerts,
    Rolls,
}

impl Allowance {
    fn of(notification: &Notification) -> Self {
        match notification.kind.as_str() {
            "roll" | "rolled-back" | "refused" => Self::Rolls,
            _ => Self::Alerts,
        }
    }
}

impl PacingState {
    /// What is to be sent now, and how many of `found` are held.
    pub(super) fn pace(
        &mut self,
        rules: &PacingRules,
        found: Vec<Announcement>,
        now: Timestamp,
    ) -> (Vec<Notification>, u32) {
        let is_recent = |time: Timestamp| now.duration_since(time).abs() < HOUR;
        self.passed.retain(|(time, _)| is_recent(*time));
        // The clock may have been set back.
        self.muted
            .retain(|_, until| now < *until && *until <= later(now, HOUR));
        let time = rules.zone.to_datetime(now).time();
        let is_quiet = rules.quiet.is_some_and(|quiet| quiet.contains(time));
        let (mut send, mut held) = (Vec::new(), 0);
        let is_due = |line: &HeldLine| {
            line.urgent || !(is_quiet || self.muted.contains_key(&line.allowance))
        };
        if self.held.iter().any(is_due) {
            send.push(self.summary(rules, now));
        }
        for Announcement { key, notification } in found {
            let key = format!("{}/{key}", notification.cluster);
            let allowance = Allowance::of(&notification);
            let is_recovery = allowance == Allowance::Alerts
                && notification.change == NotificationChange::Resolved;
            if !(notification.urgent || is_quiet || is_recovery) {
                send.extend(self.count(rules, allowance, now));
            }
            // The recovery from an alert that was sent is sent too.
            let may_be_held = self.earlier > 0 || self.held.iter().any(|line| line.key == key);
            let is_muted = self.muted.contains_key(&allowance) && (!is_recovery || may_be_held);
            if notification.urgent || !(is_quiet || is_muted) {
                // The summary must not bring an older state of the same subject afterwards.
                self.held.retain(|line| line.key != key);
                send.push(notification);
            } else {
                tracing::warn!(title = notification.title, "held a notification back");
                self.hold(key, &notification);
                held += 1;
            }
        }
        (send, held)
    }

    /// Counts a notification. The first beyond the limit mutes the allowance, and gets the notice.
    fn count(
        &mut self,
        rules: &PacingRules,
        allowance: Allowance,
        now: Timestamp,
    ) -> Option<Notification> {
        if self.muted.contains_key(&allowance) {
            return None;
        }
        let of_roll = allowance == Allowance::Rolls;
        let counted = self.passed.iter().filter(|(_, was)| *was == of_roll);
        if counted.clone().count() < rules.per_hour {
            self.passed.push((now, of_roll));
            return None;
        }
        let until = later(
            counted.map(|(time, _)| *time).fold(now, Timestamp::min),
            HOUR,
        );
        self.muted.insert(allowance, until);
        // Otherwise the next mute, with its notice, would follow after a single notification.
        self.passed.retain(|(_, was)| *was != of_roll);
        let what = if of_roll {
            "notifications about rolls"
        } else {
            "alerts"
        };
        let until = rules.zone.to_datetime(until).strftime("%H:%M");
        let headline = format!("Hourly limit reached: {what} are muted until {until}.");
        tracing::warn!("{headline}");
        let message = Message::new(Level::Attention, headline)
            .about("Urgent alerts are still sent. A summary of the others follows.");
        let notice = Notification::new(NotificationChange::Summary, "", &message, now);
        Some(notice.linked(rules.public_url.as_deref(), "/"))
    }

    fn hold(&mut self, key: String, notification: &Notification) {
        self.held.push(HeldLine {
            key,
            time: notification.time,
            title: cut(&notification.title, LONGEST_LINE),
            level: notification.level,
            urgent: notification.urgent,
            allowance: Allowance::of(notification),
        });
        if self.held.len() > MOST_LINES {
            // A subject that flaps must not push out the only line of another one.
            let is_outdated = |index: &usize| {
                let mut rest = self.held.iter().skip(*index);
                rest.next()
                    .is_some_and(|line| rest.any(|newer| newer.key == line.key))
            };
            let index = (0..self.held.len()).find(is_outdated).unwrap_or(0);
            self.held.remove(index);
            self.earlier += 1;
        }
    }

    fn summary(&mut self, rules: &PacingRules, now: Timestamp) -> Notification {
        let held = std::mem::take(&mut self.held);
        let earlier = std::mem::take(&mut self.earlier);
        let headline = match held.len() + earlier {
            1 => "1 notification was held back.".to_owned(),
            all => format!("{all} notifications were held back."),
        };
        let mut message = Message::new(Level::Fine, headline);
        for line in &held {
            let time = rules.zone.to_datetime(line.time).strftime("%a %H:%M");
            message = message.about(format!("{time} {}", line.title));
        }
        if earlier > 0 {
            message = message.about(format!("Earlier ones that are not listed: {earlier}."));
        }
        let worst = held.iter().map(|line| line.level).max();
        let summary = Notification {
            level: worst.unwrap_or(NotificationLevel::Fine),
            urgent: held.iter().any(|line| line.urgent),
            ..Notification::new(NotificationChange::Summary, "", &message, now)
        };
        summary.linked(rules.public_url.as_deref(), "/")
    }
}
