//! Finds sites and forwards that no component carries, and components that do not see them.
//! Components are the owner's copies, and may be older than a key.

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::NodeName;
use windlass_model::model::ports::Protocol;
use windlass_model::model::{Defined, Forward, Placement};

use super::cache::Engines;
use super::forward_carriers::carries;
use super::inputs::Inputs;
use super::route_values::{beyond_forwards, beyond_sites};
use super::unread::how_to_update;
use crate::component::Folder;
use crate::component::format::Carried;

/// A definition with a key that only `routes` has.
struct Newer<'a> {
    /// `sites` or `forwards`.
    list: &'static str,
    key: &'static str,
    at: Location,
    protocol: Carried,
    listening: &'a [&'a NodeName],
    /// The nodes of its application.
    serving: Vec<&'a NodeName>,
}

struct Carriers<'a> {
    inputs: &'a Inputs<'a>,
    engines: &'a Engines<'a>,
}

pub(super) fn uncarried(inputs: &Inputs<'_>, engines: &Engines<'_>) -> Vec<Finding> {
    let model = inputs.model;
    let carriers = Carriers { inputs, engines };
    let edge = model.nodes_of(&Placement::Role(model.cluster.edge.role.clone()));
    let mut findings = Vec::new();
    for site in model.sites.values() {
        let Some(key) = beyond_sites(site) else {
            continue;
        };
        findings.extend(carriers.of(&Newer {
            list: "sites",
            key: key.value,
            at: site.place(&key),
            protocol: Carried::Http,
            listening: &edge,
            serving: model.instances(site),
        }));
    }
    for forward in model.forwards.values() {
        findings.extend(carriers.of_forward(forward));
    }
    findings
}

/// Findings for the closed sites that a proxy would leave open, or keep closed for their owner.
pub(super) fn unclosed(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for site in inputs.model.sites.values() {
        let closed = &site.closed;
        if !closed.value {
            continue;
        }
        for folder in inputs.components.iter() {
            let name = folder.name().as_str();
            // The oldest copies do not declare what they carry.
            let is_proxy = name == "haproxy" || folder.definition.carries.contains(&Carried::Http);
            if !is_proxy || folder.members(inputs.model).next().is_none() {
                continue;
            }
            if !folder.mentions(".closed") {
                let message = format!(
                    "the component `{name}` ignores `closed`, and would leave the site open"
                );
                let hint = format!(
                    "let it answer 503 for `route.closed`. For one of the starter's: {}",
                    how_to_update(name)
                );
                let finding = Finding::error(codes::UNREAD, message);
                findings.push(finding.at(site.place(closed)).hint(hint));
            } else if let Some(bypass) = &site.bypass
                && !folder.mentions(".bypass")
            {
                let message = format!(
                    "the component `{name}` ignores `bypass`, so the site is closed for you too"
                );
                let finding = Finding::warning(codes::UNREAD, message);
                findings.push(finding.at(site.place(bypass)).hint(how_to_update(name)));
            }
        }
    }
    findings
}

impl<'a> Carriers<'a> {
    fn of_forward(&self, forward: &Defined<Forward>) -> Vec<Finding> {
        let listening = self.inputs.model.nodes_of(&forward.placement());
        // `forward_carriers` judges the component that `by` names.
        let by = forward.by.as_ref();
        let is_served = |protocol| {
            let named = by.and_then(|by| self.inputs.components.get(by.as_str()));
            named.is_some_and(|folder| {
                let is_there =
                    |node: &&NodeName| self.on(node).any(|it| it.name() == folder.name());
                carries(folder, protocol) && listening.iter().all(is_there)
            })
        };
        let newer = beyond_forwards(forward);
        let mut findings = Vec::new();
        for (protocol, carried) in [(Protocol::Tcp, Carried::Tcp), (Protocol::Udp, Carried::Udp)] {
            let Some(ports) = forward.listen.iter().find(|own| own.protocol == protocol) else {
                continue;
            };
            if by.is_some() && !is_served(protocol) {
                continue;
            }
            let Some(key) = newer else {
                findings.extend(self.idle(&listening, forward.place(ports)));
                continue;
            };
            let mut relaying = listening.clone();
            relaying.retain(|node| {
                let mut listen = forward.listen.iter();
                listen.any(|ports| {
                    ports.protocol == protocol && !forward.is_direct(ports.value, node)
                })
            });
            findings.extend(self.of(&Newer {
                list: "forwards",
                key: key.value,
                at: forward.place(&if carried == Carried::Udp {
                    ports.with("")
                } else {
                    key
                }),
                protocol: carried,
                listening: &relaying,
                serving: Vec::new(),
            }));
        }
        findings
    }

    /// A plain forward on a node without a carrier. Only a warning: one that does not say what it
    /// carries may be there.
    fn idle(&self, nodes: &[&NodeName], at: Location) -> Option<Finding> {
        let may_carry = |own: &Folder| {
            own.definition.carries.contains(&Carried::Tcp) || self.is_older(own, "forwards")
        };
        let node = nodes.iter().find(|node| !self.on(node).any(may_carry))?;
        let message = format!("no component on {node} forwards TCP");
        Some(
            Finding::warning(codes::UNREAD, message)
                .at(at)
                .hint(ELSEWHERE),
        )
    }

    fn of(&self, newer: &Newer<'_>) -> Vec<Finding> {
        let carries = |own: &Folder| own.definition.carries.contains(&newer.protocol);
        let bare = newer
            .listening
            .iter()
            .find(|node| !self.on(node).any(carries));
        let concerned = newer.listening.iter().chain(&newer.serving);
        let folders = concerned.flat_map(|node| self.on(node));
        let older = folders.filter(|own| self.is_older(own, newer.list));
        let mut older: Vec<&str> = older.map(|own| own.name().as_str()).collect();
        older.sort_unstable();
        older.dedup();
        let (key, list) = (newer.key, newer.list);
        let Some(node) = bare else {
            let warning = |name: &str| {
                let message = format!(
                    "the component `{name}` does nothing for this file: it reads `{list}`, which leaves out those with `{key}`"
                );
                let hint = format!(
                    "let its templates read `routes`. For one of the starter's: {}",
                    how_to_update(name)
                );
                Finding::warning(codes::UNREAD, message)
                    .at(newer.at.clone())
                    .hint(hint)
            };
            return older.into_iter().map(warning).collect();
        };
        let (message, hint) = match newer.protocol {
            Carried::Udp => (
                format!("no component on {node} forwards UDP"),
                "for edge nodes, run `windlass component add nat`; others need a component with `carries: [udp]`"
                    .to_owned(),
            ),
            _ if older.is_empty() => (
                format!("no component on {node} carries this"),
                ELSEWHERE.to_owned(),
            ),
            _ => (
                format!(
                    "the components on {node} are older than `{key}`, and would leave this file out"
                ),
                how_to_update(&older.join(" ")),
            ),
        };
        vec![
            Finding::error(codes::UNREAD, message)
                .at(newer.at.clone())
                .hint(hint),
        ]
    }

    fn on(&self, node: &NodeName) -> impl Iterator<Item = &'a Folder> + use<'a> {
        let model = self.inputs.model;
        let node = model.nodes.get_key_value(node);
        let all = self.inputs.components.iter();
        all.filter(move |folder| node.is_some_and(|(name, node)| folder.is_on(model, name, node)))
    }

    fn is_older(&self, folder: &Folder, list: &str) -> bool {
        let compiled = self.engines.get(folder.name().as_str());
        compiled.is_some_and(|own| own.engine.reads(list) && !own.engine.reads("routes"))
    }
}

const ELSEWHERE: &str =
    "choose nodes that have the edge's component, or give this node that component";
