//! One thing that needs a person.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use windlass_report::report::message::Message;

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConcernKind {
    Stuck,
    SiteDown,
    /// Clustered services, entries of `watch`, units and disks.
    Members,
    RolledBack,
    NodeAway,
    BrokerAway,
    Drift,
    Refused,
    Certificate,
    DeadEvents,
    RepositoryAway,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Concern {
    pub kind: ConcernKind,
    /// The node, site, certificate, component or commit. With the kind it names the concern for as long
    /// as that lasts, whereas the sentences may change.
    pub subject: String,
    /// Holds no secret. Lines of logs are only in the steps' evidence.
    pub message: Message,
    /// The view that shows it, from the page's root: `/clusters/example/rolls/7`.
    pub path: String,
    /// It cannot wait for the morning.
    pub urgent: bool,
    /// Another concern is its cause: it is neither told nor counted, and not resolved either.
    pub silenced: bool,
}

/// By kind and subject, of the concerns that stand for several things.
pub(crate) type ConcernParts = BTreeMap<(ConcernKind, String), BTreeSet<String>>;

/// By kind and subject: what to say of a concern that has ended.
pub(crate) type ConcernRecoveries = BTreeMap<(ConcernKind, String), String>;

/// All of one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Concerns {
    /// The worst first.
    pub open: Vec<Concern>,
    /// Kinds of which nothing is known at the moment, as after a start or during a roll: that one is
    /// missing from `open` does not mean that it is resolved.
    pub unknown: BTreeSet<ConcernKind>,
}
