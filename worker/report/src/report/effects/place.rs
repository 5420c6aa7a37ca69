//! Says on which nodes a port changes.

use windlass_engine::effects::PublicChange;

use crate::report::message::Text;

/// More nodes are counted.
const MOST_NODES: usize = 3;

/// Whether it is so on every node of the cluster.
pub(super) fn is_everywhere(change: &PublicChange) -> bool {
    change.extent.of == Some(change.nodes.len())
}

/// ", on all 4 nodes", ", on vps1 and vps2", ", on 5 of 12 nodes"; empty where it is not known, or
/// where there is only one node.
pub(super) fn place(change: &PublicChange) -> String {
    let count = change.nodes.len();
    match change.extent.of {
        _ if count == 0 => String::new(),
        Some(1) => String::new(),
        Some(2) if count == 2 => ", on both nodes".to_owned(),
        Some(of) if count == of => format!(", on all {of} nodes"),
        Some(of) if count > MOST_NODES => format!(", on {count} of {of} nodes"),
        _ => {
            let nodes = change.nodes.iter().map(|node| node.as_str());
            format!(", on {}", Text::list(nodes, MOST_NODES).plain())
        }
    }
}
