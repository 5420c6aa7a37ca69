//! Nodes that lose or get the firewall. Its offers only say what it lets through, so comparing them
//! alone would describe its removal as closing ports.

use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::release::{Bundle, Release};

use super::change::{Extent, PublicChange, PublicThing};
use super::shown::closed_between;
use super::surface::{Surface, between};

const FIREWALL: &str = "firewall";
/// What the firewall guards, as `PublicThing::Guard` names it.
pub const ALL_PORTS: &str = "all ports";

/// As `between`, for two rendered commits.
pub fn between_commits(base: (&Model, &Bundle), result: (&Model, &Bundle)) -> Vec<PublicChange> {
    let (lost, gained) = (only_in(base.1, result.1), only_in(result.1, base.1));
    let surface = |(model, bundle): (&Model, &Bundle), nodes: &[NodeName]| {
        let mut ports = bundle.ports.clone();
        ports.retain(|port| port.component.as_str() != FIREWALL || !nodes.contains(&port.node));
        Surface::new(model, &ports)
    };
    let mut changes = between(Some(&surface(base, &lost)), &surface(result, &gained));
    let sides = [(false, lost), (true, gained)]
        .into_iter()
        .filter(|(_, nodes)| !nodes.is_empty());
    changes.extend(sides.map(|(added, nodes)| PublicChange {
        added,
        what: PublicThing::Guard {
            of: ALL_PORTS.to_owned(),
        },
        nodes,
        at: None,
        extent: Extent {
            of: Some(result.1.releases.len()),
            ..Extent::default()
        },
    }));
    changes.sort();
    changes.extend(closed_between(base.0, result.0));
    changes
}

/// The nodes of both bundles that have the firewall only in the first.
fn only_in(one: &Bundle, other: &Bundle) -> Vec<NodeName> {
    let filters = |release: &Release| {
        release
            .meta
            .components
            .iter()
            .any(|component| component.name.as_str() == FIREWALL)
    };
    one.releases
        .iter()
        .filter(|(node, release)| {
            filters(release)
                && other
                    .releases
                    .get(*node)
                    .is_some_and(|there| !filters(there))
        })
        .map(|(node, _)| node.clone())
        .collect()
}
