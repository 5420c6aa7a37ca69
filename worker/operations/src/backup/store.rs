//! The edits of the definitions that give a cluster a backup store.

use anyhow::{Context as _, Result, ensure};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::pin::CLUSTER;
use windlass_report::report::message::Text;

use super::layout::{BACKUPS, BackupLayout, STORE};
use crate::checkout::Checkout;
use crate::remote_worker;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// The variable of the component `backups` that limits their share of a disk.
const DISK_PERCENT: &str = "disk_percent";
const LIMIT_PATH: [&str; 4] = ["components", BACKUPS, "vars", DISK_PERCENT];
const LIMIT_SECTION: &str = "\ncomponents:\n  backups: { vars: { disk_percent: 20 } }\n";
const LIMIT: &str = "Except on a separate store, backups take at most a fifth of a node's disk, and the oldest go first (`disk_percent` in cluster.yaml).";

/// Makes the `chosen` node a store, or else the best one if the cluster has none.
pub(super) fn choose(
    session: &Checkout,
    change: &mut RepoChange,
    model: &Model,
    layout: &BackupLayout,
    chosen: Option<&NodeName>,
) -> Result<()> {
    if let Some(name) = chosen.or_else(|| best(model, layout)) {
        let node = model.nodes.get(name);
        let node = node.with_context(|| format!("there is no node {name}"))?;
        ensure!(!node.is_leaving(), "{name} is leaving the cluster");
        change.edit(&node.file, |text| {
            yaml_edit::append(text, &["roles"], STORE)
        })?;
    }
    if remote_worker::holds_repository(session.repo()) {
        include_workers(change)?;
    }
    Ok(())
}

/// The node that shares the least risk with the data; `None` if the cluster has a store.
fn best<'m>(model: &'m Model, layout: &BackupLayout) -> Option<&'m NodeName> {
    let staying = || model.in_order().filter(|(_, node)| !node.is_leaving());
    if staying().any(|(_, node)| node.has_role(STORE)) {
        return None;
    }
    let best = staying().min_by_key(|&(name, node)| {
        let held = || layout.data.iter().filter(|it| it.nodes.contains(name));
        (
            held().filter(|it| it.nodes.len() == 1).count(),
            node.has_role("swarm"),
            held().count(),
            node.has_role(model.cluster.edge.role.as_str()),
        )
    });
    best.map(|(name, _)| name)
}

/// Lets a cluster's stores pull the Git repository from workers whose nodes have no other data.
/// Returns whether a node was added.
pub(crate) fn include_workers(change: &mut RepoChange) -> Result<bool> {
    let model = change.model()?;
    let layout = BackupLayout::of(&model, change.snapshot());
    let left_out = Vec::from_iter(model.nodes.iter().filter(|(name, node)| {
        !layout.stores.is_empty()
            && node.has_role(remote_worker::ROLE)
            && !layout.sources.contains(name)
    }));
    for (_, node) in &left_out {
        change.edit(&node.file, |text| {
            yaml_edit::append(text, &["roles"], "backup")
        })?;
    }
    Ok(!left_out.is_empty())
}

/// Completes the change that adds a cluster's first store, and returns the sentence about its
/// limit. The limit is written here and is no default, because an update must delete no snapshot.
pub(crate) fn begin(change: &mut RepoChange) -> Result<Option<Text>> {
    end_waiting(change)?;
    let component = change.text(&format!("components/{BACKUPS}/component.yaml"))?;
    let is_supported = yaml_edit::get(&component, &["vars", DISK_PERCENT]).is_some();
    if !is_supported || yaml_edit::get(&change.text(CLUSTER)?, &LIMIT_PATH).is_some() {
        return Ok(None);
    }
    change.edit(CLUSTER, |text| {
        // As a block, so that the owner can add the variables of other components below it.
        let appended = format!("{text}{LIMIT_SECTION}");
        let has_section = yaml_edit::get(text, &["components"]).is_some();
        match !has_section && yaml_edit::get(&appended, &LIMIT_PATH).is_some() {
            true => Ok(appended),
            false => yaml_edit::set(text, &LIMIT_PATH, "20"),
        }
    })?;
    Ok(Some(Text::told(LIMIT)))
}

/// Exempts a machine without data from the limit, if the owner has picked it as a new store.
pub(super) fn dedicate(
    change: &mut RepoChange,
    before: &Model,
    layout: &BackupLayout,
    name: &NodeName,
) -> Result<()> {
    let has_limit = yaml_edit::get(&change.text(CLUSTER)?, &LIMIT_PATH).is_some();
    let has_data = layout.data.iter().any(|it| it.nodes.contains(name));
    let node = before.nodes.get(name);
    let node = node.filter(|it| !it.has_role(STORE) && !it.has_role("swarm"));
    let Some(node) = node.filter(|_| has_limit && !has_data) else {
        return Ok(());
    };
    let path = ["vars", BACKUPS, DISK_PERCENT];
    change.edit(&node.file, |text| match yaml_edit::get(text, &path) {
        Some(_) => Ok(text.to_owned()),
        None => yaml_edit::set(text, &path, "100"),
    })
}

/// Removes `backups: with-first-data`.
pub(super) fn end_waiting(change: &mut RepoChange) -> Result<()> {
    if yaml_edit::get(&change.text(CLUSTER)?, &["backups"]).is_none() {
        return Ok(());
    }
    change.edit(CLUSTER, |text| yaml_edit::remove_key(text, &[], "backups"))
}
