//! The commit that is rolled, as far as it explains differences.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::names::HostPattern;
use windlass_model::model::ports::Protocol;
use windlass_model::model::{Defined, Model, Site};
use windlass_model::release::Bundle;
use windlass_render::component::Components;
use windlass_render::render;

use crate::plan::{FileChange, Plan};

pub(super) struct Commit<'a> {
    /// With variables in their normal form.
    pub(super) model: &'a Model,
    pub(super) written: &'a Model,
    pub(super) components: &'a Components,
    pub(super) bundle: &'a Bundle,
    pub(super) plan: &'a Plan,
}

impl<'a> Commit<'a> {
    /// `None` also where the node lacks the component.
    pub(super) fn var(&self, name: &NodeName, component: &str, key: &str) -> Option<&'a Value> {
        let (folder, node) = (self.components.get(component)?, self.model.nodes.get(name)?);
        render::var(self.model, folder, node, key).filter(|_| folder.is_on(self.model, name, node))
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = &'a FileChange> {
        self.plan.turns.values().flat_map(|turn| &turn.changes)
    }

    pub(super) fn edited_files(&self) -> BTreeSet<&'a str> {
        let reasons = self.changes().flat_map(|change| &change.because);
        reasons.map(|(file, _)| file.as_str()).collect()
    }

    pub(super) fn is_secure(&self, site: &Defined<Site>, host: &HostPattern) -> bool {
        self.model.holder(site, host).tls.is_some() && !self.bundle.pending.contains(host.as_str())
    }

    pub(super) fn is_proxy(&self, component: &ComponentName) -> bool {
        let folder = self.components.get(component.as_str());
        folder.is_some_and(|folder| !folder.definition.carries.is_empty())
    }

    /// The nodes whose turns change a mesh or a tunnel. With a new key or port, a link is down until
    /// both of its ends have changed.
    pub(super) fn tunnel_turns(&self) -> Vec<NodeName> {
        let is_tunnel = |name: &ComponentName| {
            let lists = self.components.get(name.as_str());
            let mut lists = lists
                .iter()
                .flat_map(|it| it.definition.offers.lists.keys());
            // Older and own components may offer no more than their port.
            lists.any(|list| matches!(list.as_str(), "meshes" | "tunnels"))
                || self.bundle.ports.iter().any(|port| {
                    let is_udp = port.protocol == Protocol::Udp && port.first != 53;
                    is_udp && port.listens && port.component == *name
                })
        };
        let mut tunnels = BTreeSet::from_iter(self.changes().map(|change| &change.component));
        tunnels.retain(|name| is_tunnel(name));
        let turns = self.plan.turns.values();
        turns
            .filter(|turn| {
                turn.changes
                    .iter()
                    .any(|it| tunnels.contains(&it.component))
            })
            .map(|turn| turn.node.clone())
            .collect()
    }
}
