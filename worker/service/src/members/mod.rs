//! Looks after components between rolls: asks their members, and carries out what
//! `windlass_engine::members` decides.

mod calm;
mod execution;
mod keeper;
mod listener;
mod memory;
mod probing;
#[cfg(test)]
mod shell_tests;
mod stall;
mod steps;

pub(crate) use calm::Calm;
pub use execution::write_records;
pub(crate) use keeper::Round;
pub(crate) use keeper::membership;
pub use keeper::{Keeper, Wanted};
pub use listener::Listener;
pub(crate) use listener::StepHost;
pub use memory::Memory;
