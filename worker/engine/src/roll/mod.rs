//! A roll as a value: what has happened (`RollState`, a fold over `RollEvent`s) and what is due
//! next (`next`). Nothing here acts: a driver performs the steps and records their results.
//! Replaying the recorded events gives the same state, hence the same next steps, so another worker
//! can continue the roll of one that died.
//!
//! It guards against a half-done roll after a crash, a repeated or forgotten step, a node left
//! drained, two nodes out of rotation at once, and a lost answer taken for a yes or a no.

mod apply;
mod blame;
pub mod edited_lines;
mod event;
pub mod gate_evaluator;
pub mod history;
mod next;
mod outage;
mod outcome;
mod precheck;
mod state;
mod step;
mod turn_record_status;
mod turns;

#[cfg(test)]
mod tests;

pub use event::{Failing, JournalEntry, RollEvent, TurnAction, TurnRecordStatus};
pub use next::{next, repeated};
pub use outage::{OutageJudge, RollOutage};
pub use precheck::GatePrecheck;
pub use state::{IllegalEvent, RollState, TurnPhase};
pub use step::{Hold, HoldPurpose, RollStep, WatchedGate};
pub use turn_record_status::turn_record_status;
pub use turns::TurnMessage;
