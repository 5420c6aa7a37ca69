//! Finds what still leads to a retired node. Clients that are sent there get no answer, and no
//! other check would see it: the node has a file until the end.

use std::net::IpAddr;

use super::view::{View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::RecordType;
use crate::model::record_set::relative;

/// A place that names a retired node itself.
pub(super) fn named(name: &str, place: Location) -> Finding {
    Finding::error(codes::RETIRED, format!("`{name}` is retired"))
        .at(place)
        .hint("name another node, or remove this one from the list")
}

/// A role that only retired nodes have in their files.
pub(super) fn last_of_role(role: &str, nodes: &[&str], place: Location) -> Finding {
    let nodes = nodes.join(", ");
    let message = format!("only retired nodes have the role `{role}`: {nodes}");
    Finding::error(codes::RETIRED, message)
        .at(place)
        .hint("give another node the role first, or remove what needs it")
}

/// Sites need an address that stays.
pub(super) fn edge_stays(view: &View<'_>, findings: &mut Findings) {
    let cluster = &view.model.cluster;
    let role = &cluster.edge.role;
    let mut edge = view.model.nodes.values();
    let has_edge = edge.any(|node| node.has_role(role.as_str()));
    let mut nodes = view.model.nodes.values();
    let stays = nodes.any(|node| node.has_role(role.as_str()) && !node.is_leaving());
    if has_edge && !stays {
        let message =
            format!("every node with the role `{role}` is leaving: sites have no address");
        let finding = Finding::error(codes::RETIRED, message).at(cluster.place(role));
        findings.push(finding.hint("give another node the role first, and roll that"));
    }
}

/// Name servers, records and forwards with an address of a node that is leaving.
pub(super) fn addresses(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        findings.extend(name_servers(view, zone));
        for parsed in &zone.records {
            let is_address = matches!(parsed.record.kind.value, RecordType::A | RecordType::Aaaa);
            for (value, rdata) in parsed.values.iter().filter(|_| is_address) {
                let node = rdata.text.parse().ok().and_then(|ip| leaving(view, ip));
                findings.extend(node.map(|node| leads_to(node, zone.zone.place(value))));
            }
        }
    }
    for forward in view.model.forwards.values() {
        let to = forward.to.address.as_ref();
        let node = to.and_then(|to| Some((to, leaving(view, to.ip()?)?)));
        findings.extend(node.map(|(to, node)| leads_to(node, forward.place(to))));
    }
}

/// Name servers that are named like a node get its address by themselves.
fn name_servers<'a>(view: &'a View<'_>, zone: &'a ZoneView<'_>) -> impl Iterator<Item = Finding> {
    let hosts = zone.zone.nameservers.iter();
    hosts.filter_map(|host| {
        let owner = relative(host.as_str(), zone.name);
        let (name, node) = view.model.nodes.get_key_value(owner.as_str())?;
        let own = zone.records.iter().any(|parsed| parsed.owner == owner);
        (node.is_leaving() && !own).then(|| {
            let message = format!("the name server {host} is `{name}`, which is retired");
            Finding::error(codes::RETIRED, message)
                .at(zone.zone.place(host))
                .hint("remove it here, and at the registrar if it is listed there")
        })
    })
}

fn leaving<'a>(view: &View<'a>, address: IpAddr) -> Option<&'a NodeName> {
    let mut nodes = view
        .model
        .nodes
        .iter()
        .filter(|(_, node)| node.is_leaving());
    let found = nodes.find(|(_, node)| node.addresses.values().any(|own| own.value == address));
    found.map(|(name, _)| name)
}

fn leads_to(node: &NodeName, place: Location) -> Finding {
    Finding::warning(
        codes::RETIRED,
        format!("this is the address of `{node}`, which is retired"),
    )
    .at(place)
    .hint("use another address, unless the name is for the machine itself")
}
