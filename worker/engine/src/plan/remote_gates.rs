//! Gates that involve two nodes: a turn must not cut off the nodes behind a jump node, and a gate
//! with `from` cannot be probed while that node is skipped.

use std::collections::BTreeMap;

use windlass_model::codes::plan::NOT_PROBED;
use windlass_model::finding::Finding;
use windlass_model::gate::{Gate, GateScope, Probe, WatchOptions};
use windlass_model::ids::{ComponentName, NodeName};

use super::input::Input;
use super::value::Plan;

/// Any node behind a jump node may be the router of the others, as a VPN gateway is. So many of
/// them show that; all would make the logins of a large cluster grow with the square of its size.
const MOST_NEIGHBOURS: usize = 8;

pub(super) fn fit(input: &Input<'_>, plan: &mut Plan) {
    add_logins(input, plan);
    let mut findings = std::mem::take(&mut plan.findings);
    findings.extend(not_probed(plan));
    plan.findings = findings.sorted();
}

fn add_logins(input: &Input<'_>, plan: &mut Plan) {
    let jumps = &input.outline.jumps;
    // A retired machine may lose its way in, unless it still has a turn.
    let must_answer = |node: &NodeName| {
        input.observed.state(node).is_some()
            && (plan.turns.contains_key(node) || !input.outline.retired.contains(node))
    };
    let behind: Vec<_> = jumps.iter().filter(|(node, _)| must_answer(node)).collect();
    let timing = plan.timing;
    let deadline = timing.healthy_deadline.max(timing.reconnect_deadline);
    for (name, turn) in &mut plan.turns {
        let own = jumps.get(name).map_or(&[][..], Vec::as_slice);
        let through = behind.iter().filter(|(_, by)| by.contains(name));
        let neighbours = behind
            .iter()
            .filter(|(node, by)| *node != name && by.iter().any(|jump| own.contains(jump)));
        let nodes = through.chain(neighbours.take(MOST_NEIGHBOURS));
        turn.gates
            .extend(nodes.map(|(node, _)| login(name, node, deadline)));
    }
}

fn login(turn_of: &NodeName, node: &NodeName, deadline: u32) -> Gate {
    let component = ComponentName::of_logins();
    Gate {
        label: format!("{component}: {node} stays reachable on {turn_of}"),
        component,
        probe: Probe::Login { node: node.clone() },
        hold: 0,
        deadline: Some(deadline),
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
        watch: WatchOptions::default(),
    }
}

fn not_probed(plan: &Plan) -> Vec<Finding> {
    let gates = plan.turns.values().flat_map(|turn| &turn.gates);
    let mut by_skipped: BTreeMap<&NodeName, Vec<&Gate>> = BTreeMap::new();
    for gate in gates.chain(plan.unchanged.values().flatten()) {
        if let Some(skipped) = gate.needs.iter().find(|node| plan.skips(node))
            && gate.probe.origin().is_some()
        {
            by_skipped.entry(skipped).or_default().push(gate);
        }
    }
    let findings = by_skipped.into_iter().filter_map(|(node, gates)| {
        let first = &gates.first()?.label;
        let message = match gates.len() {
            1 => format!("{node} is skipped, so a gate is not probed: {first}"),
            count => {
                format!("{node} is skipped, so {count} gates are not probed, such as {first}")
            }
        };
        let hint = format!("if this change depends on them, roll it when {node} answers again");
        Some(Finding::warning(NOT_PROBED, message).hint(hint))
    });
    findings.collect()
}
