//! From an event to a report: `planning`, then the roll. Nothing on a node changes before the plan
//! is complete.

use jiff::Timestamp;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::Store;
use windlass_adapters::store::accepted::Acceptance;
use windlass_engine::plan::{Plan, TrafficGate};
use windlass_engine::releases::{RollCause, RollChoice};
use windlass_engine::roll::history::narrow_reasons;
use windlass_engine::traffic::order_trials;
use windlass_model::ids::ClusterName;
use windlass_model::model::Model;

use super::abandoned_roll::overtake;
use super::active_roll::SharedRolls;
use super::distributed_roll::Turns;
use super::drift::{self, DriftStatus};
use super::fleet::Fleet;
use super::planning::Planning;
use super::releases::{ReleaseReading, ReleaseTracker, cause_of};
use super::report::Reports;
use super::results::{PlanResult, PlannedRoll, ReportDraft, RollResult};
use super::resume::resume;
use super::review_gate::ReviewGate;
use super::rollback::{self, Rollback};
use super::roller::Roller;
use crate::acme::OrderJournal;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::roll::{Probes, RollPermit, traffic_gate};
use crate::traffic::{SEARCHED_REPORTS, SiteVersions, site_history, site_versions};

use super::results::EventResult;

/// Everything that one cluster's deployments need.
pub(crate) struct Reconciler<F> {
    pub cluster: ClusterName,
    pub store: Store,
    pub pipeline: Pipeline,
    /// Lists which certificates were ordered.
    pub order_journal: OrderJournal,
    /// Reads reviews and holds of merged pull requests; absent where no forge is configured.
    pub review_gate: Option<ReviewGate>,
    pub sharing: SharedRolls,
    pub roller: Roller<F>,
    /// Held while the nodes' record of releases is read or written: several tasks notice the same
    /// report, and one query of the cluster serves them all.
    pub release_query: tokio::sync::Mutex<()>,
}

impl<F: Fleet> Reconciler<F> {
    pub(crate) async fn run(&self, event: &Event) -> Result<EventResult, EventError> {
        let permit = self.roller.permit(&self.cluster)?;
        self.resume(&permit).await?;
        let mut result = Box::pin(self.handle(&permit, event)).await?;
        if let Some(report) = &result.report {
            let next = Box::pin(self.releases().conclude(report, event)).await?;
            result.then = result.then.or(next);
        }
        if !self.sharing.is_shared() && self.roller.stop.is_cancelled() {
            // No other worker could continue, and this one checks the branch when it starts again.
            result.then = None;
        }
        Ok(result)
    }

    async fn handle(&self, permit: &RollPermit, event: &Event) -> Result<EventResult, EventError> {
        if event.kind == EventKind::Turn {
            return self.turns().turn(permit, event).await;
        }
        if let Some(request) = rollback::requested(event) {
            let rollback = Rollback {
                roller: &self.roller,
                pipeline: &self.pipeline,
                sharing: &self.sharing,
                reports: self.reports(),
            };
            return Box::pin(rollback.run(permit, event, &request)).await;
        }
        let started = Timestamp::now();
        let result = self.reconcile(permit, event).await?;
        let begun = (event.kind.word(), started);
        self.reports().store_result(result, event, begun).await
    }

    pub(crate) fn releases(&self) -> ReleaseTracker<'_, F> {
        ReleaseTracker {
            cluster: &self.cluster,
            store: &self.store,
            pipeline: &self.pipeline,
            fleet: &self.roller.fleet,
            observations: self.roller.live.observations(),
            query: &self.release_query,
        }
    }

    /// Resumes an unfinished roll when the worker starts.
    pub(crate) async fn recover(&self) -> Result<(), EventError> {
        let permit = self.roller.permit(&self.cluster)?;
        self.resume(&permit).await?;
        Box::pin(self.releases().current()).await?;
        Ok(())
    }

    /// Checks whether the nodes match the newest commit. Changes nothing.
    pub(crate) async fn compare(&self) -> Result<DriftStatus, EventError> {
        if self.roller.newer_commit.rolling() {
            return Err(EventError::Retry("a roll is in progress".to_owned()));
        }
        let planned = self.plan_newest_commit(RollCause::DriftCheck).await?;
        drift::compare(planned, self.reports()).await
    }

    async fn reconcile(
        &self,
        permit: &RollPermit,
        event: &Event,
    ) -> Result<RollResult, EventError> {
        let mut planned = match Box::pin(self.plan_newest_commit(cause_of(event))).await? {
            PlanResult::Nothing => return Ok(RollResult::Nothing),
            PlanResult::Ended(ended) => return Ok(RollResult::Ended(ended)),
            PlanResult::Idle(mut planned) => {
                self.announce(planned.releases.take(), &planned).await?;
                return Ok(RollResult::Nothing);
            }
            PlanResult::Planned(planned) => planned,
        };
        tracing::debug!(cluster = %self.cluster, "planned");
        let releases = planned.releases.take();
        let (announced, (), plan) = tokio::join!(
            Box::pin(self.announce(releases, &planned)),
            Box::pin(self.roller.deliver_sources(&planned, &self.pipeline.source)),
            Box::pin(self.with_baseline(&planned)),
        );
        announced?;
        planned.plan = plan?;
        if self.sharing.is_shared() {
            if let Some(abandoned) = &planned.abandoned {
                let by = (self.roller.holder.as_str(), event.kind.word());
                overtake(abandoned, &planned, self.reports(), by).await?;
            }
            return self.turns().open(permit, &planned, event).await;
        }
        let (source, store) = (&self.pipeline.source, &self.store);
        let outcome = self.roller.roll(permit, &planned, source, store).await?;
        let ended = ReportDraft::of_plan(&planned.plan, outcome);
        Ok(RollResult::Ended(Box::new(ended)))
    }

    async fn announce(
        &self,
        releases: Option<(ReleaseReading, RollChoice)>,
        planned: &PlannedRoll<F::Nodes>,
    ) -> anyhow::Result<()> {
        let Some((reading, choice)) = releases else {
            return Ok(());
        };
        let (releases, roll) = (self.releases(), (choice, &planned.plan));
        Box::pin(releases.announce(reading, roll, &planned.nodes)).await
    }

    async fn with_baseline(&self, planned: &PlannedRoll<F::Nodes>) -> Result<Plan, EventError> {
        let (mut plan, prober) = (planned.plan.clone(), self.roller.fleet.prober());
        let accepted = Acceptance::load(&self.store, &self.cluster, &plan.commit).await?;
        let probes = Probes {
            nodes: &*planned.nodes,
            prober: &*prober,
        };
        let comparison = |plan: &Plan| planned.rendered.comparison(plan).accepting(&accepted);
        probes.add_baseline(&mut plan, comparison).await;
        self.narrow_reasons(&mut plan).await;
        let (model, bundle) = (&planned.rendered.model, &planned.rendered.bundle);
        let gate = traffic_gate(model, bundle, &plan, &accepted);
        let gate = self.without_rollbacks(gate, model).await;
        gate.store_in(&mut plan);
        order_trials(bundle, &mut plan);
        Ok(plan)
    }

    /// Visitors' failures never hold back a site's return to an earlier version. A history that
    /// cannot be read shows no such version.
    async fn without_rollbacks(&self, mut gate: TrafficGate, model: &Model) -> TrafficGate {
        if gate.sites.is_empty() {
            return gate;
        }
        let reports = self
            .store
            .reports(Some(&self.cluster), SEARCHED_REPORTS)
            .await;
        let (source, reports) = (&self.pipeline.source, reports.unwrap_or_default());
        for (name, site) in &model.sites {
            if gate.sites.contains_key(name) {
                let history = site_history(source, (&reports, None), site).await;
                let earlier =
                    site_versions(source, name, &history.unwrap_or_default().versions).await;
                if SiteVersions::of(model, name).is_return(&earlier) {
                    gate.sites.remove(name);
                }
            }
        }
        gate
    }

    /// Has a failure blame only what changed since the last rollout, if that can be read.
    async fn narrow_reasons(&self, plan: &mut Plan) {
        let source = &self.pipeline.source;
        if !plan.turns.is_empty()
            && let Ok(record) = self.store.cluster(&self.cluster).await
            && let Some(rolled) = record.rolled
            && let Ok(before) = source.rolled_snapshot(&rolled).await
            && let Ok(now) = source.rolled_snapshot(&plan.commit).await
        {
            narrow_reasons(plan, &before, &now);
        }
    }

    pub(super) async fn plan_newest_commit(
        &self,
        cause: RollCause,
    ) -> Result<PlanResult<F::Nodes>, EventError> {
        let planning = Planning {
            cluster: &self.cluster,
            store: &self.store,
            pipeline: &self.pipeline,
            order_journal: &self.order_journal,
            review_gate: self.review_gate.as_ref(),
            sharing: &self.sharing,
            roller: &self.roller,
            releases: self.releases(),
            reports: self.reports(),
        };
        planning.run(cause).await
    }

    async fn resume(&self, permit: &RollPermit) -> Result<(), EventError> {
        resume(permit, &self.roller, &self.pipeline, self.reports()).await
    }

    fn turns(&self) -> Turns<'_, F> {
        Turns {
            roller: &self.roller,
            pipeline: &self.pipeline,
            reports: self.reports(),
            connections: &self.sharing.active_roll.connections,
            largest_message: self.sharing.largest_message,
        }
    }

    fn reports(&self) -> Reports<'_> {
        Reports {
            source: &self.pipeline.source,
            cluster: &self.cluster,
            store: &self.store,
        }
    }
}
