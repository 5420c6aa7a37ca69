//! Where a cluster's data and backups are, according to its definitions.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::ids::NodeName;
use windlass_model::model::stack::{Mount, Storage};
use windlass_model::model::{Model, is_system_path};
use windlass_model::snapshot::Snapshot;
use windlass_render::component::{self, Components, Folder};

pub const BACKUPS: &str = "backups";
/// The component, and its role.
pub const STORE: &str = "backup-store";
pub const OFFSITE: &str = "backup-offsite";

pub struct OwnedData {
    /// A database cluster, `stack/NAME` or `folder/NODE_NAME`.
    pub name: String,
    /// Of a stack: the volume, or the path on the node.
    pub volume: Option<String>,
    /// Each of these has all of the data.
    pub nodes: Vec<NodeName>,
}

pub struct BackupLayout {
    pub data: Vec<OwnedData>,
    /// The nodes that have the component `backups`.
    pub sources: Vec<NodeName>,
    pub stores: Vec<NodeName>,
    /// The restic repository.
    pub offsite: Option<String>,
}

impl BackupLayout {
    pub fn of(model: &Model, snapshot: &Snapshot) -> Self {
        Self::with_components(model, &component::load(snapshot).0)
    }

    pub(super) fn with_components(model: &Model, components: &Components) -> Self {
        let nodes_of = |name: &str| {
            let folder = components.get(name);
            folder.map(|it| it.nodes(model)).unwrap_or_default()
        };
        let mut data = Vec::from(["galera", "postgresql"].map(|name| OwnedData {
            name: name.to_owned(),
            volume: None,
            nodes: nodes_of(name),
        }));
        data.extend(volumes(model, &nodes_of("gluster")));
        for node in model.nodes.keys() {
            let folders = variable(model, components.get(BACKUPS), node, "folders");
            let folders = folders.and_then(Value::as_object).into_iter().flatten();
            data.extend(folders.map(|(name, _)| OwnedData {
                name: format!("folder/{node}_{name}"),
                volume: None,
                nodes: vec![node.clone()],
            }));
        }
        data.retain(|it| !it.nodes.is_empty());
        let offsite = nodes_of(OFFSITE).iter().find_map(|node| {
            let repository = variable(model, components.get(OFFSITE), node, "repository")?;
            Some(repository.as_str().filter(|it| !it.is_empty())?.to_owned())
        });
        Self {
            data,
            sources: nodes_of(BACKUPS),
            stores: nodes_of(STORE),
            offsite,
        }
    }
}

/// The names of a new cluster's data that was defined manually, and so has brought no backups.
pub(super) fn awaiting_backups(model: &Model, components: &Components) -> BTreeSet<String> {
    if !model.cluster.awaits_backups() {
        return BTreeSet::new();
    }
    let layout = BackupLayout::with_components(model, components);
    let data = layout.data.into_iter().filter(|_| layout.stores.is_empty());
    data.map(|it| it.name).collect()
}

/// A component's variable on a node. The cluster's value counts only if the node has the component.
fn variable<'a>(
    model: &'a Model,
    component: Option<&'a Folder>,
    node: &NodeName,
    key: &str,
) -> Option<&'a Value> {
    let component = component?;
    let own = model.nodes.get(node)?.vars.get(component.name().as_str());
    let overridden = model.cluster.components.get(component.name());
    let inherited = overridden
        .and_then(|it| it.vars.get(key))
        .or_else(|| component.definition.vars.get(key))
        .filter(|_| component.nodes(model).contains(node));
    own.and_then(|vars| vars.get(key)).or(inherited)
}

/// One entry for each mount that backups would copy or dump. `sharing` nodes have the shared volumes.
fn volumes(model: &Model, sharing: &[NodeName]) -> Vec<OwnedData> {
    let mut found = Vec::new();
    for stack in model.stacks() {
        for service in stack.services.values() {
            for mount in service.mounts.iter().filter(|it| is_data(it)) {
                if mount.is_shared() || service.only_node().is_some() {
                    found.push(OwnedData {
                        name: format!("stack/{}", stack.name),
                        volume: Some(mount.source().to_owned()),
                        nodes: if mount.is_shared() && !sharing.is_empty() {
                            sharing.to_vec()
                        } else {
                            service.nodes.clone()
                        },
                    });
                }
            }
        }
    }
    found
}

fn is_data(mount: &Mount) -> bool {
    let has_driver = matches!(
        mount.storage,
        Storage::Volume {
            driver: Some(_),
            ..
        }
    );
    let is_local = !has_driver && mount.option("type").is_none_or(|kind| kind == "none");
    mount.keeps_writes() && is_local && !is_system_path(mount.source())
}
