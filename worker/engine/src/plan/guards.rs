//! Finds what forbids a roll, whatever it changes: a freeze, a lock, too few healthy nodes. Each is
//! a finding of the plan, so that a preview shows it before the merge.

use jiff::Timestamp;
use windlass_model::codes::plan as codes;
use windlass_model::fence::Claim;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::model::Unreachable;

use super::input::Input;
use super::{departing_nodes, held_addresses, renaming};
use crate::observed::{NodeObservation, NodeState, TurnRecord, TurnRecordPhase};

/// By how many seconds the clocks of worker and node may differ. Time services keep to
/// milliseconds.
const CLOCK_TOLERANCE: i64 = 300;

pub(super) fn cluster(input: &Input<'_>) -> Findings {
    let mut findings = Findings::default();
    for freeze in &input.outline.policy.freeze {
        if freeze.covers(input.now) {
            let message = format!("the policy forbids rolls at this time: {}", freeze.reason);
            findings.push(Finding::error(codes::FROZEN, message));
        }
    }
    if let Some(lock) = &input.outline.policy.lock {
        let message = format!("the cluster is locked: {}", lock.reason);
        let hint = "remove `policy.lock` from cluster.yaml";
        findings.push(Finding::error(codes::LOCKED, message).hint(hint));
    }
    if let Some(task) = input.observed.rolling_task() {
        let message = format!("the rolling task {task} is in progress");
        findings.push(Finding::error(codes::UNFINISHED, message).hint("wait until it ends"));
    }
    if input.incomplete {
        findings.push(windlass_model::secrets::refusal(&input.bundle.incomplete));
    }
    findings.extend(lost(input));
    findings.extend(quorum(input));
    findings.extend(reachable(input));
    findings.extend(usable(input));
    findings.extend(departing_nodes::removed_while_serving(input));
    findings.extend(departing_nodes::sudden(input));
    findings.extend(renaming::is_over(input));
    findings
}

/// An ordered certificate may be missing at first, but a host that a node serves over TLS must not
/// lose it for that.
fn lost(input: &Input<'_>) -> Vec<Finding> {
    let mut lost = Vec::new();
    for (name, seen) in &input.observed.nodes {
        let NodeObservation::State(state) = seen else {
            continue;
        };
        let first = state
            .over_tls()
            .filter(|host| input.bundle.pending.contains(*host))
            .min();
        lost.extend(first.map(|host| {
            let message =
                format!("{host} is served over TLS, but its certificate is missing here");
            let finding = Finding::error(codes::CERTIFICATE_LOST, message).on(name);
            finding.hint("give the worker the old certificate as a file, or wait: the worker orders it again if the commit on the nodes needs it too")
        }));
    }
    lost
}

fn quorum(input: &Input<'_>) -> Vec<Finding> {
    let healthy = |node: &&NodeName| match input.observed.nodes.get(*node) {
        Some(NodeObservation::State(state)) => !is_amid_a_turn(state),
        Some(NodeObservation::Unreachable(_) | NodeObservation::Refused(_)) | None => false,
    };
    let quorum = input.outline.policy.quorum.iter();
    quorum
        .filter_map(|(role, least)| {
            let of_role = |node: &&NodeName| {
                let roles = input.outline.roles.get(*node);
                roles.is_some_and(|roles| roles.contains(role.as_str()))
            };
            let nodes: Vec<&NodeName> = input.outline.order.iter().filter(of_role).collect();
            let well = nodes.iter().copied().filter(healthy).count();
            (well < least.value as usize).then(|| {
                let all = nodes.len();
                let message = format!(
                    "{well} of {all} nodes of role {role} are healthy; a roll needs at least {}",
                    least.value
                );
                Finding::error(codes::QUORUM, message)
            })
        })
        .collect()
}

fn reachable(input: &Input<'_>) -> Vec<Finding> {
    let why = |node: &NodeName| match input.observed.nodes.get(node) {
        Some(NodeObservation::State(_) | NodeObservation::Refused(_)) => None,
        Some(NodeObservation::Unreachable(why)) => Some(why.clone()),
        None => Some("it was not queried".to_owned()),
    };
    let nodes = input.bundle.releases.keys();
    let down: Vec<(&NodeName, String)> = nodes
        .filter_map(|node| why(node).map(|why| (node, why)))
        .collect();
    let all = !down.is_empty() && down.len() == input.bundle.releases.len();
    if !all && input.outline.policy.unreachable == Unreachable::Skip {
        return Vec::new();
    }
    let finding = |(node, why): (&NodeName, String)| {
        Finding::error(codes::NODE_DOWN, format!("{node} cannot be reached: {why}")).on(node)
    };
    down.into_iter().map(finding).collect()
}

/// A node that answers and cannot be used needs an operator, so no policy skips it.
fn usable(input: &Input<'_>) -> Vec<Finding> {
    let nodes = input.bundle.releases.keys();
    nodes
        .filter_map(|node| match input.observed.nodes.get(node)? {
            NodeObservation::Refused(why) => {
                Some(Finding::error(codes::UNUSABLE, why.clone()).on(node))
            }
            NodeObservation::State(_) | NodeObservation::Unreachable(_) => None,
        })
        .collect()
}

/// Whether the node's files are neither those of its last release nor those of the next.
pub(super) fn is_amid_a_turn(state: &NodeState) -> bool {
    state.latest_turn.as_ref().is_some_and(in_the_way)
}

fn in_the_way(turn: &TurnRecord) -> bool {
    match turn.phase {
        TurnRecordPhase::Activating
        | TurnRecordPhase::Activated
        | TurnRecordPhase::RollingBack
        | TurnRecordPhase::Stuck => true,
        TurnRecordPhase::Staged | TurnRecordPhase::Confirmed | TurnRecordPhase::RolledBack => false,
    }
}

/// What forbids a turn of this node.
pub(super) fn node(input: &Input<'_>, node: &NodeName, state: &NodeState) -> Findings {
    let mut findings = Findings::default();
    if let Some(cluster) = &state.cluster
        && *cluster != input.outline.cluster
        && Some(cluster) != input.outline.renamed_from.as_ref()
    {
        let message = format!("{node} belongs to the cluster {cluster}");
        let hint = format!(
            "write `renamed_from: {cluster}` in cluster.yaml if that is this cluster's old name"
        );
        findings.push(Finding::error(codes::FOREIGN, message).on(node).hint(hint));
    }
    findings.extend(departing_nodes::taken_for_another(input, node, state));
    if let Some(turn) = &state.latest_turn {
        findings.extend(unfinished(node, state, turn));
    }
    let expected = input.outline.addresses.get(node).into_iter().flatten();
    findings
        .extend(expected.filter_map(|own| held_addresses::not_held(node, own, &state.addresses)));
    findings.extend(clock(node, state, input.now));
    findings
}

fn unfinished(node: &NodeName, state: &NodeState, turn: &TurnRecord) -> Option<Finding> {
    if turn.phase == TurnRecordPhase::Stuck {
        let message = format!("{node} is stuck: {}", turn.reason);
        let hint = format!("fix the cause on the node, then run `windlass rollback {node}`");
        return Some(Finding::error(codes::STUCK, message).on(node).hint(hint));
    }
    in_the_way(turn).then(|| {
        let holder = Claim::parse(&state.holder).map(|claim| claim.worker);
        let holder = holder.as_ref().unwrap_or(&state.holder);
        let message = format!("{node} is in the middle of a roll of {holder}");
        Finding::error(codes::UNFINISHED, message)
            .on(node)
            .hint("wait until it ends; a node that is not confirmed rolls back automatically")
    })
}

fn clock(node: &NodeName, state: &NodeState, now: Timestamp) -> Option<Finding> {
    let apart = state.clock.saturating_sub(now.as_second());
    (apart.abs() > CLOCK_TOLERANCE).then(|| {
        let word = if apart > 0 { "ahead of" } else { "behind" };
        let apart = apart.unsigned_abs();
        let message = format!("the clock of {node} is {apart} s {word} the worker's");
        Finding::warning(codes::CLOCK, message).on(node)
    })
}
