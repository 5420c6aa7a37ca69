//! Reasons that decisions depend on. Nodes, databases and the JSON output keep them as text, so each
//! has one type here that writes and parses that text, and nothing else looks into it.
//!
//! The written forms are stored formats: earlier releases wrote them, and other workers read them.
//! To say something in other words, format the parsed value in `report`.

mod advice;
mod built_in_change;
mod command_end;
mod dead_address;
mod explained;
mod gate;
mod not_yet;
mod probe;
mod review;
mod rollback;
mod route;
mod secret_remedy;
mod skip;
mod stuck;
#[cfg(test)]
mod tests;

pub use advice::Advice;
pub use built_in_change::BuiltInChange;
pub use command_end::CommandEnd;
pub use dead_address::DeadAddress;
pub use explained::ExplainedFailure;
pub use gate::GateFailure;
pub use not_yet::NotYet;
pub use probe::{NO_ANSWER, ProbeFailure, REFUSED};
pub use review::ReviewBlock;
pub use rollback::{BY_A_PERSON, RollbackReason};
pub use route::UnnamedRoute;
pub use secret_remedy::SecretRemedy;
pub use skip::SkipReason;
pub use stuck::StuckReason;
