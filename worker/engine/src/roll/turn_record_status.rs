//! Reads the status of this roll's turn from what the node reports. After a lost answer the
//! worker never guesses: it asks the node.

use super::event::TurnRecordStatus;
use crate::observed::{NodeState, TurnRecordPhase};

/// `fence` and `token` are this roll's.
pub fn turn_record_status(
    state: &NodeState,
    fence: u64,
    holder: &str,
    token: &str,
) -> TurnRecordStatus {
    if state.fence > fence || (state.fence == fence && state.holder != holder) {
        let message = format!("fence {} of {}", state.fence, state.holder);
        return TurnRecordStatus::Fenced { message };
    }
    let Some(turn) = state.latest_turn.as_ref().filter(|it| it.token == token) else {
        return TurnRecordStatus::Untouched;
    };
    match turn.phase {
        TurnRecordPhase::Staged => TurnRecordStatus::Untouched,
        TurnRecordPhase::Activating | TurnRecordPhase::RollingBack => TurnRecordStatus::Busy,
        TurnRecordPhase::Activated => TurnRecordStatus::Activated,
        TurnRecordPhase::Confirmed => TurnRecordStatus::Confirmed,
        TurnRecordPhase::RolledBack => TurnRecordStatus::WentBack {
            reason: turn.reason.clone(),
        },
        TurnRecordPhase::Stuck => TurnRecordStatus::Stuck {
            message: turn.reason.clone(),
        },
    }
}
