//! The zone that the component `dns-failover` serves. Its templates follow the same rules.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::{Model, Zone, address_of, edge_networks};
use crate::collect::CollectMap as _;

/// The component's name and its role.
pub const DNS_FAILOVER: &str = "dns-failover";

/// Below a country's domain, these are usually a registry's, as in `co.uk`.
const REGISTRY_LABELS: [&str; 9] = ["ac", "co", "com", "edu", "gov", "ne", "net", "or", "org"];

/// Whether the host looks like the apex of a zone, which cannot be a CNAME.
pub fn is_bare_domain(host: &str) -> bool {
    match Vec::from_iter(host.split('.')).as_slice() {
        [_, second, top] => top.len() == 2 && REGISTRY_LABELS.contains(second),
        labels => labels.len() < 3,
    }
}

pub struct FailoverZone {
    pub name: String,
    /// The name servers' addresses by host name. The names lie beside the zone, so they need no glue.
    pub servers: BTreeMap<String, Vec<IpAddr>>,
}

impl FailoverZone {
    /// The cluster's failover zone; `None` if no node has the role.
    pub fn of(model: &Model) -> Option<Self> {
        let name = match &model.cluster.edge.aliases {
            Some(domain) => domain.as_str().to_owned(),
            None => format!("failover.{}", model.cluster.domain),
        };
        let (_, parent) = name.split_once('.')?;
        let nodes = model.nodes.iter();
        let servers: BTreeMap<String, Vec<IpAddr>> = nodes
            .filter(|(_, node)| node.has_role(DNS_FAILOVER) && !node.is_leaving())
            .map(|(label, node)| {
                let addresses = edge_networks(model).filter_map(|it| address_of(node, it));
                (format!("ns-{label}.{parent}"), Vec::from_iter(addresses))
            })
            .collect_map();
        (!servers.is_empty()).then_some(Self { name, servers })
    }
}

/// Why the hosts that have address records in a zone of the repository do not fail over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FixedAddresses {
    /// A changed answer would have no valid signature.
    Signed,
    /// A name server without the component answers for the zone.
    OtherServer,
}

impl FixedAddresses {
    /// The obstacle in this zone; `None` if all its name servers omit a dead edge.
    pub fn of(model: &Model, zone: &Zone) -> Option<Self> {
        let keys = zone.vars.get("dnssec").and_then(|vars| vars.get("keys"));
        if keys.is_some_and(|keys| keys.as_array().is_none_or(|keys| !keys.is_empty())) {
            return Some(Self::Signed);
        }
        let servers = model.nodes_of(zone.answering()).into_iter();
        let mut servers = servers.filter_map(|name| model.nodes.get(name));
        let all_probe = servers.all(|node| node.has_role(DNS_FAILOVER));
        (!all_probe || !zone.secondaries.address.is_empty()).then_some(Self::OtherServer)
    }
}
