//! Looks after components between rolls: asks their members, and carries out what
//! `windlass_engine::members` decides.

mod calm;
mod jobs;
mod keeper;
mod memory;
mod probing;

pub(crate) use calm::Calm;
pub use jobs::write_notes;
pub(crate) use keeper::membership;
pub use keeper::{Keeper, Listener, Round, Wanted, standings, standings_with};
pub use memory::Memory;
