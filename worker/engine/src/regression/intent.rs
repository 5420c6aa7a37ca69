//! What the definitions want of a node: its addresses, and which TCP ports are open to whom.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::model::ports::{PortRange, Protocol};
use windlass_model::model::{Node, edge_networks, held_address};
use windlass_model::release::{Audience, LOCAL};

use super::commit::Commit;
use super::logins::WantedLogins;
use crate::effects;
use crate::plan::var_lists::{items, texts};

const FIREWALL: &str = "firewall";
/// With all pairs, the probes of a large cluster would grow with the square of its size.
const MOST_PEERS: usize = 8;

pub(super) type Intents = BTreeMap<NodeName, NodeIntent>;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct NodeIntent {
    /// The published ones first.
    pub(super) addresses: Vec<NodeAddress>,
    pub(super) grants: Vec<Grant>,
    /// Services that the firewall opens by name.
    pub(super) services: Vec<String>,
    /// Ports at which a connection without a request would do harm, or leave the cluster.
    pub(super) spared: Vec<RangeInclusive<u16>>,
    pub(super) filters_private: bool,
    pub(super) logins: WantedLogins,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct NodeAddress {
    pub(super) network: String,
    pub(super) dialled: IpAddr,
    /// Before NAT.
    pub(super) held: IpAddr,
    pub(super) is_public: bool,
    /// The worker logs in there, without a jump node.
    pub(super) is_login: bool,
    /// In the worker's own network, a private address may be another machine's.
    pub(super) is_for_worker: bool,
    /// The nodes that probe it, all in the same network. The first stands in for a stranger.
    pub(super) peers: Vec<NodeName>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Grant {
    pub(super) ports: RangeInclusive<u16>,
    pub(super) network: Option<String>,
    pub(super) to: Grantee,
    pub(super) promise: PortIntent,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Grantee {
    Everyone,
    Nodes(Vec<NodeName>),
    Sources(Vec<IpNet>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum PortIntent {
    MayBeOpen,
    Unfiltered,
    Listening,
}

impl NodeAddress {
    /// Those who see it from outside: the worker and one node.
    pub(super) fn observers(&self) -> impl Iterator<Item = Option<NodeName>> {
        let worker = self.is_for_worker.then_some(None);
        worker
            .into_iter()
            .chain(self.peers.first().cloned().map(Some))
    }
}

/// Nothing has worked yet on a node without a release, and nothing has to on a retired one.
pub(super) fn intents(commit: &Commit<'_>) -> Intents {
    let plan = commit.plan;
    let has_release = |name: &NodeName| {
        plan.unchanged.contains_key(name)
            || plan.turns.get(name).is_some_and(|it| it.base.is_some())
    };
    let nodes: Vec<(&NodeName, &Node)> = commit
        .model
        .in_order()
        .filter(|(name, node)| has_release(name) && !node.is_retired())
        .map(|(name, node)| (name, &**node))
        .collect();
    let mut intents = Intents::new();
    for (index, &(name, node)) in nodes.iter().enumerate() {
        let others = [&nodes[index + 1..], &nodes[..index]].concat();
        let ssh = node.ssh.listens().into_iter().chain([node.ssh.port.get()]);
        let legacy = texts(commit.var(name, "sshd", "port"));
        let ssh = ssh.chain(legacy.iter().filter_map(|port| port.parse().ok()));
        let mut intent = NodeIntent {
            addresses: addresses(commit, node, &others),
            grants: Vec::new(),
            services: Vec::new(),
            // sshd and fail2ban penalize clients that do not log in.
            spared: ssh.map(|port| port..=port).collect(),
            filters_private: false,
            logins: WantedLogins::new(commit, name, node),
        };
        intent.add_offers(commit, name);
        intent.add_firewall(commit, name);
        intents.insert(name.clone(), intent);
    }
    add_definitions(commit, &mut intents);
    intents
}

fn addresses(commit: &Commit<'_>, node: &Node, others: &[(&NodeName, &Node)]) -> Vec<NodeAddress> {
    let is_direct = node.ssh.jump.is_empty();
    let is_edge = node.has_role(commit.model.cluster.edge.role.as_str());
    let mut all = Vec::from_iter(node.addresses.iter().map(|(network, address)| {
        let is_public = edge_networks(commit.model).any(|edge| edge == network);
        let is_login = is_direct && node.ssh.network.as_deref() == Some(network);
        let peers = others
            .iter()
            .filter(|(_, other)| other.addresses.contains_key(network));
        NodeAddress {
            network: network.to_string(),
            dialled: address.value,
            held: held_address(node, network).unwrap_or(address.value),
            is_public,
            is_login,
            is_for_worker: is_login || is_public && (is_direct || is_edge),
            peers: peers
                .take(MOST_PEERS)
                .map(|(name, _)| (*name).clone())
                .collect(),
        }
    }));
    all.sort_by_key(|address| (!address.is_public, address.dialled));
    all
}

fn tcp(range: PortRange) -> Option<RangeInclusive<u16>> {
    (range.protocol == Protocol::Tcp).then_some(range.first..=range.last)
}

fn add_definitions(commit: &Commit<'_>, intents: &mut Intents) {
    let model = commit.model;
    for (node, ports, _) in effects::by_definition(model) {
        if let (Some(intent), Some(ports)) = (intents.get_mut(node), tcp(ports)) {
            intent.grant(ports, Grantee::Everyone, PortIntent::MayBeOpen);
        }
    }
    let proxies = Vec::from_iter(commit.components.proxies(model).into_iter().cloned());
    for site in model.sites.values() {
        for node in model.instances(site) {
            if let (Some(intent), Some(port)) = (intents.get_mut(node), site.port) {
                let to = Grantee::Nodes(proxies.clone());
                intent.grant(port.get()..=port.get(), to, PortIntent::Unfiltered);
            }
        }
    }
    for forward in model.forwards.values() {
        for ports in forward.listen.iter().filter_map(|ports| tcp(ports.value)) {
            for node in model.nodes_of(&forward.placement()) {
                if let Some(intent) = intents.get_mut(node) {
                    intent.spared.push(ports.clone());
                }
            }
            if let Some(target) = forward
                .to
                .node
                .as_deref()
                .and_then(|it| intents.get_mut(it))
            {
                let ports = forward
                    .to
                    .port
                    .map_or(ports, |port| port.get()..=port.get());
                target.grant(ports, Grantee::Nodes(Vec::new()), PortIntent::MayBeOpen);
            }
        }
    }
}

impl NodeIntent {
    fn grant(&mut self, ports: RangeInclusive<u16>, to: Grantee, promise: PortIntent) {
        self.grants.push(Grant {
            ports,
            network: None,
            to,
            promise,
        });
    }

    fn add_offers(&mut self, commit: &Commit<'_>, node: &NodeName) {
        let offers = commit.bundle.ports.iter();
        for offer in offers.filter(|it| it.node == *node && it.on.as_deref() != Some(LOCAL)) {
            let (to, promise) = match &offer.to {
                Audience::Everyone if offer.listens => (Grantee::Everyone, PortIntent::Listening),
                Audience::Everyone => (Grantee::Everyone, PortIntent::Unfiltered),
                // A clustered service may be started only after the roll.
                Audience::Nodes(nodes) => (Grantee::Nodes(nodes.clone()), PortIntent::Unfiltered),
            };
            self.grants.extend(tcp(offer.range()).map(|ports| Grant {
                ports,
                network: offer.on.clone(),
                to,
                promise,
            }));
        }
    }

    /// What the starter's firewall opens without an offer.
    fn add_firewall(&mut self, commit: &Commit<'_>, node: &NodeName) {
        let var = |key: &str| commit.var(node, FIREWALL, key);
        let folder = commit.components.get(FIREWALL);
        let usually_trusted = folder.and_then(|folder| folder.definition.vars.get("trusted"));
        self.filters_private =
            texts(var("private")) == ["filter"] && var("trusted") == usually_trusted;
        for port in texts(var("open")) {
            self.allow(&port, Grantee::Everyone);
        }
        for rule in items(var("allow")) {
            let protocols = texts(rule.get("protocol"));
            let is_tcp = |name: &String| matches!(name.as_str(), "tcp" | "6" | "all");
            let has_tcp = protocols.is_empty() || protocols.iter().any(is_tcp);
            if !has_tcp || !items(rule.get("to")).is_empty() {
                continue;
            }
            let network = |text: &String| {
                let single = text.parse::<IpAddr>().map(IpNet::from);
                single.or_else(|_| text.parse::<IpNet>()).ok()
            };
            let to = Grantee::Sources(texts(rule.get("from")).iter().filter_map(network).collect());
            let ports = texts(rule.get("port"));
            if ports.is_empty() {
                self.grant(1..=u16::MAX, to.clone(), PortIntent::MayBeOpen);
            }
            for port in ports {
                self.allow(&port, to.clone());
            }
        }
    }

    fn allow(&mut self, port: &str, to: Grantee) {
        match port.parse::<PortRange>().map(tcp) {
            Ok(Some(ports)) => self.grant(ports, to, PortIntent::MayBeOpen),
            Ok(None) => {}
            Err(_) => self.services.push(port.trim_end_matches("/tcp").to_owned()),
        }
    }
}
