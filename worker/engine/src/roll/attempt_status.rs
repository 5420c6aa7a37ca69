//! Reads the status of this roll's attempt from what the node reports. After a lost answer the
//! worker never guesses: it asks the node.

use super::event::AttemptStatus;
use crate::observed::{AttemptPhase, NodeState};

/// `fence` and `token` are this roll's.
pub fn attempt_status(state: &NodeState, fence: u64, holder: &str, token: &str) -> AttemptStatus {
    if state.fence > fence || (state.fence == fence && state.holder != holder) {
        let message = format!("fence {} of {}", state.fence, state.holder);
        return AttemptStatus::Fenced { message };
    }
    let Some(attempt) = state.attempt.as_ref().filter(|a| a.token == token) else {
        return AttemptStatus::Untouched;
    };
    match attempt.phase {
        AttemptPhase::Staged => AttemptStatus::Untouched,
        AttemptPhase::Activating | AttemptPhase::RollingBack => AttemptStatus::Busy,
        AttemptPhase::Activated => AttemptStatus::Activated,
        AttemptPhase::Confirmed => AttemptStatus::Confirmed,
        AttemptPhase::RolledBack => AttemptStatus::WentBack {
            reason: attempt.reason.clone(),
        },
        AttemptPhase::Stuck => AttemptStatus::Stuck {
            message: attempt.reason.clone(),
        },
    }
}
