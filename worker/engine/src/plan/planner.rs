//! Makes the plan. A roll follows from the input alone.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::codes::plan as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::fence::next_generation;
use windlass_model::finding::{Finding, Findings};
use windlass_model::gate::{Gate, GateScope, Sources};
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::{Drift, Policy};
use windlass_model::release::{FormatVersion, Release, ReleaseMeta};

use super::actions::{Actions, BadGlob, actions};
use super::changes::changes;
use super::input::Input;
use super::members::System;
use super::shared_ports::shared_ports;
use super::{
    FileChange, KnownGates, Plan, PostponedSoaks, Skipped, Timing, Turn, application_roll,
    cluster_wide, departing_nodes, guards, limits, member_gates, members, quarantine, remote_gates,
    retry, site_gates, soaks, takeover,
};
use crate::members::shell;
use crate::observed::{DriftKind, NodeObservation, NodeState};

/// What the plan does with one node.
enum Part {
    Turn(Box<Turn>),
    Unchanged(Vec<Gate>),
    Skipped(String),
}

pub fn make(input: &Input<'_>) -> Plan {
    let systems = members::systems(input);
    let mut plan = with_turns(input, &systems);
    if !plan.turns.is_empty() {
        site_gates::fit(input, &mut plan);
        member_gates::fit(input, &systems, &mut plan);
        remote_gates::fit(input, &mut plan);
        application_roll::fit(input, &mut plan);
        soaks::fit(input, &systems, &mut plan);
        unmark_new_components(input, &mut plan);
        plan.sources.append(&mut sources(input, &plan));
    }
    plan
}

/// A rollback removes a new component, so nothing of it may stay due.
fn unmark_new_components(input: &Input<'_>, plan: &mut Plan) {
    for (node, release) in &input.bundle.releases {
        let (Some(turn), Some(state)) = (plan.turns.get_mut(node), input.observed.state(node))
        else {
            continue;
        };
        let names = release.meta.components.iter().map(|it| &it.name);
        let new = names.filter(|name| state.component(name).is_none());
        let commands = Vec::from_iter(new.filter_map(|name| shell::unmark(&turn.forward, name)));
        turn.backward.extend(commands);
    }
}

/// The plan with the gates that the releases have themselves.
fn with_turns(input: &Input<'_>, systems: &[System<'_>]) -> Plan {
    let outline = input.outline;
    let mut findings = cluster_findings(input);
    let mut turns = BTreeMap::new();
    let mut unchanged = BTreeMap::new();
    let mut skipped = Vec::new();
    let combination = quarantine::combination(input);
    for (node, release) in &input.bundle.releases {
        match part(input, node, release, &mut findings) {
            Part::Turn(mut turn) => {
                turn.combination = Some(combination);
                turns.insert(node.clone(), *turn);
            }
            Part::Unchanged(gates) => drop(unchanged.insert(node.clone(), gates)),
            Part::Skipped(why) => skipped.push(Skipped {
                node: node.clone(),
                why,
            }),
        }
    }
    skipped.extend(departing_nodes::held_back(input, &mut turns));
    for system in systems {
        findings.extend(system.findings());
        for held in system.held_back(&turns) {
            turns.remove(&held.node);
            skipped.push(held);
        }
    }
    let waves = departing_nodes::waves(input, &in_order(&outline.order, turns.keys()));
    let waves = cluster_wide::fit(input, systems, &mut turns, waves);
    if !turns.is_empty() {
        let held = quarantine::quarantined(input, combination);
        findings.extend(retry::quarantined_turns(input, &turns, held));
    }
    Plan {
        cluster: outline.cluster.clone(),
        commit: input.bundle.commit.clone(),
        subject: input.subject.to_owned(),
        bundle: input.bundle.digest,
        reviewed: Some(input.bundle.reviewed()),
        waves,
        known: known(input, &turns, &unchanged),
        sources: Sources::new(),
        renamed: renamed(input, &unchanged),
        settles: turns.is_empty() && quarantine::settles(input.observed),
        turns,
        unchanged,
        skipped,
        findings: findings.sorted(),
        timing: timing(&outline.policy),
        on_failure: outline.policy.on_failure,
        on_newer_commit: outline.policy.on_newer_commit,
        fence: next_generation(input.observed.highest_fence()),
        format: FormatVersion::default(),
        branch_head: None,
        application_roll: None,
        postponed_soaks: PostponedSoaks::default(),
        traffic_gate: None,
        trial_programs: BTreeMap::new(),
        baseline: None,
    }
}

fn cluster_findings(input: &Input<'_>) -> Findings {
    let mut findings = guards::cluster(input);
    findings.extend(limits::limits(input));
    findings.extend(shared_ports(input.base, &input.outline.inventory));
    findings.extend(takeover::findings(input));
    findings
}

/// Unchanged nodes that still have the cluster's old name. The others get the new one with their
/// turns.
fn renamed(input: &Input<'_>, unchanged: &BTreeMap<NodeName, Vec<Gate>>) -> Vec<NodeName> {
    let Some(old) = &input.outline.renamed_from else {
        return Vec::new();
    };
    let has_old = |node: &&NodeName| match input.observed.nodes.get(*node) {
        Some(NodeObservation::State(state)) => state.cluster.as_ref() == Some(old),
        _ => false,
    };
    unchanged.keys().filter(has_old).cloned().collect()
}

fn sources(input: &Input<'_>, plan: &Plan) -> Sources {
    let counting = plan.turns.iter().map(|(node, turn)| (node, &turn.gates));
    let gates = counting
        .chain(&plan.unchanged)
        .flat_map(|(node, gates)| gates.iter().map(move |gate| gate.subject(node)));
    let known = gates.filter_map(|subject| input.bundle.sources.get_key_value(subject));
    known
        .map(|(subject, sources)| (subject.clone(), sources.clone()))
        .collect_map()
}

fn timing(policy: &Policy) -> Timing {
    Timing {
        min_healthy_time: policy.min_healthy_time.value.get(),
        healthy_deadline: policy.healthy_deadline.value.get(),
        progress_deadline: policy.progress_deadline.value.get(),
        reconnect_deadline: policy.reconnect_deadline.value.get(),
    }
}

/// In cluster order. A node that is missing there comes last, so that it is not forgotten.
fn in_order<'a>(
    order: &'a [NodeName],
    nodes: impl Iterator<Item = &'a NodeName> + Clone,
) -> Vec<NodeName> {
    let wanted: BTreeSet<&NodeName> = nodes.clone().collect();
    let listed = order.iter().filter(|node| wanted.contains(node));
    let rest = nodes.filter(|node| !order.contains(node));
    listed.chain(rest).cloned().collect()
}

fn part(input: &Input<'_>, node: &NodeName, release: &Release, findings: &mut Findings) -> Part {
    let state = match input.observed.nodes.get(node) {
        Some(NodeObservation::State(state)) => state,
        Some(NodeObservation::Unreachable(why)) => {
            return Part::Skipped(format!("it cannot be reached: {why}"));
        }
        Some(NodeObservation::Refused(why)) => return Part::Skipped(why.clone()),
        None => return Part::Skipped("it was not queried".to_owned()),
    };
    findings.extend(guards::node(input, node, state));
    let target = &release.meta;
    let base = state.current.as_ref();
    let replaced = drift(input, node, state, findings);
    // A renamed machine gets its new name with a turn that changes nothing else.
    let same = |base: &ReleaseMeta| base.digest == target.digest && base.node == target.node;
    if base.is_some_and(same) && replaced.is_empty() {
        return Part::Unchanged(lasting_gates(target));
    }
    match turn(input, node, base, target, &replaced) {
        Ok(turn) => Part::Turn(Box::new(turn)),
        Err(error) => {
            let finding = Finding::error(codes::BAD_GLOB, error.to_string());
            findings.push(finding.on(node).in_component(&error.component));
            Part::Skipped("its actions could not be decided".to_owned())
        }
    }
}

/// The gates that the nodes have already. A `before` gate is none of them, because its purpose is
/// that the turn waits.
fn known(
    input: &Input<'_>,
    turns: &BTreeMap<NodeName, Turn>,
    unchanged: &BTreeMap<NodeName, Vec<Gate>>,
) -> KnownGates {
    let counting = turns.iter().map(|(node, turn)| (node, &turn.gates));
    let gates = counting.chain(unchanged).filter_map(|(node, gates)| {
        let Some(NodeObservation::State(state)) = input.observed.nodes.get(node) else {
            return None;
        };
        let before = &state.current.as_ref()?.gates;
        let same = gates
            .iter()
            .filter(|gate| !gate.before && before.contains(gate));
        let labels: BTreeSet<String> = same.map(|gate| gate.label.clone()).collect();
        (!labels.is_empty()).then(|| (node.clone(), labels))
    });
    KnownGates {
        gates: gates.collect_map(),
        insists: input.retry,
    }
}

fn lasting_gates(target: &ReleaseMeta) -> Vec<Gate> {
    let lasting = |gate: &&Gate| gate.scope == GateScope::Cluster;
    target.gates.iter().filter(lasting).cloned().collect()
}

/// The drifted files that this roll may replace. Every other one is a finding, unless an unfinished
/// turn left it so: that is reported, and nobody changed the file by hand.
fn drift(
    input: &Input<'_>,
    node: &NodeName,
    state: &NodeState,
    findings: &mut Findings,
) -> BTreeMap<NodePath, DriftKind> {
    let overwrite = input.outline.policy.drift == Drift::Overwrite;
    let adopts = |path: &NodePath| {
        let named = (node.clone(), path.clone());
        overwrite || input.adopt.paths.contains(&named)
    };
    let mut replaced = BTreeMap::new();
    for (path, kind) in &state.drift {
        if adopts(path) {
            replaced.insert(path.clone(), *kind);
            continue;
        }
        if guards::is_amid_a_turn(state) {
            continue;
        }
        let what = match kind {
            DriftKind::Modified => "was changed by hand",
            DriftKind::Missing => "was removed by hand",
            DriftKind::Attributes => "has another mode or owner",
        };
        let hint = format!(
            "bring the change into the repository, or discard it with `windlass adopt {node} {path}`"
        );
        let finding = Finding::error(codes::DRIFT, format!("{path} on {node} {what}"));
        let owner = state.current.as_ref().and_then(|base| base.files.get(path));
        findings.push(match owner {
            Some(file) => finding.on(node).in_component(&file.component).hint(hint),
            None => finding.on(node).hint(hint),
        });
    }
    replaced
}

fn turn(
    input: &Input<'_>,
    node: &NodeName,
    base: Option<&ReleaseMeta>,
    target: &ReleaseMeta,
    replaced: &BTreeMap<NodePath, DriftKind>,
) -> Result<Turn, BadGlob> {
    let changes = changes(base, target, replaced);
    let Actions {
        forward,
        backward,
        drain,
        undrain,
    } = actions(base, target, &changes)?;
    let mut packages: Vec<String> = Vec::new();
    for package in target.components.iter().flat_map(|c| &c.packages) {
        if !packages.contains(package) {
            packages.push(package.clone());
        }
    }
    let units = target.components.iter();
    Ok(Turn {
        node: node.clone(),
        base: base.map(|base| base.digest),
        target: target.digest,
        combination: None,
        packages,
        drain,
        undrain,
        forward,
        backward,
        gates: gates(base, target),
        units: units
            .map(|c| (c.name.clone(), c.units.clone()))
            .collect_map(),
        adopt: adopted(input, node, &changes, replaced),
        serials: BTreeMap::new(),
        company: Vec::new(),
        changes,
    })
}

/// A component that is new on the node cannot pass a `before` gate yet, so its first turn does not
/// wait.
fn gates(base: Option<&ReleaseMeta>, target: &ReleaseMeta) -> Vec<Gate> {
    let known = |gate: &Gate| {
        base.is_some_and(|base| base.components.iter().any(|c| c.name == gate.component))
    };
    let gates = target.gates.iter().cloned();
    gates
        .map(|gate| Gate {
            before: gate.before && known(&gate),
            ..gate
        })
        .collect()
}

fn adopted(
    input: &Input<'_>,
    node: &NodeName,
    changes: &[FileChange],
    replaced: &BTreeMap<NodePath, DriftKind>,
) -> Vec<NodePath> {
    let named = |path: &NodePath| input.adopt.paths.contains(&(node.clone(), path.clone()));
    let changed = changes.iter().map(|change| &change.path);
    changed
        .filter(|path| replaced.contains_key(*path) || named(path))
        .cloned()
        .collect()
}
