//! The worker's child process for `x-follow`. It changes only build contexts or an image's digest,
//! and neither parses the application's Compose file nor copies a file into the stack.

mod application;
mod cluster;
mod edit;
pub(crate) mod newest;
#[cfg(test)]
mod newest_tests;

use std::path::Path;

use anyhow::{Result, ensure};
use windlass_model::model::follow_rule::FollowedSource;
use windlass_service::daemon::app_follow::order::{
    COMPOSE_TRAILER, RELEASE_TRAILER, ReleaseFailure, ReleaseOrder,
};

use crate::Exit;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::source::without_compose::fingerprint_in;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::git;

/// `session` is the cluster's folder in the clone that this creates. Prints the failure, or `null`.
pub fn run(session: &Checkout, order: &Path) -> Result<Exit> {
    let order: ReleaseOrder = serde_json::from_slice(&std::fs::read(order)?)?;
    let failure = release(session, &order).err();
    session.console().text(&serde_json::to_string(&failure)?);
    Ok(Exit::Done)
}

fn release(session: &Checkout, order: &ReleaseOrder) -> Result<(), ReleaseFailure> {
    let root = order.scratch.join("application");
    let shown =
        |error: anyhow::Error| format!("{error:#}").replace(&format!("{}/", root.display()), "");
    cluster::clone(order)
        .map_err(shown)
        .map_err(ReleaseFailure::Interrupted)?;
    if let FollowedSource::Branch(branch) = &order.rule.source {
        application::check_out(Some(&order.application), branch, &order.version, &root)
            .map_err(shown)
            .map_err(ReleaseFailure::Interrupted)?;
    }
    let declared = write(session, order, &root).map_err(|error| match error.downcast() {
        Ok(edit::NewCredentials(files)) => ReleaseFailure::Credentials(files),
        Err(other) => ReleaseFailure::Unusable(shown(other)),
    })?;
    cluster::push(order, &message(order, &root, declared))
        .map_err(shown)
        .map_err(ReleaseFailure::NotPushed)
}

/// Returns the fingerprint of the commit's declarations, if the stack was made of such.
fn write(session: &Checkout, order: &ReleaseOrder, root: &Path) -> Result<Option<String>> {
    ensure!(
        order.version != order.base,
        "a stack cannot follow the cluster's own branch"
    );
    let mut change = RepoChange::open(session)?;
    edit::set_version(
        &mut change,
        session.repo(),
        &order.rule,
        &order.version,
        root,
    )?;
    let stack = ReleasedStack::open(&change, &order.rule.stack)?;
    change.apply(None)?;
    let is_branch = order.rule.branch().is_some();
    Ok(is_branch
        .then(|| fingerprint_in(root, &stack.compose))
        .flatten())
}

/// It quotes no text of the application, which could imitate a trailer.
fn message(order: &ReleaseOrder, root: &Path, declared: Option<String>) -> String {
    let (stack, version) = (&order.rule.stack, &order.version);
    let (shown, file) = match &order.rule.source {
        FollowedSource::Branch(branch) => (format!("{version:.7}"), branch.compose_file.as_ref()),
        FollowedSource::Image(image) => (
            format!("{version:.0$}", image.len() + "@sha256:".len() + 12),
            None,
        ),
    };
    let blob = file
        .and_then(|file| git::run(root, &["rev-parse", "--verify", &format!("HEAD:{file}")]).ok());
    let compose = blob
        .or(declared)
        .map(|blob| format!("{COMPOSE_TRAILER}{blob}\n"))
        .unwrap_or_default();
    format!("Release {stack} {shown}\n\n{RELEASE_TRAILER}{stack} {version}\n{compose}")
}
