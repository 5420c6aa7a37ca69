//! Runs the steps of one round, and knows which of them have not ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::members::policy::LONGEST_INTERVAL;
use windlass_engine::members::{DueStep, LaterBatch, MembershipCheck, OVERDUE_AFTER, RunningStep};
use windlass_engine::observed::Observed;
use windlass_model::ids::{ComponentName, Digest};
use windlass_report::report;

use super::execution::{self, NotDone};
use super::listener::{Listener, StepHost};
use super::memory::Memory;
use super::probing::{self, Ran};
use super::stall::StallWatch;
use crate::roll::Probes;

/// For reading or writing a mark.
pub(super) const MARK_SECONDS: u32 = 10;
const TICK: Duration = Duration::from_secs(1);

/// Keeps this process from rolling until the last step has dropped it.
pub(super) type NoRoll<'a> = Arc<MutexGuard<'a, ()>>;
pub(super) type PlannedSteps<'l, 'o> = Vec<(&'l mut MembershipCheck<'o>, DueStep)>;

struct BegunStep {
    step: RunningStep,
    words: String,
    at: Instant,
    /// No roll was waiting when it began. Otherwise steps could follow each other for ever.
    precedes_roll: bool,
}

/// A check locks it, so that no step counts as ended which the check may have seen half way.
pub(super) struct RoundState<'a> {
    pub(super) memory: &'a mut Memory,
    pub(super) next_check: Instant,
    /// A step was done.
    pub(super) changed: bool,
    running: BTreeMap<ComponentName, BegunStep>,
}

impl RoundState<'_> {
    pub(super) fn busy_components(&self) -> Vec<ComponentName> {
        self.running.keys().cloned().collect()
    }

    pub(super) fn later_batch(&self) -> LaterBatch {
        let running = self.running.values().map(|begun| {
            let mut step = begun.step.clone();
            step.is_overdue = begun.at.elapsed() >= OVERDUE_AFTER;
            step
        });
        LaterBatch::beside(running.collect())
    }

    pub(super) fn has_overdue_step(&self) -> bool {
        let mut running = self.running.values();
        running.any(|it| it.precedes_roll && it.at.elapsed() >= OVERDUE_AFTER)
    }

    fn is_check_due(&self) -> bool {
        Instant::now() >= self.next_check && self.has_overdue_step()
    }
}

pub(super) struct StepRunner<'a, N, P> {
    probes: &'a Probes<'a, N, P>,
    listener: &'a dyn Listener,
    host: Option<&'a dyn StepHost>,
    pub(super) state: Mutex<RoundState<'a>>,
}

impl<'a, N: NodeWriter, P: Prober> StepRunner<'a, N, P> {
    pub(super) fn new(
        probes: &'a Probes<'a, N, P>,
        listener: &'a dyn Listener,
        host: Option<&'a dyn StepHost>,
        memory: &'a mut Memory,
    ) -> Self {
        Self {
            probes,
            listener,
            host,
            state: Mutex::new(RoundState {
                memory,
                next_check: Instant::now(),
                changed: false,
                running: BTreeMap::new(),
            }),
        }
    }

    /// Ends when the other services have waited long enough for a running step.
    pub(super) async fn until_check_is_due(&self) {
        loop {
            sleep(TICK).await;
            let mut state = self.state.lock().await;
            if state.is_check_due() {
                state.next_check = Instant::now() + LONGEST_INTERVAL.unsigned_abs();
                return;
            }
        }
    }

    /// `state`: locked since the check that chose the steps.
    pub(super) async fn run(
        &self,
        mut state: MutexGuard<'_, RoundState<'a>>,
        steps: PlannedSteps<'_, '_>,
        observed: &Observed,
        no_roll: NoRoll<'_>,
    ) {
        let precedes_roll =
            state.running.is_empty() || !self.host.is_some_and(StepHost::is_roll_waiting);
        let mut running = Vec::new();
        for (check, step) in steps {
            let begun = BegunStep {
                step: RunningStep::new(check, &step),
                words: step.1.words(&step.0),
                at: Instant::now(),
                precedes_roll,
            };
            self.listener.begins(check.component, &begun.words);
            state.running.insert(check.component.clone(), begun);
            self.show_running(&state);
            let (inherited, no_roll) = (state.memory.left_gates(&step.0), Arc::clone(&no_roll));
            running.push(self.run_and_record(check, observed, step, inherited, no_roll));
        }
        drop((state, no_roll));
        join_all(running).await;
    }

    fn show_running(&self, state: &RoundState<'_>) {
        if let Some(host) = self.host {
            let running = state.running.iter();
            let steps = running.map(|(component, it)| format!("{component}: {}", it.words));
            host.show_running(&Vec::from_iter(steps));
        }
    }

    async fn run_and_record(
        &self,
        check: &mut MembershipCheck<'_>,
        observed: &Observed,
        step: DueStep,
        inherited: BTreeSet<Digest>,
        no_roll: NoRoll<'_>,
    ) {
        let (component, watch) = (check.component, StallWatch::of(check, &step));
        let running = Box::pin(self.run_step(check, observed, &step, inherited, no_roll));
        let result = match (&watch, self.host) {
            (Some(watch), Some(host)) => tokio::select! {
                result = running => result,
                never = Box::pin(watch.run(self.probes.nodes, host)) => match never {},
            },
            _ => running.await,
        };
        let mut state = self.state.lock().await;
        state.running.remove(component);
        let now = Timestamp::now();
        match result {
            Ok(passed) => {
                if let Some(gates) = passed {
                    state.memory.leave_gates(&step.0, gates);
                }
                state.memory.succeeded(component, step, now);
                (state.changed, state.next_check) = (true, Instant::now());
            }
            Err(NotDone::Stale(_)) => {}
            Err(NotDone::Failed(error)) => {
                state.memory.of(component).failed(step, error, now);
            }
        }
        self.show_running(&state);
        // A command shows only the step that it heard of last.
        if let (None, Some((component, begun))) = (self.host, state.running.first_key_value()) {
            self.listener.begins(component, &begun.words);
        }
    }

    /// Returns the gates that a deferred step leaves to the node's next.
    async fn run_step(
        &self,
        check: &mut MembershipCheck<'_>,
        observed: &Observed,
        (node, kind): &DueStep,
        inherited: BTreeSet<Digest>,
        no_roll: NoRoll<'_>,
    ) -> Result<Option<BTreeSet<Digest>>, NotDone> {
        let component = check.component;
        let founded = check.standing(true, &[]).founded.is_some();
        let mut deferred = check.deferred_after(node, kind, inherited);
        let ran = match &mut deferred {
            Some(deferred) => probing::run_deferred(self.probes, deferred).await,
            None => execution::perform(self.probes.nodes, (check, observed), (node, kind))
                .await
                .map(|()| Ran::Now),
        };
        // Probing changes nothing, and the next roll may bring the fix.
        drop(no_roll);
        let result = match (ran, &deferred) {
            (Ok(ran), Some(deferred)) => probing::judge_deferred(self.probes, deferred, ran).await,
            (ran, _) => ran.map(drop),
        };
        match &result {
            Ok(()) => {
                self.listener
                    .done(component, &report::members::done(node, kind, founded));
            }
            Err(NotDone::Stale(why)) => {
                tracing::debug!(%component, why, "replanning a membership step")
            }
            Err(NotDone::Failed(error)) => {
                let why = error.to_string();
                self.listener
                    .failed(component, &report::members::not_done(node, kind, error));
                if let Some(script) = check.note_failure(kind, &why) {
                    // Only `windlass status` misses it.
                    drop(self.probes.nodes.run(node, &script, MARK_SECONDS).await);
                }
            }
        }
        result.map(|()| deferred.filter(|it| !it.is_last()).map(|it| it.gate_keys()))
    }
}
