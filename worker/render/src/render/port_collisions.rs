//! Finds ports of a node on which two components, or two items of one, listen: the one that starts last fails.

use std::collections::BTreeMap;

use windlass_model::codes::definitions as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::Digest;
use windlass_model::release::OfferedPort;

pub(super) struct PortClaim {
    pub(super) port: OfferedPort,
    /// Its entry in component.yaml, whereas the port's place may be the owner's line.
    pub(super) written: Location,
    pub(super) item: Option<ItemClaim>,
}

/// The item of `each` that a port is worked out for.
pub(super) struct ItemClaim {
    pub(super) digest: Digest,
    pub(super) is_definition: bool,
    /// Components with this oldest form of `each` may count on offering a port twice.
    pub(super) is_single_path: bool,
}

fn compete(one: &PortClaim, other: &PortClaim) -> bool {
    if one.port.component != other.port.component {
        return true;
    }
    let counts = |item: &ItemClaim| item.is_definition || !item.is_single_path;
    let items = one.item.as_ref().zip(other.item.as_ref());
    items.is_some_and(|(one, other)| one.digest != other.digest && counts(one) && counts(other))
}

fn within_component(first: &PortClaim, second: &PortClaim) -> Finding {
    let port = second.port.port();
    let message = if first.port.at.file == second.port.at.file {
        format!("the port {port} is used twice")
    } else {
        format!("the port {port} is taken by {}", first.port.at.file)
    };
    let mut items = first.item.iter().chain(&second.item);
    let finding = if items.all(|item| item.is_single_path) {
        Finding::warning(codes::PORT_COLLISION, message)
    } else {
        Finding::error(codes::PORT_COLLISION, message)
    };
    finding.hint("choose another port")
}

/// `claims`: all on which components listen on one node, in their order. The later component has the
/// finding, once for each of its ports.
pub(super) fn collisions(claims: &[&PortClaim]) -> Vec<Finding> {
    let ports = claims.iter().map(|claim| &claim.port);
    let mut by_port: Vec<(usize, &OfferedPort)> = ports.enumerate().collect();
    by_port.sort_by_key(|(_, port)| (port.protocol, port.first));
    let mut reaching: Vec<(usize, &OfferedPort)> = Vec::new();
    let mut taken: BTreeMap<usize, usize> = BTreeMap::new();
    for (index, port) in by_port {
        reaching.retain(|(_, other)| other.protocol == port.protocol && other.last >= port.first);
        for (before, other) in &reaching {
            if compete(claims[index], claims[*before]) && meet(port, other) {
                taken
                    .entry(index.max(*before))
                    .or_insert_with(|| index.min(*before));
            }
        }
        reaching.push((index, port));
    }
    let pairs = taken.into_iter();
    pairs
        .map(|(second, first)| finding(claims[first], claims[second]))
        .collect()
}

/// Who listens on all networks listens on each, and on the machine itself.
fn meet(one: &OfferedPort, other: &OfferedPort) -> bool {
    one.on.is_none() || other.on.is_none() || one.on == other.on
}

fn finding(first: &PortClaim, second: &PortClaim) -> Finding {
    let (port, holder, other) = (
        second.port.port(),
        &first.port.component,
        &second.port.component,
    );
    let finding = if holder == other {
        within_component(first, second)
    } else if first.port.at == second.port.at {
        let message = format!(
            "the components `{holder}` and `{other}` both listen on the port {port} for this"
        );
        Finding::error(codes::PORT_COLLISION, message)
            .related(first.written.clone(), format!("`{holder}` takes it here"))
            .related(second.written.clone(), format!("`{other}` takes it here"))
            .hint("let only one of them serve it: narrow the other's `when`, or write `listens: false` if it does not listen")
    } else {
        let message = format!("the port {port} is taken by the component `{holder}`");
        Finding::error(codes::PORT_COLLISION, message)
            .related(first.port.at.clone(), "taken here")
            .hint("choose another port, or let each listen on a network of its own (`on`)")
    };
    finding
        .at(second.port.at.clone())
        .in_component(other)
        .on(&second.port.node)
}
