//! One thing that needs an operator. Health checks, rolls and the worker's monitors raise alerts;
//! `windlass status`, the web UI, notifications and metrics show them.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::message::{Level, Message};

/// The root cause. It is neither stored nor published, so kinds may be added.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlertKind {
    Stuck,
    SiteDown,
    Dns,
    /// A unit that serves sites or DNS.
    PublicUnit,
    /// More of a site's requests fail than is usual.
    Traffic,
    /// A component's members or deferred actions; if it has no members, also its entries of `watch`.
    Component,
    /// The entries of `watch` of a component with members.
    Watch,
    Application,
    Unit,
    Disk,
    /// A node answers, but the query for its disks and units fails.
    Vitals,
    RolledBack,
    NodeAway,
    BrokerAway,
    Drift,
    Refused,
    Certificate,
    DeadEvents,
    RepositoryAway,
    /// A stack does not follow its application's branch or tag completely.
    Follow,
}

impl AlertKind {
    /// The kinds that a health check raises, except `NodeAway`.
    pub const OF_SERVICES: [Self; 9] = [
        Self::SiteDown,
        Self::Dns,
        Self::PublicUnit,
        Self::Component,
        Self::Watch,
        Self::Application,
        Self::Unit,
        Self::Disk,
        Self::Vitals,
    ];

    /// The worst has the lowest.
    pub fn rank(self) -> u8 {
        match self {
            Self::Stuck => 0,
            Self::SiteDown | Self::Dns | Self::PublicUnit | Self::Traffic => 1,
            Self::Component | Self::Watch | Self::Application => 2,
            Self::Unit | Self::Disk | Self::Vitals => 2,
            Self::RolledBack => 3,
            Self::NodeAway => 4,
            Self::BrokerAway => 5,
            Self::Drift => 6,
            Self::Refused => 7,
            Self::Certificate => 8,
            Self::DeadEvents => 9,
            Self::RepositoryAway => 10,
            Self::Follow => 11,
        }
    }

    pub fn is_about_sites(self) -> bool {
        matches!(
            self,
            Self::SiteDown | Self::Dns | Self::PublicUnit | Self::Traffic
        )
    }

    pub fn application(name: &str) -> AlertKey {
        Self::Application.about(format!("application/{name}"))
    }

    pub fn about(self, subject: impl Into<String>) -> AlertKey {
        AlertKey {
            kind: self,
            subject: subject.into(),
        }
    }
}

/// Names an alert for as long as its cause lasts, whereas the sentences may change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlertKey {
    pub kind: AlertKind,
    /// As in JSON and notifications: a node, a certificate, a commit, `disk/vps1`.
    pub subject: String,
}

impl Ord for AlertKey {
    fn cmp(&self, other: &Self) -> Ordering {
        let [left, right] = [self, other].map(|key| (key.kind.rank(), &key.subject, key.kind));
        left.cmp(&right)
    }
}

impl PartialOrd for AlertKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alert {
    pub key: AlertKey,
    /// Holds no secret. Lines of logs are only in the steps' evidence.
    pub message: Message,
    /// It cannot wait for the morning.
    pub urgent: bool,
    /// It is not certain yet, or another alert is its cause: it is neither announced nor counted,
    /// and not resolved either.
    pub silenced: bool,
    /// The faults, nodes or events that it stands for. When they change, it is announced again.
    pub parts: BTreeSet<String>,
    /// The id of the report of the roll that left it.
    pub report: Option<i64>,
    /// The start of the latest attempt that got no answer, if a broken line of the worker's own
    /// would raise the same alert.
    pub unanswered: Option<Timestamp>,
}

impl Alert {
    /// Urgent if the message is of trouble.
    pub fn new(key: AlertKey, message: Message) -> Self {
        Self {
            key,
            urgent: message.level == Level::Trouble,
            message,
            silenced: false,
            parts: BTreeSet::new(),
            report: None,
            unanswered: None,
        }
    }

    pub fn is(&self, kind: AlertKind, subject: &str) -> bool {
        self.key.kind == kind && self.key.subject == subject
    }
}

/// All of one cluster, and what the absence of others means.
#[derive(Debug, Clone, Default)]
pub struct Alerts {
    /// The worst first.
    pub open: Vec<Alert>,
    /// Kinds of which nothing is known at the moment, as after a start or during a roll: that one is
    /// missing from `open` does not mean that it is resolved.
    pub unknown: BTreeSet<AlertKind>,
    /// The same for single parts.
    pub silent_parts: BTreeMap<AlertKey, BTreeSet<String>>,
    /// What to say of alerts that have ended.
    pub recoveries: BTreeMap<AlertKey, String>,
}

impl Alerts {
    /// What needs an operator, each cause once; the worst first.
    pub fn firing(&self) -> impl Iterator<Item = &Alert> {
        self.open.iter().filter(|alert| !alert.silenced)
    }
}

#[cfg(test)]
mod tests {
    use super::AlertKind::{Component, Disk, Dns, NodeAway, SiteDown};

    #[test]
    fn alerts_of_one_rank_are_ordered_by_subject() {
        let keys = [
            Dns.about("dns"),
            SiteDown.about("sites"),
            Component.about("ceph"),
            Disk.about("disk/vps1"),
            Component.about("galera"),
            NodeAway.about("alpha"),
        ];
        assert!(keys.is_sorted());
    }
}
