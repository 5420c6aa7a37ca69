//! Probes gates until all have held or one has failed. Each gate has a loop of its own, so that a
//! slow one delays no other. `GateEvaluator` in the core evaluates the results.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Duration, timeout};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::roll::gate_evaluator::{GateEvaluator, GateVerdict};
use windlass_engine::roll::{Hold, HoldPurpose, RollEvent, TurnAction};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::{CommandEnd, GateFailure, ProbeFailure};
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

/// One probe of a group, with the index of each gate.
struct GroupResults {
    began: Timestamp,
    ended: Timestamp,
    results: Vec<(usize, ProbeResult)>,
}

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    pub(super) async fn watch_gates(self: &Arc<Self>, hold: Hold) -> RollEvent {
        self.drop_old_logins(&hold).await;
        let (sender, mut receiver) = mpsc::unbounded_channel();
        // Waiting for a port's silence loads no node, so it must not hold up the other probes.
        let [working, silent] = [(); 2].map(|()| Arc::new(Semaphore::new(PROBES_AT_ONCE)));
        let mut loops = JoinSet::new();
        let gates = hold
            .gates
            .iter()
            .map(|watched| (&watched.node, &watched.gate));
        let mut queues: BTreeMap<NodeName, NodeQueue> = BTreeMap::new();
        let application = self.plan.application_roll.as_ref();
        let application = application.filter(|_| hold.act == TurnAction::Soak);
        for group in GateGroup::all(gates) {
            let mut pace = pace_of(&group, &hold, queues.entry(group.node.clone()).or_default());
            let single = application.zip(group.single());
            pace.is_sparse = single.is_some_and(|(roll, (_, gate))| roll.is_bystander(gate));
            let permits = match group.expects_silence() {
                true => Arc::clone(&silent),
                false => Arc::clone(&working),
            };
            loops.spawn(Arc::clone(self).keep_probing(group, pace, permits, sender.clone()));
        }
        let patience = self.plan.timing.healthy_deadline;
        let mut evaluator = GateEvaluator::new(hold, self.clock.now()).with_patience(patience);
        loop {
            match evaluator.verdict(self.clock.now()) {
                GateVerdict::Pending => {}
                GateVerdict::Held => {
                    let Hold { node, act, .. } = evaluator.hold().clone();
                    return RollEvent::done(node, act);
                }
                GateVerdict::Failed { index, seen } => {
                    return self.gate_failed(&evaluator, index, seen).await;
                }
            }
            // All that have arrived, because each verdict goes through every gate.
            let mut arrived = Vec::new();
            let receiving = receiver.recv_many(&mut arrived, usize::MAX);
            if timeout(TICK, receiving).await.is_ok() {
                for probed in arrived {
                    for (index, result) in &probed.results {
                        evaluator.note(*index, result, probed.began, probed.ended);
                    }
                }
                self.notify_observer(&evaluator);
            }
        }
    }

    async fn keep_probing(
        self: Arc<Self>,
        group: GateGroup,
        mut pace: GatePace,
        permits: Arc<Semaphore>,
        sender: mpsc::UnboundedSender<GroupResults>,
    ) {
        let mut place = None;
        loop {
            let permit = permits.acquire().await;
            let began = self.clock.now();
            let results = self.probe_in_turn(&group).await;
            let ended = self.clock.now();
            drop((permit, place));
            let passed = results.iter().all(|(_, result)| result.ok);
            let probed = GroupResults {
                began,
                ended,
                results,
            };
            if sender.send(probed).is_err() {
                return;
            }
            let took = ended.duration_since(began).unsigned_abs();
            place = pace.wait(passed, took).await;
        }
    }

    /// A command gets the roll's age and not its start, because the node's clock may differ.
    async fn probe_in_turn(&self, group: &GateGroup) -> Vec<(usize, ProbeResult)> {
        let probes = self.probes();
        if let Some(start) = self.crashes_count_from
            && let Some((index, gate)) = group.single()
            && let Probe::Command { run, timeout } = &gate.probe
        {
            let age = self.clock.now().duration_since(start).as_secs().max(0);
            let run = format!("export WINDLASS_ROLL_SECONDS={age}; {run}");
            let result = probes.probe_command(&group.node, &run, *timeout).await;
            return vec![(index, result)];
        }
        probes.probe_group(group).await
    }

    /// An open connection may outlive a change that lets no new one through.
    async fn drop_old_logins(&self, hold: &Hold) {
        for watched in &hold.gates {
            if let Probe::Login { node } = &watched.gate.probe {
                self.nodes.disconnect(node).await;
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
            return RollEvent::done(node, act);
        };
        let component = &watched.gate.component;
        let log = match GateFailure::parse(&seen) {
            // It quotes its own cause.
            GateFailure::Fatal => Vec::new(),
            _ => self.logs(&watched.node, |name| name == component).await,
        };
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
        match &gate.probe {
            Probe::Http(_)
            | Probe::Tls { .. }
            | Probe::Tcp { .. }
            | Probe::Closed { .. }
            | Probe::Dns { .. } => self.probe_network(gate).await,
            Probe::Command { run, timeout } => self.probe_command(node, run, *timeout).await,
            Probe::From { node, probe } => self.probe_from(node, gate, probe).await,
            Probe::Login { node } => self.probe_login(node).await,
            Probe::Instance(instance) => {
                let instances = std::slice::from_ref(instance);
                self.probe_instances(node, instances).await.remove(0)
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
                let line = last_line(&output);
                let seen = match GateFailure::parse(line) {
                    GateFailure::Fatal => line.to_owned(),
                    _ => format!("{exit}: {line}"),
                };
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
    let is_command = group
        .single()
        .is_some_and(|(_, gate)| matches!(gate.probe, Probe::Command { .. }));
    let must_hold = |index: usize| match hold.gates.get(index)?.purpose {
        HoldPurpose::Must { hold, .. } => Some(hold),
        HoldPurpose::Keep { .. } => None,
    };
    let longest = group.indexes().into_iter().filter_map(must_hold).max();
    let mut gates = group
        .indexes()
        .into_iter()
        .filter_map(|index| hold.gates.get(index));
    let expects_silence = gates.all(|watched| watched.gate.probe.is_closed_port());
    // A member is taken out on the strength of these results, so they must be fresh.
    let admits_turn = hold.act == TurnAction::Before && longest.is_some();
    GatePace::new(
        is_command.then(|| Arc::clone(queue)),
        Duration::from_secs(longest.unwrap_or(0).into()),
        (!admits_turn).then(|| Duration::from_secs(hold.at_least.into())),
        expects_silence,
    )
}

fn last_line(output: &str) -> &str {
    let mut lines = output.lines().rev();
    lines
        .find(|line| !line.trim().is_empty())
        .unwrap_or_default()
}
