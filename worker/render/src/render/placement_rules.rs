//! Finds where `internal` and `components.NAME.on` of cluster.yaml do not fit the components.

use windlass_model::codes::{components, definitions};
use windlass_model::finding::Finding;

use super::inputs::Inputs;
use super::unread::how_to_update;
use crate::component::Folder;
use crate::component::format::Carried;

/// Components that know only the first internal network, on nodes that are in another.
pub(super) fn unread_internals(inputs: &Inputs<'_>) -> Vec<Finding> {
    let model = inputs.model;
    let later = model.cluster.internals().get(1..).unwrap_or_default();
    let finding = |folder: &Folder| {
        let network = later.iter().find(|network| {
            let mut members = folder.members(model);
            members.any(|(_, node)| node.addresses.contains_key(&network.value))
        })?;
        if !folder.mentions("cluster.internal") || folder.mentions("cluster.internals") {
            return None;
        }
        let name = folder.name().as_str();
        let message = format!(
            "the component `{name}` knows only the first internal network, not `{network}`"
        );
        let hint = format!(
            "let it read the list `cluster.internals`. For one of the starter's: {}",
            how_to_update(name)
        );
        let finding = Finding::warning(components::UNREAD, message);
        Some(finding.at(model.cluster.place(network)).hint(hint))
    };
    inputs.components.iter().filter_map(finding).collect()
}

/// An override replaces the component's own `on`. One that names only the shim takes the proxy
/// from the nodes to which DNS still sends visitors, and its gates with it.
pub(super) fn bare_edges(inputs: &Inputs<'_>) -> Vec<Finding> {
    let model = inputs.model;
    let proxies = || {
        let all = inputs.components.iter();
        all.filter(|folder| folder.definition.carries.contains(&Carried::Http))
    };
    let finding = |folder: &Folder| {
        let on = model.cluster.placement(folder.name().as_str())?;
        let (node, _) = model.in_order().find(|(name, node)| {
            node.has_role(model.cluster.edge.role.as_str())
                && folder.definition.on.covers(name, node)
                && !proxies().any(|proxy| proxy.is_on(model, name, node))
        })?;
        let (name, role) = (folder.name(), &model.cluster.edge.role);
        let message = format!("this takes `{name}` from {node}, where sites are still published");
        let hint = format!(
            "`on` replaces the component's own: name the edge too, as in `roles: [{role}, shim]`"
        );
        let finding = Finding::error(definitions::EDGE_WITHOUT_PROXY, message);
        Some(finding.at(model.cluster.place(on)).hint(hint))
    };
    proxies().filter_map(finding).collect()
}
