//! Reads a node's entries of `offers.request_counters` and `offers.trials`.

use tera::Value;
use windlass_model::ids::NodeName;
use windlass_model::release::{RequestCounter, TrialProgram};

use super::offer_rules::field;

pub(super) const REQUEST_COUNTERS: &str = "request_counters";
pub(super) const TRIALS: &str = "trials";

/// `entries` are those of all nodes.
pub(super) fn request_counter(entries: &[Value], node: &NodeName) -> Option<RequestCounter> {
    let command = of_node(entries, node).find_map(|entry| field(entry, "command"))?;
    Some(RequestCounter { command })
}

pub(super) fn trials(entries: &[Value], node: &NodeName) -> Option<TrialProgram> {
    of_node(entries, node).find_map(|entry| {
        Some(TrialProgram {
            component: field(entry, "component")?.parse().ok()?,
            command: field(entry, "command")?,
        })
    })
}

fn of_node<'a>(entries: &'a [Value], node: &'a NodeName) -> impl Iterator<Item = &'a Value> {
    let is_own = |entry: &&Value| field(entry, "node").as_deref() == Some(node.as_str());
    entries.iter().filter(is_own)
}
