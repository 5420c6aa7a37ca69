//! The parts of a cluster's observation that its periodic tasks contribute.

use std::net::IpAddr;

use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use windlass_model::ids::NodeName;
use windlass_model::model::names::HostName;
use windlass_report::health::{AlertTracker, Availability, HealthFacts, HealthGrid};

/// The last health check, and what followed from it.
#[derive(Debug)]
pub(crate) struct HealthSnapshot {
    pub(crate) facts: HealthFacts,
    pub(crate) grid: HealthGrid,
    pub(crate) tracker: AlertTracker,
    pub(crate) availability: Availability,
}

impl HealthSnapshot {
    /// Whether it is too old to be shown as the present, as in a long roll.
    pub(crate) fn is_stale(&self, now: &ZonedDateTime) -> bool {
        now.duration_since(&self.facts.now).abs() > SignedDuration::from_mins(4)
    }
}

/// Where a site's names lead in public DNS; the worst first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SiteLookup {
    Nowhere(HostName),
    Elsewhere(HostName, IpAddr),
    Here,
}

/// What the last polls of the branch found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum RepositoryState {
    #[default]
    Unpolled,
    /// Also with a refusal, which a report tells.
    Answers,
    Away {
        why: String,
        since: Timestamp,
        /// The start of the last poll.
        last: Timestamp,
        /// How many in a row failed.
        polls: u32,
    },
}

/// What a node said of itself in one boot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeSystem {
    pub(crate) boot_id: String,
    /// "Debian GNU/Linux 13 (trixie)".
    pub(crate) name: String,
    pub(crate) booted: Timestamp,
}

/// How far a rollback has come that a person asked for in the web UI.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RollbackTurn {
    pub(crate) commit: String,
    /// The one that goes back now.
    pub(crate) node: NodeName,
    pub(crate) back: Vec<NodeName>,
}
