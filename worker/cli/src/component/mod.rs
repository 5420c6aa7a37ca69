//! `windlass component`: the repository's pin and copies of the components that the program contains.

mod args;
mod change;
mod diff;
mod list;
mod pin;
mod report;
mod show;

use anyhow::{Result, ensure};
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout;
use windlass_model::ids::NodeName;
use windlass_model::pin::{ComponentPin, is_unresolved};
use windlass_model::yaml::nearest;
use windlass_operations::copies::installed::installed;
use windlass_operations::copies::update::CopyUpdater;
use windlass_operations::node::roles;
use windlass_report::report::escape::clean;

use super::Exit;
use super::session::Session;
pub(super) use args::ComponentCommand;
pub(super) use diff::patches;

pub(super) fn run(session: &Session<'_>, command: &ComponentCommand) -> Result<Exit> {
    let output = session.output;
    let repo = session.repo();
    ensure!(
        repo.join("cluster.yaml").exists(),
        "there is no cluster.yaml in `{}`; run this in the cluster's folder, or give `-C DIR`",
        repo.display()
    );
    let snapshot = session
        .built_in()
        .expanded(checkout::snapshot_worktree(repo)?);
    if let Some(limit) = &snapshot.over_limit {
        anyhow::bail!("the repository exceeds a limit: {limit}");
    }
    let pin = ComponentPin::of(&snapshot);
    if pin.is_none() && is_unresolved(&snapshot) && session.load()?.model.is_none() {
        return Ok(Exit::Findings);
    }
    let catalog = session.built_in().components()?;
    let copies = installed(&catalog, &snapshot)?;
    let updater = CopyUpdater {
        catalog: &catalog,
        repo,
        built_in: session.built_in(),
        copies: &copies,
        pin,
    };
    // An update is the way out of a pin that this program lacks.
    if !matches!(command, ComponentCommand::Update { .. }) {
        updater.pinned_set()?;
    }
    match command {
        ComponentCommand::List => list::run(output, &updater),
        ComponentCommand::Add { names, on } => add(session, &updater, names, on),
        ComponentCommand::Diff { names, new } => {
            names.iter().try_for_each(|name| copied(&updater, name))?;
            diff::run(output, &updater, names, *new)
        }
        ComponentCommand::Update { names, base } => {
            let bases = args::bases(base)?;
            let mut named = names.iter().chain(bases.by_name.keys());
            named.try_for_each(|name| copied(&updater, name))?;
            change::update(session, &updater, snapshot, names, &bases)
        }
        ComponentCommand::Show { name, file } => {
            let available = updater.available()?;
            let files = match updater.copy(name) {
                Some(copy) => &copy.folder.files,
                None => shipped(&updater, name).and_then(|()| available.files(name))?,
            };
            show::run(output, name, files, file.as_deref())
        }
        ComponentCommand::Eject { names } => {
            names.iter().try_for_each(|name| copied(&updater, name))?;
            pin::eject(output, &updater, names)
        }
        ComponentCommand::Pin { names } => {
            names.iter().try_for_each(|name| copied(&updater, name))?;
            pin::pin(output, &updater, names)
        }
    }
}

fn add(
    session: &Session<'_>,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
    nodes: &[NodeName],
) -> Result<Exit> {
    names.iter().try_for_each(|name| shipped(updater, name))?;
    if nodes.is_empty() {
        return change::add(session.output, updater, names);
    }
    roles::add_with_components(session, names, nodes).map(|()| Exit::Done)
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
        updater.copy(name).is_some() || updater.pin.as_ref().is_some_and(|pin| pin.uses(name)),
        "the repository has no components/{name}; `windlass component add {name}` adds it"
    );
    Ok(())
}
