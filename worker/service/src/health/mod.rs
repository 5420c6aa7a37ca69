//! Probes a cluster between rolls, for `windlass status` and the worker alike. It changes nothing,
//! and `windlass_report::health` draws the conclusions.

mod check;
pub mod hand_changes;
pub(crate) mod node_system;
mod nodes;
mod visitors;

pub use check::HealthCheck;
pub(crate) use visitors::probe as probe_visitors;
