//! Waits for the conditions around a turn of a rolling task.

use std::time::Duration;

use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::time::{Instant, sleep};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::observed::Observed;
use windlass_engine::plan::rolling_task::{Obstacle, TurnConditions};
use windlass_engine::roll::gate_evaluator::{GateEvaluator, GateVerdict};
use windlass_engine::roll::{Hold, HoldPurpose, TurnAction, WatchedGate};
use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;

use super::outcome::{RollingProgress, RollingSupervisor};
use crate::roll::instance_gates::GateGroup;
use crate::roll::jumped_gates::Probes;
use crate::roll::observe;

pub(super) const PAUSE: Duration = Duration::from_secs(1);
const PROBES_AT_ONCE: usize = 32;

pub(super) struct TurnWaiter<'a, N, P, S> {
    pub(super) probes: Probes<'a, N, P>,
    pub(super) conditions: &'a TurnConditions,
    pub(super) supervisor: &'a S,
    /// Whose turn it is.
    pub(super) node: &'a NodeName,
}

impl<N: NodeWriter, P: Prober, S: RollingSupervisor> TurnWaiter<'_, N, P, S> {
    pub(super) async fn cluster_is_healthy(&self) -> Result<(), Obstacle> {
        let conditions = self.conditions;
        let deadline = conditions.policy().healthy_deadline.get();
        let observed = self
            .until(deadline, |seen| conditions.all_are_up(seen))
            .await?;
        let mut gates = Vec::new();
        for node in &conditions.nodes {
            gates.extend(watched(
                node,
                conditions.gates(&observed, node),
                None,
                deadline,
            ));
        }
        self.pass(gates).await?;
        // Gates may have taken minutes.
        self.until(deadline, |seen| conditions.all_are_up(seen))
            .await
            .map(drop)
    }

    pub(super) async fn node_can_be_spared(&self) -> Result<(), Obstacle> {
        let (conditions, node) = (self.conditions, self.node);
        let deadline = conditions.policy().healthy_deadline.get();
        let observed = self
            .until(deadline, |seen| conditions.can_spare(seen, node))
            .await?;
        let mut gates = conditions.gates(&observed, node);
        gates.retain(|gate| gate.before);
        self.pass(watched(node, gates, None, deadline)).await?;
        self.until(deadline, |seen| conditions.can_spare(seen, node))
            .await
            .map(drop)
    }

    /// After a boot everything starts at once, so the longer deadline of the policy applies.
    pub(super) async fn node_is_healthy(&self) -> Result<(), Obstacle> {
        let (conditions, node) = (self.conditions, self.node);
        let deadline = conditions.policy().progress_deadline.get();
        let soak = conditions.policy().min_healthy_time.get();
        let observed = self
            .until(deadline, |seen| conditions.node_is_up(seen, node))
            .await?;
        let gates = conditions.gates_after_turn(&observed, node);
        self.pass(watched(node, gates, Some(soak), deadline)).await
    }

    async fn until(
        &self,
        seconds: u32,
        condition: impl Fn(&Observed) -> Result<(), Obstacle>,
    ) -> Result<Observed, Obstacle> {
        let end = Instant::now() + Duration::from_secs(seconds.into());
        loop {
            let observed = observe::glance(self.probes.nodes, &self.conditions.nodes).await;
            match condition(&observed) {
                Ok(()) => return Ok(observed),
                Err(obstacle) if Instant::now() >= end => return Err(obstacle),
                Err(obstacle) => self.tell(&obstacle),
            }
            sleep(3 * PAUSE).await;
        }
    }

    /// Unlike a roll, it judges only whole rounds: a reboot cannot be rolled back, so it must not
    /// begin on an old result.
    async fn pass(&self, gates: Vec<WatchedGate>) -> Result<(), Obstacle> {
        let groups = GateGroup::all(gates.iter().map(|it| (&it.node, &it.gate)));
        let labels = Vec::from_iter(gates.iter().map(|it| it.gate.label.clone()));
        let failing = |index: usize, seen: &str| Obstacle::Gate {
            label: labels.get(index).cloned().unwrap_or_default(),
            seen: seen.to_owned(),
        };
        let hold = Hold {
            node: self.node.clone(),
            act: TurnAction::Gates,
            gates,
            at_least: 0,
        };
        let mut evaluator = GateEvaluator::new(hold, Timestamp::now());
        loop {
            for batch in groups.chunks(PROBES_AT_ONCE) {
                let began = Timestamp::now();
                let results = join_all(batch.iter().map(|it| self.probes.probe_group(it))).await;
                for (index, result) in results.into_iter().flatten() {
                    evaluator.note(index, &result, began, Timestamp::now());
                }
            }
            match evaluator.verdict(Timestamp::now()) {
                GateVerdict::Held => return Ok(()),
                GateVerdict::Failed { index, seen } => return Err(failing(index, &seen)),
                GateVerdict::Pending => {}
            }
            if let Some((index, seen)) = evaluator.waiting_for() {
                self.tell(&failing(index, seen));
            }
            sleep(PAUSE).await;
        }
    }

    fn tell(&self, obstacle: &Obstacle) {
        self.supervisor
            .progress(self.node, RollingProgress::Waiting(obstacle));
    }
}

/// Without `soak`, one good probe is enough, except for `before` gates.
fn watched(
    node: &NodeName,
    gates: Vec<Gate>,
    soak: Option<u32>,
    deadline: u32,
) -> Vec<WatchedGate> {
    let watch = |gate: Gate| WatchedGate {
        node: node.clone(),
        purpose: HoldPurpose::Must {
            hold: match soak {
                Some(soak) => soak.max(gate.hold),
                None if gate.before => gate.hold,
                None => 0,
            },
            deadline: deadline.max(gate.deadline.unwrap_or_default()),
        },
        gate,
    };
    gates.into_iter().map(watch).collect()
}
