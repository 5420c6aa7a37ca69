//! What a preview says about earlier changes of the branch that have not reached the nodes.

use windlass_engine::acceptance::reported;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::git::{FAILED_BEFORE, NOT_ROLLED_OUT};
use windlass_model::finding::Finding;

use super::outcome::Culprit;

/// The merge keeps a change that failed. The failure's text is left out: it may quote a log, and the
/// pull request's author may be untrusted.
pub fn kept(culprit: &Culprit, outcome: &Outcome) -> Finding {
    let message = format!("{culprit} {}, and is still on the branch", ended(outcome));
    let ways = match reported(outcome).is_empty() {
        true => "fix or revert",
        false => "fix, revert or accept",
    };
    Finding::error(FAILED_BEFORE, message).hint(format!("{ways} {culprit}"))
}

/// The merge edits such a change, and so may be its fix.
pub fn edited(culprit: &Culprit, outcome: &Outcome) -> Finding {
    let message = format!(
        "{culprit} {}; merging tries it again, with the edits made since",
        ended(outcome)
    );
    Finding::warning(FAILED_BEFORE, message)
}

pub fn pending() -> Finding {
    Finding::warning(
        NOT_ROLLED_OUT,
        "earlier changes of the branch are not rolled out yet; this preview includes what remains of them",
    )
}

fn ended(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Refused { .. } => "was refused",
        Outcome::Stuck { .. } => "left a node stuck",
        Outcome::TakenBack { .. } => "was rolled back manually",
        _ => "was rolled back",
    }
}
