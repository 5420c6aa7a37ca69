//! Ctrl-C and SIGTERM: a command that rolls leaves every node at its old or its new release, and
//! prints at once which one that is.

use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use windlass_engine::plan::Plan;
use windlass_engine::roll::{RollState, TurnPhase};
use windlass_model::ids::NodeName;
use windlass_operations::console::Console as _;
use windlass_operations::setup::interruption::BY_CTRL_C;

use super::output::Output;

/// What a second Ctrl-C does.
pub(super) const AGAIN: &str = "Pressing Ctrl-C again changes nothing: every node is first left at its old or its new release.";

/// For a command that changes nothing: Ctrl-C ends it at once, without a rest of its live line.
#[expect(clippy::exit, reason = "nothing is left to be done")]
pub(super) fn at_once(output: Output) {
    tokio::spawn(async move {
        if tokio::signal::ctrl_c().await.is_ok() {
            output.settle();
            std::process::exit(BY_CTRL_C);
        }
    });
}

/// From here on, signals request a clean stop. What the first one leads to is printed by the
/// command that stops.
pub(super) fn on_signals(cancel: CancellationToken, output: Output) {
    tokio::spawn(async move {
        let signals = [SignalKind::interrupt(), SignalKind::terminate()].map(signal);
        let [Ok(mut interrupt), Ok(mut terminate)] = signals else {
            return;
        };
        // A terminal that is gone stops nothing: without a handler it would end the command in the
        // middle of a turn.
        drop(signal(SignalKind::hangup()));
        loop {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
            if cancel.is_cancelled() {
                output.error(&format!("Still stopping. {AGAIN}"));
            }
            cancel.cancel();
        }
    });
}

/// What happens to each node of a roll that the operator stops.
pub(super) fn describe_stop(plan: &Plan, state: &RollState) -> String {
    let touched = |node: &&NodeName| state.nodes.get(*node).is_some_and(|node| node.touched);
    let (mut back, mut done, mut kept) = (Vec::new(), Vec::new(), Vec::new());
    for node in plan.waves.iter().flatten().filter(touched) {
        match state.place(node) {
            _ if state.keeps_release(plan, node) => kept.push(node.as_str()),
            TurnPhase::Confirmed => done.push(node.as_str()),
            TurnPhase::Back | TurnPhase::Stuck => {}
            _ => back.push(node.as_str()),
        }
    }
    // In the order in which they go back.
    back.extend(done.into_iter().rev());
    kept.reverse();
    let mut parts: Vec<String> = Vec::new();
    if let Some((first, rest)) = back.split_first() {
        let rest: String = rest.iter().map(|node| format!(", then {node}")).collect();
        parts.push(format!("{first} rolls back{rest}"));
    }
    if !kept.is_empty() {
        let verb = if kept.len() == 1 { "keeps" } else { "keep" };
        let kept = kept.join(", ");
        parts.push(format!(
            "{kept} {verb} the new release, as the policy requires"
        ));
    }
    if parts.is_empty() {
        return "Stopping: no node has begun its turn.".to_owned();
    }
    format!("Stopping: {}.", parts.join("; "))
}

#[cfg(test)]
#[path = "stop_tests.rs"]
mod tests;
