//! Why the last roll went back, from what the nodes say. Whoever asks may not have rolled, and then
//! knows no outcome.

use windlass_engine::observed::{NodeState, Observed, TurnRecord, TurnRecordPhase};
use windlass_engine::outcome::RollFailure;
use windlass_engine::roll::TurnAction;
use windlass_model::fence::generation;
use windlass_model::gate::subject;
use windlass_model::reason::{NotYet, RollbackReason};

use crate::report::failure::{explanation, headline, rolled_back};
use crate::report::message::{Step, Text};

/// As a sentence; `None` where the last roll stands, or a person ended it.
pub(super) fn went_back(observed: &Observed) -> Option<Text> {
    reasons(observed).find_map(sentence)
}

/// The cause and the command, where the failed action has named them.
pub(super) fn cause_steps(observed: &Observed) -> Vec<Step> {
    match reasons(observed).next() {
        Some(RollbackReason::Failed { message, .. } | RollbackReason::OnNode(message)) => {
            explanation(message)
        }
        _ => Vec::new(),
    }
}

fn reasons(observed: &Observed) -> impl Iterator<Item = RollbackReason<'_>> {
    let turns = || observed.states().filter_map(changed);
    let last = turns().map(|turn| generation(turn.fence)).max();
    turns()
        .filter(move |turn| Some(generation(turn.fence)) == last)
        .filter(|turn| turn.phase == TurnRecordPhase::RolledBack)
        .map(|turn| RollbackReason::parse(&turn.reason, observed.nodes.keys()))
}

fn sentence(reason: RollbackReason<'_>) -> Option<Text> {
    match reason {
        RollbackReason::Cancelled(detail) => {
            let NotYet(why) = NotYet::parse(detail)?;
            let text = Text::from("The last roll had to wait: ");
            Some(text.join(Text::told(why)).ended())
        }
        RollbackReason::Manual => None,
        RollbackReason::Failed {
            what,
            node,
            message,
        } => {
            let is_gate = subject(what, node) != what;
            let step = if is_gate {
                TurnAction::Gates.word()
            } else {
                what
            };
            Some(rolled_back(&RollFailure::new(node, step, what, message)))
        }
        RollbackReason::OnNode(reason) => {
            let text = match headline(reason) {
                Some(headline) => Text::from("Rolled back: ").join(headline),
                None => Text::from("The last roll was rolled back: ").join(Text::told(reason)),
            };
            Some(text.ended())
        }
    }
}

/// The latest turn that changed something.
fn changed(state: &NodeState) -> Option<&TurnRecord> {
    let turn = state.standing.as_ref().or(state.latest_turn.as_ref());
    turn.filter(|turn| turn.phase != TurnRecordPhase::Staged)
}
