//! Begins rolls and resumes those that a dead worker left.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use windlass_adapters::ports::{Fence, NodeWriter, Prober};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{Plan, settled_by};
use windlass_engine::regression::RollBaseline;
use windlass_engine::roll::{RollEvent, RollState};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::release::Bundle;

use super::clock::Clock;
use super::error::RollError;
use super::executor::StepExecutor;
use super::journal::{Journal, JournalError};
use super::jumped_gates::Probes;
use super::observer::Observer;
use super::permit::RollPermit;
use super::run::Run;
use super::signals::RollSignals;

pub struct Driver<N, P, J> {
    pub nodes: Arc<N>,
    pub prober: Arc<P>,
    pub journal: J,
    pub observer: Arc<dyn Observer>,
    pub signals: RollSignals,
}

impl<N, P, J> Driver<N, P, J> {
    /// Without signals from outside, so its rolls run to their own end.
    pub fn new(nodes: Arc<N>, prober: Arc<P>, journal: J, observer: Arc<dyn Observer>) -> Self {
        Self {
            nodes,
            prober,
            journal,
            observer,
            signals: RollSignals::default(),
        }
    }
}

impl<N, P, J> Driver<N, P, J>
where
    N: NodeWriter + 'static,
    P: Prober + 'static,
    J: Journal,
{
    /// Carries out a plan. `holder` names this worker; the nodes store it with the fence.
    pub async fn drive(
        &self,
        permit: &RollPermit,
        mut plan: Plan,
        bundle: Arc<Bundle>,
        holder: &str,
    ) -> Result<Outcome, RollError> {
        if plan.findings.has_errors() {
            return Ok(Outcome::Refused {
                findings: plan.findings,
            });
        }
        if plan.turns.is_empty() {
            // Settling claims the nodes, and a claim renames the cluster on them as well.
            if plan.settles || !plan.renamed.is_empty() {
                self.settle(&plan, holder).await;
            }
            return Ok(Outcome::Unchanged {
                skipped: plan.skipped,
            });
        }
        fits(permit, &plan)?;
        self.rename(&plan, holder).await;
        let roll = self.journal.begin(&plan).await?;
        let tokens = tokens(&plan);
        let clock = Clock::start(Timestamp::now());
        let state = RollState::new(&plan, clock.now());
        let opened = RollEvent::Opened {
            holder: holder.to_owned(),
            tokens: tokens.clone(),
        };
        let run_of = |plan: Plan, state: RollState| {
            let (fence, bundle) = (fence(&plan, holder), Arc::clone(&bundle));
            let executor = self.executor(plan, bundle, fence, tokens.clone(), clock);
            Run::new((&self.journal, &self.signals), roll, state, executor)
        };
        let mut staging = run_of(plan.clone(), state);
        staging.note(opened).await?;
        let (staged, baseline) =
            tokio::join!(Box::pin(staging.stage()), self.probe_baseline(&plan));
        let state = staged?;
        if let Some(baseline) = baseline {
            baseline.store_in(&mut plan);
            self.journal.update_plan(roll, &plan).await?;
        }
        run_of(plan, state).finish().await
    }

    pub(crate) async fn probe_baseline(&self, plan: &Plan) -> Option<RollBaseline> {
        let (nodes, prober) = (&*self.nodes, &*self.prober);
        let probes = Probes { nodes, prober };
        let probing = Box::pin(probes.probed_baseline(plan));
        self.signals.call_off.run_until_cancelled(probing).await?
    }

    /// A node takes the cluster's name from a claim. One that does not answer gets it in the next
    /// roll.
    async fn rename(&self, plan: &Plan, holder: &str) {
        let fence = fence(plan, holder);
        for node in &plan.renamed {
            if let Err(error) = self.nodes.claim(&fence, node).await {
                tracing::warn!(%node, %error, "cannot rename the cluster on the node; retrying in the next roll");
            }
        }
    }

    /// Marks on the nodes that they hold what they should. Without the mark, a quarantine lasts
    /// longer than it must, until the operator runs `retry`.
    async fn settle(&self, plan: &Plan, holder: &str) {
        let fence = fence(plan, &settled_by(holder));
        for node in plan.unchanged.keys() {
            if let Err(error) = self.nodes.claim(&fence, node).await {
                tracing::warn!(%node, %error, "cannot mark the node as settled; a quarantine may last until `windlass retry`");
            }
        }
    }

    /// Resumes the roll that a dead worker of this cluster left: finishes or reverts it. `None` if
    /// there is none, or if it had touched nothing, because then the next plan replaces it.
    pub async fn resume(
        &self,
        permit: &RollPermit,
        cluster: &ClusterName,
    ) -> Result<Option<Outcome>, RollError> {
        let Some(open) = self.journal.unfinished(cluster).await? else {
            return Ok(None);
        };
        fits(permit, &open.plan)?;
        let clock = Clock::start(Timestamp::now());
        let begun = open
            .entries
            .first()
            .map_or_else(|| clock.now(), |entry| entry.at);
        let state = RollState::replay(&open.plan, begun, &open.entries)?;
        if state.is_untouched() {
            self.journal.forget(open.id).await?;
            return Ok(None);
        }
        // All nodes were staged before the first was touched, so the releases are not needed.
        let bundle = Arc::new(Bundle::new(open.plan.commit.clone(), BTreeMap::new()));
        let (holder, tokens) = (state.holder.clone(), state.tokens.clone());
        let fence = fence(&open.plan, &holder);
        let executor = self.executor(open.plan, bundle, fence, tokens, clock);
        let mut run = Run::new((&self.journal, &self.signals), open.id, state, executor);
        run.note(RollEvent::Resumed).await?;
        run.finish().await.map(Some)
    }

    pub(super) fn executor(
        &self,
        plan: Plan,
        bundle: Arc<Bundle>,
        fence: Fence,
        tokens: BTreeMap<NodeName, String>,
        clock: Clock,
    ) -> StepExecutor<N, P> {
        StepExecutor {
            nodes: Arc::clone(&self.nodes),
            prober: Arc::clone(&self.prober),
            observer: Arc::clone(&self.observer),
            fence,
            plan,
            bundle,
            tokens,
            clock,
            roll_began: Timestamp::now(),
            crashes_count_from: None,
        }
    }
}

fn fence(plan: &Plan, holder: &str) -> Fence {
    Fence {
        cluster: plan.cluster.clone(),
        number: plan.fence,
        holder: holder.to_owned(),
    }
}

/// Whether this worker may carry out the plan.
pub(super) fn fits(permit: &RollPermit, plan: &Plan) -> Result<(), RollError> {
    plan.format
        .check()
        .map_err(|why| JournalError::Damaged(serde::de::Error::custom(why)))?;
    if *permit.cluster() == plan.cluster {
        return Ok(());
    }
    Err(RollError::Permit {
        permit: permit.cluster().clone(),
        plan: plan.cluster.clone(),
    })
}

/// Random, so that a worker can only confirm turns whose token it was given.
pub(super) fn tokens(plan: &Plan) -> BTreeMap<NodeName, String> {
    let token = |node: &NodeName| {
        let random = uuid::Uuid::new_v4().simple();
        (node.clone(), format!("{}-{node}-{random}", plan.fence))
    };
    plan.turns.keys().map(token).collect_map()
}
