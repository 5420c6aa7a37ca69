//! Components that are one system on several machines. Each machine answers one question, and a table
//! decides from all answers who begins, joins, returns or waits. It is asked at every membership
//! check, so a lost push, a power cut or a dead worker does not matter: the next check finds the next step.
//!
//! Four things must never happen: two clusters where there was to be one, the newest data thrown
//! away, more than half of the members stopped at once, and a good release taken back for what was
//! broken before it.

mod answer;
mod batch;
mod check;
mod check_addresses;
mod check_decision;
mod check_policy;
mod check_standing;
mod check_steps;
mod deferred;
mod machines;
mod overdue;
pub mod policy;
#[cfg(test)]
mod policy_tests;
mod record;
mod resync;
#[cfg(test)]
mod search;
pub mod shell;
mod standing;
mod step;
mod stored_record;
mod table;
pub mod test_runner;
mod witnesses;

pub use answer::{Answer, AnswerWord};
pub use batch::StepBatch;
pub use check::MembershipCheck;
pub use check_policy::{ComponentMemory, ComponentView, DueStep};
pub use deferred::DeferredStep;
pub use machines::Machines;
pub use overdue::{LaterBatch, OVERDUE_AFTER, RunningStep, StepWork, leaves_serving_members};
pub(crate) use record::MembershipRecord;
pub use resync::ResyncRefusal;
pub use standing::{FailedStep, MachineStanding, Standing, Watched};
pub use step::{MembershipStep, StepKind};
pub use stored_record::StoredRecord;
pub use table::{Decision, Table, Verb, Wait};
pub(crate) use witnesses::Witnesses;
