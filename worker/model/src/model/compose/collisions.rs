//! Refuses a published port that something else holds on one of the service's nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::stack::{PublishedPort, Service, Stack};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::crosscheck::well_known;
use crate::model::{Model, Placement};

struct Holder {
    who: String,
    at: Option<Location>,
}

pub(super) fn check(model: &Model, stacks: &[Stack], findings: &mut Findings) {
    let mut held = held_by_nodes(model);
    let services = || {
        stacks
            .iter()
            .flat_map(|stack| stack.services.values().map(move |it| (stack, it)))
    };
    let mut advisor = PortAdvisor::new(model, stacks);
    for (stack, service) in services() {
        let mut reported = None;
        for port in &service.ports {
            let at = port.location(&stack.file);
            let key = |node| (node, port.published, port.protocol);
            let forward = forwarded(model, stack, service, port);
            let taken = service
                .nodes
                .iter()
                .find_map(|node| Some((node, held.get(&key(node))?)));
            let Some((node, holder)) =
                taken.or_else(|| forward.as_ref().map(|(node, it)| (*node, it)))
            else {
                for node in &service.nodes {
                    let who = format!(
                        "the service `{}` of the stack `{}`",
                        service.name, stack.name
                    );
                    held.insert(
                        key(node),
                        Holder {
                            who,
                            at: Some(at.clone()),
                        },
                    );
                }
                continue;
            };
            // One finding for a range.
            if reported.replace(at.clone()).as_ref() != Some(&at) {
                let message = format!(
                    "port {} of `{node}` is taken by {}",
                    port.published, holder.who
                );
                let mut hint = advisor.instead_of(stack, service, port);
                if holder.at.as_ref() == Some(&at) {
                    hint = format!(
                        "both inherit this entry: give `{}` its own `ports`, and there {hint}",
                        service.name
                    );
                }
                let mut finding = Finding::error(codes::PORT_COLLISION, message).at(at);
                finding
                    .related
                    .extend(holder.at.clone().map(|at| (at, "taken here".to_owned())));
                findings.push(finding.hint(hint));
            }
        }
    }
}

fn held_by_nodes(model: &Model) -> BTreeMap<(&NodeName, u16, &'static str), Holder> {
    let mut held = BTreeMap::new();
    for ((node, port), (who, at)) in well_known(model) {
        for protocol in ["tcp", "udp"]
            .into_iter()
            .filter(|it| *it == "tcp" || port == 53)
        {
            let (who, at) = (who.clone(), at.clone());
            held.insert((node, port, protocol), Holder { who, at });
        }
    }
    held
}

fn forwarded<'m>(
    model: &'m Model,
    stack: &Stack,
    service: &Service,
    port: &PublishedPort,
) -> Option<(&'m NodeName, Holder)> {
    model.forwards.iter().find_map(|(name, forward)| {
        let listen = forward.listen.iter().find(|it| {
            it.protocol.as_str() == port.protocol && (it.first..=it.last).contains(&port.published)
        })?;
        let mut nodes = model.nodes_of(&forward.placement()).into_iter();
        let holder = Holder {
            who: format!("the forward `{name}`"),
            at: Some(forward.place(listen)),
        };
        let is_its_own = forward.stack() == Some(stack.name.as_str());
        let collides = |node: &&NodeName| {
            service.nodes.contains(node) && !(is_its_own && forward.is_direct(listen.value, node))
        };
        Some((nodes.find(collides)?, holder))
    })
}

/// Suggests ports and forwards that collide with nothing, nor with each other.
pub(super) struct PortAdvisor<'m> {
    model: &'m Model,
    edges: Vec<&'m NodeName>,
    /// How many services, forwards and sites use each port number, on whatever node.
    used: BTreeMap<u16, usize>,
}

impl<'m> PortAdvisor<'m> {
    pub(super) fn new(model: &'m Model, stacks: &[Stack]) -> Self {
        let services = stacks.iter().flat_map(|stack| stack.services.values());
        let published = services
            .flat_map(|service| &service.ports)
            .map(|port| port.published);
        let listen = model
            .forwards
            .values()
            .flat_map(|forward| forward.listen.iter());
        let ranges: BTreeSet<_> = listen.map(|ports| (ports.first, ports.last)).collect();
        let mut unseen = 0;
        let forwarded = ranges.into_iter().flat_map(|(first, last)| {
            let start = first.max(unseen);
            unseen = unseen.max(last);
            start..=last
        });
        let of_sites = model
            .sites
            .values()
            .filter_map(|site| Some(site.port?.get()));
        let of_nodes = well_known(model).into_keys().map(|(_, port)| port);
        let mut used = BTreeMap::new();
        for port in published.chain(forwarded).chain(of_sites).chain(of_nodes) {
            *used.entry(port).or_default() += 1;
        }
        let edges = model.nodes_of(&Placement::Role(model.cluster.edge.role.clone()));
        Self { model, edges, used }
    }

    fn free(&mut self, from: u16) -> u16 {
        let free = (from..u16::MAX).find(|port| !self.used.contains_key(port));
        let free = free.unwrap_or_default();
        self.used.insert(free, 1);
        free
    }

    /// The forward that opens the published ports from `port` to `last` under their own numbers.
    pub(super) fn forward(
        &self,
        stack: &Stack,
        service: &Service,
        port: &PublishedPort,
        last: u16,
    ) -> String {
        let first = port.published;
        let is_unique = self.used.range(first..=last).all(|(_, users)| *users == 1);
        // The service's own nodes need no carrier, and nothing else has the port there.
        let on = if is_unique && port.protocol == "tcp" && !self.edges.is_empty() {
            format!("role: {}", self.model.cluster.edge.role)
        } else {
            let nodes: Vec<&str> = service.nodes.iter().map(NodeName::as_str).collect();
            format!("nodes: [{}]", nodes.join(", "))
        };
        let (name, udp) = (&stack.name, udp_suffix(port));
        let ports: usize = stack
            .services
            .values()
            .map(|service| service.ports.len())
            .sum();
        let file = if ports == 1 && !self.model.forwards.contains_key(name.as_str()) {
            name.clone()
        } else {
            format!("{name}-{first}{}", udp.replace('/', "-"))
        };
        let end = if first == last {
            String::new()
        } else {
            format!("-{last}")
        };
        format!(
            "write forwards/{file}.yaml with `listen: {first}{end}{udp}`, `on: {{ {on} }}` and `to: {{ stack: {name} }}`"
        )
    }

    fn instead_of(&mut self, stack: &Stack, service: &Service, port: &PublishedPort) -> String {
        let free = self.free(9000 + port.published % 1000);
        let edit = format!(
            "publish `\"{free}:{}{}\"` instead",
            port.target,
            udp_suffix(port)
        );
        let name = &stack.name;
        match port.published {
            80 | 443 => {
                let scheme = if port.published == 443 {
                    ", `scheme: https`"
                } else {
                    ""
                };
                format!(
                    "{edit}, and write sites/{name}.yaml with `hosts: [HOST]`, `on: {{ stack: {name} }}`{scheme} and `port: {free}`"
                )
            }
            22 | 53 => {
                let moved = PublishedPort {
                    published: free,
                    ..*port
                };
                format!(
                    "{edit}; for clients outside, {}",
                    self.forward(stack, service, &moved, free)
                )
            }
            _ if forwarded(self.model, stack, service, port).is_some() => format!(
                "{edit}, or if the forward is for this service, give it `to: {{ stack: {name} }}`"
            ),
            _ => edit,
        }
    }
}

fn udp_suffix(port: &PublishedPort) -> &'static str {
    if port.protocol == "udp" { "/udp" } else { "" }
}
