//! Finds the addresses at which HTTP requests for a name arrive, as far as the repository's own
//! zones define them. There a challenge over HTTP must be answered, and the worker checks it before
//! an authority does.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::names::{DomainName, HostName};
use super::record_set::{RecordSet, is_elsewhere, relative};
use super::zone::RecordType;
use super::{Model, derive, zone_of};
use crate::ids::NodeName;

/// One address that a name resolves to, and the node that has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoutedAddress {
    pub node: Option<NodeName>,
    pub address: IpAddr,
}

/// Where a name leads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Routing {
    /// To these addresses.
    Ways(Vec<RoutedAddress>),
    /// Other name servers answer for it, or for the name that it is an alias of.
    Elsewhere,
    /// Our zones hold no address for it.
    Nowhere,
}

/// As many aliases as resolvers follow.
const MAX_ALIASES: usize = 8;

pub type Zones<'a> = BTreeMap<&'a DomainName, Vec<RecordSet>>;

/// Follows a name through the zones' records (`derive::zones`).
pub fn reach(model: &Model, zones: &Zones<'_>, host: &HostName) -> Routing {
    reach_through(model, zones, host).0
}

/// Like `reach`, and also returns the zones of the repository that it went through.
pub(crate) fn reach_through(
    model: &Model,
    zones: &Zones<'_>,
    host: &HostName,
) -> (Routing, BTreeSet<DomainName>) {
    let mut through = BTreeSet::new();
    let reached = follow(model, zones, host, &mut through);
    (reached, through)
}

fn follow(
    model: &Model,
    zones: &Zones<'_>,
    host: &HostName,
    through: &mut BTreeSet<DomainName>,
) -> Routing {
    let mut name = host.clone();
    for _ in 0..MAX_ALIASES {
        if derive::is_edge_alias(model, name.as_str()) {
            let edge = derive::edge_addresses(model).into_iter();
            let ways = edge.filter_map(|own| routed_address(model, &own.to_string()));
            return Routing::Ways(ways.collect());
        }
        let Some((zone, _)) = zone_of(model, &name) else {
            return Routing::Elsewhere;
        };
        through.insert(zone.clone());
        let sets = zones.get(zone).map_or(&[][..], Vec::as_slice);
        let owner = relative(name.as_str(), zone);
        let has = |name: &str, kind| sets.iter().any(|set| set.kind == kind && set.name == name);
        if is_elsewhere(&owner, has) {
            return Routing::Elsewhere;
        }
        let Some(owner) = closest(sets, &owner) else {
            return Routing::Nowhere;
        };
        let of = |kind| {
            sets.iter()
                .find(|set| set.name == owner && set.kind == kind)
        };
        if let Some(alias) = of(RecordType::Cname) {
            let target = alias
                .values
                .first()
                .map(|value| value.trim_end_matches('.'));
            match target.and_then(|target| target.parse().ok()) {
                Some(target) => name = target,
                None => return Routing::Nowhere,
            }
            continue;
        }
        let ways = [RecordType::A, RecordType::Aaaa].into_iter().filter_map(of);
        let ways = ways
            .flat_map(|set| &set.values)
            .filter_map(|value| routed_address(model, value));
        let ways: Vec<RoutedAddress> = ways.collect();
        return if ways.is_empty() {
            Routing::Nowhere
        } else {
            Routing::Ways(ways)
        };
    }
    Routing::Nowhere
}

fn routed_address(model: &Model, address: &str) -> Option<RoutedAddress> {
    let address = address.parse().ok()?;
    let mut nodes = model.nodes.iter();
    let node = nodes.find(|(_, node)| node.addresses.values().any(|own| own.value == address));
    Some(RoutedAddress {
        node: node.map(|(name, _)| name.clone()),
        address,
    })
}

/// The owner itself, or the wildcard that stands in for it (RFC 4592).
pub(super) fn closest(sets: &[RecordSet], owner: &str) -> Option<String> {
    let exists = |name: &str| sets.iter().any(|set| set.name == name);
    let below = |name: &str| {
        let suffix = format!(".{name}");
        sets.iter().any(|set| set.name.ends_with(&suffix))
    };
    if exists(owner) {
        return Some(owner.to_owned());
    }
    let mut rest = owner;
    loop {
        let (_, parent) = rest.split_once('.').unwrap_or((rest, ""));
        let wildcard = if parent.is_empty() {
            "*".to_owned()
        } else {
            format!("*.{parent}")
        };
        if exists(&wildcard) {
            return Some(wildcard);
        }
        // A name that exists, if only as part of a longer one, hides wildcards above it.
        if parent.is_empty() || exists(parent) || below(parent) {
            return None;
        }
        rest = parent;
    }
}
