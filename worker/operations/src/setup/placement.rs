//! Gives a cluster the components and roles for applications, and keeps services with their data.

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::codes::definitions::STACK_PLACEMENT;
use windlass_model::finding::Severity;
use windlass_model::ids::NodeName;
use windlass_model::model::{self, Model};
use windlass_report::report::message::Text;

use crate::app::compose::file::prefer;
use crate::app::image::is_backend;
use crate::{BuiltInFiles, pins};
use crate::checkout::Checkout;
use crate::setup::addresses::is_global;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;
use crate::setup::yaml_edit::scalar;

const CLUSTER: &str = "cluster.yaml";
const MESH: &str = "mesh";

/// A stack's normal form, or null.
pub(crate) fn stack<'m>(model: &'m Model, name: &str) -> &'m Value {
    let mut stacks = model.definitions.get("stacks").into_iter().flatten();
    stacks
        .find(|(other, _)| other.as_str() == name)
        .map_or(&Value::Null, |(_, stack)| stack)
}

/// The entries of a map in a normal form.
pub(crate) fn entries(map: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let all = map.as_object().into_iter().flatten();
    all.map(|(key, value)| (key.as_str(), value))
}

/// Each service's Compose file, name and normal form.
pub(crate) fn services(model: &Model) -> impl Iterator<Item = (&str, &str, &Value)> {
    let stacks = model.definitions.get("stacks").into_iter().flatten();
    stacks.flat_map(|(_, stack)| {
        let services = stack["services"].as_object().into_iter().flatten();
        services.map(move |(name, service)| (&*stack.file, name.as_str(), service))
    })
}

pub(crate) fn add_components(
    session: &Checkout,
    files: &BuiltInFiles,
    change: &mut RepoChange,
    names: Vec<String>,
) -> Result<Vec<Text>> {
    let added = pins::add::add(session, files, change, names)?;
    let mut notes = Vec::new();
    if !added.names.is_empty() {
        let names = Text::list(&added.names, usize::MAX);
        notes.push(Text::from("New components: ").join(names).ended());
    }
    if added.has_outdated {
        notes.push(Text::told(
            "Some components are outdated: run `windlass component update` before you roll.",
        ));
    }
    Ok(notes)
}

/// Unless a node has the role. Two members would fail twice as often as one, so one node gets it
/// unless three can.
pub(crate) fn give_role(
    change: &mut RepoChange,
    model: &Model,
    role: &str,
    chosen: Option<&NodeName>,
) -> Result<Option<Text>> {
    let is_placed = yaml_edit::get(&change.text(CLUSTER)?, &["components", role, "on"]).is_some();
    if is_placed || model.nodes.values().any(|node| node.has_role(role)) {
        return Ok(None);
    }
    let mut nodes: Vec<_> = model
        .in_order()
        .filter(|(_, node)| !node.is_leaving())
        .collect();
    prefer(&mut nodes, |(_, node)| node.has_role("swarm"));
    prefer(&mut nodes, |(_, node)| !node.has_role("backup-store"));
    prefer(&mut nodes, |(_, node)| {
        node.has_role(model.cluster.edge.role.as_str())
    });
    nodes.retain(|(name, _)| Some(*name) != chosen);
    nodes.splice(..0, chosen.and_then(|name| model.nodes.get_key_value(name)));
    let network = choose_network(change, model, role)?.unwrap_or_default();
    prefer(&mut nodes, |(_, node)| {
        node.addresses.contains_key(network.as_str())
    });
    nodes.truncate(if nodes.len() >= 3 && !network.is_empty() {
        3
    } else {
        1
    });
    for (_, node) in &nodes {
        change.edit(&node.file, |text| yaml_edit::append(text, &["roles"], role))?;
    }
    let names = Text::list(nodes.iter().map(|(name, _)| name.as_str()), usize::MAX);
    Ok(Some(
        Text::fill("The role {} is new on ", [role])
            .join(names)
            .ended(),
    ))
}

/// The network for a role's members.
pub(crate) fn private_network(
    change: &RepoChange,
    model: &Model,
    role: &str,
) -> Result<Option<String>> {
    let set = yaml_edit::get(
        &change.text(CLUSTER)?,
        &["components", role, "vars", "network"],
    );
    let is_private = |name: &&str| {
        let mut addresses = model
            .nodes
            .values()
            .filter_map(|node| node.addresses.get(*name));
        *name != model.cluster.edge.network.as_str()
            && addresses.all(|address| !is_global(&address.value))
    };
    let internal = model.cluster.internal.as_ref().map(|name| name.as_str());
    let mesh = model.cluster.networks.contains_key(MESH).then_some(MESH);
    let named = set.as_ref().and_then(Value::as_str).or(mesh);
    Ok(named
        .or_else(|| internal.filter(is_private))
        .map(str::to_owned))
}

/// The role's components expect `mesh`, and are told of another name.
pub(crate) fn choose_network(
    change: &mut RepoChange,
    model: &Model,
    role: &str,
) -> Result<Option<String>> {
    let Some(network) = private_network(change, model, role)? else {
        ensure!(
            role != "galera",
            "MariaDB needs a private network, which this cluster lacks: give --database postgres, or see `windlass help mesh`"
        );
        return Ok(None);
    };
    let companion = match role {
        "galera" => Some("db-proxy"),
        "postgresql" => Some("etcd"),
        _ => None,
    };
    let components = [Some(role), companion];
    for component in components.into_iter().flatten().filter(|_| network != MESH) {
        let path = ["components", component, "vars", "network"];
        change.edit(CLUSTER, |text| {
            yaml_edit::set(text, &path, &scalar(&network))
        })?;
    }
    Ok(Some(network))
}

/// Pins the services of a new stack that have local data.
pub(crate) fn pin_new(
    change: &mut RepoChange,
    file: &str,
    chosen: Option<&NodeName>,
) -> Result<Vec<Text>> {
    let Some(model) = model::load_partly(change.snapshot()) else {
        return Ok(Vec::new());
    };
    let lists = services(&model)
        .filter(|(path, ..)| *path == file)
        .filter_map(|(_, _, service)| service["nodes"].as_array());
    let nodes: Vec<&str> = lists.flatten().filter_map(Value::as_str).collect();
    let Some(first) = nodes.first() else {
        return Ok(Vec::new());
    };
    let node = chosen.map_or(*first, NodeName::as_str);
    ensure!(nodes.contains(&node), "{node} does not run stacks");
    // With a single node, the loader marks exactly the services that depend on it.
    let (cluster, only) = (
        change.text(CLUSTER)?,
        format!("{{ nodes: [{}] }}", scalar(node)),
    );
    change.edit(CLUSTER, |text| {
        yaml_edit::set(text, &["components", "stacks", "on"], &only)
    })?;
    let single = model::load_partly(change.snapshot());
    change.put(CLUSTER, cluster);
    single.map_or_else(|| Ok(Vec::new()), |single| keep_pinned(change, &single))
}

/// Writes `x-node` for the services that had only one node in `before`, and must not move.
pub(crate) fn keep_pinned(change: &mut RepoChange, before: &Model) -> Result<Vec<Text>> {
    let findings = model::load(change.snapshot()).findings;
    let needs_node = |file: &str| {
        let errors = findings.iter().filter(|finding| {
            finding.code == STACK_PLACEMENT && finding.severity == Severity::Error
        });
        errors
            .flat_map(|finding| &finding.at)
            .any(|at| at.file == file)
    };
    let after = model::load_partly(change.snapshot());
    let mut notes = Vec::new();
    for (file, name, service) in after
        .iter()
        .flat_map(services)
        .filter(|(file, ..)| needs_node(file))
    {
        let old = services(before).find(|(path, other, _)| (*path, *other) == (file, name));
        let Some((_, _, old)) = old.filter(|_| !service["nodes"][1].is_null()) else {
            continue;
        };
        // Elsewhere, a cache would add a second node whose loss stops the site.
        let mut published = services(before)
            .filter(|(path, _, other)| *path == file && other["kind"] == "published");
        let is_site_pinned = published.all(|(_, _, other)| other["pinned"] == true);
        let is_database = (old["kind"] == "published"
            || is_site_pinned && old["nodes"][1].is_null())
            && old["image"].as_str().is_some_and(is_backend);
        let words = match old["pinned"] == true {
            true => "{} in {} is pinned to {}, which has its data.",
            false => "{} in {} is pinned to {}, beside the services that use it.",
        };
        if let Some(node) = old["nodes"][0]
            .as_str()
            .filter(|_| old["pinned"] == true || is_database)
        {
            change.edit(file, |text| {
                yaml_edit::set_inherited(text, ["services", name, "x-node"], &scalar(node))
            })?;
            notes.push(Text::fill(words, [name, file, node]));
        }
    }
    Ok(notes)
}
