//! A stack's services that have one instance on any of several nodes. Swarm replaces such an
//! instance only after it has given up on the node, so the stack lacks it for a while.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::ids::NodeName;

fn services(stack: &Value) -> impl Iterator<Item = (&String, &Value)> {
    stack["services"].as_object().into_iter().flatten()
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}

/// Those that may be running on this node.
pub(super) fn on(stack: &Value, node: &NodeName) -> Vec<String> {
    let floating = services(stack).filter(|(_, service)| {
        service["kind"] == "internal"
            && service["replicas"] == 1
            && service["global"] != true
            && texts(&service["nodes"]).any(|name| name == node.as_str())
    });
    floating.map(|(name, _)| name.clone()).collect()
}

/// The published services, and all that they reach through `depends_on` or a name in their settings.
pub(super) fn behind_sites(stack: &Value) -> BTreeSet<&str> {
    let published = services(stack).filter(|(_, service)| service["kind"] == "published");
    let (mut open, mut needed) = (Vec::from_iter(published), BTreeSet::new());
    while let Some((name, service)) = open.pop() {
        if !needed.insert(name.as_str()) {
            continue;
        }
        let settings = ["environment", "command", "files"]
            .map(|key| service[key].to_string())
            .join(" ");
        let words = settings.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
        let named: BTreeSet<&str> = words.chain(texts(&stack["dependencies"][name])).collect();
        open.extend(services(stack).filter(|(other, _)| named.contains(other.as_str())));
    }
    needed
}
