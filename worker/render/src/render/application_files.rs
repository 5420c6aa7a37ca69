//! Reads a node's `offers.application_files`.

use tera::Value;
use windlass_model::ids::NodeName;
use windlass_model::release::{ApplicationFiles, OfferedFiles};

use super::offer_rules::field;

pub(super) const LIST: &str = "application_files";

/// `entries` are those of all nodes.
pub(super) fn of_node(entries: &[Value], node: &NodeName) -> ApplicationFiles {
    let is_own = |entry: &&Value| field(entry, "node").as_deref() == Some(node.as_str());
    let offered = entries.iter().filter(is_own).filter_map(|entry| {
        Some(OfferedFiles {
            prefix: field(entry, "prefix").filter(|prefix| prefix.starts_with('/'))?,
            ports: field(entry, "ports"),
        })
    });
    ApplicationFiles(offered.collect())
}
