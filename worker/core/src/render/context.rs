//! Builds the values that templates see, documented in docs/templates.md: the model as plain
//! values, in a stable order. What all nodes share is built only once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rayon::prelude::*;
use tera::{Context, Value};

use super::inputs::Inputs;
use super::node_values::{cluster, node_value, nodes};
use super::shared_context::{certificates, definitions, site_value};
use super::values::{Named, object, text};
use super::vars::vars;
use super::zone_values::ZoneValues;
use crate::component::Folder;
use crate::ids::{Digest, NodeName};
use crate::model::{Defined, Model, Node, Site, address_of, published_address};
use crate::snapshot::{Snapshot, SnapshotEntry};

/// Top-level name → value.
pub(super) type Scope = BTreeMap<&'static str, Arc<Named>>;

pub(super) fn context_of(scope: &Scope) -> Context {
    let mut context = Context::new();
    for (name, value) in scope {
        context.insert_value(*name, value.value.clone());
    }
    context
}

/// A node with what its templates see, without the values of a component.
pub(super) struct NodeScope<'a> {
    pub(super) name: &'a NodeName,
    pub(super) node: &'a Defined<Node>,
    pub(super) scope: Scope,
}

impl NodeScope<'_> {
    /// The same with a component's values, without its secrets.
    pub(super) fn with(&self, model: &Model, folder: &Folder) -> Scope {
        let mut scope = self.scope.clone();
        let (vars, files) = vars(model, folder, self.node);
        scope.insert("vars", Named::new(vars, files));
        let component = object([("name", text(folder.name()))]);
        scope.insert("component", Named::new(component.into(), Vec::new()));
        scope
    }
}

/// What is the same on every node.
pub(super) struct SharedContext<'a> {
    pub(super) inputs: Inputs<'a>,
    cluster: Arc<Named>,
    nodes: Arc<Named>,
    definitions: Arc<Named>,
    certificates: Arc<Named>,
    /// `certificates` without their PEM, for commands.
    public_certificates: Arc<Named>,
    sites: Vec<SharedSite<'a>>,
    zones: ZoneValues<'a>,
    /// The digest of every file in the snapshot.
    digests: BTreeMap<String, Digest>,
}

struct SharedSite<'a> {
    site: &'a Defined<Site>,
    on: Vec<&'a NodeName>,
    /// Without `here` and `servers`.
    value: tera::Map,
}

impl<'a> SharedContext<'a> {
    pub(super) fn new(inputs: Inputs<'a>) -> Self {
        let model = inputs.model;
        let sites = model.sites.iter().map(|(name, site)| SharedSite {
            site,
            on: model.nodes_of(&site.on),
            value: site_value(&inputs, name.as_str(), site),
        });
        Self {
            inputs,
            cluster: cluster(model),
            nodes: nodes(model),
            definitions: definitions(model),
            certificates: certificates(&inputs, true),
            public_certificates: certificates(&inputs, false),
            sites: sites.collect(),
            zones: ZoneValues::new(model),
            digests: digests(inputs.snapshot),
        }
    }

    /// The content digests of repository files. A path that is no file of the snapshot is left out.
    pub(super) fn digests_of(&self, files: BTreeSet<&str>) -> BTreeMap<String, Digest> {
        let digest = |file: &str| Some((file.to_owned(), *self.digests.get(file)?));
        files.into_iter().filter_map(digest).collect()
    }

    /// All nodes in the cluster's order.
    pub(super) fn scopes(&self) -> Vec<NodeScope<'a>> {
        let nodes: Vec<(&NodeName, &Defined<Node>)> = self.inputs.model.in_order().collect();
        let scopes = nodes.into_par_iter().map(|(name, node)| NodeScope {
            name,
            node,
            scope: self.of_node(name, node),
        });
        scopes.collect()
    }

    fn of_node(&self, name: &NodeName, node: &Defined<Node>) -> Scope {
        let own = node_value(name, node);
        BTreeMap::from([
            ("cluster", Arc::clone(&self.cluster)),
            ("node", Named::new(own, vec![Arc::clone(&node.file)])),
            ("nodes", Arc::clone(&self.nodes)),
            ("sites", self.sites_on(name)),
            ("zones", self.zones.on(name)),
            ("forwards", self.forwards_on(name)),
            ("certificates", Arc::clone(&self.certificates)),
            ("definitions", Arc::clone(&self.definitions)),
        ])
    }

    /// The same without secrets, for commands: process lists show these.
    pub(super) fn public(&self, scope: &Scope) -> Scope {
        let mut public = scope.clone();
        public.insert("certificates", Arc::clone(&self.public_certificates));
        public.remove("secrets");
        public
    }

    fn sites_on(&self, node: &NodeName) -> Arc<Named> {
        let mut values = Vec::with_capacity(self.sites.len());
        let mut files = Vec::with_capacity(self.sites.len());
        for shared in &self.sites {
            let mut value = shared.value.clone();
            let here = shared.on.contains(&node);
            value.insert("here".into(), Value::from(here));
            value.insert("servers".into(), self.servers(shared, node));
            values.push(Value::from(value));
            files.push(Arc::from([Arc::clone(&shared.site.file)]));
        }
        Named::list(values, files)
    }

    /// The instances, this node's first, then in the cluster's order.
    fn servers(&self, shared: &SharedSite<'_>, node: &NodeName) -> Value {
        let local = shared.on.iter().filter(|name| **name == node);
        let others = shared.on.iter().filter(|name| **name != node);
        let port = Value::from(shared.site.port.get());
        let servers = local.chain(others).map(|name| {
            let mut server = object([
                ("node", text(name)),
                ("port", port.clone()),
                ("local", Value::from(*name == node)),
            ]);
            if let Some(address) = published_address(self.inputs.model, name) {
                server.insert("address".into(), text(address));
            }
            Value::from(server)
        });
        Value::from(servers.collect::<Vec<Value>>())
    }

    fn forwards_on(&self, node: &NodeName) -> Arc<Named> {
        let model = self.inputs.model;
        let mut values = Vec::new();
        let mut files = Vec::new();
        for (name, forward) in &model.forwards {
            let to = &forward.to;
            let mut value = object([
                ("name", text(name)),
                ("listen", Value::from(forward.listen.get())),
                (
                    "here",
                    Value::from(model.nodes_of(&forward.on).contains(&node)),
                ),
                ("target_port", Value::from(to.port.get())),
            ]);
            let own = to.node.as_ref().and_then(|at| model.nodes.get(&at.value));
            let address = match (&to.address, own, &to.network) {
                (Some(address), _, _) => Some(address.value),
                (None, Some(node), Some(network)) => address_of(node, network),
                _ => None,
            };
            if let Some(address) = address {
                value.insert("target_address".into(), text(address));
            }
            values.push(Value::from(value));
            files.push(Arc::from([Arc::clone(&forward.file)]));
        }
        Named::list(values, files)
    }
}

fn digests(snapshot: &Snapshot) -> BTreeMap<String, Digest> {
    let entries: Vec<(&String, &SnapshotEntry)> = snapshot.entries.iter().collect();
    let digest = |(path, entry): (&String, &SnapshotEntry)| match entry {
        SnapshotEntry::File(bytes) => Some((path.clone(), Digest::of(bytes))),
        _ => None,
    };
    entries.into_par_iter().filter_map(digest).collect()
}
