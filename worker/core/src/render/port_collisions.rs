//! Finds ports of a node on which two components listen: the one that starts last fails.

use std::collections::BTreeMap;

use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::release::OfferedPort;

pub(super) struct PortClaim {
    pub(super) port: OfferedPort,
    /// Its entry in component.yaml, whereas the port's place may be the owner's line.
    pub(super) written: Location,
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
            if port.component != other.component && meet(port, other) {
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
    let finding = if first.port.at == second.port.at {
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
