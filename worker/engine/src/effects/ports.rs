//! The ports that everyone may connect to, and how those of two commits differ.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::ids::NodeName;
use windlass_model::model::ports::{PortRange, Protocol};
use windlass_model::model::{Model, published_address};
use windlass_model::release::{Audience, LOCAL, OfferedPort};

use super::change::{Extent, PublicChange, PublicThing};
use super::permissions::Permissions;

/// The first port and the last one.
type Range = (u16, u16);

#[derive(Debug, Clone)]
pub(super) struct PublicPorts {
    /// Every node, with the address at which it is known.
    nodes: BTreeMap<NodeName, Option<IpAddr>>,
    open: BTreeMap<(NodeName, Protocol), BTreeMap<Range, Location>>,
    permissions: Permissions,
}

impl PublicPorts {
    pub(super) fn new(model: &Model, offered: &[OfferedPort]) -> Self {
        let nodes = model.nodes.keys();
        let mut ports = Self {
            nodes: nodes
                .map(|name| (name.clone(), published_address(model, name)))
                .collect_map(),
            open: BTreeMap::new(),
            permissions: Permissions::new(model, offered),
        };
        let (public, narrow): (Vec<_>, Vec<_>) = offered
            .iter()
            .filter(|port| reaches_out(model, port))
            .partition(|port| port.to == Audience::Everyone);
        let narrow: BTreeSet<_> = narrow
            .into_iter()
            .map(|port| (&port.node, port.protocol, port.first))
            .collect();
        // The worker comes in there, so a component cannot offer it to fewer.
        for (node, port, at) in ssh_ports(model) {
            ports.open(node, Protocol::Tcp, (port, port), at);
        }
        for (node, own, at) in by_definition(model) {
            if !narrow.contains(&(node, own.protocol, own.first)) {
                ports.open(node, own.protocol, (own.first, own.last), at);
            }
        }
        for port in public {
            let range = (port.first, port.last);
            ports.open(&port.node, port.protocol, range, port.at.clone());
        }
        ports
    }

    fn open(&mut self, node: &NodeName, protocol: Protocol, range: Range, at: Location) {
        let own = self.open.entry((node.clone(), protocol)).or_default();
        own.entry(range).or_insert(at);
    }

    /// The ports that are closed on the other side, each with the nodes where it is open here.
    pub(super) fn only_here(&self, other: &Self, added: bool) -> Vec<PublicChange> {
        let same_machine = self.found_in(other);
        let anywhere = [Protocol::Tcp, Protocol::Udp].map(|own| {
            let open = other.open.iter();
            let open = open.filter(|((_, protocol), _)| *protocol == own);
            (own, Merged::new(open.flat_map(|(_, ranges)| ranges.keys())))
        });
        let anywhere = BTreeMap::from(anywhere);
        let mut found: BTreeMap<(Protocol, Range), (Vec<NodeName>, &Location)> = BTreeMap::new();
        for ((node, protocol), ranges) in &self.open {
            let same = same_machine.get(node);
            let is_untold = |range: Range| {
                let port = port_range(range, *protocol);
                let (own, other) = (&self.permissions, &other.permissions);
                same.is_some_and(|there| own.is_untold_in(other, node, there, port))
            };
            let there = match same {
                Some(same) => {
                    let open = other.open.get(&((*same).clone(), *protocol));
                    Merged::new(open.into_iter().flat_map(BTreeMap::keys))
                }
                // A port that the cluster's other machines have open is no news on one that comes
                // or goes.
                None => anywhere.get(protocol).cloned().unwrap_or_default(),
            };
            for (range, at) in ranges.iter().filter(|(range, _)| !is_untold(**range)) {
                for part in there.without(*range) {
                    let nodes = found.entry((*protocol, part));
                    let (nodes, _) = nodes.or_insert_with(|| (Vec::new(), at));
                    nodes.push(node.clone());
                }
            }
        }
        let changes = found.into_iter().map(|((protocol, range), (nodes, at))| {
            let there = anywhere.get(&protocol);
            PublicChange {
                added,
                what: PublicThing::Port {
                    port: port_range(range, protocol).to_string(),
                },
                nodes,
                at: Some(at.clone()),
                extent: Extent {
                    partial: there.is_some_and(|there| there.without(range) != [range]),
                    of: Some(self.nodes.len()),
                    ..Extent::default()
                },
            }
        });
        changes.collect()
    }

    /// Each node that the other side has too, with its name there. The outside knows a machine by
    /// its address, so one that is only renamed is the same.
    fn found_in<'a>(&'a self, other: &'a Self) -> BTreeMap<&'a NodeName, &'a NodeName> {
        let others = other.nodes.iter();
        let renamed: BTreeMap<IpAddr, &NodeName> = others
            .filter(|(name, _)| !self.nodes.contains_key(*name))
            .filter_map(|(name, address)| Some(((*address)?, name)))
            .collect_map();
        let nodes = self.nodes.iter().filter_map(|(name, address)| {
            let same = other.nodes.get_key_value(name).map(|(name, _)| name);
            let same = same.or_else(|| renamed.get(&(*address)?).copied());
            Some((name, same?))
        });
        nodes.collect_map()
    }
}

fn ssh_ports(model: &Model) -> Vec<(&NodeName, u16, Location)> {
    let nodes = model.nodes.iter();
    let ports = nodes.flat_map(|(name, node)| {
        let at = node.place(&node.ssh.port);
        let ports = node.ssh.listens().into_iter();
        ports.map(move |port| (name, port, at.clone()))
    });
    ports.collect()
}

/// Other ports that follow from definitions alone: forwards, the edge, name servers. So a component
/// that begins to say what it offers changes nothing.
pub(crate) fn by_definition(model: &Model) -> Vec<(&NodeName, PortRange, Location)> {
    let mut ports = Vec::new();
    for forward in model.forwards.values() {
        let nodes = model.nodes_of(&forward.placement());
        for listen in forward.listen.iter() {
            let at = forward.place(listen);
            ports.extend(nodes.iter().map(|node| (*node, listen.value, at.clone())));
        }
    }
    let edge = &model.cluster.edge.role;
    for (name, node) in &model.nodes {
        if node.has_role(edge.as_str()) {
            let at = model.cluster.place(edge);
            ports.extend([80, 443].map(|port| (name, PortRange::tcp(port), at.clone())));
        }
    }
    for zone in model.zones.values() {
        let servers = [&zone.primary, &zone.secondaries].into_iter();
        for node in servers.flat_map(|servers| model.nodes_of(servers)) {
            let both = [Protocol::Tcp, Protocol::Udp];
            ports.extend(both.map(|protocol| (node, port_range((53, 53), protocol), zone.whole())));
        }
    }
    ports
}

/// Whether the port can be asked from outside the cluster's own networks.
fn reaches_out(model: &Model, port: &OfferedPort) -> bool {
    let edge = &model.cluster.edge;
    let mut published = [Some(&edge.network), edge.network6.as_ref()]
        .into_iter()
        .flatten();
    let address = |network: &str| {
        let node = model.nodes.get(&port.node)?;
        node.addresses.get(network).map(|own| own.value)
    };
    match port.on.as_deref() {
        None => true,
        Some(LOCAL) => false,
        Some(network) => {
            published.any(|own| own.as_str() == network)
                || address(network).is_some_and(|own| !is_private(own))
        }
    }
}

fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(own) => {
            let is_shared = matches!(own.octets(), [100, 64..=127, ..]);
            is_shared || own.is_private() || own.is_loopback() || own.is_link_local()
        }
        IpAddr::V6(own) => {
            own.is_unique_local() || own.is_loopback() || own.is_unicast_link_local()
        }
    }
}

fn port_range((first, last): Range, protocol: Protocol) -> PortRange {
    PortRange {
        protocol,
        first,
        last,
    }
}

/// Ranges in their order, of which no two overlap.
#[derive(Debug, Clone, Default)]
struct Merged(Vec<Range>);

impl Merged {
    fn new<'a>(ranges: impl Iterator<Item = &'a Range>) -> Self {
        let mut sorted: Vec<Range> = ranges.copied().collect();
        sorted.sort_unstable();
        let mut merged: Vec<Range> = Vec::new();
        for (first, last) in sorted {
            match merged.last_mut() {
                Some((_, end)) if first <= *end => *end = last.max(*end),
                _ => merged.push((first, last)),
            }
        }
        Self(merged)
    }

    /// The parts of a range that are in none of these.
    fn without(&self, (first, last): Range) -> Vec<Range> {
        let mut parts = Vec::new();
        let mut next = Some(first);
        let reached = self.0.partition_point(|(_, end)| *end < first);
        for (start, end) in self.0.iter().skip(reached) {
            if *start > last {
                break;
            }
            if let Some(next) = next.filter(|next| next < start) {
                parts.push((next, start - 1));
            }
            next = end.checked_add(1);
        }
        parts.extend(next.filter(|next| *next <= last).map(|next| (next, last)));
        parts
    }
}
