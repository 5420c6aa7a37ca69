//! What the worker knows of a cluster, for people: the page, the summary, notifications and metrics
//! read it here, so that they agree. Nothing is decided by it.

pub mod concern;
pub mod dead_events;
mod gather;
pub(crate) mod headline;
pub(crate) mod known;
pub mod latest;
mod of_health;
mod of_nodes;
pub(crate) mod of_reports;
mod of_services;

pub use gather::{Overview, concerns};

#[cfg(test)]
mod tests;
