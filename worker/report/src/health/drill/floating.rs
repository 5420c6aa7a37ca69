//! A stack's services that have one instance on any of several nodes. Swarm replaces such an
//! instance only after it has given up on the node, so the stack lacks it for a while.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;
use windlass_model::model::stack::{Interpolated, ServiceKind, Stack};

/// The floating services that may be running on this node.
pub(super) fn on(stack: &Stack, node: &NodeName) -> Vec<String> {
    let floating = stack.services.iter().filter(|(_, service)| {
        service.kind == ServiceKind::Internal
            && service.replicas.value == 1
            && !service.global.value
            && service.nodes.contains(node)
    });
    floating.map(|(name, _)| name.clone()).collect()
}

/// The published services, and all that they reach through `depends_on` or a name in their settings.
pub(super) fn behind_sites(stack: &Stack) -> BTreeSet<&str> {
    let services = || stack.services.iter();
    let published = services().filter(|(_, service)| service.kind == ServiceKind::Published);
    let (mut open, mut needed) = (Vec::from_iter(published), BTreeSet::new());
    while let Some((name, service)) = open.pop() {
        if !needed.insert(name.as_str()) {
            continue;
        }
        let settings = (service.environment.values())
            .chain(service.command.iter().flatten())
            .chain(service.files.iter().flat_map(|file| &file.text));
        let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c);
        let words = settings
            .map(Interpolated::as_str)
            .flat_map(|it| it.split(is_separator));
        let declared = stack.dependencies.get(name).into_iter().flatten();
        let named: BTreeSet<&str> = words.chain(declared.map(String::as_str)).collect();
        open.extend(services().filter(|(other, _)| named.contains(other.as_str())));
    }
    needed
}
