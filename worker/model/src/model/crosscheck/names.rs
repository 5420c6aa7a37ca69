//! Checks that every node and role that is named somewhere exists.

use std::collections::BTreeSet;

use super::retired;
use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Findings, Location};
use crate::model::selector::Selector;
use crate::model::{Placement, Wave};
use crate::yaml::nearest;

/// The hint for a node that `order` lists and that has no file.
const GONE: &str = "remove it from `order` too. If the machine still serves, restore its file with `retired: true` and roll that first";

/// All placements of the definitions, each with its file.
fn placements<'a>(view: &View<'a>) -> Vec<(&'a str, Placement)> {
    let model = view.model;
    let sites = model
        .sites
        .values()
        .filter_map(|site| Some((&*site.file, site.placement()?)));
    let forwards = model
        .forwards
        .values()
        .map(|forward| (&*forward.file, forward.placement()));
    let zones = model.zones.values().flat_map(|zone| {
        [
            (&*zone.file, &zone.primary),
            (&*zone.file, &*zone.secondaries),
        ]
    });
    let zones = zones.map(|(file, own)| (file, own.clone()));
    sites.chain(forwards).chain(zones).collect()
}

/// The nodes that placements, waves and forwards name, each with its place.
fn named_nodes(view: &View<'_>) -> Vec<(String, Location)> {
    let model = view.model;
    let cluster = &model.cluster;
    let mut named: Vec<(&str, Location)> = Vec::new();
    let placements = placements(view);
    for (file, placement) in &placements {
        if let Placement::Nodes(nodes) = placement {
            named.extend(
                nodes
                    .iter()
                    .map(|node| (node.as_str(), node.location(file))),
            );
        }
    }
    for on in cluster.placements() {
        if let Selector::Nodes(nodes) = &on.value {
            named.extend(
                nodes
                    .iter()
                    .map(|node| (node.as_str(), cluster.place(node))),
            );
        }
    }
    for wave in &cluster.policy.serial {
        if let Wave::Nodes(nodes) = &wave.value {
            named.extend(
                nodes
                    .iter()
                    .map(|node| (node.as_str(), cluster.place(node))),
            );
        }
    }
    for forward in model.forwards.values() {
        named.extend(
            forward
                .to
                .node
                .iter()
                .map(|node| (node.as_str(), forward.place(node))),
        );
    }
    let owned = |(name, place): (&str, Location)| (name.to_owned(), place);
    named.into_iter().map(owned).collect()
}

/// Every node that is named has a file, and is not retired.
pub(super) fn nodes_exist(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let cluster = &model.cluster;
    let missing = |name: &str, place: Location| {
        let known = model.nodes.keys().map(|node| node.as_str());
        unknown(codes::UNKNOWN_NODE, "node", name, known).at(place)
    };
    for (name, place) in named_nodes(view) {
        match model.nodes.get(name.as_str()) {
            None => findings.push(missing(&name, place)),
            Some(node) if node.is_retired() => findings.push(retired::named(&name, place)),
            Some(_) => {}
        }
    }
    for node in &cluster.order {
        if !model.nodes.contains_key(&node.value) {
            let finding = missing(node.as_str(), cluster.place(node));
            // The file was probably deleted first: the hint says how to retire a node.
            let known = model.nodes.keys().map(|node| node.as_str());
            findings.push(match nearest(node.as_str(), known) {
                None => finding.hint(GONE),
                Some(_) => finding,
            });
        }
    }
}

/// Every role that is named is the role of some node.
pub(super) fn roles_exist(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let cluster = &model.cluster;
    let known: BTreeSet<&str> = model
        .nodes
        .values()
        .filter(|node| !node.is_retired())
        .flat_map(|node| node.roles.iter().map(|role| role.as_str()))
        .collect();
    let retired_with = |role: &str| -> Vec<&str> {
        let given = model.nodes.iter().filter(|(_, node)| node.is_given(role));
        given.map(|(name, _)| name.as_str()).collect()
    };
    let mut named = vec![(
        cluster.edge.role.as_str(),
        cluster.place(&cluster.edge.role),
    )];
    let placements = placements(view);
    for (file, placement) in &placements {
        if let Placement::Role(role) = placement {
            named.push((role.as_str(), role.location(file)));
        }
    }
    for (file, role) in model.listed_roles() {
        named.push((role.as_str(), role.location(file)));
    }
    for (role, count) in &cluster.policy.quorum {
        named.push((role.as_str(), cluster.place(count)));
    }
    for (role, place) in named {
        let retired = retired_with(role);
        if known.contains(role) {
            continue;
        }
        if retired.is_empty() {
            findings.push(
                unknown(
                    codes::UNKNOWN_ROLE,
                    "node with the role",
                    role,
                    known.iter().copied(),
                )
                .at(place),
            );
        } else {
            findings.push(retired::last_of_role(role, &retired, place));
        }
    }
}
