//! Where a cluster's data and backups are, according to its definitions.

use serde_json::Value;
use windlass_model::ids::NodeName;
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
    for (name, stack) in model.definitions.get("stacks").into_iter().flatten() {
        for (_, service) in stack["services"].as_object().into_iter().flatten() {
            let nodes: Vec<NodeName> =
                serde_json::from_value(service["nodes"].clone()).unwrap_or_default();
            let mounts = service["mounts"].as_array().into_iter().flatten();
            for mount in mounts.filter(|it| is_data(it)) {
                let is_shared = mount["type"] == "shared";
                if is_shared || nodes.len() == 1 {
                    found.push(OwnedData {
                        name: format!("stack/{name}"),
                        volume: mount["source"].as_str().map(str::to_owned),
                        nodes: if is_shared && !sharing.is_empty() {
                            sharing.to_vec()
                        } else {
                            nodes.clone()
                        },
                    });
                }
            }
        }
    }
    found
}

fn is_data(mount: &Value) -> bool {
    let source = mount["source"].as_str().unwrap_or_default();
    let file_system = mount["options"]["type"].as_str();
    let is_local = mount["driver"].is_null() && file_system.is_none_or(|kind| kind == "none");
    !source.is_empty() && mount["read_only"] != true && is_local && !is_system_path(source)
}
