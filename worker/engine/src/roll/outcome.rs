//! Reads a roll's outcome from its state.

use windlass_model::codes::{nodes, plan as codes};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::reason::StuckReason;

use super::state::{NodeRoll, RollState, TurnPhase};
use crate::outcome::{Outcome, StuckNode};
use crate::plan::Plan;

pub(super) fn outcome(plan: &Plan, state: &RollState) -> Outcome {
    if let Some(message) = &state.fenced {
        return fenced(state, message);
    }
    if state.is_untouched() && (!state.refused.is_empty() || state.failure.is_some()) {
        return Outcome::Refused {
            findings: refusal(state),
        };
    }
    let stuck = stuck(state);
    if !stuck.is_empty() {
        return Outcome::Stuck {
            nodes: stuck,
            failure: state.failure.clone(),
        };
    }
    let left = waiting(state);
    match (&state.failure, &state.newer) {
        (Some(failure), _) => Outcome::RolledBack {
            failure: failure.clone(),
            nodes: touched(state, |node| node.phase == TurnPhase::Back),
            kept: touched(state, |node| node.phase == TurnPhase::Confirmed),
            deferred: Vec::new(),
        },
        (None, Some(newer)) if !left.is_empty() => Outcome::Overtaken {
            by: newer.clone(),
            nodes: state.confirmed.clone(),
            left,
        },
        _ => Outcome::RolledOut {
            nodes: state.confirmed.clone(),
            skipped: plan.skipped.clone(),
            uncounted: state.uncounted.clone(),
        },
    }
}

/// Nodes whose turn has not come.
fn waiting(state: &RollState) -> Vec<NodeName> {
    let nodes = state.nodes.iter();
    nodes
        .filter(|(_, node)| node.phase != TurnPhase::Confirmed)
        .map(|(name, _)| name.clone())
        .collect()
}

fn touched(state: &RollState, which: impl Fn(&NodeRoll) -> bool) -> Vec<NodeName> {
    let nodes = state.nodes.iter();
    nodes
        .filter(|(_, node)| node.touched && which(node))
        .map(|(name, _)| name.clone())
        .collect()
}

fn refusal(state: &RollState) -> Findings {
    let mut findings = state.refused.clone();
    if state.cancelled {
        let message = "the roll was cancelled before any node was touched";
        findings.push(Finding::error(codes::CANCELLED, message));
    } else if let Some(failure) = &state.failure {
        let message = format!("{}: {}", failure.what, failure.message);
        findings.push(Finding::error(nodes::NOT_ADMITTED, message).on(&failure.node));
    }
    findings.sorted()
}

fn stuck(state: &RollState) -> Vec<StuckNode> {
    let nodes = state.nodes.iter();
    nodes
        .filter_map(|(name, node)| {
            let mut stuck = StuckNode {
                node: name.clone(),
                why: node.stuck.clone()?,
                mend: String::new(),
            };
            stuck.mend = if stuck.is_silent() {
                format!(
                    "check that {name} is up; unless it was confirmed, it rolls back automatically. When it answers again, make sure of that with `windlass rollback {name}`"
                )
            } else if matches!(stuck.reason(), StuckReason::KeptForMembers(_)) {
                format!("bring the other member up, then roll {name} back with `windlass rollback {name}`")
            } else {
                format!(
                    "log in to {name} and fix the cause; rolls are blocked until then. Then roll it back with `windlass rollback {name}`"
                )
            };
            Some(stuck)
        })
        .collect()
}

fn fenced(state: &RollState, message: &str) -> Outcome {
    let left: Vec<StuckNode> = state
        .nodes
        .iter()
        .filter(|(_, node)| node.touched && node.phase != TurnPhase::Back)
        .map(|(name, _)| StuckNode {
            node: name.clone(),
            why: StuckReason::TakenOver(message).to_string(),
            mend: "wait for the newer roll, then check `windlass status`".to_owned(),
        })
        .collect();
    if left.is_empty() {
        let message = format!(
            "{}; this one touched nothing more",
            StuckReason::TakenOver(message)
        );
        return Outcome::Refused {
            findings: [Finding::error(nodes::FENCED, message)]
                .into_iter()
                .collect(),
        };
    }
    Outcome::Stuck {
        nodes: left,
        failure: state.failure.clone(),
    }
}
