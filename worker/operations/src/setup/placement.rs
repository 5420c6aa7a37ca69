//! Gives a cluster the components and roles for applications, and keeps services with their data.

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::codes::definitions::STACK_PLACEMENT;
use windlass_model::collect::prefer;
use windlass_model::finding::Severity;
use windlass_model::ids::NodeName;
use windlass_model::model::compose_syntax::is_backend;
use windlass_model::model::stack::ServiceKind;
use windlass_model::model::{self, Model};
use windlass_report::report::message::Text;

use super::addresses::is_global;
use super::change::RepoChange;
use super::yaml_edit::{self, scalar};
use crate::checkout::Checkout;
use crate::pins;

const CLUSTER: &str = "cluster.yaml";
const MESH: &str = "mesh";

pub(crate) fn require_node(model: &Model, node: Option<&NodeName>) -> Result<()> {
    if let Some(node) = node {
        ensure!(model.nodes.contains_key(node), "there is no node {node}");
    }
    Ok(())
}

/// Whether Docker has a volume with these `settings` under the name `STACK_KEY`, in its own folder.
pub(crate) fn is_plain_volume(settings: &Value) -> bool {
    let keys = ["name", "external", "driver_opts"];
    keys.iter().all(|key| settings[key].is_null())
}

pub(crate) fn add_components(
    session: &Checkout,
    change: &mut RepoChange,
    names: Vec<String>,
) -> Result<Vec<Text>> {
    let added = pins::add::add(session, change, names)?;
    let mut notes = Vec::new();
    if !added.names.is_empty() {
        let names = Text::list(&added.names, usize::MAX);
        notes.push(Text::from("New components: ").join(names).ended());
    }
    if !added.outdated.is_empty() {
        notes.push(Text::told(
            "Some components are outdated: run `windlass component update` before you roll.",
        ));
    }
    Ok(notes)
}

/// Gives nodes a role that none has. Two members would fail twice as often as one, so one node gets
/// it unless three can.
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
    let internal = model.cluster.internals().first().map(|name| name.as_str());
    let mesh = model.cluster.networks.contains_key(MESH).then_some(MESH);
    let named = set.as_ref().and_then(Value::as_str).or(mesh);
    Ok(named
        .or_else(|| internal.filter(is_private))
        .map(str::to_owned))
}

/// Returns the network for a role's members. Its components expect `mesh`, and are told of another name.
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
    let stacks = model.stacks().filter(|stack| stack.file == file);
    let services = stacks.flat_map(|stack| stack.services.values());
    let nodes = Vec::from_iter(services.flat_map(|service| &service.nodes));
    let Some(first) = nodes.first() else {
        return Ok(Vec::new());
    };
    let node = chosen.unwrap_or(first);
    ensure!(nodes.contains(&node), "{node} does not run stacks");
    // With a single node, the loader marks exactly the services that depend on it.
    let (cluster, only) = (
        change.text(CLUSTER)?,
        format!("{{ nodes: [{}] }}", scalar(node.as_str())),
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
    let stacks = after.iter().flat_map(|model| model.stacks());
    for stack in stacks.filter(|stack| needs_node(&stack.file)) {
        let former = before
            .stack(&stack.name)
            .into_iter()
            .flat_map(|it| &it.services);
        // Elsewhere, a cache would add a second node whose loss stops the site.
        let is_site_pinned = former
            .clone()
            .all(|(_, it)| it.kind != ServiceKind::Published || it.pinned);
        for (name, old) in former {
            let may_move = stack
                .services
                .get(name)
                .is_some_and(|new| new.nodes.len() > 1);
            let is_companion = is_backend(&old.image)
                && (old.kind == ServiceKind::Published || is_site_pinned && old.nodes.len() <= 1);
            let Some(node) = old
                .nodes
                .first()
                .filter(|_| may_move && (old.pinned || is_companion))
            else {
                continue;
            };
            let (keys, value) = (["services", name, "x-node"], scalar(node.as_str()));
            change.edit(&stack.file, |text| {
                yaml_edit::set_inherited(text, keys, &value)
            })?;
            let words = match old.pinned {
                true => "{} in {} is pinned to {}, which has its data.",
                false => "{} in {} is pinned to {}, beside the services that use it.",
            };
            notes.push(Text::fill(words, [name, &stack.file, node.as_str()]));
        }
    }
    Ok(notes)
}
