//! Warns of roles that nothing uses. A misspelt role takes a node out of a service as silently as
//! a removed one.

use std::collections::BTreeSet;

use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::model::Placement;
use windlass_model::model::names::Label;
use windlass_model::yaml::nearest;

use super::inputs::Inputs;
use crate::component::offers::AudienceEntry;

pub(super) fn unused_roles(inputs: &Inputs<'_>) -> Vec<Finding> {
    let used = selected_roles(inputs);
    let mut findings = Vec::new();
    let mut seen = BTreeSet::new();
    for node in inputs
        .model
        .nodes
        .values()
        .filter(|node| !node.is_retired())
    {
        for role in &node.roles {
            let name = role.as_str();
            if used.contains(name) || !seen.insert(name) || is_mentioned(inputs, name) {
                continue;
            }
            let hint = match nearest(name, used.iter().map(String::as_str)) {
                Some(near) => format!("did you mean `{near}`?"),
                None => "remove it, or add the component that it is meant for".to_owned(),
            };
            let message = format!("no component or definition uses the role `{name}`");
            let finding = Finding::warning(codes::UNUSED_ROLE, message);
            findings.push(finding.at(node.place(role)).hint(hint));
        }
    }
    findings
}

fn selected_roles(inputs: &Inputs<'_>) -> BTreeSet<String> {
    let model = inputs.model;
    let zones = model.zones.values();
    let placements = zones
        .flat_map(|zone| {
            [
                Some(zone.primary.clone()),
                zone.secondaries.placement.clone(),
            ]
        })
        .chain(model.sites.values().map(|site| site.placement()))
        .chain(
            model
                .forwards
                .values()
                .map(|forward| Some(forward.placement())),
        );
    let mut roles: Vec<Label> = vec![model.cluster.edge.role.value.clone()];
    for placement in placements {
        if let Some(Placement::Role(role)) = placement {
            roles.push(role.value);
        }
    }
    for folder in inputs.components.iter() {
        let ports = folder.definition.offers.ports.iter();
        let audiences = ports.filter_map(|port| port.to.as_ref().and_then(AudienceEntry::selector));
        for selector in audiences.chain([folder.selector(model).clone()]) {
            roles.extend(selector.roles().iter().map(|role| role.value.clone()));
        }
    }
    roles.extend(model.listed_roles().map(|(_, role)| role.value.clone()));
    let quorum = model.cluster.policy.quorum.keys().map(ToString::to_string);
    roles
        .iter()
        .map(ToString::to_string)
        .chain(quorum)
        .collect()
}

/// Templates, variables and the owner's own kinds can name a role where only its text shows.
fn is_mentioned(inputs: &Inputs<'_>, role: &str) -> bool {
    let model = inputs.model;
    let quoted = [format!("\"{role}\""), format!("'{role}'")];
    let defaults = inputs.components.iter().map(|it| &it.definition.vars);
    let of_cluster = model.cluster.components.values().map(|entry| &entry.vars);
    let of_nodes = model.nodes.values().map(|node| &node.vars);
    let definitions = model.definitions.values().flat_map(|kind| kind.values());
    let mut values = defaults
        .chain(of_cluster)
        .flat_map(|vars| vars.values())
        .chain(of_nodes.flat_map(|vars| vars.values()))
        .chain(definitions.map(|definition| &**definition));
    let mut folders = inputs.components.iter();
    folders.any(|folder| quoted.iter().any(|text| folder.mentions(text)))
        || values.any(|value| value.to_string().contains(&quoted[0]))
}
