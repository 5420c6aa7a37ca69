//! Reduces a model to what the plan needs, and lists what it defines, so that the plan can measure
//! what a roll removes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};
use windlass_model::model::names::Label;
use windlass_model::model::traffic::TrafficPolicy;
use windlass_model::model::{Model, Node, Policy};
use windlass_render::component::{Components, Folder};

use super::held_addresses::{ExpectedAddress, expected};
use super::instance_checks::InstanceChecks;

/// The cluster as the plan sees it.
#[derive(Debug, Clone)]
pub struct Outline {
    pub cluster: ClusterName,
    /// The cluster's old name.
    pub renamed_from: Option<ClusterName>,
    /// Every node, in the order of cluster.yaml.
    pub order: Vec<NodeName>,
    pub roles: BTreeMap<NodeName, BTreeSet<String>>,
    /// Retired nodes: their turns come after all others.
    pub retired: BTreeSet<NodeName>,
    /// Node → the nodes through which the worker reaches it, unless it does so directly.
    pub jumps: BTreeMap<NodeName, Vec<NodeName>>,
    pub addresses: BTreeMap<NodeName, Vec<ExpectedAddress>>,
    pub policy: Policy,
    pub inventory: Inventory,
    pub instances: InstanceChecks,
    /// The sites whose traffic policy differs from the default.
    pub traffic: BTreeMap<Label, TrafficPolicy>,
    /// Each component's `after`.
    pub comes_after: BTreeMap<ComponentName, Vec<ComponentName>>,
    /// The components that offer a mesh or a tunnel.
    pub tunnels: Vec<ComponentName>,
}

/// What a commit defines, by name, so that the share that a roll removes can be measured. A renamed
/// thing counts as removed, because those who use the old name lose it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Zone, owner and type; the hosts of sites whose records follow from them.
    pub dns_records: BTreeSet<String>,
    /// A site on a node.
    pub backends: BTreeSet<(Label, NodeName)>,
    /// Nodes of this commit that have no file in the new one, and still serve.
    pub left: BTreeSet<NodeName>,
    /// Nodes whose addresses are in the DNS records of sites.
    pub published: BTreeSet<NodeName>,
    /// The sites on each port of a node, with the lines that name it.
    pub applications: BTreeMap<(NodeName, u16), BTreeMap<String, Location>>,
}

impl Outline {
    /// Without `components`, nothing is known that only their definitions say.
    pub fn new(model: &Model, components: Option<&Components>) -> Self {
        let roles = model.nodes.iter().map(|(name, node)| {
            let roles = node.roles.iter().map(|role| role.as_str().to_owned());
            (
                name.clone(),
                roles.filter(|role| node.has_role(role)).collect(),
            )
        });
        let retired = model.nodes.iter().filter(|(_, node)| node.is_retired());
        let nodes = || model.nodes.iter();
        let jumps = nodes().filter(|(_, node)| !node.ssh.jump.is_empty());
        let jumps = jumps.map(|(name, node)| {
            let through = node.jumps().map(|jump| jump.value.clone());
            (name.clone(), Vec::from_iter(through))
        });
        let addresses = nodes().map(|(name, node)| (name.clone(), expected(model, node)));
        let traffic = (model.sites.iter())
            .filter(|(_, site)| site.traffic != TrafficPolicy::default())
            .map(|(name, site)| (name.clone(), site.traffic.clone()));
        let folders = || components.into_iter().flat_map(Components::iter);
        let comes_after = folders().map(|folder| {
            let earlier = folder.definition.after.iter();
            let earlier = Vec::from_iter(earlier.map(|name| name.value.clone()));
            (folder.name().clone(), earlier)
        });
        let tunnels = folders().filter(|folder| offers_tunnel(folder));
        Self {
            cluster: model.cluster.name.clone(),
            renamed_from: model
                .cluster
                .renamed_from
                .as_ref()
                .map(|at| at.value.clone()),
            order: model.in_order().map(|(name, _)| name.clone()).collect(),
            roles: roles.collect_map(),
            retired: retired.map(|(name, _)| name.clone()).collect(),
            jumps: jumps.collect_map(),
            addresses: addresses.collect_map(),
            policy: model.cluster.policy.clone(),
            inventory: Inventory::from_model(model),
            instances: InstanceChecks::new(model, components),
            traffic: traffic.collect_map(),
            comes_after: comes_after.collect_map(),
            tunnels: tunnels.map(|folder| folder.name().clone()).collect(),
        }
    }
}

fn offers_tunnel(folder: &Folder) -> bool {
    let mut lists = folder.definition.offers.lists.keys();
    lists.any(|list| matches!(list.as_str(), "meshes" | "tunnels"))
}

impl Inventory {
    /// What `old` defines, compared with the next commit without asking a node: a machine still
    /// serves if it was not retired and no file has its address or its host key.
    pub fn before(old: &Model, new: &Model) -> Self {
        let addresses = |node: &Node| -> BTreeSet<IpAddr> {
            node.addresses.values().map(|own| own.value).collect()
        };
        let stays = |node: &Node| {
            let own = addresses(node);
            new.nodes
                .values()
                .any(|new| !own.is_disjoint(&addresses(new)))
        };
        let renamed = old.renamed_in(new);
        let gone = old
            .nodes
            .iter()
            .filter(|(name, _)| !new.nodes.contains_key(*name) && !renamed.contains_key(*name));
        let left = gone.filter(|(_, node)| !node.is_retired() && !stays(node));
        Self {
            left: left.map(|(name, _)| name.clone()).collect(),
            ..Self::from_model(old)
        }
    }

    pub fn from_model(model: &Model) -> Self {
        let edge = &model.cluster.edge.role;
        let nodes = model.nodes.iter();
        let published =
            nodes.filter(|(_, node)| node.has_role(edge.as_str()) && !node.is_leaving());
        let mut inventory = Self {
            published: published.map(|(name, _)| name.clone()).collect(),
            ..Self::default()
        };
        for (zone, definition) in &model.zones {
            let records = definition.records.iter();
            let names = records.map(|r| format!("{} {:?} in {zone}", r.name.value, r.kind.value));
            inventory.dns_records.extend(names);
        }
        for (name, site) in &model.sites {
            if site.dns.manage {
                let hosts = site.held().map(|host| host.value.to_string());
                inventory.dns_records.extend(hosts);
            }
            let nodes = model.instances(site);
            if let Some(port) = &site.port {
                for node in &nodes {
                    let sites = inventory.applications.entry(((*node).clone(), port.get()));
                    sites
                        .or_default()
                        .insert(name.to_string(), site.place(port));
                }
            }
            let backends = nodes.into_iter().map(|node| (name.clone(), node.clone()));
            inventory.backends.extend(backends);
        }
        inventory
    }
}
