//! From an event to a report. `plan_newest_commit` and `reconcile` call the stages in the order of
//! ARCHITECTURE.md: commit, model, releases, checks, plan, roll. Nothing on a node changes before
//! the plan is complete.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use windlass_adapters::git::source::GitSourceExt as _;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::Store;
use windlass_adapters::store::accepted::Acceptance;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{self, Outline, Plan, PlanValueExt as _};
use windlass_engine::regression::ComparisonExt as _;
use windlass_engine::roll::history::narrow_reasons;
use windlass_engine::stored::RollingTaskView as _;
use windlass_model::codes::plan as plan_codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::ClusterName;
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::Text;

use super::abandoned_roll::overtake;
use super::active_roll::SharedRolls;
use super::distributed_roll::Turns;
use super::drift::{self, DriftStatus};
use super::failed_releases::FailedReleases;
use super::fleet::Fleet;
use super::report::Reports;
use super::restore_certificates::take_certificates;
use super::results::{PlanResult, PlannedRoll, ReportDraft, RollResult};
use super::resume::resume;
use super::review_gate::{PlanContext, ReviewGate};
use super::rollback::{self, Rollback};
use super::roller::Roller;
use super::{acceptance, hold, moved_nodes, quarantine, renamed_cluster, rewound, zone_serials};
use crate::acme::OrderJournal;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::{EventError, of_git};
use crate::pipeline::prepare::{PreparedCommit, RenderedCommit, RenderedCommitExt as _};
use crate::roll::cluster_survey::SurveyCacheExt as _;
use crate::roll::{Probes, ProbesExt as _, RollPermit, observe, rolling_task};

pub use super::results::EventResult;

/// Everything that one cluster's deployments need.
pub struct Reconciler<F> {
    pub cluster: ClusterName,
    pub store: Store,
    pub pipeline: Pipeline,
    /// Lists which certificates were ordered.
    pub order_journal: OrderJournal,
    /// Reads reviews and holds of merged requests; absent where no forge is configured.
    pub review_gate: Option<ReviewGate>,
    pub sharing: SharedRolls,
    pub roller: Roller<F>,
}

impl<F: Fleet> Reconciler<F> {
    pub async fn run(&self, event: &Event) -> Result<EventResult, EventError> {
        let permit = self.roller.permit(&self.cluster)?;
        self.resume(&permit).await?;
        if event.kind == EventKind::Turn {
            return self.turns().turn(&permit, event).await;
        }
        if let Some(request) = rollback::requested(event) {
            let rollback = Rollback {
                roller: &self.roller,
                pipeline: &self.pipeline,
                sharing: &self.sharing,
                reports: self.reports(),
            };
            return Box::pin(rollback.run(&permit, event, &request)).await;
        }
        let started = Timestamp::now();
        let result = self.reconcile(&permit, event).await?;
        let begun = (event.kind.word(), started);
        let mut result = self.reports().store_result(result, event, begun).await?;
        self.failed_releases().await?;
        if !self.sharing.is_shared() && self.roller.stop.is_cancelled() {
            // No other worker could continue, and this one checks the branch when it starts again.
            result.then = None;
        }
        Ok(result)
    }

    /// Also shows the list in the cluster's status.
    pub(crate) async fn failed_releases(&self) -> anyhow::Result<Arc<FailedReleases>> {
        let (cluster, surveys) = (&self.cluster, self.roller.live.surveys());
        let failed = Box::pin(FailedReleases::current(
            &self.pipeline.source,
            &self.store,
            cluster,
        ))
        .await?;
        let shown = failed
            .releases
            .iter()
            .map(|it| (it.report.clone(), Text::list(it.subjects(), 5)));
        let shown = Arc::new(Vec::from_iter(shown));
        if surveys.with_details(cluster).1.failed != shown {
            surveys.change_with_details(cluster, |_, details| details.failed = shown);
        }
        Ok(failed)
    }

    /// Resumes an unfinished roll when the worker starts.
    pub async fn recover(&self) -> Result<(), EventError> {
        let permit = self.roller.permit(&self.cluster)?;
        self.resume(&permit).await?;
        self.failed_releases().await?;
        Ok(())
    }

    /// Checks whether the nodes match the newest commit. Changes nothing.
    pub async fn compare(&self) -> Result<DriftStatus, EventError> {
        if self.roller.newer_commit.rolling() {
            return Err(EventError::Retry("a roll is in progress".to_owned()));
        }
        let planned = self.plan_newest_commit(EventKind::Sweep).await?;
        drift::compare(planned, self.reports()).await
    }

    async fn reconcile(
        &self,
        permit: &RollPermit,
        event: &Event,
    ) -> Result<RollResult, EventError> {
        let mut planned = match Box::pin(self.plan_newest_commit(event.kind)).await? {
            PlanResult::Nothing => return Ok(RollResult::Nothing),
            PlanResult::Ended(ended) => return Ok(RollResult::Ended(ended)),
            PlanResult::Planned(planned) => planned,
        };
        Box::pin(self.roller.deliver_sources(&planned, &self.pipeline.source)).await;
        let prober = self.roller.fleet.prober();
        let PlannedRoll {
            plan,
            rendered,
            nodes,
            ..
        } = &mut *planned;
        let accepted = Acceptance::load(&self.store, &self.cluster, &plan.commit).await?;
        let probes = Probes {
            nodes: &**nodes,
            prober: &*prober,
        };
        probes
            .add_baseline(plan, |plan| rendered.comparison(plan).accepting(&accepted))
            .await;
        self.narrow_reasons(plan).await;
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

    /// Has a failure blame only what changed since the last rollout, if that can be read.
    async fn narrow_reasons(&self, plan: &mut Plan) {
        let source = &self.pipeline.source;
        if !plan.turns.is_empty()
            && let Ok(record) = self.store.cluster(&self.cluster).await
            && let Some(rolled) = record.rolled
            && let Ok(before) = source.snapshot(&rolled).await
            && let Ok(now) = source.snapshot(&plan.commit).await
        {
            narrow_reasons(plan, &before, &now);
        }
    }

    /// All stages up to the plan. Changes nothing on a node.
    pub(super) async fn plan_newest_commit(
        &self,
        kind: EventKind,
    ) -> Result<PlanResult<F::Nodes>, EventError> {
        let commit = match self.commit(kind).await? {
            Ok(commit) => commit,
            Err(result) => return Ok(result),
        };
        let mut nodes = None;
        let log_in = |model: &Model| nodes = Some(self.roller.log_in(model));
        let (source, snapshot) = (&self.pipeline.source, self.to_roll(&commit, kind).await?);
        let prepared = self.prepare(snapshot, log_in).await?;
        let Some((rendered, nodes)) = prepared.sound().zip(nodes) else {
            return Ok(refused(&prepared));
        };
        let nodes = nodes?;
        let mut observed = observe::all(&nodes, rendered.model.nodes.keys().cloned()).await;
        if let Some(task) = observed.rolling_task() {
            let why = format!("the rolling task {task} is in progress");
            return Err(EventError::RetryAfter(rolling_task::ROLL_RETRY, why));
        }

        renamed_cluster::examine(source, &commit, &rendered.model, &mut observed).await?;
        let abandoned = self.sharing.forsaken(&observed)?;
        self.require_known_stacks(rendered, &observed).await?;
        let prepared = self.with_certificates(prepared, &*nodes, &observed).await?;
        let Some(rendered) = prepared.sound() else {
            return Ok(refused(&prepared));
        };
        observe::inspect(&nodes, &rendered.bundle, &mut observed).await;
        let fences = observe::release_fences(&*nodes, &observed).await;
        let context = plan::PlanningContext::new(&rendered.model, Some(&rendered.components))
            .with_release_fences(fences);
        let mut plan = self
            .plan(&prepared, rendered, context, &mut observed, kind)
            .await?;
        let inputs = (&prepared, rendered, &observed);
        self.add_objections(&mut plan, inputs, &*nodes).await?;
        if plan.findings.has_errors() {
            let findings = plan.findings.clone().sorted();
            let ended = ReportDraft::of_plan(&plan, Outcome::Refused { findings });
            return Ok(PlanResult::Ended(Box::new(ended)));
        }
        for warning in plan.not_probed() {
            tracing::warn!(cluster = %plan.cluster, "{warning}");
        }
        Ok(PlanResult::Planned(Box::new(PlannedRoll {
            rendered: rendered.clone(),
            plan,
            nodes,
            abandoned,
        })))
    }

    async fn to_roll(&self, commit: &str, kind: EventKind) -> Result<Snapshot, EventError> {
        let (source, failed) = (&self.pipeline.source, self.failed_releases().await?);
        Ok(failed
            .to_roll(source, source.written_snapshot(commit).await?, kind)
            .await?)
    }

    async fn require_known_stacks(
        &self,
        next: &RenderedCommit,
        observed: &Observed,
    ) -> Result<(), EventError> {
        let failed = self.failed_releases().await?;

        if Box::pin(failed.forget_overtaken(&self.pipeline, &next.bundle, observed)).await? {
            let why = "another roll has changed an application whose release had failed";
            return Err(EventError::Retry(why.to_owned()));
        }
        Ok(())
    }

    /// The newest commit of the watched branch, or the result that stands in place of its plan.
    async fn commit(
        &self,
        kind: EventKind,
    ) -> Result<Result<String, PlanResult<F::Nodes>>, EventError> {
        let source = &self.pipeline.source;
        let commit = match source.fetch().await {
            Ok(commit) => commit,
            Err(error) => return Ok(Err(self.unreadable(of_git(error)?).await?)),
        };
        let record = self.store.cluster(&self.cluster).await?;
        self.store.set_seen(&self.cluster, &commit).await?;
        // It is rolled out as far as this worker knows, and a push alone does not ask for another
        // check.
        if kind == EventKind::Moved && record.rolled.as_ref() == Some(&commit) {
            return Ok(Err(PlanResult::Nothing));
        }
        // A renewal must not fail with the release that the newest commit is.
        if kind == EventKind::Certificate
            && self.failed_releases().await?.contains(&commit)
            && let Some(rolled) = record.rolled
        {
            return Ok(Ok(rolled));
        }
        match source.verify(&commit).await {
            Ok(()) => Ok(Ok(commit)),
            Err(error) => Ok(Err(self.unreadable(of_git(error)?).await?)),
        }
    }

    /// Prepares the commit again if certificates were restored from the nodes, so that it is
    /// rendered with them.
    async fn with_certificates(
        &self,
        prepared: PreparedCommit,
        nodes: &F::Nodes,
        observed: &Observed,
    ) -> Result<PreparedCommit, EventError> {
        let Some(rendered) = prepared.sound() else {
            return Ok(prepared);
        };
        let of = (&*prepared.snapshot, rendered);
        let journal = self.sharing.is_shared().then_some(&self.order_journal);
        let materials = &self.pipeline.materials;
        match take_certificates(nodes, observed, of, materials, journal).await? {
            true => {
                self.prepare(Snapshot::clone(&prepared.snapshot), |_| {})
                    .await
            }
            false => Ok(prepared),
        }
    }

    async fn plan(
        &self,
        prepared: &PreparedCommit,
        rendered: &RenderedCommit,
        context: plan::PlanningContext,
        observed: &mut Observed,
        kind: EventKind,
    ) -> Result<Plan, EventError> {
        let fleet = &self.roller.fleet;
        let (store, cluster, commit) = (&self.store, &self.cluster, &prepared.snapshot.commit);
        let before = moved_nodes::before(&self.pipeline, fleet, observed, rendered).await;
        let (model, base) = before.unzip();
        let context = &context.with_base(model.as_deref(), Some(&rendered.components));
        let record = store.cluster(cluster).await?;
        let digest = rendered.bundle.digest;
        let tried = store.tried(cluster, digest).await?;
        // Where other workers roll too, this worker's list may be behind.
        let quarantined = match self.sharing.is_shared() {
            true => BTreeSet::new(),
            false => quarantine::of_commit(store, cluster, commit).await?,
        };
        let mut plan = plan::make_with(
            &plan::Input {
                quarantined: &quarantined,
                tried,
                settled: record.rolled.as_ref() == Some(commit),
                retry: kind == EventKind::Asked,
                ..plan::Input::new(
                    &Outline::from_model(&rendered.model),
                    &rendered.bundle,
                    &prepared.snapshot.subject,
                    observed,
                    base.as_ref(),
                    Timestamp::now(),
                )
            },
            context,
        );
        zone_serials::add_known_serials(&mut plan, &rendered.bundle, &*fleet.prober()).await;
        let is_held = |finding: &Finding| finding.code == plan_codes::QUARANTINED;
        if tried.is_none() && plan.findings.iter().any(is_held) {
            // The nodes store that it was rolled back, but not when. The quarantine counts from now
            // on.
            let reason = "rolled back before, according to the nodes";
            store.quarantine(cluster, digest, reason).await?;
        }
        Ok(plan)
    }

    /// Adds findings against the plan: a rewound branch, missing reviews, holds.
    async fn add_objections(
        &self,
        plan: &mut Plan,
        (prepared, rendered, observed): (&PreparedCommit, &RenderedCommit, &Observed),
        nodes: &F::Nodes,
    ) -> Result<(), EventError> {
        let record = self.store.cluster(&self.cluster).await?;
        let (source, of) = (&self.pipeline.source, (&self.cluster, plan.commit.as_str()));
        let is_shared = self.sharing.is_shared();
        let rewound = rewound::examine(source, of, record, observed, is_shared).await?;
        plan.findings.extend(rewound);
        if let Some(review) = &self.review_gate {
            let context = PlanContext {
                plan,
                prepared,
                rendered,
                observed,
                nodes,
                pipeline: &self.pipeline,
                reports: self.reports(),
            };
            let findings = review.findings(&context).await?;
            plan.findings.extend(findings);
        }
        acceptance::examine(&self.store, &self.pipeline, prepared, observed, plan).await?;
        // Last, so that a hold which came while the commit was planned still counts.
        let held = hold::examine(&self.store, &self.cluster, &plan.commit).await?;
        plan.findings.extend(held);
        Ok(())
    }

    async fn prepare(
        &self,
        snapshot: Snapshot,
        before_checks: impl FnOnce(&Model),
    ) -> Result<PreparedCommit, EventError> {
        let (cluster, stop) = (&self.cluster, &self.roller.stop);
        self.pipeline
            .prepare(snapshot, cluster, stop, before_checks)
            .await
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

    /// The report of a remote that refuses access. It names the commit that was seen last.
    async fn unreadable(&self, findings: Findings) -> Result<PlanResult<F::Nodes>, EventError> {
        let record = self.store.cluster(&self.cluster).await?;
        let commit = record.seen.unwrap_or_default();
        let ended = ReportDraft::refused(commit, String::new(), findings);
        Ok(PlanResult::Ended(Box::new(ended)))
    }
}

fn refused<N>(prepared: &PreparedCommit) -> PlanResult<N> {
    let snapshot = &prepared.snapshot;
    let (commit, subject) = (snapshot.commit.clone(), snapshot.subject.clone());
    let ended = ReportDraft::refused(commit, subject, prepared.findings.clone());
    PlanResult::Ended(Box::new(ended))
}
