//! Probes gates until all have held or one has failed. Each gate has a loop of its own, so that a
//! slow one delays no other. `GateEvaluator` in the core evaluates the results.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Duration, timeout};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::roll::gate_evaluator::{GateEvaluator, GateVerdict};
use windlass_engine::roll::{Hold, HoldPurpose, RollEvent};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::{CommandEnd, ProbeFailure};
use windlass_model::stored::ProbeView;
use windlass_report::report::log_excerpt::excerpt;

use super::executor::StepExecutor;
use super::gate_pace::{GatePace, NodeQueue};
use super::instance_gates::GateGroup;
use super::jumped_gates::Probes;
use super::observer::AwaitedGate;

/// More at a time would overload small nodes.
const PROBES_AT_ONCE: usize = 32;
/// Deadlines are checked this often, even while every probe hangs.
const TICK: Duration = Duration::from_millis(250);

/// For each unit: how many lines are searched for errors, and how many are kept.
const SEARCHED_LINES: u32 = 300;
const LOG_LINES: usize = 20;
const MAX_LOG_LINES: usize = 60;
const LOG_TIMEOUT: Duration = Duration::from_secs(10);

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    pub(super) async fn watch_gates(self: &Arc<Self>, hold: Hold) -> RollEvent {
        self.drop_old_logins(&hold).await;
        let (sender, mut results) = mpsc::channel(PROBES_AT_ONCE);
        let probes = Arc::new(Semaphore::new(PROBES_AT_ONCE));
        let mut loops = JoinSet::new();
        let gates = hold
            .gates
            .iter()
            .map(|watched| (&watched.node, &watched.gate));
        let mut queues: BTreeMap<NodeName, NodeQueue> = BTreeMap::new();
        for group in GateGroup::all(gates) {
            let mut pace = pace_of(&group, &hold, queues.entry(group.node.clone()).or_default());
            let (me, probes, sender) = (Arc::clone(self), Arc::clone(&probes), sender.clone());
            loops.spawn(async move {
                let mut place = None;
                loop {
                    let Ok(turn) = probes.acquire().await else {
                        return;
                    };
                    let began = me.clock.now();
                    let results = me.probes().probe_group(&group).await;
                    let took = me.clock.now().duration_since(began).unsigned_abs();
                    drop((turn, place));
                    let passed = results.iter().all(|(_, result)| result.ok);
                    for (index, result) in results {
                        if sender.send((index, result, began)).await.is_err() {
                            return;
                        }
                    }
                    place = pace.wait(passed, took).await;
                }
            });
        }
        let mut evaluator = GateEvaluator::new(hold, self.clock.now());
        loop {
            match evaluator.verdict(self.clock.now()) {
                GateVerdict::Pending => {}
                GateVerdict::Held => {
                    let Hold { node, act, .. } = evaluator.hold().clone();
                    return RollEvent::Done { node, act };
                }
                GateVerdict::Failed { index, seen } => {
                    return self.gate_failed(&evaluator, index, seen).await;
                }
            }
            if let Ok(Some((index, result, began))) = timeout(TICK, results.recv()).await {
                evaluator.note(index, &result, began, self.clock.now());
                self.notify_observer(&evaluator);
            }
        }
    }

    /// An open connection may outlive a change that lets no new one through.
    async fn drop_old_logins(&self, hold: &Hold) {
        for watched in &hold.gates {
            if let ProbeView::Login { node } = ProbeView::of(&watched.gate.probe) {
                self.nodes.disconnect(&node).await;
            }
        }
    }

    fn notify_observer(&self, evaluator: &GateEvaluator) {
        self.observer.stalls(evaluator.is_stalled(self.clock.now()));
        let hold = evaluator.hold();
        let awaited = evaluator.waiting_for().and_then(|(index, seen)| {
            let watched = hold.gates.get(index)?;
            Some(AwaitedGate {
                node: &watched.node,
                label: &watched.gate.label,
                seen,
            })
        });
        self.observer.waiting(&hold.node, awaited.as_ref());
    }

    pub(super) fn probes(&self) -> Probes<'_, N, P> {
        Probes {
            nodes: &self.nodes,
            prober: &self.prober,
        }
    }

    async fn gate_failed(
        &self,
        evaluator: &GateEvaluator,
        index: usize,
        seen: String,
    ) -> RollEvent {
        let Hold {
            node, act, gates, ..
        } = evaluator.hold().clone();
        let Some(watched) = gates.get(index) else {
            return RollEvent::Done { node, act };
        };
        let component = &watched.gate.component;
        let log = self.logs(&watched.node, |name| name == component).await;
        RollEvent::Failed {
            culprit: (watched.node != node).then(|| watched.node.clone()),
            what: watched.gate.label.clone(),
            message: if seen.is_empty() {
                format!("{} before the deadline", ProbeFailure::TimedOut)
            } else {
                seen
            },
            node,
            act,
            log,
        }
    }

    /// The last log lines of the services of the action that `why` names, or else of all whose actions
    /// belong to the turn.
    pub(super) async fn logs_of_step(&self, node: &NodeName, why: &str) -> Vec<String> {
        let Some(turn) = self.plan.turns.get(node) else {
            return Vec::new();
        };
        let mut steps: Vec<_> = turn.forward.iter().collect();
        let is_named = |label: &str| {
            why.strip_prefix(label)
                .is_some_and(|rest| rest.starts_with(':'))
        };
        if steps.iter().any(|step| is_named(&step.label)) {
            steps.retain(|step| is_named(&step.label));
        }
        let acted = |name: &ComponentName| steps.iter().any(|step| step.component == *name);
        self.logs(node, acted).await
    }

    async fn logs(&self, node: &NodeName, which: impl Fn(&ComponentName) -> bool) -> Vec<String> {
        let Some(turn) = self.plan.turns.get(node) else {
            return Vec::new();
        };
        let units = turn.units.iter().filter(|(name, _)| which(name));
        // Several components may name the same unit.
        let units: BTreeSet<&String> = units.flat_map(|(_, units)| units).collect();
        let mut lines = Vec::new();
        for unit in units {
            let answer = timeout(LOG_TIMEOUT, self.nodes.logs(node, unit, SEARCHED_LINES)).await;
            if let Ok(Ok(log)) = answer {
                lines.extend(excerpt(&log, LOG_LINES));
            }
        }
        lines.truncate(MAX_LOG_LINES);
        lines
    }
}

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    /// Probes a gate of this node once.
    pub async fn probe(&self, node: &NodeName, gate: &Gate) -> ProbeResult {
        match ProbeView::of(&gate.probe) {
            ProbeView::Network(_) => self.probe_network(gate).await,
            ProbeView::Command { run, timeout } => self.probe_command(node, run, timeout).await,
            ProbeView::From { node, probe } => self.probe_from(&node, gate, probe).await,
            ProbeView::Login { node } => self.probe_login(&node).await,
            ProbeView::Instance(instance) => {
                self.probe_instances(node, &[instance]).await.remove(0)
            }
        }
    }

    async fn probe_command(&self, node: &NodeName, run: &str, timeout: u32) -> ProbeResult {
        match self.nodes.run(node, run, timeout).await {
            Ok((Some(0), output)) => ProbeResult {
                ok: true,
                seen: last_line(&output).to_owned(),
            },
            Ok((exit, output)) => {
                let exit = exit.map_or(CommandEnd::GateTimeout(timeout), CommandEnd::Exit);
                let seen = format!("{exit}: {}", last_line(&output));
                ProbeResult { ok: false, seen }
            }
            Err(error) => ProbeResult {
                ok: false,
                seen: error.to_string(),
            },
        }
    }
}

fn pace_of(group: &GateGroup, hold: &Hold, queue: &NodeQueue) -> GatePace {
    let single = group.single().and_then(|(index, _)| hold.gates.get(index));
    let command = single.filter(|watched| {
        matches!(
            ProbeView::of(&watched.gate.probe),
            ProbeView::Command { .. }
        )
    });
    let seconds = match single.map(|watched| &watched.purpose) {
        Some(HoldPurpose::Must { hold, .. }) => *hold,
        Some(HoldPurpose::Keep { .. }) => 0,
        None => hold.at_least,
    };
    let queue = command.map(|_| Arc::clone(queue));
    let expects_silence =
        single.is_some_and(|watched| matches!(watched.gate.probe, Probe::Closed { .. }));
    GatePace::new(queue, Duration::from_secs(seconds.into()), expects_silence)
}

fn last_line(output: &str) -> &str {
    let mut lines = output.lines().rev();
    lines
        .find(|line| !line.trim().is_empty())
        .unwrap_or_default()
}
