//! Keeps the record on the nodes, and this worker's copy of it, in step with the rolls.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::Mutex;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::Observed;
use windlass_engine::plan::Plan;
use windlass_engine::releases::{
    AppChange, PlannedTurns, ReleaseState, RollCause, RollChoice, TrialVerdict, failure_index,
};
use windlass_model::ids::{ClusterName, Digest, NodeName};
use windlass_model::model::Model;

use super::reading::ReleaseReading;
use super::seen::{RollStamp, SeenReleases};
use super::summaries::summarize;
use crate::deploy::fleet::Fleet;
use crate::pipeline::branch::Pipeline;
use crate::roll::cluster_observation::ObservationCache;
use crate::roll::observe;

/// The source of the event with which a roll has the next one follow.
const FOLLOW_UP: &str = "/releases";
/// How many reports are searched for a release's failure.
const REPORTS: u32 = 200;
const RETRY: SignedDuration = SignedDuration::from_secs(20);

pub(crate) struct ReleaseTracker<'a, F> {
    pub(in crate::deploy) cluster: &'a ClusterName,
    pub(in crate::deploy) store: &'a Store,
    pub(in crate::deploy) pipeline: &'a Pipeline,
    pub(in crate::deploy) fleet: &'a F,
    pub(in crate::deploy) observations: &'a ObservationCache,
    pub(in crate::deploy) query: &'a Mutex<()>,
}

impl<F: Fleet> ReleaseTracker<'_, F> {
    /// The state for statuses. It is empty in a cluster that has never had an application.
    pub(crate) async fn current(&self) -> Result<ReleaseState> {
        let _alone = self.query.lock().await;
        let (last, mut seen) = (self.last_roll().await?, self.seen());
        let observation = self.observations.get(self.cluster).nodes;
        let is_outdated = seen.is_outdated(&last, observation.as_deref());
        if is_outdated {
            let latest = self.store.reports(Some(self.cluster), 1).await?.pop();
            Box::pin(self.refresh(last, latest.as_ref(), false)).await?;
            seen = self.seen();
        }
        self.show(&seen.state, is_outdated).await?;
        Ok(seen.state)
    }

    /// Records how this worker's roll has ended. Returns the event for the work that it has left.
    pub(in crate::deploy) async fn conclude(
        &self,
        report: &Report,
        event: &Event,
    ) -> Result<Option<Event>> {
        let _alone = self.query.lock().await;
        let last = self.last_roll().await?;
        let next = Box::pin(self.refresh(last, Some(report), true)).await?;
        self.show(&self.seen().state, true).await?;
        let id = || format!("{}-next", Digest::of(event.id.as_bytes()));
        let kind = next.map(|cause| match cause {
            RollCause::Retry => EventKind::Asked,
            _ => EventKind::Sweep,
        });
        Ok(kind.map(|kind| Event::new(kind, FOLLOW_UP, self.cluster, id())))
    }

    pub(crate) fn seen(&self) -> SeenReleases {
        SeenReleases::load(&self.pipeline.source)
    }

    pub(in crate::deploy) async fn last_roll(&self) -> Result<RollStamp> {
        Ok(RollStamp::read(self.store, self.cluster).await?)
    }

    /// Takes what the nodes have answered for a plan. `None` where there are no applications, or
    /// no node answers.
    pub(in crate::deploy) async fn read(
        &self,
        model: &Model,
        (observed, fences): (&Observed, &BTreeMap<NodeName, u64>),
        after: RollStamp,
    ) -> Result<Option<ReleaseReading>> {
        let source = &self.pipeline.source;
        let reading = ReleaseReading::of(observed, fences, source).await?;
        let had_stacks = reading.record.serial > 0 || self.seen().state.live.is_some();
        if !(has_stacks(model) || had_stacks) || observed.states().count() == 0 {
            return Ok(None);
        }
        reading.cache_files(source).await?;
        SeenReleases::of(&reading, after).save(source);
        Ok(Some(reading))
    }

    /// Stores on the nodes what this roll is about to try.
    pub(in crate::deploy) async fn announce(
        &self,
        mut reading: ReleaseReading,
        (choice, plan): (RollChoice, &Plan),
        nodes: &F::Nodes,
    ) -> Result<()> {
        let live = reading.state().live;
        if live.is_none_or(|live| live.commit != choice.files.commit) {
            self.pipeline.source.cache_files(&choice.files);
        }
        let turns = PlannedTurns::of(plan);
        reading.record = reading.record.before_roll(&reading.nodes, choice, turns);
        reading.store(nodes).await
    }

    /// Queries the nodes, and returns the roll that must follow. A report can arrive before
    /// its verdict is on the nodes; only the worker whose report it is (`is_own`) stores that.
    async fn refresh(
        &self,
        last: RollStamp,
        report: Option<&Report>,
        is_own: bool,
    ) -> Result<Option<RollCause>> {
        let (source, mut seen) = (&self.pipeline.source, self.seen());
        let model = self.model(&last, report).await;
        let is_tracked = seen.state.live.is_some() || model.as_deref().is_none_or(has_stacks);
        if let Some(model) = model.filter(|_| is_tracked)
            && let Ok(nodes) = self.fleet.nodes(&model)
        {
            let mut observed = Observed::default();
            observe::first_answers(&nodes, &model, &mut observed).await;
            let mut reading = ReleaseReading::of(&observed, &BTreeMap::new(), source).await?;
            let ended = report.and_then(|it| it.bundle.zip(TrialVerdict::of(&it.outcome)));
            let next = ended.and_then(|(of, verdict)| reading.record.conclude(of, verdict));
            // The only node that answers may have been down for long.
            let is_recent = !reading.nodes.is_empty() && reading.record.serial >= seen.serial;
            if is_recent || observed.states().count() == model.nodes.len() {
                if is_own {
                    reading.store(&nodes).await?;
                }
                reading.cache_files(source).await?;
                SeenReleases::of(&reading, last).save(source);
                return Ok(next);
            }
        }
        seen.retry_at = (is_tracked && last.commit.is_some()).then(|| Timestamp::now() + RETRY);
        seen.after = last;
        seen.save(source);
        Ok(None)
    }

    /// Only a commit that has passed its checks may say where the nodes are.
    async fn model(&self, last: &RollStamp, report: Option<&Report>) -> Option<Arc<Model>> {
        let tried = report.filter(|it| it.outcome.failure().is_some());
        let commit = last
            .commit
            .clone()
            .or_else(|| Some(tried?.commit.clone()))?;
        if let Some(model) = self.pipeline.defined(&commit).await {
            return Some(model);
        }
        self.pipeline.source.fetch_once().await.ok()?;
        self.pipeline.defined(&commit).await
    }

    /// Gives the cluster's status the releases that are left out, each with its report.
    async fn show(&self, state: &ReleaseState, has_new_report: bool) -> Result<()> {
        let failed = Vec::from_iter(state.left_out.iter().filter(|it| !it.is_untried()));
        let before = self.observations.get(self.cluster).left_out;
        let is_shown = before.iter().map(|(it, _)| it).eq(failed.iter().copied());
        if is_shown && (failed.is_empty() || !has_new_report) {
            return Ok(());
        }
        let reports = self.store.reports(Some(self.cluster), REPORTS).await?;
        let with_report = |it: &AppChange| (it.clone(), report_of(it, &reports).cloned());
        let shown = Arc::new(Vec::from_iter(failed.into_iter().map(with_report)));
        self.observations
            .change(self.cluster, |observation| observation.left_out = shown);
        Ok(())
    }
}

/// The report of the roll that a change has failed in. `reports`: the newest first.
pub(crate) fn report_of<'r>(change: &AppChange, reports: &'r [Report]) -> Option<&'r Report> {
    reports.get(failure_index(change, &summarize(reports))?)
}

pub(crate) fn cause_of(event: &Event) -> RollCause {
    match event.kind {
        EventKind::Moved => RollCause::Push,
        EventKind::Certificate => RollCause::Renewal,
        EventKind::Asked => RollCause::Retry,
        _ if event.source == FOLLOW_UP => RollCause::FollowUp,
        _ => RollCause::DriftCheck,
    }
}

fn has_stacks(model: &Model) -> bool {
    model.stacks().next().is_some()
}
