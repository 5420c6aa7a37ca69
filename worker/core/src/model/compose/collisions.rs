//! Refuses a published port that something else holds on one of the service's nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::stack::{PublishedPort, Service, Stack};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::Model;
use crate::model::crosscheck::well_known;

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
    let mut used: BTreeSet<u16> = services()
        .flat_map(|(_, it)| &it.ports)
        .map(|it| it.published)
        .collect();
    for (stack, service) in services() {
        let mut reported = None;
        for port in &service.ports {
            let at = port.location(&stack.file);
            let key = |node| (node, port.published, port.protocol);
            let forward = forwarded(model, service, port);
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
                let mut hint = hint(&stack.name, node, port, &mut used);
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
    service: &Service,
    port: &PublishedPort,
) -> Option<(&'m NodeName, Holder)> {
    model.forwards.iter().find_map(|(name, forward)| {
        let listen = forward.listen.iter().find(|it| {
            it.protocol.as_str() == port.protocol && (it.first..=it.last).contains(&port.published)
        })?;
        let mut nodes = model.nodes_of(&forward.on).into_iter();
        let holder = Holder {
            who: format!("the forward `{name}`"),
            at: Some(forward.place(listen)),
        };
        Some((nodes.find(|node| service.nodes.contains(node))?, holder))
    })
}

fn hint(stack: &str, node: &NodeName, port: &PublishedPort, used: &mut BTreeSet<u16>) -> String {
    let free = (9000 + port.published % 1000..u16::MAX).find(|it| used.insert(*it));
    let (free, target) = (free.unwrap_or_default(), port.target);
    let udp = if port.protocol == "udp" { "/udp" } else { "" };
    let edit = format!("publish `\"{free}:{target}{udp}\"` instead");
    match port.published {
        80 | 443 => {
            let scheme = if port.published == 443 {
                ", `scheme: https`"
            } else {
                ""
            };
            format!(
                "{edit}, and write sites/{stack}.yaml with `hosts: [HOST]`, `on: {{ stack: {stack} }}`{scheme} and `port: {free}`"
            )
        }
        22 | 53 => format!(
            "{edit}; for clients outside, write forwards/{stack}.yaml with `listen: PORT{udp}`, \
             `on: {{ role: edge }}` and `to: {{ node: {node}, port: {free} }}`"
        ),
        _ => edit,
    }
}
