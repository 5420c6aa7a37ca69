//! Finds the cluster and the application for a command that is typed in the application's checkout.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use windlass_adapters::git::checkout;
use windlass_model::model::names::Label;

use super::release::ReleasedStack;
use super::stored::root_of;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::git;

/// In the checkout's Git configuration, which a push cannot change.
const SETTING: &str = "windlass.cluster";

pub fn remembered_cluster() -> Option<PathBuf> {
    checkout::configured_path(Path::new("."), SETTING)
}

/// Keeps the first cluster, so that one release elsewhere does not redirect the later ones.
pub fn remember_cluster(session: &Checkout) -> Result<()> {
    if remembered_cluster().is_none() {
        let cluster = session.repo().canonicalize()?.display().to_string();
        git::elsewhere(Path::new("."), &["config", SETTING, &cluster])?;
        session.console().note(&format!(
            "Here, `windlass app` now uses {cluster} without -C."
        ));
    }
    Ok(())
}

/// Returns the application's name, and the folder to release.
pub fn application(session: &Checkout, name: Option<Label>) -> Result<(Label, String)> {
    let change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let root = root_of(Path::new("."))
        .filter(|root| Some(root) != root_of(session.repo()).as_ref())
        .context("give NAME and VERSION, or run this in the application's checkout")?;
    let origin = git::elsewhere(&root, &["config", "remote.origin.url"]).ok();
    let is_here = |repository: String| {
        let folder = session.repo().join(&repository).canonicalize();
        folder.is_ok_and(|folder| folder == root) || origin == Some(repository)
    };
    let model = change.model()?;
    let stacks = model.definitions.get("stacks").into_iter().flatten();
    let names = stacks.map(|(name, _)| name).filter(|found| {
        let stack = ReleasedStack::open(&change, found.as_str());
        name.as_ref().is_none_or(|name| name == *found)
            && stack.is_ok_and(|stack| stack.source("repository").is_some_and(is_here))
    });
    let name = match Vec::from_iter(names)[..] {
        [only] => only.clone(),
        [] => {
            bail!("no such application was added from this checkout: give NAME, and `.` as VERSION")
        }
        _ => bail!("several applications were added from this checkout: give NAME"),
    };
    // A copy does not record which folder of the checkout it was made of.
    let is_copy = ReleasedStack::open(&change, name.as_str())?
        .stored(None)
        .is_empty();
    let folder = if is_copy { Path::new(".") } else { &root };
    Ok((name, folder.display().to_string()))
}
