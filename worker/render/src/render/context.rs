//! Builds the values that templates see, documented in docs/templates.md: the model as plain
//! values, in a stable order. What all nodes share is built only once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rayon::prelude::*;
use tera::Context;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model::{Defined, Model, Node};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};

use super::acme_reachability::challenges;
use super::cache::Engines;
use super::inputs::Inputs;
use super::node_values::{cluster, node_value, nodes};
use super::route_values::RouteValues;
use super::shared_context::{certificates, definitions, revocations};
use super::values::{Named, object, text};
use super::vars::vars;
use super::zone_values::ZoneValues;
use crate::component::Folder;

type MakeList<'a> = fn(&Inputs<'a>) -> RouteValues<'a>;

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
    /// `routes` and `forwards` for the carriers that leave some forward to another.
    of_carriers: BTreeMap<&'a ComponentName, Scope>,
}

impl NodeScope<'_> {
    /// The same with a component's values, without its secrets.
    pub(super) fn with(&self, model: &Model, folder: &Folder) -> Scope {
        let mut scope = self.scope.clone();
        scope.extend(
            self.of_carriers
                .get(folder.name())
                .cloned()
                .unwrap_or_default(),
        );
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
    definitions: Arc<Named>,
    challenges: Arc<Named>,
    revocations: Arc<Named>,
    certificates: Arc<Named>,
    /// `certificates` without their PEM, for commands.
    public_certificates: Arc<Named>,
    /// `routes`, `sites` and `forwards`, as far as a component reads them.
    routes: Vec<(&'static str, RouteValues<'a>)>,
    zones: ZoneValues<'a>,
    /// The digest of every file in the snapshot.
    digests: BTreeMap<String, Digest>,
}

impl<'a> SharedContext<'a> {
    pub(super) fn new(inputs: Inputs<'a>, engines: &Engines<'_>) -> Self {
        let model = inputs.model;
        let lists: [(_, MakeList<'a>); 3] = [
            ("routes", RouteValues::routes),
            ("sites", RouteValues::sites),
            ("forwards", RouteValues::forwards),
        ];
        let is_read = |name| engines.values().any(|own| own.engine.reads(name));
        let routes = lists.into_iter().filter(|(name, _)| is_read(*name));
        let (routes, zones) = rayon::join(
            || routes.map(|(name, make)| (name, make(&inputs))).collect(),
            || ZoneValues::new(model),
        );
        Self {
            inputs,
            cluster: cluster(&inputs),
            definitions: definitions(model),
            challenges: challenges(model),
            revocations: revocations(inputs.snapshot),
            certificates: certificates(&inputs, true),
            public_certificates: certificates(&inputs, false),
            routes,
            zones,
            digests: digests(inputs.snapshot),
        }
    }

    /// The content digests of repository files. A path that is no file of the snapshot is left out.
    pub(super) fn digests_of(&self, files: BTreeSet<&str>) -> BTreeMap<String, Digest> {
        let digest = |file: &str| Some((file.to_owned(), self.digest_of(file)?));
        files.into_iter().filter_map(digest).collect_map()
    }

    /// A path that ends with `/` stands for all files below it.
    fn digest_of(&self, path: &str) -> Option<Digest> {
        if !path.ends_with('/') {
            return self.digests.get(path).copied();
        }
        let later = self.digests.range(path.to_owned()..);
        let below = later.take_while(|(file, _)| file.starts_with(path));
        let parts =
            below.flat_map(|(file, digest)| [file.as_bytes(), digest.as_bytes().as_slice()]);
        Some(Digest::of_parts(parts))
    }

    /// All nodes in the cluster's order.
    pub(super) fn scopes(&self) -> Vec<NodeScope<'a>> {
        let nodes: Vec<(&NodeName, &Defined<Node>)> = self.inputs.model.in_order().collect();
        let scopes = nodes.into_par_iter().map(|(name, node)| NodeScope {
            name,
            node,
            scope: self.of_node(name, node),
            of_carriers: self.of_carriers(name, node),
        });
        scopes.collect()
    }

    fn of_node(&self, name: &NodeName, node: &Defined<Node>) -> Scope {
        let model = self.inputs.model;
        let own = node_value(model, name, name, node);
        let mut scope = BTreeMap::from([
            ("cluster", Arc::clone(&self.cluster)),
            ("node", Named::new(own, vec![Arc::clone(&node.file)])),
            ("nodes", nodes(model, name)),
            ("zones", self.zones.on(name)),
            ("certificates", Arc::clone(&self.certificates)),
            ("challenges", Arc::clone(&self.challenges)),
            ("revocations", Arc::clone(&self.revocations)),
            ("definitions", Arc::clone(&self.definitions)),
        ]);
        scope.extend(
            self.routes
                .iter()
                .map(|(list, own)| (*list, own.on(name, None))),
        );
        scope
    }

    fn of_carriers(&self, name: &NodeName, node: &Node) -> BTreeMap<&'a ComponentName, Scope> {
        let folders = self.inputs.components.iter();
        folders
            .filter(|folder| !folder.definition.carries.is_empty())
            .filter(|folder| folder.is_on(self.inputs.model, name, node))
            .map(|folder| {
                let lists = self.routes.iter();
                let lists = lists
                    .filter(|(_, values)| values.differs_for(name, folder))
                    .map(|(list, values)| (*list, values.on(name, Some(folder))));
                (folder.name(), lists.collect_map())
            })
            .collect_map()
    }

    /// The same without secrets, for commands: process lists show these.
    pub(super) fn public(&self, scope: &Scope) -> Scope {
        let mut public = scope.clone();
        public.insert("certificates", Arc::clone(&self.public_certificates));
        public.remove("secrets");
        public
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
