//! Checks that resolvers are led to servers that have a zone: a zone below another one of the
//! repository is delegated there, and the nodes that a zone names serve it.

use std::collections::{BTreeMap, BTreeSet};

use super::resolver::resolve;
use super::view::{View, ZoneView};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::model::RecordType;
use crate::model::record_set::{RecordSet, relative};

pub(super) fn children(view: &View<'_>, findings: &mut Findings) {
    for child in view.zones.values() {
        let above = child.name.as_str().split_once('.');
        let Some(parent) = above.and_then(|(_, above)| view.zone_of(above)) else {
            continue;
        };
        let owner = relative(child.name.as_str(), parent.name);
        match parent.cut(&owner) {
            None => findings.push(undelegated(parent, child, &owner)),
            Some(cut) if cut.name == owner => {
                findings.extend(other_servers(parent, child, cut));
                findings.extend(other_glue(view, parent, child));
            }
            // The zone between them is somebody else's.
            Some(_) => {}
        }
    }
}

fn servers(zone: &ZoneView<'_>) -> BTreeSet<String> {
    let servers = zone.zone.nameservers.iter();
    servers.map(|host| format!("{host}.")).collect()
}

fn listed<'s>(values: impl IntoIterator<Item = &'s String>) -> String {
    let values: Vec<&str> = values.into_iter().map(String::as_str).collect();
    values.join(", ")
}

fn undelegated(parent: &ZoneView<'_>, child: &ZoneView<'_>, owner: &str) -> Finding {
    let message = format!(
        "{} does not delegate {}: its servers deny these names unless they have both zones",
        parent.name, child.name
    );
    let nameservers = &child.zone.nameservers;
    let glue = if nameservers.iter().any(|host| host.is_in(child.name)) {
        format!(", and the addresses of the servers within {}", child.name)
    } else {
        String::new()
    };
    let place = nameservers.first().map(|host| child.zone.place(host));
    Finding::warning(codes::DELEGATION, message)
        .at(place.unwrap_or_else(|| child.zone.whole()))
        .hint(format!(
            "add `- {{ name: \"{owner}\", type: NS, values: [{}] }}` to the records of {}{glue}",
            listed(&servers(child)),
            parent.zone.file
        ))
}

fn other_servers(parent: &ZoneView<'_>, child: &ZoneView<'_>, cut: &RecordSet) -> Option<Finding> {
    let servers = servers(child);
    if servers == cut.values.iter().cloned().collect() {
        return None;
    }
    let message = format!(
        "{} delegates {} to {}, and that zone names other servers",
        parent.name,
        child.name,
        listed(&cut.values)
    );
    let first = child.zone.nameservers.first()?;
    let finding = Finding::warning(codes::DELEGATION, message)
        .at(cut.from.clone())
        .related(child.zone.place(first), "its servers are listed here");
    Some(finding.hint(format!("write `values: [{}]`", listed(&servers))))
}

/// Resolvers reach a server within the zone by the address that the zone above gives them.
fn other_glue(view: &View<'_>, parent: &ZoneView<'_>, child: &ZoneView<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let hosts = child.zone.nameservers.iter();
    for host in hosts.filter(|host| host.is_in(child.name)) {
        let addresses: BTreeSet<&String> = resolve(view, host.as_str()).addresses().collect();
        let owner = relative(host.as_str(), parent.name);
        let glue = [RecordType::A, RecordType::Aaaa].map(|kind| parent.set(&owner, kind));
        for set in glue.into_iter().flatten().filter(|_| !addresses.is_empty()) {
            let Some(stale) = set.values.iter().find(|it| !addresses.contains(it)) else {
                continue;
            };
            let message = format!(
                "the glue of {host} is {stale}, and {} gives it {}",
                child.name,
                listed(addresses.iter().copied())
            );
            let finding = Finding::warning(codes::DELEGATION, message).at(set.from.clone());
            findings.push(finding.hint("write the same addresses in both zones"));
        }
    }
    findings
}

/// Name servers that are nodes without the zone: they refuse every question about it.
pub(super) fn lame(view: &View<'_>, findings: &mut Findings) {
    let nodes = nodes_by_address(view);
    for zone in view.zones.values().filter(|zone| !zone.is_dynamic) {
        let definition = zone.zone;
        let secondaries = &definition.secondaries;
        let mut serving = view.model.nodes_of(secondaries);
        // `zones::servers` reports the cause.
        if serving.is_empty() && secondaries.placement.is_some() {
            continue;
        }
        serving.extend(view.model.nodes_of(&definition.primary));
        for host in &definition.nameservers {
            // `zones::servers` reports these.
            let is_called_like_node = view
                .model
                .nodes
                .contains_key(&*relative(host.as_str(), zone.name));
            if is_called_like_node && secondaries.placement.is_none() {
                continue;
            }
            let mut addresses = resolve(view, host.as_str()).addresses();
            let idle =
                addresses.find_map(|it| nodes.get(it).filter(|node| !serving.contains(node)));
            findings.extend(idle.map(|node| {
                let message = format!("the name server {host} does not serve {}", zone.name);
                Finding::warning(codes::ZONE_SERVERS, message)
                    .at(definition.place(host))
                    .hint(format!("remove it here, or add {node} to `secondaries`"))
            }));
        }
    }
}

/// Without retired nodes, which have a check of their own, and those that forward DNS.
fn nodes_by_address<'a>(view: &View<'a>) -> BTreeMap<String, &'a NodeName> {
    let model = view.model;
    let forwards = model.forwards.values();
    let forwarding: BTreeSet<&NodeName> = forwards
        .filter(|forward| {
            forward
                .listen
                .iter()
                .any(|it| (it.first..=it.last).contains(&53))
        })
        .flat_map(|forward| model.nodes_of(&forward.placement()))
        .collect();
    let nodes = model.nodes.iter();
    nodes
        .filter(|(name, node)| !node.is_retired() && !forwarding.contains(name))
        .flat_map(|(name, node)| {
            node.addresses
                .values()
                .map(move |it| (it.to_string(), name))
        })
        .collect_map()
}
