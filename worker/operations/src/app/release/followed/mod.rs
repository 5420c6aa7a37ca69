//! The worker's child process for `x-follow`. It changes only build contexts or an image's digest,
//! and neither parses the application's Compose file nor copies a file into the stack.

mod application;
mod cluster;

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_service::daemon::app_follow::order::{
    COMPOSE_TRAILER, RELEASE_TRAILER, ReleaseFailure, ReleaseOrder,
};
use windlass_service::daemon::app_follow::rule::{FollowedSource, tagged};

use super::ReleasedStack;
use crate::Exit;
use crate::app::compose_file::is_built;
use crate::app::copy::FolderCopy;
use crate::app::git_source::GitContext;
use crate::app::stored::BuildSources;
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
        application::check_out(order, branch, &root)
            .map_err(shown)
            .map_err(ReleaseFailure::Interrupted)?;
    }
    edit(session, order, &root)
        .map_err(shown)
        .map_err(ReleaseFailure::Unusable)?;
    cluster::push(order, &message(order, &root))
        .map_err(shown)
        .map_err(ReleaseFailure::NotPushed)
}

fn edit(session: &Checkout, order: &ReleaseOrder, root: &Path) -> Result<()> {
    ensure!(
        order.version != order.base,
        "a stack cannot follow the cluster's own branch"
    );
    let mut change = RepoChange::open(session)?;
    let mut stack = ReleasedStack::open(&change, &order.rule.stack)?;
    match &order.rule.source {
        FollowedSource::Branch(_) => {
            let copy = store(&stack, session.repo(), root)?;
            stack.write_pins(&mut change, &copy)?;
        }
        FollowedSource::Image(followed) => {
            let services = stack.compose.services();
            let images = services.iter().filter_map(|(_, keys)| {
                let image = keys.get("image").filter(|_| !is_built(keys))?;
                (tagged(image.text()?)? == *followed)
                    .then(|| (image.clone(), order.version.clone()))
            });
            stack.compose.replace(images.collect())?;
            change.put(&stack.compose.path, &stack.compose.text);
        }
    }
    change.apply(None).map(drop)
}

fn store(stack: &ReleasedStack, cluster: &Path, root: &Path) -> Result<FolderCopy> {
    let mut copy = FolderCopy::default();
    copy.root = root.to_owned();
    for (written, dockerfile) in stack.stored(None) {
        let dir = root.join(
            GitContext::parse(&written)
                .context("the build context is invalid")?
                .folder,
        );
        let recipe = dir.join(&dockerfile);
        ensure!(
            recipe.is_file() || stack.compose.text.contains("dockerfile_inline"),
            "there is no {}",
            recipe.display()
        );
        let sources = BuildSources::read(root, &dir, &dockerfile, &[])?;
        ensure!(
            sources.edits().is_none(),
            "the checkout differs from its commit"
        );
        copy.store(&sources, cluster, (written, dockerfile))?;
    }
    ensure!(
        !copy.pins.is_empty(),
        "no service is built from a stored commit"
    );
    Ok(copy)
}

/// It quotes no text of the application, which could imitate a trailer.
fn message(order: &ReleaseOrder, root: &Path) -> String {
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
        .map(|blob| format!("{COMPOSE_TRAILER}{blob}\n"))
        .unwrap_or_default();
    format!("Release {stack} {shown}\n\n{RELEASE_TRAILER}{stack} {version}\n{compose}")
}
