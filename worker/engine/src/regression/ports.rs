//! Compares which TCP ports can be reached, at every address of a node. Nothing is scanned: the node
//! lists its listeners, and only those are dialled.

use std::net::{IpAddr, SocketAddr};

use windlass_model::ids::NodeName;
use windlass_model::model::regressions::RegressionKind as Kind;

use super::difference::Regression;
use super::expectation::ExpectedBehaviour;
use super::intent::{Grant, Grantee, Intents, NodeAddress, NodeIntent, PortIntent};
use super::machine::MachineFacts;
use super::query::{Behaviour, ProbeAnswer, ProbeQuery, ProbeRequest};

/// Nothing listens there, so a refusal instead of silence shows that no firewall is in the way.
const DISCARD: u16 = 9;
/// From here on programs get another port at each start.
const EPHEMERAL: u16 = 32768;
/// Galera's receivers of a state transfer take the first connection for the donor's.
const ONE_SHOT: [u16; 2] = [4444, 4568];
/// MariaDB blocks a host after many connections without a login, so its clients do not probe it.
const MARIADB: u16 = 3306;
/// For each address.
const MOST_PORTS: usize = 32;
/// A wider source is the whole internet, which plans list only for `open`.
const SHORTEST_PREFIX: u8 = 8;

#[derive(Debug, Clone)]
pub(super) struct PortRule<'a> {
    address: &'a NodeAddress,
    /// `None`: it must not open.
    promise: Option<PortIntent>,
    /// The definitions give the port to someone, if not to this observer.
    is_defined: bool,
    /// Nothing listened there before the roll.
    is_new: bool,
}

/// One address of a node.
struct Target<'a, 'b> {
    intents: &'a Intents,
    node: &'a NodeName,
    intent: &'a NodeIntent,
    address: &'a NodeAddress,
    facts: &'b MachineFacts,
}

pub(super) fn expectations<'a>(
    intents: &'a Intents,
    tunnel_turns: &[NodeName],
    before: &Behaviour,
    after: &Behaviour,
) -> Vec<ExpectedBehaviour<PortRule<'a>>> {
    let mut all = Vec::new();
    for (node, intent) in intents {
        let Some(facts) = before.machines.get(node) else {
            continue;
        };
        for address in intent
            .addresses
            .iter()
            .filter(|it| facts.addresses.contains(&it.held))
        {
            let target = Target {
                intents,
                node,
                intent,
                address,
                facts,
            };
            let ports = target.ports(after.machines.get(node));
            for from in target.observers(before) {
                all.extend(ports.iter().filter_map(|&(port, is_new)| {
                    target.expectation(from, port, is_new, tunnel_turns)
                }));
            }
        }
    }
    all
}

impl<'a> Target<'a, '_> {
    fn grants(&self, port: u16) -> impl Iterator<Item = &'a Grant> {
        self.intent
            .grants
            .iter()
            .filter(move |grant| grant.ports.contains(&port))
    }

    /// Each with whether it is new.
    fn ports(&self, now: Option<&MachineFacts>) -> Vec<(u16, bool)> {
        let mut old = self.facts.ports_at(self.address.held);
        let mut new = Vec::new();
        // A router may answer at any port that it does not forward to the node.
        if self.address.held == self.address.dialled {
            old.insert(DISCARD);
            new.extend(
                now.into_iter()
                    .flat_map(|now| now.ports_at(self.address.held)),
            );
            new.retain(|port| !old.contains(port));
        }
        let chosen = |mut ports: Vec<u16>, is_new: bool| {
            ports.retain(|port| {
                let is_fixed = self
                    .grants(*port)
                    .any(|it| it.ports.start() == it.ports.end());
                (*port < EPHEMERAL || is_fixed)
                    && !ONE_SHOT.contains(port)
                    && !self.facts.named_ports.contains(port)
                    && !self.intent.spared.iter().any(|ports| ports.contains(port))
            });
            // The ports of many sites must not crowd out the others.
            ports.sort_by_cached_key(|port| {
                self.grants(*port)
                    .any(|it| it.network.is_none() && matches!(it.to, Grantee::Nodes(_)))
            });
            ports
                .into_iter()
                .take(MOST_PORTS)
                .map(move |port| (port, is_new))
        };
        chosen(Vec::from_iter(old), false)
            .chain(chosen(new, true))
            .collect()
    }

    fn address_of(&self, peer: &NodeName) -> Option<&'a NodeAddress> {
        let addresses = &self.intents.get(peer)?.addresses;
        addresses
            .iter()
            .find(|it| it.network == self.address.network)
    }

    fn observers(&self, before: &Behaviour) -> Vec<Option<&'a NodeName>> {
        // A node that is not in the network yet would send its probes to some other machine.
        let is_connected = |peer: &&NodeName| {
            let both = before.machines.get(*peer).zip(self.address_of(peer));
            both.is_some_and(|(facts, address)| facts.addresses.contains(&address.held))
        };
        let is_local = self
            .facts
            .worker
            .is_some_and(|ip| self.facts.addresses.contains(&ip));
        let worker = (self.address.is_for_worker && !is_local).then_some(None);
        let peers = self.address.peers.iter().filter(is_connected);
        peers.map(Some).chain(worker).collect()
    }

    fn expectation(
        &self,
        from: Option<&NodeName>,
        port: u16,
        is_new: bool,
        tunnel_turns: &[NodeName],
    ) -> Option<ExpectedBehaviour<PortRule<'a>>> {
        let address = self.address;
        let promise = self
            .grants(port)
            .filter_map(|grant| self.promise(grant, from))
            .max();
        let is_probed = match promise {
            Some(promise) => promise > PortIntent::MayBeOpen && !is_new && port != MARIADB,
            None => {
                (from.is_none() || from == address.peers.first())
                    && (address.is_public || self.intent.filters_private)
            }
        };
        let needs_tunnel = promise.is_some() && !address.is_public;
        is_probed.then(|| ExpectedBehaviour {
            query: ProbeQuery {
                from: from.cloned(),
                node: self.node.clone(),
                to: SocketAddr::new(address.dialled, port),
                request: ProbeRequest::Connect,
            },
            rule: PortRule {
                address,
                promise,
                is_defined: self
                    .grants(port)
                    .any(|it| !matches!(it.to, Grantee::Sources(_))),
                is_new,
            },
            needs: if needs_tunnel {
                tunnel_turns.to_vec()
            } else {
                Vec::new()
            },
            affected_by: Vec::from_iter(promise.and(from).cloned()),
        })
    }

    /// What the grant means for this observer.
    fn promise(&self, grant: &Grant, from: Option<&NodeName>) -> Option<PortIntent> {
        let address = self.address;
        let is_here = |it: &NodeAddress| {
            it.held == address.held && grant.network.as_ref() == Some(&it.network)
        };
        if grant.network.is_some() && !self.intent.addresses.iter().any(is_here) {
            return (!address.is_public).then_some(PortIntent::MayBeOpen);
        }
        let source = from.map_or(self.facts.worker, |peer| {
            Some(self.address_of(peer)?.dialled)
        });
        let may_be_open = match &grant.to {
            Grantee::Everyone => return Some(grant.promise),
            Grantee::Nodes(nodes) if from.is_some_and(|peer| nodes.contains(peer)) => {
                return Some(grant.promise);
            }
            // The worker may run on a node, or share a node's router.
            Grantee::Nodes(_) => source.is_none_or(|ip| self.is_of_node(ip)),
            Grantee::Sources(networks) => {
                let known = source.filter(|_| from.is_some() || address.is_login);
                networks.iter().any(|network| {
                    (network.prefix_len() >= SHORTEST_PREFIX || !address.is_public)
                        && network.addr().is_ipv4() == address.dialled.is_ipv4()
                        && known.is_none_or(|ip| network.contains(&ip))
                })
            }
        };
        may_be_open.then_some(PortIntent::MayBeOpen)
    }

    fn is_of_node(&self, ip: IpAddr) -> bool {
        let mut addresses = self.intents.values().flat_map(|intent| &intent.addresses);
        addresses.any(|address| address.dialled == ip || address.held == ip)
    }
}

impl PortRule<'_> {
    pub(super) fn expects_silence(&self) -> bool {
        self.promise.is_none()
    }

    pub(super) fn can_worsen(&self, query: &ProbeQuery, before: &Behaviour) -> bool {
        let was = before.answers.get(query);
        if self.promise.is_some() {
            return was == Some(&ProbeAnswer::Open);
        }
        let control = before.answers.get(&ProbeQuery {
            to: SocketAddr::new(query.to.ip(), DISCARD),
            ..query.clone()
        });
        // Without a firewall in the way, a new service is as open as its neighbours were.
        if control == Some(&ProbeAnswer::Refused) && (self.is_defined || !self.address.is_public) {
            return false;
        }
        match was.or_else(|| control.filter(|_| self.is_new)) {
            Some(ProbeAnswer::Refused) => query.to.port() != DISCARD,
            Some(ProbeAnswer::Dropped) => self.address.is_public || before.reached(query),
            _ => false,
        }
    }

    pub(super) fn judge(&self, query: &ProbeQuery, now: &ProbeAnswer) -> Option<Regression> {
        let (port, network) = (query.to.port(), &self.address.network);
        let (kind, what) = match (self.promise, now) {
            (None, ProbeAnswer::Refused) if port == DISCARD => {
                let what = "the firewall no longer filters this address";
                return Some(Regression::of(query, Kind::Unfiltered, network, what));
            }
            (None, ProbeAnswer::Open) => (Kind::PortOpened, "was closed and is now open"),
            (Some(_), ProbeAnswer::Dropped) => (Kind::PortClosed, "is no longer reachable"),
            (Some(_), ProbeAnswer::NoRoute) if query.from.is_some() => {
                (Kind::PortClosed, "no longer has a route")
            }
            (Some(PortIntent::Listening), ProbeAnswer::Refused) if self.address.is_public => {
                (Kind::PortClosed, "now refuses connections")
            }
            _ => return None,
        };
        let (subject, what) = (format!("{port} {network}"), format!("port {port} {what}"));
        Some(Regression::of(query, kind, &subject, &what))
    }
}
