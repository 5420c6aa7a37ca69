//! The gates of a roll's turn, and the logs that explain their failure.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use tokio::time::{Duration, timeout};
use tokio_util::task::AbortOnDropHandle;
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::roll::gate_evaluator::GateEvaluator;
use windlass_engine::roll::{Hold, RollEvent};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::CommandEnd;
use windlass_model::stored::ProbeView;
use windlass_report::report::log_excerpt::excerpt;

use super::executor::StepExecutor;
use super::gate_loop::{self, GateWatcher};
use super::instance_gates::GateGroup;
use super::jumped_gates::Probes;
use super::observer::AwaitedGate;

/// For each unit: how many lines are searched for errors, and how many are kept.
const SEARCHED_LINES: u32 = 300;
const LOG_LINES: usize = 20;
const MAX_LOG_LINES: usize = 60;
const LOG_TIMEOUT: Duration = Duration::from_secs(10);

impl<N: NodeWriter + 'static, P: Prober + 'static> GateWatcher for Arc<StepExecutor<N, P>> {
    /// In a task, so that the TLS handshakes of many sites use all cores.
    fn probe(&self, group: Arc<GateGroup>) -> BoxFuture<'_, Vec<(usize, ProbeResult)>> {
        let executor = Self::clone(self);
        let probing = async move { executor.probes().probe_group(&group).await };
        let task = AbortOnDropHandle::new(tokio::spawn(probing));
        Box::pin(async { task.await.unwrap_or_default() })
    }

    fn progress(&self, evaluator: &GateEvaluator) {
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
}

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    pub(super) async fn watch_gates(self: &Arc<Self>, hold: Hold) -> RollEvent {
        self.drop_old_logins(&hold).await;
        let (node, act) = (hold.node.clone(), hold.act);
        let Some((watched, seen)) = gate_loop::first_failure(hold, self.clock, self).await else {
            return RollEvent::Done { node, act };
        };
        let component = &watched.gate.component;
        let log = self.logs(&watched.node, |name| name == component).await;
        RollEvent::Failed {
            culprit: (watched.node != node).then_some(watched.node),
            what: watched.gate.label,
            message: seen,
            node,
            act,
            log,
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

    pub(super) fn probes(&self) -> Probes<'_, N, P> {
        Probes {
            nodes: &self.nodes,
            prober: &self.prober,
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

fn last_line(output: &str) -> &str {
    let mut lines = output.lines().rev();
    lines
        .find(|line| !line.trim().is_empty())
        .unwrap_or_default()
}
