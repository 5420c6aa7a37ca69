//! Names or counts nodes in a sentence, with the verb that fits. Their names contain nothing that a
//! terminal, Markdown or HTML interprets, so they need no escaping.

use windlass_model::ids::NodeName;

use super::message::Text;

/// Further names are counted, not shown.
pub const MOST_NAMES: usize = 8;
/// How wide a column of names is at most. A longer name has a line of its own, or moves the rest of
/// its line.
pub const WIDEST_NAME: usize = 24;

/// "vps1, vps2 and vps3"
pub fn node_list<'a>(nodes: impl IntoIterator<Item = &'a NodeName>) -> String {
    let names = nodes.into_iter().map(NodeName::as_str);
    Text::list(names, MOST_NAMES).plain()
}

/// "vps1 is away", "vps1 and vps2 are away"
pub fn with_verb<'a>(
    nodes: impl IntoIterator<Item = &'a NodeName>,
    one: &str,
    more: &str,
) -> String {
    let nodes: Vec<&NodeName> = nodes.into_iter().collect();
    let verb = if nodes.len() == 1 { one } else { more };
    format!("{} {verb}", node_list(nodes))
}

/// "3 of 4 nodes"; "the node" of a cluster that has no other.
pub fn part(count: usize, all: usize) -> String {
    match (count, all) {
        (1, 1) => "the node".to_owned(),
        _ => format!("{count} of {all} nodes"),
    }
}

/// "3 of 4 nodes hold", "1 of 4 nodes holds"
pub fn part_with_verb(count: usize, all: usize, one: &str, more: &str) -> String {
    let verb = if count == 1 { one } else { more };
    format!("{} {verb}", part(count, all))
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::fixtures::node;

    use super::*;

    #[test]
    fn nodes_are_named_or_counted_with_the_verb_that_fits() {
        let nodes: Vec<NodeName> = (1..=10).map(|n| node(&format!("vps{n}"))).collect();
        let are = |count: usize| with_verb(&nodes[..count], "is away", "are away");
        assert_eq!(are(1), "vps1 is away");
        assert_eq!(are(2), "vps1 and vps2 are away");
        assert!(are(10).ends_with("vps8 and 2 more are away"), "{}", are(10));
        let hold = |count, all| part_with_verb(count, all, "holds", "hold");
        assert_eq!(hold(1, 1), "the node holds");
        assert_eq!(hold(1, 4), "1 of 4 nodes holds");
        assert_eq!(hold(3, 4), "3 of 4 nodes hold");
    }
}
