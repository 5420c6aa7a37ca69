//! Finds the cluster and the application for a command that is typed in the application's checkout.

use std::path::{Path, PathBuf};

use crate::app::names::label;
use anyhow::{Context as _, Result, bail};
use windlass_adapters::git::checkout;
use windlass_model::model::git_address::repository_key;
use windlass_model::model::names::Label;

use crate::app::compose::stack_files::ReleasedStack;
use crate::app::source::follow_address;
use crate::app::source::stored::root_of;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::git;
use crate::shell_word::quoted;

/// The Git setting that names the cluster. A push cannot change the checkout's settings.
const SETTING: &str = "windlass.cluster";

pub fn remembered_cluster() -> Option<PathBuf> {
    checkout::configured_path(Path::new("."), SETTING)
}

/// Keeps the first cluster while that exists, so that one release elsewhere does not redirect the later ones.
pub fn remember_cluster(session: &Checkout, application: &Path) -> Result<()> {
    let known = checkout::configured_path(application, SETTING);
    if known.is_none_or(|cluster| !application.join(cluster).join("cluster.yaml").exists()) {
        let cluster = session.repo().canonicalize()?.display().to_string();
        git::elsewhere(application, &["config", SETTING, &cluster])?;
        session.console().note(&format!(
            "In the application's checkout, `windlass app` and `windlass status` now use {cluster} without -C."
        ));
    }
    Ok(())
}

/// The top of the Git checkout that `dir` is in, unless that is the cluster's.
pub fn application_root(dir: &Path, cluster: Option<&Path>) -> Option<PathBuf> {
    root_of(dir).filter(|root| cluster.and_then(root_of).as_ref() != Some(root))
}

/// The `repository_key` of each remote of the checkout, and of the checkout itself.
pub fn repositories(root: &Path) -> Vec<String> {
    let urls = git::elsewhere(
        root,
        &["config", "--get-regexp", r"^remote\..*\.(push)?url$"],
    );
    let urls = urls.unwrap_or_default();
    let mut keys = Vec::new();
    for (_, url) in urls.lines().filter_map(|line| line.split_once(' ')) {
        let folder = root.join(url).canonicalize().ok();
        let resolved = folder.map(|it| it.display().to_string());
        let resolved = resolved.or_else(|| follow_address::behind_alias(root, url));
        keys.extend(
            resolved
                .as_deref()
                .into_iter()
                .chain([url])
                .map(repository_key),
        );
    }
    keys.push(repository_key(&root.to_string_lossy()));
    keys.dedup();
    keys
}

/// The full id of a revision of the application.
pub fn commit(root: &Path, rev: &str) -> Result<String> {
    let commit = format!("{rev}^{{commit}}");
    git::elsewhere(
        root,
        &["rev-parse", "--verify", "--end-of-options", &commit],
    )
    .ok()
    .with_context(|| format!("{} has no commit {rev}", root.display()))
}

/// Returns the application's name, and the folder to release.
pub fn application(session: &Checkout, name: Option<Label>) -> Result<(Label, String)> {
    let change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let root = application_root(Path::new("."), Some(session.repo()))
        .context("give NAME and VERSION, or run this in the application's checkout")?;
    let origin = git::elsewhere(&root, &["config", "remote.origin.url"]).ok();
    let is_here = |repository: String| {
        let folder = session.repo().join(&repository).canonicalize();
        folder.is_ok_and(|folder| folder == root) || origin == Some(repository)
    };
    let model = change.model()?;
    let labels = model.stacks().filter_map(|stack| label(&stack.name));
    let names = labels.filter(|found| {
        let stack = ReleasedStack::open(&change, found.as_str());
        name.as_ref().is_none_or(|name| name == found)
            && stack.is_ok_and(|stack| stack.compose.source("repository").is_some_and(is_here))
    });
    let name = match &Vec::from_iter(names)[..] {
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

/// A Git command for the owner to type, who may be in the application's checkout.
pub(super) fn git_in(cluster: &Path, words: &str) -> String {
    if root_of(cluster) == root_of(Path::new(".")) {
        return format!("git {words}");
    }
    format!("git -C {} {words}", quoted(&cluster.to_string_lossy()))
}
