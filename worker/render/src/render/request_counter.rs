//! Reads a node's entry of `offers.request_counters`.

use tera::Value;
use windlass_model::ids::NodeName;
use windlass_model::release::RequestCounter;

use super::offer_rules::field;

pub(super) const LIST: &str = "request_counters";

/// `entries` are those of all nodes.
pub(super) fn of_node(entries: &[Value], node: &NodeName) -> Option<RequestCounter> {
    let is_own = |entry: &&Value| field(entry, "node").as_deref() == Some(node.as_str());
    let mut own = entries.iter().filter(is_own);
    let command = own.find_map(|entry| field(entry, "command"))?;
    Some(RequestCounter { command })
}
