//! `windlass component`: the repository's copies of the components that the program contains.

mod args;
mod change;
mod diff;
mod list;
mod report;

use std::path::Path;

use anyhow::{Result, ensure};
use windlass_adapters::git::checkout;
use windlass_model::yaml::nearest;
use windlass_operations::copies::installed::installed;
use windlass_operations::copies::update::CopyUpdater;
use windlass_report::report::escape::clean;

use super::output::Output;
use super::{BuiltInFiles, Exit};
pub(super) use args::ComponentCommand;

pub(super) fn run(
    output: &Output,
    files: &BuiltInFiles,
    repo: &Path,
    command: &ComponentCommand,
) -> Result<Exit> {
    ensure!(
        repo.join("cluster.yaml").exists(),
        "there is no cluster.yaml in `{}`; run this in the cluster's folder, or give `-C DIR`",
        repo.display()
    );
    let snapshot = checkout::snapshot_worktree(repo)?;
    if let Some(limit) = &snapshot.over_limit {
        anyhow::bail!("the repository exceeds a limit: {limit}");
    }
    let catalog = files.components()?;
    let copies = installed(&catalog, &snapshot)?;
    let updater = CopyUpdater {
        catalog: &catalog,
        repo,
        copies: &copies,
    };
    match command {
        ComponentCommand::List => list::run(output, &catalog, &copies),
        ComponentCommand::Add { names } => {
            names.iter().try_for_each(|name| shipped(&updater, name))?;
            change::add(output, &updater, names)
        }
        ComponentCommand::Diff { names, new } => {
            names.iter().try_for_each(|name| copied(&updater, name))?;
            diff::run(output, &updater, names, *new)
        }
        ComponentCommand::Update { names, base } => {
            let bases = args::bases(base)?;
            let mut named = names.iter().chain(bases.by_name.keys());
            named.try_for_each(|name| copied(&updater, name))?;
            change::update(output, &updater, names, &bases)
        }
    }
}

fn shipped(updater: &CopyUpdater<'_, '_>, name: &str) -> Result<()> {
    if updater.catalog.today(name).is_some() {
        return Ok(());
    }
    let hint = match nearest(name, updater.catalog.names()) {
        Some(near) if updater.copy(name).is_none() => format!("did you mean `{near}`?"),
        _ => "`windlass component list` shows those that it has".to_owned(),
    };
    anyhow::bail!("Windlass has no component `{}`; {hint}", clean(name))
}

fn copied(updater: &CopyUpdater<'_, '_>, name: &str) -> Result<()> {
    shipped(updater, name)?;
    ensure!(
        updater.copy(name).is_some(),
        "the repository has no components/{name}; `windlass component add {name}` copies it"
    );
    Ok(())
}
