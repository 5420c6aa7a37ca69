//! Probes a cluster between rolls, for `windlass status` and the worker alike. It changes nothing,
//! and `windlass_core::health` draws the conclusions.

mod check;
pub(crate) mod hand_changes;
pub(crate) mod node_system;
mod nodes;
mod visitors;

pub(crate) use check::HealthCheck;
pub(crate) use visitors::probe as probe_visitors;
