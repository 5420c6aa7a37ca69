//! What a roll reports while it runs.

use windlass_engine::plan::Plan;
use windlass_engine::regression::ComparisonWarning;
use windlass_engine::roll::{JournalEntry, RollState};
use windlass_model::ids::NodeName;

/// A gate that a node's turn waits for.
#[derive(Debug, Clone, Copy)]
pub struct AwaitedGate<'a> {
    /// Whose gate it is.
    pub node: &'a NodeName,
    pub label: &'a str,
    /// The last probe's result.
    pub seen: &'a str,
}

/// Receives every event of a roll: for the terminal, the API and the log.
pub trait Observer: Send + Sync {
    fn happened(&self, plan: &Plan, state: &RollState, entry: &JournalEntry);
    /// Called after probes: what a node's turn waits for. `None`: all gates hold, and must do so for a
    /// while.
    fn waiting(&self, node: &NodeName, gate: Option<&AwaitedGate<'_>>);
    /// Called after probes: whether a gate has failed for so long that a newer commit should not
    /// wait for it.
    fn stalls(&self, stalls: bool);
    /// Called for what the comparison of a node's turn reports without failing it.
    fn compared(&self, node: &NodeName, warning: &ComparisonWarning);
}

/// Ignores all events.
#[cfg(test)]
#[derive(Debug, Clone, Copy)]
pub(super) struct NoObserver;

#[cfg(test)]
impl Observer for NoObserver {
    fn happened(&self, _: &Plan, _: &RollState, _: &JournalEntry) {}
    fn waiting(&self, _: &NodeName, _: Option<&AwaitedGate<'_>>) {}
    fn stalls(&self, _: bool) {}
    fn compared(&self, _: &NodeName, _: &ComparisonWarning) {}
}
