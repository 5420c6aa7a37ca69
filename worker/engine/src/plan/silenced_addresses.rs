//! Finds published addresses at which a roll stops a service. Resolvers keep a record after it has
//! left the zone, so the address must leave DNS one commit earlier. No probe would show the harm,
//! because probes follow the new definitions.

use std::cell::OnceCell;
use std::fmt;
use std::net::IpAddr;

use serde_json::{Map, Value};
use windlass_model::codes::plan::SILENCED;
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::dns_failover::{DNS_FAILOVER, FailoverZone};
use windlass_model::model::http_routing::{Routing, Zones, reach};
use windlass_model::model::names::{DomainName, HostName};
use windlass_model::model::ports::PortRange;
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::{
    Defined, Model, Node, address_of, derive, edge_networks, held_address, host_keys,
    internal_networks,
};
use windlass_model::release::Bundle;

use super::value::{ChangeKind, Plan};
use super::var_lists::texts;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Service<'a> {
    Sites,
    Zone(&'a DomainName),
    /// The names below `edge.aliases`.
    Failover,
    Forward(PortRange),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    /// The node no longer has the service.
    Service,
    /// The service no longer listens at this address.
    Address,
}

/// A node as one commit defines it.
#[derive(Clone, Copy)]
struct Machine<'a> {
    model: &'a Model,
    name: &'a NodeName,
    node: &'a Defined<Node>,
}

/// One machine before and after the commit.
struct Transition<'a> {
    old: Machine<'a>,
    new: Machine<'a>,
    bundle: &'a Bundle,
    plan: &'a Plan,
    /// The old commit's records, which most commits never need.
    zones: OnceCell<Zones<'a>>,
}

/// A machine without a turn is unreachable, replaced or removed, so the roll stops nothing there.
pub(super) fn find(old: &Model, (new, bundle): (&Model, &Bundle), plan: &Plan) -> Vec<Finding> {
    let mut services = vec![Service::Sites, Service::Failover];
    let zones = old.zones.keys().filter(|it| new.zones.contains_key(*it));
    services.extend(zones.map(Service::Zone));
    let ports = old.forwards.values().flat_map(|it| it.listen.iter());
    let ports = ports.filter(|ports| !listeners(new, ports.value).is_empty());
    services.extend(ports.map(|ports| Service::Forward(ports.value)));
    let renamed = old.renamed_in(new);
    let mut found = Vec::new();
    for (name, node) in &old.nodes {
        let Some((new_name, new_node)) = new.nodes.get_key_value(renamed.get(name).unwrap_or(name))
        else {
            continue;
        };
        if !plan.turns.contains_key(new_name) || host_keys(node).is_disjoint(&host_keys(new_node)) {
            continue;
        }
        let transition = Transition {
            old: Machine {
                model: old,
                name,
                node,
            },
            new: Machine {
                model: new,
                name: new_name,
                node: new_node,
            },
            bundle,
            plan,
            zones: OnceCell::new(),
        };
        found.extend(services.iter().filter_map(|it| transition.finding(*it)));
    }
    // All zones of a name server have the same finding.
    found.dedup();
    found
}

impl Machine<'_> {
    fn has(&self, service: Service<'_>) -> bool {
        let model = self.model;
        match service {
            Service::Sites => self.node.has_role(model.cluster.edge.role.as_str()),
            Service::Failover => serves_failover(self.node),
            Service::Zone(name) => model.zones.get(name).is_some_and(|zone| {
                model.nodes_of(&zone.primary).contains(&self.name)
                    || model.nodes_of(&zone.secondaries).contains(&self.name)
            }),
            Service::Forward(ports) => listeners(model, ports).contains(&self.name),
        }
    }

    /// Whether the starter's component for the service binds this address of the machine.
    fn listens(&self, service: Service<'_>, held: IpAddr) -> bool {
        let is_held = |text: &String| text.trim_matches(['[', ']']).parse() == Ok(held);
        if matches!(service, Service::Zone(_) | Service::Failover) {
            let networks = self.list(self.bind(), "networks", &[]);
            let mut bound = self.node.addresses.keys().filter(|network| {
                networks.is_empty()
                    || networks.contains(&network.to_string())
                    || internal_networks(self.model).any(|internal| internal == *network)
            });
            return bound.any(|network| held_address(self.node, network) == Some(held))
                || self.list(self.bind(), "listen", &[]).iter().any(is_held);
        }
        let wildcards = if held.is_ipv4() {
            ["*", "0.0.0.0"]
        } else {
            ["::", "[::]"]
        };
        let has_ipv6 = self.node.addresses.iter().any(|(network, address)| {
            let is_published = edge_networks(self.model).any(|edge| edge == network);
            address.is_ipv6() && (is_published || !self.has(Service::Sites))
        });
        let listen = self.list("haproxy", "listen", &["*"]);
        held.is_ipv6() && has_ipv6
            || listen
                .iter()
                .any(|it| is_held(it) || wildcards.contains(&it.as_str()))
    }

    fn bind(&self) -> &'static str {
        if self.node.has_role("dns-primary") {
            "bind-primary"
        } else {
            "bind-secondary"
        }
    }

    /// A list variable with its overrides. A preview has no components to apply them.
    fn list(&self, component: &str, key: &str, default: &[&str]) -> Vec<String> {
        let layers: [Option<&Map<String, Value>>; 2] = [
            self.model
                .cluster
                .components
                .get(component)
                .map(|it| &it.vars),
            self.node.vars.get(component).and_then(Value::as_object),
        ];
        let mut list = Vec::from_iter(default.iter().map(ToString::to_string));
        for vars in layers.into_iter().flatten() {
            if let Some(value) = vars.get(key).or_else(|| vars.get(&format!("{key}="))) {
                list = texts(Some(value));
            }
            list.extend(texts(vars.get(&format!("{key}+"))));
        }
        list
    }
}

fn serves_failover(node: &Node) -> bool {
    node.has_role("consul-dns") || node.has_role(DNS_FAILOVER)
}

fn listeners(model: &Model, ports: PortRange) -> Vec<&NodeName> {
    let overlaps = |other: PortRange| {
        other.protocol == ports.protocol && other.first <= ports.last && ports.first <= other.last
    };
    let forwards = model.forwards.values();
    forwards
        .filter(|forward| forward.listen.iter().any(|it| overlaps(it.value)))
        .flat_map(|forward| model.nodes_of(&forward.placement()))
        .collect()
}

fn addresses(set: &RecordSet) -> Vec<IpAddr> {
    set.values.iter().flat_map(|value| value.parse()).collect()
}

impl<'a> Transition<'a> {
    fn finding(&self, service: Service<'_>) -> Option<Finding> {
        let (old, new) = (self.old, self.new);
        if !old.has(service) {
            return None;
        }
        let stays = new.has(service) && !self.loses_program(service);
        let loss = if stays { Loss::Address } else { Loss::Service };
        let mut lost = Vec::new();
        for (network, address) in &old.node.addresses {
            let was_held = held_address(old.node, network)?;
            // NAT may lead the same public address to another local one.
            let is_kept = address_of(new.node, network) == Some(address.value);
            let held = held_address(new.node, network).filter(|_| is_kept);
            if old.listens(service, was_held)
                && !(stays && new.listens(service, held.unwrap_or(was_held)))
                && !self.is_taken_over(service, address.value)
                && self.is_published(service, address.value)
            {
                lost.push(address.value);
            }
        }
        let hint = self.two_steps(service, loss, *lost.first()?);
        let lost = Vec::from_iter(lost.iter().map(ToString::to_string)).join(" and ");
        let message = format!(
            "{} stops serving {service} at {lost}, where clients may still be sent",
            new.name
        );
        let finding = Finding::warning(SILENCED, message).on(new.name);
        Some(finding.at(new.node.whole()).hint(hint))
    }

    /// Whether the address moves to another node with the service.
    fn is_taken_over(&self, service: Service<'_>, address: IpAddr) -> bool {
        let model = self.new.model;
        model.nodes.iter().any(|(name, node)| {
            let other = Machine { model, name, node };
            name != self.new.name
                && node.addresses.values().any(|it| it.value == address)
                && other.has(service)
        })
    }

    /// The component is deleted or placed elsewhere, and no other takes its port.
    fn loses_program(&self, service: Service<'_>) -> bool {
        let (file, port) = match service {
            Service::Sites => ("/etc/haproxy/haproxy.cfg", 80),
            Service::Forward(ports) => ("/etc/haproxy/haproxy.cfg", ports.first),
            Service::Zone(_) | Service::Failover => ("/etc/bind/named.conf", 53),
        };
        let turn = self.plan.turns.get(self.new.name);
        let mut changes = turn.into_iter().flat_map(|turn| &turn.changes);
        let mut offers = self.bundle.ports.iter();
        changes.any(|change| change.kind == ChangeKind::Remove && change.path.as_str() == file)
            && !offers.any(|offer| offer.node == *self.new.name && offer.first == port)
    }

    fn zones(&self) -> &Zones<'a> {
        self.zones.get_or_init(|| derive::zones(self.old.model))
    }

    /// Whether the host resolved to the address; `None` if its DNS is elsewhere.
    fn resolved(&self, host: &str, address: IpAddr) -> Option<bool> {
        match reach(
            self.old.model,
            self.zones(),
            &host.parse::<HostName>().ok()?,
        ) {
            Routing::Ways(ways) => Some(ways.iter().any(|way| way.address == address)),
            Routing::Nowhere => Some(false),
            Routing::Elsewhere => None,
        }
    }

    /// Whether the old commit sent the service's clients to the address.
    fn is_published(&self, service: Service<'_>, address: IpAddr) -> bool {
        let (old, new) = (self.old.model, self.new.model);
        let was_edge = derive::edge_addresses(old).contains(&address);
        match service {
            Service::Sites => {
                // `stray_names` reports a provider's records of a node that only loses the role.
                let at_provider = was_edge && (self.new.has(service) || self.new.node.is_leaving());
                let mut hosts = new.sites.values().flat_map(|site| site.held());
                !old.sites.is_empty()
                    && hosts.any(|host| {
                        self.resolved(&host.example(), address)
                            .unwrap_or(at_provider)
                    })
            }
            Service::Zone(name) => {
                let mut hosts = old
                    .zones
                    .get(name)
                    .into_iter()
                    .flat_map(|zone| &zone.nameservers);
                hosts.any(|host| self.resolved(host.as_str(), address) == Some(true))
            }
            Service::Failover => {
                let was_delegated = FailoverZone::of(old)
                    .is_some_and(|zone| zone.servers.values().any(|it| it.contains(&address)));
                old.cluster.edge.aliases.is_some()
                    && !new.nodes.values().any(|node| serves_failover(node))
                    && (was_delegated
                        || old
                            .zones
                            .keys()
                            .any(|zone| self.is_published(Service::Zone(zone), address)))
            }
            Service::Forward(ports) => self.had_clients(ports, address),
        }
    }

    /// A forward has no name of its own. Clients can use any name whose addresses all listened,
    /// and a name of this node alone counts if no other node listened.
    fn had_clients(&self, ports: PortRange, address: IpAddr) -> bool {
        let model = self.old.model;
        let nodes = listeners(model, ports);
        let owner = |ip: &IpAddr| {
            let mut nodes = nodes.iter().copied();
            nodes.find(|name| {
                model.nodes[*name]
                    .addresses
                    .values()
                    .any(|it| it.value == *ip)
            })
        };
        let is_usable = |all: Vec<IpAddr>| {
            all.contains(&address)
                && all.iter().all(|ip| owner(ip).is_some())
                && (nodes.len() == 1 || all.iter().any(|ip| owner(ip) != Some(self.old.name)))
        };
        let mut edges = derive::edge_addresses(model);
        // A provider's records are unknown, and may have a name for the only listener.
        edges.retain(|ip| !model.zones.is_empty() || nodes.len() > 1 || *ip == address);
        let sets = self.zones().values().flatten().map(addresses);
        !self.old.node.is_leaving() && sets.chain([edges]).any(is_usable)
    }

    fn two_steps(&self, service: Service<'_>, loss: Loss, address: IpAddr) -> String {
        let first = match (service, loss) {
            (Service::Failover, _) => "remove only `edge.aliases`".to_owned(),
            (Service::Zone(_), Loss::Service) => {
                "take it out of `nameservers` and the delegation".to_owned()
            }
            (Service::Sites, Loss::Service) => {
                "take it out of DNS with `retired: soon`, and out of any `nameservers`".to_owned()
            }
            (Service::Forward(_), Loss::Service) => {
                "keep it in the forward's `on` and take it out of DNS, as `retired: soon` does"
                    .to_owned()
            }
            (Service::Zone(_), Loss::Address) => format!(
                "take the address out of DNS and keep it with `vars: {{ {}: {{ listen+: [\"{address}\"] }} }}`",
                self.new.bind()
            ),
            (_, Loss::Address) => format!(
                "take the address out of DNS and keep it with `vars: {{ haproxy: {{ listen+: [\"{address}\"] }} }}`"
            ),
        };
        format!("use two commits: first {first}; stop serving once the records' TTL has passed")
    }
}

impl fmt::Display for Service<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sites => f.write_str("sites"),
            Self::Zone(_) => f.write_str("DNS"),
            Self::Failover => f.write_str("the names of DNS failover"),
            Self::Forward(ports) => write!(f, "port {ports}"),
        }
    }
}
