//! Finds names that a commit leaves pointing at an address where nothing serves them. No probe would
//! show it, because probes go only to the addresses of nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use windlass_model::codes::plan::STRAY_NAME;
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::http_routing::{Routing, Zones, reach};
use windlass_model::model::{Defined, Model, RecordType, Zone, derive, edge_networks};

struct Published<'a> {
    model: &'a Model,
    zones: Zones<'a>,
    owners: BTreeMap<IpAddr, &'a NodeName>,
    public: BTreeSet<IpAddr>,
    edges: BTreeSet<IpAddr>,
}

impl<'a> Published<'a> {
    fn new(model: &'a Model) -> Self {
        let (mut owners, mut edges) = (BTreeMap::new(), BTreeSet::new());
        let mut public = BTreeSet::new();
        for (name, node) in model.nodes.iter().filter(|(_, node)| !node.is_retired()) {
            for (network, address) in &node.addresses {
                if edge_networks(model).any(|edge| edge == network) {
                    public.insert(address.value);
                }
                owners.insert(address.value, name);
                if node.has_role(model.cluster.edge.role.as_str()) {
                    edges.insert(address.value);
                }
            }
        }
        Self {
            model,
            zones: derive::zones(model),
            owners,
            public,
            edges,
        }
    }

    /// `None` where other name servers answer for it.
    fn addresses(&self, name: &str) -> Option<Vec<IpAddr>> {
        match reach(self.model, &self.zones, &name.parse().ok()?) {
            Routing::Ways(ways) => Some(ways.iter().map(|way| way.address).collect()),
            Routing::Nowhere => Some(Vec::new()),
            Routing::Elsewhere => None,
        }
    }

    /// The addresses of a zone's name servers, if the repository defines them all.
    fn server_addresses(&self, zone: &Zone) -> Option<Vec<IpAddr>> {
        let each = zone
            .nameservers
            .iter()
            .map(|host| self.addresses(host.as_str()));
        Some(each.collect::<Option<Vec<_>>>()?.concat())
    }

    fn has_one_server(&self, zone: &Zone) -> bool {
        let addresses = self.server_addresses(zone).unwrap_or_default();
        BTreeSet::from_iter(addresses.iter().map(|address| self.owners.get(address))).len() == 1
    }
}

pub(super) fn find(old: &Model, new: &Model) -> Vec<Finding> {
    let (old, new) = (Published::new(old), Published::new(new));
    let mut found = abandoned_addresses(&old, &new);
    for (name, zone) in &new.model.zones {
        if let Some(was) = old.model.zones.get(name) {
            found.extend(name_servers(&old, was, &new, zone));
        }
    }
    found.extend(site_hosts(&old, &new));
    found
}

/// A record with the node's own name is for the machine, whatever it serves.
fn abandoned_addresses(old: &Published<'_>, new: &Published<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    let sets = new.zones.values().flatten();
    for set in sets.filter(|set| matches!(set.kind, RecordType::A | RecordType::Aaaa)) {
        for address in set.values.iter().flat_map(|value| value.parse::<IpAddr>()) {
            if let (Some(node), None) = (old.owners.get(&address), new.owners.get(&address))
                && set.name != node.as_str()
            {
                let name = &set.name;
                let message =
                    format!("`{name}` still resolves to {address}, the former address of {node}");
                let finding = Finding::warning(STRAY_NAME, message).at(set.from.clone());
                found.push(finding.hint("change or remove the record in the same commit"));
            }
        }
    }
    found
}

fn name_servers(
    old: &Published<'_>,
    was: &Zone,
    new: &Published<'_>,
    zone: &Defined<Zone>,
) -> Option<Finding> {
    let known = old.server_addresses(was)?;
    // A provider's servers answer at other addresses than those that fetch the zone.
    let has_provider = !zone.secondaries.address.is_empty();
    // A zone for a private network has its servers there.
    let is_public = known.iter().all(|address| old.public.contains(address));
    let is_stray = |address: &IpAddr| {
        let is_served =
            new.public.contains(address) || !is_public && new.owners.contains_key(address);
        !is_served && !known.contains(address)
    };
    let stray = zone.nameservers.iter().find_map(|host| {
        let name = host.as_str();
        let earlier = old.addresses(name).unwrap_or_default();
        if has_provider
            && !earlier
                .iter()
                .any(|address| old.owners.contains_key(address))
        {
            return None;
        }
        let what = match new.addresses(name) {
            None => "is in no zone of this repository".to_owned(),
            Some(all) if all.is_empty() && !earlier.is_empty() => "has no address".to_owned(),
            Some(all) => format!(
                "resolves to {}, which is no node's public address",
                all.into_iter().find(is_stray)?
            ),
        };
        Some((host, format!("the name server {name} {what}")))
    });
    let (host, message) = stray.or_else(|| {
        let second = zone.nameservers.get(1)?;
        (!has_provider && new.has_one_server(zone) && !old.has_one_server(was))
            .then(|| (second, "all name servers resolve to one machine".to_owned()))
    })?;
    let finding = Finding::warning(STRAY_NAME, message).at(zone.place(host));
    Some(
        finding
            .hint("correct its name or address; list a server that is no node under `secondaries`"),
    )
}

/// Hosts whose records do not follow the edge nodes.
fn site_hosts(old: &Published<'_>, new: &Published<'_>) -> Vec<Finding> {
    let is_unannounced = |address: &IpAddr| {
        let node = new
            .owners
            .get(address)
            .and_then(|name| new.model.nodes.get(*name));
        !new.edges.contains(address) && node.is_some_and(|node| !node.is_leaving())
    };
    let former_edge = derive::edge_addresses(old.model)
        .into_iter()
        .find(is_unannounced);
    let sites = new.model.sites.values();
    // Derived records follow the edge, and looking all of them up would take long.
    let sites = sites.filter(|site| !site.dns.manage || former_edge.is_some());
    let hosts = sites.flat_map(|site| site.held().map(move |host| (site, host)));
    let found = hosts.filter_map(|(site, host)| {
        let name = host.example();
        let (verb, address) = match (old.addresses(&name), new.addresses(&name)) {
            (None, None) => ("may still resolve", former_edge?),
            (Some(was), Some(now))
                if !was.is_empty() && was.iter().all(|ip| old.edges.contains(ip)) =>
            {
                let is_stray = |ip: &IpAddr| new.owners.contains_key(ip) && !new.edges.contains(ip);
                ("resolves", now.into_iter().find(is_stray)?)
            }
            _ => return None,
        };
        let message = format!("{name} {verb} to {address}, where no edge node would serve it");
        let finding = Finding::warning(STRAY_NAME, message).at(site.place(host));
        Some(finding.hint("keep that node an edge, or accept this once the records are changed"))
    });
    found.collect()
}
