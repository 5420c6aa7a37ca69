//! `windlass node`: commits the definitions that add or remove a machine. A roll carries them out.

pub mod add;
mod options;
pub mod remove;
pub mod roles;

pub use options::{NodeAddition, NodeRemoval};
