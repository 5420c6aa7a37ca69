//! The roll's loop: get the next steps, journal each, perform it, journal its result. It has no
//! policy of its own: what runs in parallel, what waits and what is aborted follows from `next`.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::task::{AbortHandle, Id, JoinError, JoinSet};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::outcome::Outcome;
use windlass_engine::roll::{
    JournalEntry, RollEvent, RollState, RollStep, TurnAction, TurnPhase, next,
};
use windlass_model::ids::{ComponentName, NodeName};

use super::comparison::ComparingExecutor;
use super::error::RollError;
use super::executor::StepExecutor;
use super::journal::{Journal, RollId};
use super::observe;
use super::outage_watch::OutageWatch;
use super::signals::RollSignals;
use super::trials::TrialNodes;

pub(super) struct Run<'a, N, P, J> {
    journal: &'a J,
    signals: &'a RollSignals,
    roll: RollId,
    state: RollState,
    executor: Arc<StepExecutor<N, P>>,
    comparing: Arc<ComparingExecutor<N, P>>,
    outages: Arc<OutageWatch<N, P>>,
    tasks: JoinSet<(Option<NodeName>, RollEvent)>,
    /// The running step of each node, and under `None` the one that belongs to no single node.
    busy: BTreeMap<Option<NodeName>, UnderWay>,
    /// The loop has seen the signal to stop, and need not wake for it again.
    pausing: bool,
}

struct UnderWay {
    task: AbortHandle,
    /// `None` for a question to the node, or for probes of gates that it had before.
    act: Option<TurnAction>,
}

#[expect(
    clippy::large_enum_variant,
    reason = "one value for each step, and none is kept"
)]
enum Started {
    Finished(Outcome),
    /// An event was journaled that changes what is next.
    Noted,
    UnderWay,
}

/// Why a turn ended.
#[expect(clippy::large_enum_variant, reason = "one value for each turn")]
pub(super) enum StopReason {
    Finished(Outcome),
    Rest,
    Fenced(String),
}

impl UnderWay {
    fn is_read_only(&self) -> bool {
        self.act.is_none_or(TurnAction::is_read_only)
    }
}

impl<'a, N, P, J> Run<'a, N, P, J>
where
    N: NodeWriter + 'static,
    P: Prober + 'static,
    J: Journal,
{
    pub(super) fn new(
        (journal, signals): (&'a J, &'a RollSignals),
        roll: RollId,
        state: RollState,
        executor: StepExecutor<N, P>,
    ) -> Self {
        let executor = Arc::new(StepExecutor {
            roll_began: state.began(),
            crashes_count_from: state.crashes_count_from(&executor.plan),
            ..executor
        });
        Self {
            journal,
            signals,
            roll,
            state,
            comparing: Arc::new(ComparingExecutor::new(Arc::clone(&executor))),
            outages: Arc::new(OutageWatch::new(Arc::clone(&executor))),
            executor,
            tasks: JoinSet::new(),
            busy: BTreeMap::new(),
            pausing: false,
        }
    }

    /// Runs the steps that touch no node: staging, checks and the first precheck.
    pub(super) async fn stage(mut self) -> Result<RollState, RollError> {
        let is_staging = |step: &RollStep| {
            matches!(
                step,
                RollStep::Stage { .. } | RollStep::Check { .. } | RollStep::Precheck(_)
            )
        };
        loop {
            self.record_newer_commit().await?;
            let steps = next(&self.executor.plan, &self.state, self.executor.clock.now());
            if steps.is_empty() || !steps.iter().all(is_staging) {
                self.tasks.shutdown().await;
                return Ok(self.state);
            }
            self.abort_unneeded(&steps);
            self.start(steps).await?;
            self.wait().await?;
        }
    }

    pub(super) async fn finish(&mut self) -> Result<Outcome, RollError> {
        // Called off while the baseline was awaited.
        if self.signals.call_off.is_cancelled()
            && !self.state.cancelled
            && self.state.is_untouched()
        {
            self.note(RollEvent::Cancelled).await?;
        }
        loop {
            self.record_newer_commit().await?;
            let steps = next(&self.executor.plan, &self.state, self.executor.clock.now());
            self.abort_unneeded(&steps);
            match self.start(steps).await? {
                Started::Finished(outcome) => {
                    self.tasks.shutdown().await;
                    self.journal.close(self.roll, &outcome).await?;
                    return Ok(outcome);
                }
                Started::Noted => {}
                Started::UnderWay => self.wait().await?,
            }
        }
    }

    /// Runs until every node is at rest and the turn has achieved something, or the roll has ended.
    pub(super) async fn until_rest(&mut self) -> Result<StopReason, RollError> {
        let before = self.state.reached(&self.executor.plan);
        loop {
            self.record_newer_commit().await?;
            let plan = &self.executor.plan;
            let steps = next(plan, &self.state, self.executor.clock.now());
            if let Some(why) = self.state.fenced() {
                let why = why.to_owned();
                self.tasks.shutdown().await;
                return Ok(StopReason::Fenced(why));
            }
            let finishes = matches!(steps.as_slice(), [RollStep::Finish(_)]);
            let hands_over = !finishes && self.can_hand_over();
            if hands_over || self.state.ends_turn(plan, &before, &steps) {
                if !self.journal.is_full() {
                    self.tasks.shutdown().await;
                    return Ok(StopReason::Rest);
                }
                // The history is too large for another message, so no other worker can continue and
                // the roll ends here. One that is already being reverted needs no event: after a
                // crash its nodes can be reverted once more.
                if !finishes && !self.state.is_going_back() {
                    self.note(RollEvent::Overgrown).await?;
                    continue;
                }
            }
            self.abort_unneeded(&steps);
            match self.start(steps).await? {
                Started::Finished(outcome) => {
                    self.tasks.shutdown().await;
                    return Ok(StopReason::Finished(outcome));
                }
                Started::Noted => {}
                Started::UnderWay => self.wait().await?,
            }
        }
    }

    /// Journals a newer commit before anything follows from it.
    async fn record_newer_commit(&mut self) -> Result<(), RollError> {
        match self.signals.newer.get() {
            Some(commit) if self.state.newer.is_none() => {
                let commit = commit.clone();
                self.note(RollEvent::Newer { commit }).await
            }
            _ => Ok(()),
        }
    }

    /// Whether the worker is to stop and no running step changes a node.
    fn can_hand_over(&self) -> bool {
        let looks = self.busy.values().all(UnderWay::is_read_only);
        self.signals.pause.is_cancelled() && looks && self.state.is_staged()
    }

    /// Journals an event before it changes the state, so that a crash loses nothing that a step
    /// relied on.
    pub(super) async fn note(&mut self, event: RollEvent) -> Result<(), RollError> {
        let entry = JournalEntry {
            at: self.executor.clock.now(),
            event,
        };
        let mut state = self.state.clone();
        state.apply(&self.executor.plan, &entry)?;
        self.journal.append(self.roll, &entry).await?;
        self.state = state;
        let plan = &self.executor.plan;
        self.executor.observer.happened(plan, &self.state, &entry);
        Ok(())
    }

    /// Aborts questions and probes that `next` does not return again. A step that changes a node
    /// always runs to its end.
    fn abort_unneeded(&mut self, steps: &[RollStep]) {
        let needed = |node: &Option<NodeName>, act: Option<TurnAction>| {
            let mut of_node = steps.iter().filter(|step| step.node() == node.as_ref());
            of_node.any(|step| step.act() == act)
        };
        self.busy.retain(|node, under_way| {
            let keep = !under_way.is_read_only() || needed(node, under_way.act);
            if !keep {
                under_way.task.abort();
            }
            keep
        });
    }

    async fn start(&mut self, steps: Vec<RollStep>) -> Result<Started, RollError> {
        for step in steps {
            match step {
                RollStep::Finish(mut outcome) => {
                    if let Outcome::RolledBack {
                        nodes, deferred, ..
                    } = &mut outcome
                    {
                        *deferred = Box::pin(deferred_rollbacks(&self.executor, nodes)).await;
                    }
                    // After a fence, the containers belong to a newer roll.
                    if self.state.fenced().is_none() && !self.state.is_untouched() {
                        let nodes = TrialNodes {
                            nodes: &*self.executor.nodes,
                            programs: &self.executor.plan.trial_programs,
                        };
                        Box::pin(nodes.end()).await;
                    }
                    return Ok(Started::Finished(outcome));
                }
                RollStep::Record(event) => {
                    self.note(event).await?;
                    return Ok(Started::Noted);
                }
                step => self.start_step(step).await?,
            }
        }
        Ok(Started::UnderWay)
    }

    async fn start_step(&mut self, step: RollStep) -> Result<(), RollError> {
        let node = step.node().cloned();
        if self.busy.contains_key(&node) {
            return Ok(());
        }
        let act = step.act();
        if let (Some(act), Some(node)) = (act, node.clone()) {
            self.note(RollEvent::Begun { node, act }).await?;
        }
        let executor = Arc::clone(&self.comparing);
        let nodes = self.state.nodes.iter();
        let pending = nodes
            .filter(|(_, node)| {
                node.phase < TurnPhase::InRotation && node.begun != Some(TurnAction::Soak)
            })
            .map(|(name, _)| name.clone())
            .collect();
        let for_node = node.clone();
        let (outages, state) = (Arc::clone(&self.outages), self.state.clone());
        // One watch serves all steps that run side by side.
        let watches = self.busy.is_empty();
        let task = self.tasks.spawn(async move {
            let event = tokio::select! {
                biased;
                event = executor.perform(step, pending) => event,
                never = outages.watch(&state), if watches => match never {},
            };
            (for_node, outages.judge(&state, event).await)
        });
        self.busy.insert(node, UnderWay { task, act });
        Ok(())
    }

    async fn wait(&mut self) -> Result<(), RollError> {
        if self.tasks.is_empty() {
            return Ok(());
        }
        tokio::select! {
            biased;
            () = self.signals.call_off.cancelled(), if !self.state.cancelled => {
                self.note(RollEvent::Cancelled).await
            }
            _ = self.signals.newer.wait(), if self.state.newer.is_none() => Ok(()),
            () = self.signals.pause.cancelled(), if !self.pausing => {
                self.pausing = true;
                Ok(())
            }
            Some(ended) = self.tasks.join_next_with_id() => self.ended(ended).await,
        }
    }

    async fn ended(
        &mut self,
        ended: Result<(Id, (Option<NodeName>, RollEvent)), JoinError>,
    ) -> Result<(), RollError> {
        let (id, (node, event)) = match ended {
            Ok(ended) => ended,
            Err(error) if error.is_cancelled() => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        // A task that ended while it was being aborted has no result that counts.
        if self
            .busy
            .get(&node)
            .is_none_or(|under| under.task.id() != id)
        {
            return Ok(());
        }
        self.busy.remove(&node);
        self.note(event).await
    }
}

/// The nodes are queried, because the journal does not show what a rollback has left for later.
async fn deferred_rollbacks<N: NodeWriter, P>(
    executor: &StepExecutor<N, P>,
    rolled_back: &[NodeName],
) -> Vec<NodeName> {
    let was_undone = |node: &NodeName, component: &ComponentName| {
        let turn = executor.plan.turns.get(node);
        turn.is_some_and(|it| it.backward.iter().any(|step| step.component == *component))
    };
    observe::deferred_rollbacks(&*executor.nodes, rolled_back, was_undone).await
}
