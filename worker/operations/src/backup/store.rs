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
const LIMIT: &str = "On a node that also serves, backups take at most a fifth of the disk, and the oldest go first (`disk_percent` in cluster.yaml).";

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
    let path = ["components", BACKUPS, "vars", DISK_PERCENT];
    if !is_supported || yaml_edit::get(&change.text(CLUSTER)?, &path).is_some() {
        return Ok(None);
    }
    change.edit(CLUSTER, |text| yaml_edit::set(text, &path, "20"))?;
    Ok(Some(Text::told(LIMIT)))
}

/// Removes `backups: with-first-data`.
pub(super) fn end_waiting(change: &mut RepoChange) -> Result<()> {
    if yaml_edit::get(&change.text(CLUSTER)?, &["backups"]).is_none() {
        return Ok(());
    }
    change.edit(CLUSTER, |text| yaml_edit::remove_key(text, &[], "backups"))
}
