//! Writes a followed version into its stack.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::follow_rule::{FollowRule, FollowedSource, tagged};
use windlass_report::report::message::Text;

use crate::app::commands::debug_mode;
use crate::app::compose::file::is_built;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::source::copy::FolderCopy;
use crate::app::source::git_context::GitContext;
use crate::app::source::stored;
use crate::app::source::stored::BuildSources;
use crate::setup::change::RepoChange;

#[derive(Debug, thiserror::Error)]
#[error("these files may hold credentials: {}", Text::list(.0, 5).plain())]
pub(super) struct NewCredentials(pub(super) Vec<String>);

/// `root` is the application's checkout at that version, if a branch is followed.
pub(super) fn set_version(
    change: &mut RepoChange,
    cluster: &Path,
    rule: &FollowRule,
    version: &str,
    root: &Path,
) -> Result<()> {
    let mut stack = ReleasedStack::open(change, &rule.stack)?;
    match &rule.source {
        FollowedSource::Branch(_) => {
            let copy = store(&stack, cluster, root)?;
            debug_mode::refuse_in_code(change, &stack.folder, &copy)?;
            stack.write_pins(change, &copy)?;
            stored::retain(cluster, copy.pins.values())?;
        }
        FollowedSource::Image(followed) => {
            let services = stack.compose.services();
            let images = services.iter().filter_map(|(_, keys)| {
                let image = keys.get("image").filter(|_| !is_built(keys))?;
                (tagged(image.text()?)? == *followed).then(|| (image.clone(), version.to_owned()))
            });
            stack.compose.replace(images.collect())?;
            change.put(&stack.compose.path, &stack.compose.text);
        }
    }
    Ok(())
}

fn store(stack: &ReleasedStack, cluster: &Path, root: &Path) -> Result<FolderCopy> {
    let mut copy = FolderCopy::default();
    copy.root = root.to_owned();
    copy.confined_to = Some(root.to_owned());
    let private = stack.compose.encrypted_files(root);
    for (written, dockerfile) in stack.stored(None) {
        let old = GitContext::parse(&written).context("the build context is invalid")?;
        let dir = root.join(&old.folder);
        let recipe = dir.join(&dockerfile);
        ensure!(
            recipe.is_file() || stack.compose.text.contains("dockerfile_inline"),
            "there is no {}",
            recipe.display()
        );
        let mut sources = BuildSources::read(root, &dir, &dockerfile, &private)?;
        ensure!(
            sources.edits().is_none(),
            "the checkout differs from its commit"
        );
        // Nobody reads a note here, so the application must not lose a file that it runs with.
        let credentials = sources.keep_stored(cluster, &old)?;
        ensure!(credentials.is_empty(), NewCredentials(credentials));
        copy.store(&sources, cluster, (written, dockerfile))?;
    }
    ensure!(
        !copy.pins.is_empty(),
        "no service is built from a stored commit"
    );
    Ok(copy)
}
