//! Checks that no two services listen on the same port of a node: haproxy's checker accepts it, and
//! the reload fails.

use std::collections::BTreeMap;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::Model;
use crate::model::ports::{PortRange, Protocol};

type Taken<'a> = BTreeMap<(&'a NodeName, u16), (String, Option<Location>)>;

/// What listens on ports of a node, up to `last`.
struct Listener {
    last: u16,
    who: String,
    at: Option<Location>,
    /// Sites on one port are one application that tells them apart by name or path.
    is_site: bool,
}

/// By node, protocol and first port. The ranges of a node do not overlap.
#[derive(Default)]
struct Listeners<'a>(BTreeMap<(&'a NodeName, Protocol, u16), Listener>);

/// Sites, forwards and the well-known services use different ports.
pub(super) fn collisions(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let mut all = Listeners::default();
    for ((node, last), (who, at)) in well_known(model) {
        let protocols = if last == 53 {
            &[Protocol::Tcp, Protocol::Udp][..]
        } else {
            &[Protocol::Tcp]
        };
        for protocol in protocols {
            let (who, at) = (who.clone(), at.clone());
            all.0.insert(
                (node, *protocol, last),
                Listener {
                    last,
                    who,
                    at,
                    is_site: false,
                },
            );
        }
    }
    for (name, site) in &model.sites {
        let Some(port) = &site.port else { continue };
        let (who, ports) = (format!("the site `{name}`"), PortRange::tcp(port.get()));
        findings.extend(all.claim(&model.instances(site), ports, &who, &site.place(port), true));
    }
    for (name, forward) in &model.forwards {
        let (who, nodes) = (
            format!("the forward `{name}`"),
            model.nodes_of(&forward.placement()),
        );
        for ports in forward.listen.iter() {
            findings.extend(all.claim(&nodes, ports.value, &who, &forward.place(ports), false));
        }
    }
}

impl<'a> Listeners<'a> {
    /// Claims the ports on every node. The finding is about the first node where one was taken.
    fn claim(
        &mut self,
        nodes: &[&'a NodeName],
        ports: PortRange,
        who: &str,
        at: &Location,
        is_site: bool,
    ) -> Option<Finding> {
        let PortRange {
            protocol,
            first,
            last,
        } = ports;
        let mut collision = None;
        for node in nodes.iter().copied() {
            let mut below = self.0.range((node, protocol, 0)..=(node, protocol, last));
            match below.next_back().filter(|(_, other)| other.last >= first) {
                Some((_, other)) if other.is_site && is_site => {}
                Some(((.., begin), other)) => {
                    collision.get_or_insert_with(|| {
                        taken(node, first.max(*begin), other).at(at.clone())
                    });
                }
                None => {
                    let (who, at) = (who.to_owned(), Some(at.clone()));
                    self.0.insert(
                        (node, protocol, first),
                        Listener {
                            last,
                            who,
                            at,
                            is_site,
                        },
                    );
                }
            }
        }
        collision
    }
}

fn taken(node: &NodeName, port: u16, other: &Listener) -> Finding {
    let message = format!("port {port} of `{node}` is taken by {}", other.who);
    let finding = Finding::error(codes::PORT_COLLISION, message)
        .hint("choose a port that nothing else uses on these nodes");
    match &other.at {
        Some(first) => finding.related(first.clone(), "taken here"),
        None => finding,
    }
}

pub(in crate::model) fn well_known(model: &Model) -> Taken<'_> {
    let mut taken = Taken::new();
    for (name, node) in &model.nodes {
        let sshd = || "sshd".to_owned();
        if let Some(listen) = &node.ssh.listen {
            let ports = node.ssh.listens().into_iter();
            taken.extend(ports.map(|port| ((name, port), (sshd(), Some(node.place(listen))))));
        } else {
            taken.insert((name, 22), (sshd(), None));
        }
        if node.ssh.listen.is_none() && node.ssh.network.is_some() {
            taken.insert(
                (name, node.ssh.port.get()),
                (sshd(), Some(node.place(&node.ssh.port))),
            );
        }
        if node.has_role(model.cluster.edge.role.as_str()) {
            taken.insert((name, 80), ("the edge (http)".to_owned(), None));
            taken.insert((name, 443), ("the edge (https)".to_owned(), None));
        }
    }
    for (zone_name, zone) in &model.zones {
        for placement in [&zone.primary, &zone.secondaries] {
            for node in model.nodes_of(placement) {
                taken.insert(
                    (node, 53),
                    (format!("the name server of {zone_name}"), None),
                );
            }
        }
    }
    taken
}
