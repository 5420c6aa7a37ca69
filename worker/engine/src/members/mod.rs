//! Components that are one system on several machines. Each machine answers one question, and a table
//! decides from all answers who begins, joins, returns or waits. It is asked at every look, so a lost
//! push, a power cut or a dead worker does not matter: the next look finds the next step.
//!
//! Four things must never happen: two clusters where there was to be one, the newest data thrown
//! away, more than half of the members stopped at once, and a good release taken back for what was
//! broken before it.

mod answer;
mod batch;
mod deferred;
mod job;
mod look;
mod look_addresses;
mod look_jobs;
mod look_policy;
mod look_standing;
mod look_steps;
mod machines;
mod note;
mod overdue;
pub mod policy;
#[cfg(test)]
mod policy_tests;
mod resync;
#[cfg(test)]
mod search;
pub mod shell;
mod standing;
mod stored_note;
mod table;
pub mod test_runner;
mod witnesses;

pub use answer::{Answer, AnswerWord};
pub use batch::StepBatch;
pub use deferred::DeferredStep;
pub use job::{Job, JobKind};
pub use look::ComponentLook;
pub use look_policy::{ComponentMemory, ComponentView, DueStep};
pub use machines::Machines;
pub use note::MembersNote;
pub use overdue::{LaterBatch, OVERDUE_AFTER, RunningStep, StepWork, leaves_serving_members};
pub use resync::ResyncRefusal;
pub use standing::{FailedStep, MachineStanding, Standing, Watched};
pub use stored_note::StoredNote;
pub use table::{Decision, MemberStep, Table, Verb, Wait};
pub(crate) use witnesses::Witnesses;
