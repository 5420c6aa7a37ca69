//! Keeps a combination from being retried after it was rolled back: all nodes' releases with their
//! commands, checks and gates, and the policy. One node's part proves nothing: when a site's port
//! is wrong, a name server goes back with all other nodes, and its part is the same once the port
//! is corrected.
//!
//! The nodes store which combinations went back, so a worker without history starts no loop. They
//! also store releases (`NodeState::rolled_back`), from versions that did not know combinations.
//! Those do not count, because each of them would block the correction too. A worker knows from its
//! history which commit it must not repeat. If that is lost as well, the commit is tried once more,
//! and is then stored as a combination.

use serde::Serialize;
use serde_json::Value;
use windlass_model::codes::plan as codes;
use windlass_model::fence::generation;
use windlass_model::finding::Finding;
use windlass_model::ids::Digest;
use windlass_model::model::cluster::{Policy, SoakTurns};
use windlass_model::model::regressions::RegressionPolicy;
use windlass_model::reason::RollbackReason;

use super::input::Input;
use crate::observed::{NodeObservation, NodeState, Observed, TurnRecord, TurnRecordPhase};

/// How an operator starts a retry. `preview` replaces it by the command for a comment.
pub const RETRIED: &str = "run `windlass retry CLUSTER`, or `windlass roll --retry` by hand";

/// Ends a fence's holder where all nodes hold what they should, so that no earlier failure counts.
const SETTLED: &str = "/settled";

/// The holder that claims the nodes for a plan that `settles`.
pub fn settled_by(holder: &str) -> String {
    format!("{holder}{SETTLED}")
}

/// The same for equal plans, whichever worker makes them: it depends on no node, time or commit.
pub(super) fn combination(input: &Input<'_>) -> Digest {
    let policy = &input.outline.policy;
    let mut parts = vec![json(&hashed_policy(policy)), json(&input.outline.order)];
    // Nodes store the digest, so these enter it only where they differ from their defaults.
    let regressions = policy.regressions();
    if regressions != RegressionPolicy::default() {
        parts.push(json(&regressions));
    }
    if policy.soak_turns != SoakTurns::default() {
        parts.push(json(&policy.soak_turns));
    }
    if !input.outline.traffic.is_empty() {
        parts.push(json(&input.outline.traffic));
    }
    for (node, release) in &input.bundle.releases {
        let meta = &release.meta;
        let components = meta.stored_components();
        parts.push(json(&(node, meta.digest, components, &meta.gates)));
    }
    Digest::of_parts(parts.iter().map(Vec::as_slice))
}

/// The keys of the policy that always enter a combination, in a fixed order. A key that is added
/// here lifts every quarantine.
fn hashed_policy(policy: &Policy) -> Value {
    let mut keys = serde_json::json!({
        "serial": policy.serial,
        "min_healthy_time": policy.min_healthy_time,
        "healthy_deadline": policy.healthy_deadline,
        "progress_deadline": policy.progress_deadline,
        "reconnect_deadline": policy.reconnect_deadline,
        "on_failure": policy.on_failure,
        "on_newer_commit": policy.on_newer_commit,
        "unreachable": policy.unreachable,
        "drift": policy.drift,
        "on_divergence": policy.on_divergence,
        "quorum": policy.quorum,
        "limits": policy.limits,
        "freeze": policy.freeze,
    });
    if let Some(lock) = &policy.lock {
        keys["lock"] = serde_json::json!(lock);
    }
    keys
}

fn json(part: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(part).unwrap_or_default()
}

/// The finding that refuses a combination which was rolled back.
pub(super) fn quarantined(input: &Input<'_>, combination: Digest) -> Option<Finding> {
    let settled = settled(input.observed);
    let noted = |state: &NodeState| state.failed.contains(&combination) && counts(state, settled);
    let is_held =
        input.quarantined.contains(&input.bundle.digest) || input.observed.states().any(noted);
    if input.retry || !is_held {
        return None;
    }
    let message = match why(input.observed, combination) {
        Some(why) => format!("the same release was rolled back: {why}"),
        None => "the same release was rolled back before".to_owned(),
    };
    let hint = format!(
        "change what is rolled: a file, a gate or the policy. If the cause was elsewhere and is fixed, {RETRIED}"
    );
    Some(Finding::error(codes::QUARANTINED, message).hint(hint))
}

/// Whether the nodes store a failure that would not count once they are marked as settled.
pub(super) fn settles(observed: &Observed) -> bool {
    let settled = settled(observed);
    let remembers = |state: &NodeState| !state.failed.is_empty() && counts(state, settled);
    observed.states().any(remembers)
}

/// The latest generation of rolls that ended well: all its nodes are confirmed, or marked as
/// settled.
fn settled(observed: &Observed) -> u64 {
    let turns = || {
        let states = observed.states();
        states.flat_map(|state| state.latest_turn.iter().chain(&state.standing))
    };
    let is_confirmed = |turn: &&TurnRecord| turn.phase == TurnRecordPhase::Confirmed;
    let ended_well = |of: u64| {
        let mut others = turns().filter(|other| generation(other.fence) == of);
        others.all(|other| is_confirmed(&other))
    };
    let confirmed = turns().filter(is_confirmed);
    let confirmed = confirmed.map(|turn| generation(turn.fence));
    let marked = observed.states();
    let marked = marked.filter(|state| state.holder.ends_with(SETTLED));
    let marked = marked.map(|state| generation(state.fence));
    let all = confirmed.filter(|of| ended_well(*of)).chain(marked);
    all.max().unwrap_or(0)
}

/// Whether the failures on this node are newer than the latest settled generation. Nodes do not
/// store when they failed, but it was no later than the latest turn that changed something, and
/// earlier if that one was confirmed.
fn counts(state: &NodeState, settled: u64) -> bool {
    let Some(latest) = state.standing.as_ref().or(state.latest_turn.as_ref()) else {
        return true;
    };
    let latest_is = generation(latest.fence);
    if latest.phase == TurnRecordPhase::Confirmed {
        settled < latest_is
    } else {
        settled <= latest_is
    }
}

/// What failed and where, if a node's latest turn still has it.
fn why(observed: &Observed, combination: Digest) -> Option<String> {
    let reasons = observed.nodes.iter().filter_map(|(node, seen)| {
        let NodeObservation::State(state) = seen else {
            return None;
        };
        let turn = state.latest_turn.as_ref()?;
        let is_of_it =
            state.failed.last() == Some(&combination) && turn.phase == TurnRecordPhase::RolledBack;
        let reason = RollbackReason::parse(&turn.reason, observed.nodes.keys());
        (is_of_it && !matches!(reason, RollbackReason::Cancelled(_))).then_some((node, reason))
    });
    // A node that went back because of another one names that one.
    let names_node = |reason: &RollbackReason<'_>| matches!(reason, RollbackReason::Failed { .. });
    let (node, reason) = reasons.min_by_key(|(_, reason)| !names_node(reason))?;
    Some(if names_node(&reason) {
        reason.to_string()
    } else {
        format!("{node}: {reason}")
    })
}
