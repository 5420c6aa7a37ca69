//! Zones as resolvers find them at each name server.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use windlass_engine::members::Machines;
use windlass_engine::observed::Observed;
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::{DnsExpect, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::model::names::HostName;
use windlass_model::model::{Model, published_address, zone_of};

use super::state::{HealthState, state_of};

#[derive(Debug, Clone)]
pub struct ZoneStatus {
    pub name: String,
    pub primary: Option<NodeName>,
    pub servers: BTreeMap<NodeName, NameServer>,
    /// It also has secondaries that are no nodes, which are not probed.
    has_other_servers: bool,
}

#[derive(Debug, Clone)]
pub struct NameServer {
    pub address: Option<SocketAddr>,
    /// Resolvers query it; false for a hidden primary.
    pub is_public: bool,
    pub result: Option<ProbeResult>,
    pub serial: Option<u32>,
}

impl ZoneStatus {
    /// The zones that are rolled out, without results. `dark`: nodes that should serve and cannot
    /// report their gates.
    pub fn unprobed(model: &Model, observed: &Observed, dark: &[&NodeName]) -> Vec<Self> {
        let reported = reported_servers(model, observed);
        let zones = model.zones.iter().filter_map(|(name, zone)| {
            let public = model.nodes_of(zone.answering());
            let mut nodes = model.nodes_of(&zone.primary);
            let primary = nodes.first().copied().cloned();
            nodes.extend(&public);
            let address = |node: &NodeName| reported.get(&(name.as_str(), node.clone())).copied();
            let is_rolled_out = nodes.iter().any(|node| address(node).is_some())
                || (!nodes.is_empty() && nodes.iter().all(|node| dark.contains(node)));
            let servers = nodes.iter().map(|node| {
                let is_public = public.contains(node);
                let assumed = published_address(model, node)
                    .filter(|_| is_public && dark.contains(node))
                    .map(|ip| SocketAddr::new(ip, 53));
                let server = NameServer {
                    address: address(node).or(assumed),
                    is_public,
                    result: None,
                    serial: None,
                };
                ((*node).clone(), server)
            });
            is_rolled_out.then(|| Self {
                name: name.as_str().to_owned(),
                primary,
                servers: servers.collect_map(),
                has_other_servers: !zone.secondaries.address.is_empty(),
            })
        });
        zones.collect()
    }

    pub fn of_host<'a>(zones: &'a [Self], model: &Model, host: &str) -> Option<&'a Self> {
        let (name, _) = zone_of(model, &host.parse::<HostName>().ok()?)?;
        zones.iter().find(|zone| zone.name == name.as_str())
    }

    pub(super) fn failing(&self) -> Vec<&NodeName> {
        [self.not_answering(), self.outdated()].concat()
    }

    /// The secondaries whose serial is behind the primary's. Serials wrap around (RFC 1982).
    pub(super) fn outdated(&self) -> Vec<&NodeName> {
        let current = self
            .primary
            .as_ref()
            .and_then(|node| self.servers.get(node)?.serial);
        let is_behind = |(serial, current): (u32, u32)| serial.wrapping_sub(current) >= 1 << 31;
        self.servers
            .iter()
            .filter(|(_, server)| server.serial.zip(current).is_some_and(is_behind))
            .map(|(node, _)| node)
            .collect()
    }

    pub(super) fn not_answering(&self) -> Vec<&NodeName> {
        let servers = self.servers.iter();
        let failing = servers.filter(|(_, server)| state_of(server.result.as_ref()).is_failing());
        failing.map(|(node, _)| node).collect()
    }

    pub(super) fn state(&self) -> HealthState {
        let public = self.servers.values().filter(|server| server.is_public);
        match public.map(|server| state_of(server.result.as_ref())).max() {
            Some(HealthState::Down) if !self.has_other_servers => HealthState::Down,
            _ if !self.failing().is_empty() => HealthState::Degraded,
            best => best.unwrap_or(HealthState::Unknown),
        }
    }
}

/// By zone and node: where the node's gates query it.
fn reported_servers<'a>(
    model: &Model,
    observed: &'a Observed,
) -> BTreeMap<(&'a str, NodeName), SocketAddr> {
    let (machines, mut found) = (Machines::from_model(model), BTreeMap::new());
    for node in observed.nodes.keys() {
        let release = observed
            .state(node)
            .and_then(|state| state.current.as_ref());
        for gate in release.into_iter().flat_map(|release| &release.gates) {
            if let Probe::Dns {
                server,
                name,
                expect,
                ..
            } = &gate.probe
                && !matches!(expect, DnsExpect::Answer(_))
                && machines.may_probe(node, gate)
            {
                found
                    .entry((name.as_str(), node.clone()))
                    .or_insert(*server);
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_serial_behind_the_primarys_is_outdated() {
        for (primary, secondary, state) in [
            (Some(7), Some(7), HealthState::Up),
            (Some(7), Some(6), HealthState::Degraded),
            (Some(7), Some(8), HealthState::Up),
            (Some(3), Some(u32::MAX), HealthState::Degraded),
            (None, Some(6), HealthState::Up),
        ] {
            let servers = [("a", primary), ("b", secondary)].map(|(name, serial)| {
                let result = Some(ProbeResult {
                    ok: true,
                    seen: String::new(),
                });
                (
                    name.parse().unwrap(),
                    NameServer {
                        address: None,
                        is_public: true,
                        result,
                        serial,
                    },
                )
            });
            let zone = ZoneStatus {
                name: "example.org".to_owned(),
                primary: "a".parse().ok(),
                servers: servers.into(),
                has_other_servers: false,
            };
            assert_eq!(zone.state(), state, "{primary:?} {secondary:?}");
        }
    }
}
