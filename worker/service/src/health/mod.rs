//! Probes a cluster between rolls, for `windlass status` and the worker alike. It changes nothing,
//! and `windlass_report::health` draws the conclusions.

mod batch;
mod check;
pub mod hand_changes;
pub(crate) mod node_system;
mod nodes;
mod visitor_prober;
mod visitors;

pub use check::HealthCheck;
pub use nodes::query as query_nodes;
pub use visitor_prober::VisitorProber;
pub use visitors::probe as probe_visitors;
