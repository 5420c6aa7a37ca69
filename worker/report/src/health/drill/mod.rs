//! Decides a failover drill: what depends on one node, whether that node may be isolated, and what
//! the probes have shown.

mod dead_addresses;
mod floating;
mod outcome;
mod plan;
mod refusal;
mod risks;
#[cfg(test)]
mod risks_tests;
mod subject;
#[cfg(test)]
mod tests;
mod timeline;

pub use outcome::{DrillOutcome, DrillReport};
pub use plan::SinglePoint;
pub use refusal::DrillRefusal;
pub use risks::NodeRisks;
pub use subject::DrillSample;
pub use timeline::DrillTimeline;
