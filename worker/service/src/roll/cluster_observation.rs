//! How each cluster was found between rolls, for people to read. It is in memory only: a worker that
//! starts asks again, and nothing is decided by it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use jiff::Timestamp;
use parking_lot::Mutex;
use windlass_adapters::store::reports::Report;
use windlass_engine::members::Standing;
use windlass_engine::releases::AppChange;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_model::model::names::Label;
use windlass_model::release::OfferedPort;
use windlass_report::report::alert::Alert;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::drift::HandChange;
use windlass_report::report::message::{Step, Text};
use windlass_report::report::status::ClusterFacts;

use super::application_log::LogReader;
use super::observation_details::{
    HealthSnapshot, NodeSystem, RepositoryState, RollbackTurn, SiteLookup,
};
use super::progress::DeployProgress;
use crate::traffic::TrafficView;

/// So many health checks in a row must find a fault before it counts: one may be chance.
pub(crate) const SURE_AFTER: u32 = 3;

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ClusterObservation {
    /// Grows with every change.
    pub version: u64,
    /// `None` until the nodes were asked, for which a commit must have been planned.
    pub nodes: Option<Arc<ObservedNodes>>,
    /// `None` until the first membership check.
    pub members: Option<Arc<ObservedMembers>>,
    pub broker_away: Option<Timestamp>,
    /// `None` while they cannot be read.
    pub dead: Option<Arc<Vec<DeadEvent>>>,
    pub credits: Arc<BTreeMap<String, CommitCredit>>,
    /// What the components of the checked commit listen on.
    pub ports: Arc<Vec<OfferedPort>>,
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

#[derive(Debug, Clone)]
pub struct ObservedNodes {
    pub at: Timestamp,
    /// The latest report when the nodes were asked.
    pub after: Option<i64>,
    pub model: Arc<Model>,
    /// As `windlass status` has them: each node's state, release and drift, and the sites.
    pub facts: ClusterFacts,
    pub changes: Vec<HandChange>,
    pub faults: BTreeMap<ObservedFault, Lasting>,
    /// When a roll of the history changed each node last.
    pub changed: BTreeMap<NodeName, Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObservedFault {
    Stuck(NodeName),
    Away(NodeName),
    Drift(NodeName),
    SitesDown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lasting {
    pub since: Timestamp,
    /// How many health checks in a row found it.
    pub checks: u32,
}

#[derive(Debug, Clone, Default)]
pub struct ObservedMembers {
    pub standings: Vec<Standing>,
    /// Those that are not well, and since when.
    pub unwell: BTreeMap<ComponentName, Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadEvent {
    pub id: String,
    /// What failed and why, with the line that replays it.
    pub step: Step,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CommitCredit {
    pub author: String,
    /// Of the pull request, where a forge made the commit by merging one.
    pub title: Option<String>,
}

impl Lasting {
    /// The faults that are there now, each for as long as it was there before.
    pub(crate) fn carry_on(
        before: Option<&BTreeMap<ObservedFault, Self>>,
        faults: impl IntoIterator<Item = ObservedFault>,
        now: Timestamp,
    ) -> BTreeMap<ObservedFault, Self> {
        let lasting = faults.into_iter().map(|fault| {
            let known = before.and_then(|before| before.get(&fault));
            (fault, Self::after(known, now))
        });
        lasting.collect_map()
    }

    fn after(known: Option<&Self>, now: Timestamp) -> Self {
        Self {
            since: known.map_or(now, |known| known.since),
            checks: known.map_or(1, |known| known.checks.saturating_add(1)),
        }
    }

    pub(crate) fn is_sure(&self) -> bool {
        self.checks >= SURE_AFTER
    }
}

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ObservationCache(Arc<Mutex<BTreeMap<ClusterName, ClusterObservation>>>);

impl ObservationCache {
    pub fn get(&self, cluster: &ClusterName) -> ClusterObservation {
        self.0.lock().get(cluster).cloned().unwrap_or_default()
    }

    pub fn change(&self, cluster: &ClusterName, change: impl FnOnce(&mut ClusterObservation)) {
        let mut all = self.0.lock();
        let observation = all.entry(cluster.clone()).or_default();
        change(observation);
        observation.version += 1;
    }

    pub(crate) fn progress(&self, cluster: &ClusterName) -> Arc<DeployProgress> {
        self.get(cluster).progress
    }

    pub(crate) fn change_progress(
        &self,
        cluster: &ClusterName,
        change: impl FnOnce(&mut DeployProgress),
    ) {
        self.change(cluster, |observation| {
            change(Arc::make_mut(&mut observation.progress))
        });
    }

    /// After a poll of the branch that began at `began`. `away`: why the Git server did not answer.
    pub(crate) fn put_poll(&self, cluster: &ClusterName, away: Option<String>, began: Timestamp) {
        let before = self.get(cluster).repository;
        let (since, polls) = match &before {
            RepositoryState::Away { since, polls, .. } => (*since, polls.saturating_add(1)),
            RepositoryState::Unpolled | RepositoryState::Answers => (began, 1),
        };
        let state = away.map_or(RepositoryState::Answers, |why| RepositoryState::Away {
            why,
            since,
            last: began,
            polls,
        });
        if state != before {
            self.change(cluster, |observation| observation.repository = state);
        }
    }

    /// After a membership check that left out components whose state is changing. They stay as they were found
    /// last, because a step that was tried has not made them well.
    pub(crate) fn put_some_standings(
        &self,
        cluster: &ClusterName,
        standings: &[Standing],
        now: Timestamp,
    ) {
        if standings.is_empty() {
            return;
        }
        let before = self.get(cluster).members.unwrap_or_default();
        let all = before.standings.iter().chain(standings);
        let all: BTreeMap<_, _> = all.map(|own| (&own.component, own.clone())).collect_map();
        self.put_standings(cluster, &all.into_values().collect::<Vec<_>>(), now);
    }

    /// After a membership check.
    pub(crate) fn put_standings(
        &self,
        cluster: &ClusterName,
        standings: &[Standing],
        now: Timestamp,
    ) {
        self.change(cluster, |observation| {
            let before = observation.members.take().unwrap_or_default();
            let unwell = standings.iter().filter(|own| !own.is_well()).map(|own| {
                let since = before.unwell.get(&own.component).copied();
                (own.component.clone(), since.unwrap_or(now))
            });
            observation.members = Some(Arc::new(ObservedMembers {
                unwell: unwell.collect_map(),
                standings: standings.to_vec(),
            }));
        });
    }
}
