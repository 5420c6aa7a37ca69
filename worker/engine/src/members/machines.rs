//! The machines as the repository defines them. What a node says of addresses is held against this.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use windlass_model::collect::CollectMap as _;
use windlass_model::gate::{DnsExpect, Gate, Probe};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::Model;

/// The machines of a repository, as a membership check needs them.
#[derive(Debug, Clone, Default)]
pub struct Machines {
    /// The cluster's name, and its former one.
    pub cluster: Vec<ClusterName>,
    pub order: Vec<NodeName>,
    pub addresses: BTreeMap<String, NodeName>,
    /// The same by node: in separate networks two may have one address.
    pub addresses_by_node: BTreeMap<NodeName, BTreeSet<IpAddr>>,
}

impl Machines {
    pub fn from_model(model: &Model) -> Self {
        let former = model.cluster.renamed_from.iter().map(|at| at.value.clone());
        let by_node = model.nodes.iter().map(|(name, node)| {
            let own = node.addresses.values().map(|address| address.value);
            (name.clone(), own.collect())
        });
        let by_node: BTreeMap<NodeName, BTreeSet<IpAddr>> = by_node.collect_map();
        let addresses = by_node.iter().flat_map(|(name, own)| {
            own.iter()
                .map(|address| (address.to_string(), name.clone()))
        });
        Self {
            cluster: former.chain([model.cluster.name.clone()]).collect(),
            order: model.in_order().map(|(name, _)| name.clone()).collect(),
            addresses: addresses.collect_map(),
            addresses_by_node: by_node,
        }
    }

    fn has(&self, node: &NodeName, address: IpAddr) -> bool {
        let own = self.addresses_by_node.get(node);
        own.is_some_and(|own| own.contains(&address))
    }

    /// Whether the text is the node's name, or one of its addresses with or without a port.
    pub(super) fn means(&self, node: &NodeName, text: &str) -> bool {
        let with_port = || text.parse::<SocketAddr>().map(|own| own.ip());
        let address = text.parse::<IpAddr>().or_else(|_| with_port());
        node.as_str() == text || address.is_ok_and(|own| self.has(node, own.to_canonical()))
    }

    /// Whether a gate asks what a rendered one can: its own node, and a zone's primary. A gate that was
    /// read from a node could otherwise send the worker anywhere in its network.
    pub fn may_probe(&self, node: &NodeName, gate: &Gate) -> bool {
        match &gate.probe {
            Probe::Command { .. } | Probe::Instance(_) => true,
            // A node may ask itself at an address before NAT.
            Probe::From { node: from, probe } => from == node || self.asks_only(node, probe),
            Probe::Login { .. } => false,
            network => self.asks_only(node, network),
        }
    }

    fn asks_only(&self, node: &NodeName, probe: &Probe) -> bool {
        match probe {
            Probe::Http(http) => self.has(node, http.connect.ip()),
            Probe::Tls { connect, .. } | Probe::Tcp { connect } | Probe::Closed { connect } => {
                self.has(node, connect.ip())
            }
            Probe::Dns { server, expect, .. } => {
                let is_known = match expect {
                    DnsExpect::Serial { primary } => {
                        self.order.iter().any(|own| self.has(own, primary.ip()))
                    }
                    DnsExpect::Answer(_) | DnsExpect::Authoritative => true,
                };
                is_known && self.has(node, server.ip())
            }
            _ => false,
        }
    }
}
