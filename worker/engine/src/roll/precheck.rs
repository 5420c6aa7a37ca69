//! Finds the gates that fail before the roll. Without it a commit that fixes a cluster would be
//! rolled back for what the failure left behind: a secondary that was cut off lags until it asks
//! again. So the gates that the nodes have already are probed while the releases are staged. One
//! that fails then says nothing about the new release, and does not count until it has held.
//!
//! It also guards against a worker that is cut off itself: it sees every gate fail, and would roll
//! blindly.

use std::collections::BTreeMap;

use windlass_model::codes::nodes::BLIND;
use windlass_model::finding::Finding;
use windlass_model::gate::{Gate, GateScope, Probe, ProbeResult};
use windlass_model::ids::NodeName;

use super::event::{Failing, RollEvent};
use super::state::{RollState, TurnPhase};
use crate::plan::Plan;

/// Gates to be probed once, all of them side by side.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GatePrecheck {
    pub gates: Vec<(NodeName, Gate)>,
    /// Nothing was changed yet. A later precheck probes only the gates that failed, after further
    /// nodes had their turns.
    pub is_first: bool,
}

impl GatePrecheck {
    /// Judges the probes' results, in the gates' order; `None` where a probe did not finish.
    pub fn judge(&self, plan: &Plan, seen: &[Option<ProbeResult>]) -> RollEvent {
        let probed = || {
            let both = self.gates.iter().zip(seen);
            both.filter_map(|((node, gate), seen)| Some((node, gate, seen.as_ref()?)))
        };
        let is_silent = |seen: &ProbeResult| !seen.ok && seen.is_silent();
        let answers = || {
            probed().filter(|(node, gate, _)| shows_sight(gate) && !is_bystander(plan, node, gate))
        };
        let silent = answers().filter(|(.., seen)| is_silent(seen)).count();
        let is_blind = self.is_first && silent * 2 > answers().count();
        let failing = probed().filter(|(node, gate, seen)| {
            let must_recover = is_blind && is_silent(seen) && !is_bystander(plan, node, gate);
            !seen.ok && !must_recover
        });
        let failing = failing.map(|(node, gate, seen)| Failing {
            node: node.clone(),
            gate: gate.label.clone(),
            seen: seen.seen.clone(),
        });
        let first = answers().find(|(.., seen)| is_silent(seen));
        let refused = first.filter(|_| is_blind && !plan.known.insists);
        RollEvent::Prechecked {
            failing: failing.collect(),
            refused: refused.map(|(_, gate, seen)| blind(gate, seen)),
        }
    }
}

/// Whether the gate says anything about what the worker can see. One for a closed port also holds
/// if the node cannot be reached. What nodes ask each other does not concern the worker, and with a
/// gate for each pair it would outnumber all else.
fn shows_sight(gate: &Gate) -> bool {
    if gate.probe.is_network() {
        !gate.probe.is_closed_port()
    } else {
        gate.needs.is_empty()
    }
}

/// Whether the gate only shows if the roll breaks something else: a site on an edge without a
/// turn, or a single instance. The roll cannot be expected to repair those.
fn is_bystander(plan: &Plan, node: &NodeName, gate: &Gate) -> bool {
    let is_unchanged = gate.scope == GateScope::Node && !plan.turns.contains_key(node);
    is_unchanged || matches!(gate.probe, Probe::Instance(_))
}

/// Such a gate does not count, and its probe would only wait for a timeout.
fn has_skipped_origin(plan: &Plan, gate: &Gate) -> bool {
    gate.probe.origin().is_some_and(|origin| plan.skips(origin))
}

fn blind(gate: &Gate, seen: &ProbeResult) -> Finding {
    let message = format!(
        "this worker gets no answer from most of what the cluster serves already, for example {}: {}",
        gate.label, seen.seen
    );
    Finding::error(BLIND, message).hint("check the worker's own network first. If the services are really down, run `windlass retry CLUSTER` or `windlass roll --retry` to roll anyway")
}

impl RollState {
    /// The gates to probe now: before the first turn those that the nodes had, after each wave
    /// those of them that have failed so far.
    pub(super) fn precheck(&self, plan: &Plan) -> Option<GatePrecheck> {
        let rests = |place: TurnPhase| matches!(place, TurnPhase::Ready | TurnPhase::Confirmed);
        let rest = || {
            self.nodes
                .values()
                .all(|node| rests(node.phase) && node.begun.is_none())
        };
        let is_first = self.confirmed_at_precheck.is_none();
        let is_due = match self.confirmed_at_precheck {
            None => self.is_untouched(),
            Some(confirmed) => confirmed < self.confirmed.len() && rest(),
        };
        if !is_due || self.wave(plan).is_none() {
            return None;
        }
        let turns = plan.turns.iter().map(|(node, turn)| (node, &turn.gates));
        let gates = turns.chain(&plan.unchanged);
        let gates = gates.flat_map(|(node, gates)| gates.iter().map(move |gate| (node, gate)));
        let asked = gates.filter(|(node, gate)| match is_first {
            true => plan.known.has(node, gate) && !has_skipped_origin(plan, gate),
            false => self.is_excused(node, gate),
        });
        let gates: Vec<_> = asked
            .map(|(node, gate)| (node.clone(), gate.clone()))
            .collect();
        (!gates.is_empty()).then_some(GatePrecheck { gates, is_first })
    }

    /// Whether the gate failed before the roll and so does not count. A `before` gate always
    /// counts.
    pub(super) fn is_excused(&self, node: &NodeName, gate: &Gate) -> bool {
        let of_node = self.excused.get(node);
        !gate.before && of_node.is_some_and(|labels| labels.contains(&gate.label))
    }

    pub(super) fn record_precheck(&mut self, failing: &[Failing]) {
        self.confirmed_at_precheck = Some(self.confirmed.len());
        self.excused = BTreeMap::new();
        for Failing { node, gate, .. } in failing {
            let of_node = self.excused.entry(node.clone()).or_default();
            of_node.insert(gate.clone());
        }
    }
}
