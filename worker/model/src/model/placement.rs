//! Finds the nodes that a placement names, and puts nodes into the cluster's order.

use std::collections::BTreeMap;

use super::definitions::{Node, Placement, Site};
use super::names::Label;
use super::{Defined, Model};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::yaml::At;

impl Model {
    /// The nodes of a placement in the cluster's order, each once.
    pub fn nodes_of(&self, placement: &Placement) -> Vec<&NodeName> {
        let mut nodes: Vec<_> = match placement {
            Placement::Role(role) => self
                .nodes
                .iter()
                .filter(|(_, node)| node.has_role(role.as_str()))
                .collect(),
            Placement::Nodes(names) => names
                .iter()
                .filter_map(|name| self.nodes.get_key_value(&name.value))
                .filter(|(_, node)| !node.is_retired())
                .collect(),
        };
        self.sort(&mut nodes);
        nodes.dedup_by_key(|(name, _)| *name);
        nodes.into_iter().map(|(name, _)| name).collect()
    }

    /// The nodes on which a site's application runs.
    pub fn instances(&self, site: &Site) -> Vec<&NodeName> {
        site.placement()
            .map(|own| self.nodes_of(&own))
            .unwrap_or_default()
    }

    /// The retired nodes that a placement would contain if they were not retired.
    pub(crate) fn retired_of<'a>(&'a self, placement: &'a Placement) -> Vec<&'a NodeName> {
        let retired = self.nodes.iter().filter(|(_, node)| node.is_retired());
        retired
            .filter(|(name, node)| match placement {
                Placement::Role(role) => node.is_given(role.as_str()),
                Placement::Nodes(names) => names.iter().any(|at| at.value == **name),
            })
            .map(|(name, _)| name)
            .collect()
    }

    /// All nodes in the cluster's order. Those that it omits follow by name, and the retired ones
    /// come last.
    pub fn in_order(&self) -> impl Iterator<Item = (&NodeName, &Defined<Node>)> {
        let mut nodes = Vec::from_iter(&self.nodes);
        self.sort(&mut nodes);
        nodes.into_iter()
    }

    fn sort(&self, nodes: &mut [(&NodeName, &Defined<Node>)]) {
        nodes.sort_by_cached_key(|&(name, node)| {
            let place = self.cluster.order.iter().position(|at| at.value == *name);
            (node.is_retired(), place.unwrap_or(usize::MAX), name)
        });
    }

    /// The roles in all `roles` and in `components.NAME.on`, each with its file.
    pub fn listed_roles(&self) -> impl Iterator<Item = (&str, &At<Label>)> {
        fn of<'a, T>(
            definition: &'a Defined<T>,
            roles: Option<&'a [At<Label>]>,
        ) -> impl Iterator<Item = (&'a str, &'a At<Label>)> {
            let roles = roles.into_iter().flatten();
            roles.map(|role| (&*definition.file, role))
        }
        let overrides = self.cluster.placements();
        let zones = self.zones.values();
        overrides
            .flat_map(|on| of(&self.cluster, Some(on.roles())))
            .chain(self.sites.values().flat_map(|it| of(it, it.roles())))
            .chain(self.forwards.values().flat_map(|it| of(it, it.roles())))
            .chain(zones.flat_map(|it| of(it, it.secondaries.roles.as_deref())))
    }
}

impl Node {
    /// A retired node has no roles.
    pub fn has_role(&self, role: &str) -> bool {
        !self.is_retired() && self.is_given(role)
    }

    /// Whether the file gives it the role, retired or not.
    pub(crate) fn is_given(&self, role: &str) -> bool {
        self.roles.iter().any(|own| own.as_str() == role)
    }
}

/// Finds the nodes that the `roles` of sites, forwards and secondaries stand for.
pub(super) fn resolve_roles(model: &mut Model, findings: &mut Findings) {
    for site in model.sites.values_mut() {
        if let Some(nodes) = chosen_by_roles(site, site.roles(), &model.nodes, findings) {
            site.make_mut().chosen = nodes;
        }
    }
    for forward in model.forwards.values_mut() {
        if let Some(nodes) = chosen_by_roles(forward, forward.roles(), &model.nodes, findings) {
            forward.make_mut().chosen = nodes;
        }
    }
    for zone in model.zones.values_mut() {
        let roles = zone.secondaries.roles.as_deref();
        if let Some(nodes) = chosen_by_roles(zone, roles, &model.nodes, findings) {
            zone.make_mut().secondaries.placement = Some(Placement::Nodes(nodes));
        }
    }
}

/// Each node has the place of the role that chose it.
fn chosen_by_roles<T>(
    definition: &Defined<T>,
    roles: Option<&[At<Label>]>,
    nodes: &BTreeMap<NodeName, Defined<Node>>,
    findings: &mut Findings,
) -> Option<Vec<At<NodeName>>> {
    let roles = roles?;
    if roles.is_empty() {
        let finding = Finding::error(codes::EMPTY_LIST, "`roles` is empty");
        let finding = finding.at(definition.whole());
        findings.push(finding.hint("name at least one role"));
    }
    let chosen = nodes.iter().filter_map(|(name, node)| {
        let role = roles.iter().find(|role| node.has_role(role.as_str()))?;
        Some(role.with(name.clone()))
    });
    Some(chosen.collect())
}
