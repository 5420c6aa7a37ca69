//! The driver against a simulated fleet: calls fail, are lost and are repeated, and the worker is
//! killed at every step.

mod applications;
mod faults;
mod fixture;
mod fleet;
pub(crate) mod no_connections;
mod node;
mod outages;
mod probes;
mod relay;
mod turns;
