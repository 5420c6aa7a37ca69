//! How each cluster was found between rolls, for people to read. It is in memory only: a worker that
//! starts asks again, and nothing is decided by it.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use windlass_engine::members::Standing;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_model::release::OfferedPort;
use windlass_report::report::drift::HandChange;
use windlass_report::report::message::Step;
use windlass_report::report::status::ClusterFacts;

use super::progress::DeployProgress;
use super::survey_details::{RepositoryState, SurveyDetails};

/// So many surveys in a row must find a fault before it counts: one may be chance.
pub(crate) const SURE_AFTER: u32 = 3;

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ClusterSurvey {
    /// Grows with every change.
    pub version: u64,
    /// `None` until the nodes were asked, for which a commit must have been planned.
    pub nodes: Option<Arc<NodeSurvey>>,
    /// `None` until the first look.
    pub members: Option<Arc<MemberSurvey>>,
    pub broker_away: Option<Timestamp>,
    /// `None` while they cannot be read.
    pub dead: Option<Arc<Vec<DeadEvent>>>,
    pub credits: Arc<BTreeMap<String, CommitCredit>>,
    /// What the components of the surveyed commit listen on.
    pub ports: Arc<Vec<OfferedPort>>,
}

#[derive(Debug, Clone)]
pub struct NodeSurvey {
    pub at: Timestamp,
    /// The latest report when the nodes were asked.
    pub after: Option<i64>,
    pub model: Arc<Model>,
    /// As `windlass status` has them: each node's state, release and drift, and the sites.
    pub facts: ClusterFacts,
    pub changes: Vec<HandChange>,
    pub faults: BTreeMap<SurveyFault, Lasting>,
    /// When a roll of the history changed each node last.
    pub changed: BTreeMap<NodeName, Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum SurveyFault {
    Stuck(NodeName),
    Away(NodeName),
    Drift(NodeName),
    SitesDown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lasting {
    pub since: Timestamp,
    /// How many surveys in a row found it.
    pub surveys: u32,
}

#[derive(Debug, Clone, Default)]
pub struct MemberSurvey {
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
    /// Of the request, where a forge made the commit by merging one.
    pub title: Option<String>,
}

impl Lasting {
    /// The faults that are there now, each for as long as it was there before.
    pub fn carry_on(
        before: Option<&BTreeMap<SurveyFault, Self>>,
        faults: impl IntoIterator<Item = SurveyFault>,
        now: Timestamp,
    ) -> BTreeMap<SurveyFault, Self> {
        let lasting = faults.into_iter().map(|fault| {
            let known = before.and_then(|before| before.get(&fault));
            (fault, Self::after(known, now))
        });
        lasting.collect_map()
    }

    fn after(known: Option<&Self>, now: Timestamp) -> Self {
        Self {
            since: known.map_or(now, |known| known.since),
            surveys: known.map_or(1, |known| known.surveys.saturating_add(1)),
        }
    }

    pub fn is_sure(&self) -> bool {
        self.surveys >= SURE_AFTER
    }
}

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct SurveyCache(Arc<Mutex<BTreeMap<ClusterName, (ClusterSurvey, SurveyDetails)>>>);

impl SurveyCache {
    pub fn get(&self, cluster: &ClusterName) -> ClusterSurvey {
        self.with_details(cluster).0
    }

    pub fn change(&self, cluster: &ClusterName, change: impl FnOnce(&mut ClusterSurvey)) {
        self.change_with_details(cluster, |survey, _| change(survey));
    }

    pub(crate) fn change_with_details(
        &self,
        cluster: &ClusterName,
        change: impl FnOnce(&mut ClusterSurvey, &mut SurveyDetails),
    ) {
        let mut all = self.0.lock();
        let (survey, details) = all.entry(cluster.clone()).or_default();
        change(survey, details);
        survey.version += 1;
    }

    pub(crate) fn progress(&self, cluster: &ClusterName) -> Arc<DeployProgress> {
        self.with_details(cluster).1.progress
    }

    pub(crate) fn change_progress(
        &self,
        cluster: &ClusterName,
        change: impl FnOnce(&mut DeployProgress),
    ) {
        self.change_with_details(cluster, |_, details| {
            change(Arc::make_mut(&mut details.progress))
        });
    }

    /// After a poll of the branch that began at `began`. `away`: why the Git server did not answer.
    pub(crate) fn put_poll(&self, cluster: &ClusterName, away: Option<String>, began: Timestamp) {
        let before = self.with_details(cluster).1.repository;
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
            self.change_with_details(cluster, |_, details| details.repository = state);
        }
    }

    /// After a look that left out components whose state is changing. They stay as they were found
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

    /// After a look.
    pub fn put_standings(&self, cluster: &ClusterName, standings: &[Standing], now: Timestamp) {
        self.change(cluster, |survey| {
            let before = survey.members.take().unwrap_or_default();
            let unwell = standings.iter().filter(|own| !own.is_well()).map(|own| {
                let since = before.unwell.get(&own.component).copied();
                (own.component.clone(), since.unwrap_or(now))
            });
            survey.members = Some(Arc::new(MemberSurvey {
                unwell: unwell.collect_map(),
                standings: standings.to_vec(),
            }));
        });
    }

    pub fn with_details(&self, cluster: &ClusterName) -> (ClusterSurvey, SurveyDetails) {
        self.0.lock().get(cluster).cloned().unwrap_or_default()
    }
}
