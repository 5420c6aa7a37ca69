//! The stages up to the plan, in the order of ARCHITECTURE.md: commit, choice of files, model,
//! releases, checks, plan. They change nothing on a node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use windlass_adapters::store::Store;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{self, Outline, Plan};
use windlass_engine::releases::{
    self, ChoiceFinding, ChoiceSearch, ChoiceVerdict, PassOverReason, ReleaseState, RollCause,
    RollChoice, RollPurpose,
};
use windlass_model::codes::plan as plan_codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::Model;
use windlass_model::release::RolledFiles;
use windlass_model::snapshot::Snapshot;

use super::active_roll::SharedRolls;
use super::fleet::Fleet;
use super::releases::{DecryptedHistory, ReleaseTracker};
use super::report::Reports;
use super::restore_certificates::take_certificates;
use super::results::{PlanResult, PlannedRoll, ReportDraft};
use super::review_gate::{PlanContext, ReviewGate};
use super::roller::Roller;
use super::{
    acceptance, hold, moved_nodes, quarantine, readmission, renamed_cluster, rewound, zone_serials,
};
use crate::acme::OrderJournal;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::{EventError, of_git};
use crate::pipeline::prepare::{PreparedCommit, RenderedCommit};
use crate::roll::{observe, rolling_task};

/// What planning has found out about one choice of files.
struct Tried<N> {
    finding: ChoiceFinding,
    /// The result if the search ends with this choice.
    result: PlanResult<N>,
}

pub(super) struct Planning<'a, F> {
    pub(super) cluster: &'a ClusterName,
    pub(super) store: &'a Store,
    pub(super) pipeline: &'a Pipeline,
    pub(super) order_journal: &'a OrderJournal,
    pub(super) review_gate: Option<&'a ReviewGate>,
    pub(super) sharing: &'a SharedRolls,
    pub(super) roller: &'a Roller<F>,
    pub(super) releases: ReleaseTracker<'a, F>,
    pub(super) reports: Reports<'a>,
}

impl<F: Fleet> Planning<'_, F> {
    /// The nodes can be queried only once a commit is prepared, so the choice begins with what this
    /// worker has seen there last.
    pub(super) async fn run(&self, cause: RollCause) -> Result<PlanResult<F::Nodes>, EventError> {
        let head = match self.commit(cause).await? {
            Ok(commit) => commit,
            Err(result) => return Ok(result),
        };
        tracing::debug!(cluster = %self.cluster, "fetched");
        let seen = (self.releases.seen().state, Vec::new());
        let mut search = ChoiceSearch::new(self.choices(seen, &head, cause).await?);
        let mut last = PlanResult::Nothing;
        while let Some(choice) = search.current().cloned() {
            let Tried { finding, result } =
                Box::pin(self.try_choice(&choice, &search, &head, cause)).await?;
            last = match search.judge(finding) {
                ChoiceVerdict::Roll | ChoiceVerdict::Refuse => return Ok(result),
                ChoiceVerdict::RollQuietly => return self.omit_report(result, &choice).await,
                ChoiceVerdict::PassOver(PassOverReason::NothingToCatchUp) => PlanResult::Nothing,
                ChoiceVerdict::PassOver(_) | ChoiceVerdict::StartAgain => result,
                ChoiceVerdict::GiveUp => {
                    let why = "the nodes' releases keep changing";
                    return Err(EventError::Retry(why.to_owned()));
                }
            };
        }
        Ok(last)
    }

    async fn choices(
        &self,
        (state, running): (ReleaseState, Vec<RolledFiles>),
        head: &str,
        cause: RollCause,
    ) -> Result<Vec<RollChoice>, EventError> {
        let (source, head) = (&self.pipeline.source, head.to_owned());
        let identities = self.pipeline.materials.age_identities.clone();
        let choices = source.with_history(move |history| {
            let history = DecryptedHistory::new(history, &identities);
            releases::choices(&state, &running, &history, &head, cause)
        });
        Ok(choices.await?)
    }

    async fn try_choice(
        &self,
        choice: &RollChoice,
        search: &ChoiceSearch,
        head: &str,
        cause: RollCause,
    ) -> Result<Tried<F::Nodes>, EventError> {
        let (source, releases) = (&self.pipeline.source, &self.releases);
        let mut nodes = None;
        let log_in = |model: &Model| {
            tracing::debug!(cluster = %self.cluster, "rendered");
            nodes = Some(self.roller.log_in(model));
        };
        let snapshot = source.snapshot_of(&choice.files).await?;
        let prepared = self.prepare(snapshot, log_in).await?;
        let Some((rendered, nodes)) = prepared.sound().zip(nodes) else {
            let (finding, result) = (ChoiceFinding::Invalid, refused(&prepared));
            return Ok(Tried { finding, result });
        };
        let (nodes, model, last) = (nodes?, &rendered.model, releases.last_roll().await?);
        tracing::debug!(cluster = %self.cluster, "checked");
        let mut observed = observe::all(&nodes, model.nodes.keys().cloned()).await;
        tracing::debug!(cluster = %self.cluster, "queried the nodes");
        if let Some(task) = observed.rolling_task() {
            let why = format!("the rolling task {task} is in progress");
            return Err(EventError::RetryAfter(rolling_task::ROLL_RETRY, why));
        }
        renamed_cluster::examine(source, &choice.files.commit, model, &mut observed).await?;
        let abandoned = self.sharing.forsaken(&observed)?;
        let fences = observe::release_fences(&*nodes, &observed).await;
        let reading = releases.read(model, (&observed, &fences), last).await?;
        if let Some(reading) = &reading {
            let seen = (reading.state(), reading.running());
            let found = self.choices(seen, head, cause).await?;
            if let Some(finding) = search.outdated_by(&found) {
                let result = PlanResult::Nothing;
                return Ok(Tried { finding, result });
            }
        }
        let answers = (nodes, observed, fences);
        let mut result =
            Box::pin(self.plan_choice(prepared, answers, (choice, head, cause))).await?;
        let finding = match &mut result {
            PlanResult::Planned(planned) => {
                planned.abandoned = abandoned;
                planned.releases = reading.map(|reading| (reading, choice.clone()));
                match planned.plan.turns.is_empty() && planned.abandoned.is_none() {
                    true => ChoiceFinding::Idle,
                    false => ChoiceFinding::HasWork,
                }
            }
            _ => ChoiceFinding::Refused,
        };
        Ok(Tried { finding, result })
    }

    /// Marks a plan without turns as idle, unless this worker needs its report.
    async fn omit_report(
        &self,
        result: PlanResult<F::Nodes>,
        choice: &RollChoice,
    ) -> Result<PlanResult<F::Nodes>, EventError> {
        let needs_report = self.needs_report(&choice.files.commit).await?;
        Ok(match result {
            PlanResult::Planned(planned) if !needs_report => PlanResult::Idle(planned),
            result => result,
        })
    }

    /// A report tells a new worker which commit is rolled out, and ends the alert of a refusal.
    async fn needs_report(&self, commit: &str) -> Result<bool, EventError> {
        let rolled = self.store.cluster(self.cluster).await?.rolled;
        let latest = self.store.reports(Some(self.cluster), 1).await?.pop();
        let outcome = latest.map(|report| report.outcome);
        let was_blocked = matches!(
            outcome,
            Some(Outcome::Refused { .. } | Outcome::Stuck { .. })
        );
        Ok(was_blocked || rolled.as_deref() != Some(commit))
    }

    async fn plan_choice(
        &self,
        prepared: PreparedCommit,
        (nodes, mut observed, fences): (Arc<F::Nodes>, Observed, BTreeMap<NodeName, u64>),
        (choice, head, cause): (&RollChoice, &str, RollCause),
    ) -> Result<PlanResult<F::Nodes>, EventError> {
        let prepared = self.with_certificates(prepared, &*nodes, &observed).await?;
        let Some(rendered) = prepared.sound() else {
            return Ok(refused(&prepared));
        };
        observe::inspect(&nodes, &rendered.bundle, &mut observed).await;
        tracing::debug!(cluster = %self.cluster, "queried the members");
        let mut plan = self
            .plan(&prepared, rendered, &fences, &mut observed, cause)
            .await?;
        if choice.purpose == RollPurpose::Alone {
            let others = plan
                .findings
                .iter()
                .filter(|it| it.code != plan_codes::QUARANTINED);
            plan.findings = others.cloned().collect();
        }
        if plan.commit != head {
            plan.branch_head = Some(head.to_owned());
        }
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
            rendered: with_files(rendered.clone(), &choice.files),
            plan,
            nodes,
            abandoned: None,
            releases: None,
        })))
    }

    /// The newest commit of the watched branch, or the result that stands in place of its plan.
    async fn commit(
        &self,
        cause: RollCause,
    ) -> Result<Result<String, PlanResult<F::Nodes>>, EventError> {
        let source = &self.pipeline.source;
        let commit = match source.fetch().await {
            Ok(commit) => commit,
            Err(error) => return Ok(Err(self.unreadable(of_git(error)?).await?)),
        };
        let record = self.store.cluster(self.cluster).await?;
        self.store.set_seen(self.cluster, &commit).await?;
        // It is rolled out as far as this worker knows, and a push alone does not ask for another
        // check.
        if cause == RollCause::Push && record.rolled.as_ref() == Some(&commit) {
            return Ok(Err(PlanResult::Nothing));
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
        let journal = self.sharing.is_shared().then_some(self.order_journal);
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
        release_fences: &BTreeMap<NodeName, u64>,
        observed: &mut Observed,
        cause: RollCause,
    ) -> Result<Plan, EventError> {
        let fleet = &self.roller.fleet;
        let (store, cluster, commit) = (self.store, self.cluster, &prepared.snapshot.commit);
        let before = moved_nodes::before(self.pipeline, fleet, observed, rendered).await;
        let (model, base) = before.unzip();
        let components = Some(&*rendered.components);
        let base_instances = model
            .as_deref()
            .map(|model| plan::InstanceChecks::new(model, components));
        let record = store.cluster(cluster).await?;
        let digest = rendered.bundle.digest;
        let tried = store.tried(cluster, digest).await?;
        // Where other workers roll too, this worker's list may be behind.
        let quarantined = match self.sharing.is_shared() {
            true => BTreeSet::new(),
            false => quarantine::of_commit(store, cluster, commit).await?,
        };
        let mut plan = plan::make(&plan::Input {
            base_instances: base_instances.as_ref(),
            release_fences,
            quarantined: &quarantined,
            tried,
            settled: record.rolled.as_ref() == Some(commit),
            retry: cause == RollCause::Retry,
            ..plan::Input::new(
                &Outline::new(&rendered.model, components),
                &rendered.bundle,
                &prepared.snapshot.subject,
                observed,
                base.as_ref(),
                Timestamp::now(),
            )
        });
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

    /// Adds findings against the plan: a rewound branch, an undone revocation, missing reviews, holds.
    async fn add_objections(
        &self,
        plan: &mut Plan,
        (prepared, rendered, observed): (&PreparedCommit, &RenderedCommit, &Observed),
        nodes: &F::Nodes,
    ) -> Result<(), EventError> {
        let record = self.store.cluster(self.cluster).await?;
        let head = plan.head().to_owned();
        let (source, of) = (&self.pipeline.source, (self.cluster, head.as_str()));
        let is_shared = self.sharing.is_shared();
        let bases = rewound::bases(record.rolled.clone(), observed, is_shared);
        plan.findings
            .extend(readmission::examine(source, &head, bases).await?);
        let rewound = rewound::examine(source, of, record, observed, is_shared).await?;
        plan.findings.extend(rewound);
        if let Some(review) = &self.review_gate {
            let context = PlanContext {
                plan,
                prepared,
                rendered,
                observed,
                nodes,
                pipeline: self.pipeline,
                reports: self.reports,
            };
            let findings = review.findings(&context).await?;
            plan.findings.extend(findings);
        }
        acceptance::examine(self.store, self.pipeline, prepared, observed, plan).await?;
        // Last, so that a hold which came while the commit was planned still counts.
        let held = hold::examine(self.store, self.cluster, &plan.commit).await?;
        plan.findings.extend(held);
        Ok(())
    }

    async fn prepare(
        &self,
        snapshot: Snapshot,
        before_checks: impl FnOnce(&Model),
    ) -> Result<PreparedCommit, EventError> {
        let (cluster, stop) = (self.cluster, &self.roller.stop);
        self.pipeline
            .prepare(snapshot, cluster, stop, before_checks)
            .await
    }

    /// The report of a remote that refuses access. It names the commit that was seen last.
    async fn unreadable(&self, findings: Findings) -> Result<PlanResult<F::Nodes>, EventError> {
        let record = self.store.cluster(self.cluster).await?;
        let commit = record.seen.unwrap_or_default();
        let ended = ReportDraft::refused(commit, String::new(), findings);
        Ok(PlanResult::Ended(Box::new(ended)))
    }
}

/// Stores with each release what it leaves out.
fn with_files(mut rendered: RenderedCommit, files: &RolledFiles) -> RenderedCommit {
    if !files.earlier.is_empty() {
        for release in Arc::make_mut(&mut rendered.bundle).releases.values_mut() {
            release.meta.rolled_files = Some(files.clone());
        }
    }
    rendered
}

fn refused<N>(prepared: &PreparedCommit) -> PlanResult<N> {
    let snapshot = &prepared.snapshot;
    let (commit, subject) = (snapshot.commit.clone(), snapshot.subject.clone());
    let ended = ReportDraft::refused(commit, subject, prepared.findings.clone());
    PlanResult::Ended(Box::new(ended))
}
