//! Derives the full record set of every zone: its own records and those that follow from sites and
//! name servers, each with the place that it comes from.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::dns_failover::{FailoverZone, FixedAddresses};
use super::names::{DomainName, HostPattern};
pub use super::rdata::wire::spellings;
use super::record_set::{
    RecordSet, Sets, add, add_address, address_type, is_addressed, is_elsewhere, relative, upwards,
};
use super::scalars::Seconds;
use super::zone::{RecordType, Zone};
use super::{Defined, Model, Node, Site, address_of, challenge, rdata, zone_above, zone_of};
use crate::collect::CollectMap as _;
use crate::finding::Location;
use crate::yaml::At;

/// Every zone with its record sets, by owner and type; the apex comes first.
pub fn zones(model: &Model) -> BTreeMap<&DomainName, Vec<RecordSet>> {
    let mut zones = written(model);
    let edge = edge_records(model);
    let mut wildcards = Vec::new();
    let aliases = aliases(model, &zones);
    for (site, host) in held_names(model).filter(|(site, _)| site.dns.manage) {
        let Some((name, zone)) = zone_of(model, host) else {
            continue;
        };
        let owner = relative(host.as_str(), name);
        let (ttl, from) = (site.dns.ttl.unwrap_or(zone.ttl).value, site.place(host));
        let sets = zones.entry(name).or_default();
        let is_published = match aliases.get(host.as_str()) {
            Some(Ok(target)) => {
                add(sets, &owner, RecordType::Cname, ttl, target.clone(), &from);
                true
            }
            _ => publish(sets, &owner, ttl, &edge, &from),
        };
        if is_published && owner.starts_with('*') {
            wildcards.push((name, owner, ttl, from));
        }
    }
    challenge::publish(model, &mut zones);
    complete_wildcards(model, &mut zones, &edge, wildcards);
    let in_order = |(name, sets): (_, Sets)| (name, sets.into_values().collect());
    zones.into_iter().map(in_order).collect_map()
}

fn written(model: &Model) -> BTreeMap<&DomainName, Sets> {
    let zones = model.zones.iter();
    zones
        .map(|(name, zone)| (name, own_records(model, name, zone)))
        .collect_map()
}

/// By host, with `edge.aliases`: what it is an alias of, or why it cannot be one.
type Aliases<'a> = BTreeMap<&'a str, Result<String, (&'static str, Location)>>;

/// Whether this is `<site>.<edge.aliases>`, which leads to the edge.
pub(super) fn is_edge_alias(model: &Model, name: &str) -> bool {
    let domain = model.cluster.edge.aliases.as_ref();
    name.split_once('.').is_some_and(|(site, rest)| {
        domain.is_some_and(|own| own.as_str() == rest) && model.sites.contains_key(site)
    })
}

/// The hosts that keep all addresses although `edge.aliases` is set, each with the reason.
pub(super) fn unaliased(model: &Model) -> Vec<(&str, &'static str, Location)> {
    if model.cluster.edge.aliases.is_none() {
        return Vec::new();
    }
    let all = aliases(model, &written(model)).into_iter();
    all.filter_map(|(host, alias)| alias.err().map(|(why, at)| (host, why, at)))
        .filter(|(host, ..)| {
            zone_above(model, host)
                .is_none_or(|(_, zone)| FixedAddresses::of(model, zone).is_some())
        })
        .collect()
}

fn aliases<'a>(model: &'a Model, zones: &BTreeMap<&DomainName, Sets>) -> Aliases<'a> {
    let Some(domain) = &model.cluster.edge.aliases else {
        return Aliases::new();
    };
    let sets = || {
        zones
            .iter()
            .flat_map(|(zone, sets)| sets.values().map(move |set| (zone, set)))
    };
    let owners: BTreeSet<(&DomainName, &str)> = sets()
        .map(|(zone, set)| (*zone, set.name.as_str()))
        .collect();
    // What these lead to must have addresses itself (RFC 2181, 10.3; RFC 2782).
    let leads = |kind| matches!(kind, RecordType::Mx | RecordType::Ns | RecordType::Srv);
    let targets = sets().filter(|(_, set)| leads(set.kind));
    let targets = targets.flat_map(|(_, set)| &set.values);
    let targets: BTreeSet<&str> = targets
        .filter_map(|value| value.rsplit(' ').next()?.strip_suffix('.'))
        .collect();
    let sites = model.sites.iter().filter(|(_, site)| site.dns.manage);
    let hosts = sites.flat_map(|(name, site)| site.held().map(move |host| (name, site, host)));
    let aliases = hosts.filter_map(|(name, site, host)| {
        let (zone, _) = zone_of(model, host)?;
        let (owner, sets) = (relative(host.as_str(), zone), zones.get(zone)?);
        let has = |name: &str, kind| sets.contains_key(&(name.to_owned(), kind));
        if is_addressed(sets, &owner) || is_elsewhere(&owner, has) {
            return None;
        }
        let is_target = match host.as_str().strip_prefix('*') {
            Some(below) => targets.iter().any(|target| {
                let own = relative(target, zone);
                target.ends_with(below) && !owners.contains(&(zone, own.as_str()))
            }),
            None => targets.contains(host.as_str()),
        };
        let alias = match owner.as_str() {
            "@" => Err("it is the apex of its zone"),
            _ if owners.contains(&(zone, owner.as_str())) => Err("it has other records"),
            _ if is_target => Err("an MX, NS or SRV record points to it"),
            _ => Ok(format!("{name}.{}.", domain.value)),
        };
        Some((host.as_str(), alias.map_err(|why| (why, site.place(host)))))
    });
    aliases.collect_map()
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
        // Templates write it themselves, around the serial.
        if kind == RecordType::Soa {
            continue;
        }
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
    delegate_failover(model, name, zone, &mut sets);
    sets
}

/// Adds the delegation of the failover zone, if this zone is its parent.
fn delegate_failover(model: &Model, name: &DomainName, zone: &Defined<Zone>, sets: &mut Sets) {
    let is_child = |child: &FailoverZone| {
        child.name != name.as_str()
            && zone_above(model, &child.name).is_some_and(|(parent, _)| parent == name)
    };
    let Some(child) = FailoverZone::of(model).filter(is_child) else {
        return;
    };
    let owner = relative(&child.name, name);
    let place = zone.whole();
    for (server, addresses) in child.servers {
        add(
            sets,
            &owner,
            RecordType::Ns,
            zone.ttl.value,
            format!("{server}."),
            &place,
        );
        for address in addresses {
            add_address(
                sets,
                &relative(&server, name),
                zone.ttl.value,
                address,
                &place,
            );
        }
    }
}

fn held_names(model: &Model) -> impl Iterator<Item = (&Defined<Site>, &At<HostPattern>)> {
    let sites = model.sites.values();
    sites.flat_map(|site| site.held().map(move |host| (site, host)))
}

/// The addresses that sites are published at.
pub fn edge_addresses(model: &Model) -> Vec<IpAddr> {
    let role = model.cluster.edge.role.as_str();
    let nodes = model.in_order().map(|(_, node)| node);
    let edge = nodes.filter(|node| node.has_role(role) && !node.is_leaving());
    edge.flat_map(|node| published(model, node)).collect()
}

/// The values of the A and AAAA records that every site gets.
type EdgeRecords = BTreeMap<RecordType, Vec<String>>;

fn edge_records(model: &Model) -> EdgeRecords {
    let (mut records, mut seen) = (EdgeRecords::new(), BTreeSet::new());
    for address in edge_addresses(model) {
        if seen.insert(address) {
            records
                .entry(address_type(address))
                .or_default()
                .push(address.to_string());
        }
    }
    records
}

/// Gives a name the edge's addresses, unless the zone says already where it leads.
fn publish(
    sets: &mut Sets,
    owner: &str,
    ttl: Seconds,
    edge: &EdgeRecords,
    from: &Location,
) -> bool {
    let has = |name: &str, kind| sets.contains_key(&(name.to_owned(), kind));
    if is_addressed(sets, owner) || is_elsewhere(owner, has) {
        return false;
    }
    for (&kind, values) in edge {
        let set = RecordSet {
            name: owner.to_owned(),
            kind,
            ttl,
            values: values.clone(),
            from: from.clone(),
        };
        sets.insert((owner.to_owned(), kind), set);
    }
    true
}

/// A wildcard does not answer for a name that exists, if only with a text or as the end of a longer
/// name (RFC 4592). The site serves such a name all the same, so it gets the addresses itself.
fn complete_wildcards<'a>(
    model: &Model,
    zones: &mut BTreeMap<&'a DomainName, Sets>,
    edge: &EdgeRecords,
    wildcards: Vec<(&'a DomainName, String, Seconds, Location)>,
) {
    if wildcards.is_empty() {
        return;
    }
    let mut by_zone: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for (zone, owner, ttl, from) in wildcards {
        let parent = upwards(&owner).nth(1).unwrap_or("@").to_owned();
        by_zone.entry(zone).or_default().insert(parent, (ttl, from));
    }
    let of_sites: BTreeSet<&str> = held_names(model).map(|(_, host)| host.as_str()).collect();
    for (zone, parents) in by_zone {
        let sets = zones.entry(zone).or_default();
        let names = sets.keys().flat_map(|(owner, _)| upwards(owner));
        let hidden: BTreeMap<String, _> = names
            .filter_map(|name| Some((name.to_owned(), parents.get(upwards(name).nth(1)?)?)))
            .collect_map();
        for (owner, (ttl, from)) in hidden {
            let host = format!("{owner}.{zone}");
            let is_taken = of_sites.contains(host.as_str()) || model.zones.contains_key(&*host);
            if rdata::is_name(&host, true) && !is_taken {
                publish(sets, &owner, *ttl, edge, from);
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
