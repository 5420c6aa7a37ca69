//! The part of a cluster's survey that is not in the library's interface, and so is free to grow.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};

use jiff::{SignedDuration, Timestamp, Zoned};
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::AppChange;
use windlass_model::ids::NodeName;
use windlass_model::model::names::{HostName, Label};
use windlass_report::health::{AlertTracker, Availability, HealthFacts, HealthGrid};
use windlass_report::report::alert::Alert;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::message::Text;

use super::application_log::LogReader;
use super::progress::DeployProgress;
use crate::traffic::TrafficView;

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct SurveyDetails {
    pub(crate) health: Option<Arc<HealthSnapshot>>,
    /// The connections of the health monitor, which closes them when it stops.
    pub(crate) logs: Option<Weak<dyn LogReader>>,
    pub(crate) traffic: Option<Arc<TrafficView>>,
    pub(crate) progress: Arc<DeployProgress>,
    pub(crate) repository: RepositoryState,
    pub(crate) follow_alerts: Arc<BTreeMap<String, Alert>>,
    /// What each followed source waits for, while that needs nobody.
    pub(crate) follow_waits: Arc<BTreeMap<String, Text>>,
    pub(crate) systems: Arc<BTreeMap<NodeName, NodeSystem>>,
    pub(crate) applications: Arc<ApplicationTable>,
    /// The commit that each application runs.
    pub(crate) code: Arc<BTreeMap<String, Text>>,
    /// What depends on one node in the commit that is rolled out.
    pub(crate) single_points: Option<Arc<Text>>,
    /// Each failed release that later rolls leave out, with its report if this worker has that.
    pub(crate) left_out: Arc<Vec<(AppChange, Option<Report>)>>,
    pub(crate) rollback: Option<RollbackTurn>,
    /// By site; without those that were not looked up, or got no answer.
    pub(crate) dns: Arc<BTreeMap<Label, SiteLookup>>,
}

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
    pub(crate) fn is_stale(&self, now: &Zoned) -> bool {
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

/// How far a rollback has come that a person asked for on the page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RollbackTurn {
    pub(crate) commit: String,
    /// The one that goes back now.
    pub(crate) node: NodeName,
    pub(crate) back: Vec<NodeName>,
}
