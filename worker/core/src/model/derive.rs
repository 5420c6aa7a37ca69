//! Derives the full record set of every zone: its own records and those that follow from sites and
//! name servers, each with the place that it comes from.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::names::DomainName;
use super::record_set::{RecordSet, Sets, add, add_address, is_addressed, is_delegated, relative};
use super::zone::{RecordType, Zone};
use super::{Defined, Model, Node, Site, address_of, challenge, rdata, zone_of};

/// Every zone with its record sets, by owner and type; the apex comes first.
pub fn zones(model: &Model) -> BTreeMap<&DomainName, Vec<RecordSet>> {
    let mut zones: BTreeMap<&DomainName, Sets> = model
        .zones
        .iter()
        .map(|(name, zone)| (name, own_records(model, name, zone)))
        .collect();
    for site in model.sites.values().filter(|site| site.dns.manage) {
        publish(model, site, &mut zones);
    }
    challenge::publish(model, &mut zones);
    let in_order = |(name, sets): (_, Sets)| (name, sets.into_values().collect());
    zones.into_iter().map(in_order).collect()
}

fn own_records(model: &Model, name: &DomainName, zone: &Defined<Zone>) -> Sets {
    let mut sets = Sets::new();
    for nameserver in &zone.nameservers {
        let value = format!("{}.", nameserver.value);
        add(
            &mut sets,
            "@",
            RecordType::Ns,
            zone.ttl.value,
            value,
            &zone.place(nameserver),
        );
    }
    for record in &zone.records {
        let kind = record.kind.value;
        let Ok(owner) = rdata::owner(&record.name, kind, name) else {
            continue;
        };
        let owner = relative(&owner, name);
        let ttl = record.ttl.unwrap_or(zone.ttl).value;
        for value in record.values() {
            if let Ok(rdata) = rdata::rdata(kind, value, name) {
                add(
                    &mut sets,
                    &owner,
                    kind,
                    ttl,
                    rdata.text,
                    &zone.place(&record.name),
                );
            }
        }
    }
    for nameserver in zone.nameservers.iter().filter(|host| host.is_in(name)) {
        let owner = relative(nameserver.as_str(), name);
        if is_addressed(&sets, &owner) {
            continue;
        }
        if let Some(node) = model.nodes.get(owner.as_str()) {
            let place = zone.place(nameserver);
            for address in published(model, node) {
                add_address(&mut sets, &owner, zone.ttl.value, address, &place);
            }
        }
    }
    sets
}

fn publish(model: &Model, site: &Defined<Site>, zones: &mut BTreeMap<&DomainName, Sets>) {
    for host in site.held() {
        let Some((name, zone)) = zone_of(model, host) else {
            continue;
        };
        let Some(sets) = zones.get_mut(name) else {
            continue;
        };
        let owner = relative(host.as_str(), name);
        let is_delegation = |name: &str| sets.contains_key(&(name.to_owned(), RecordType::Ns));
        if is_addressed(sets, &owner) || is_delegated(&owner, is_delegation) {
            continue;
        }
        let ttl = site.dns.ttl.unwrap_or(zone.ttl).value;
        for (_, node) in model
            .in_order()
            .filter(|(_, node)| node.has_role(model.cluster.edge.role.as_str()))
            .filter(|(_, node)| !node.is_leaving())
        {
            for address in published(model, node) {
                add_address(sets, &owner, ttl, address, &site.place(host));
            }
        }
    }
}

/// A node's addresses on the networks where the cluster publishes its sites.
fn published<'a>(model: &'a Model, node: &'a Defined<Node>) -> impl Iterator<Item = IpAddr> + 'a {
    let edge = &model.cluster.edge;
    [Some(&edge.network), edge.network6.as_ref()]
        .into_iter()
        .flatten()
        .filter_map(|network| address_of(node, network))
}
