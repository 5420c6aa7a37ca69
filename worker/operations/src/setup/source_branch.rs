//! Makes stored sources travel with `git push`, which by itself sends only the cluster's branch.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use windlass_model::model::compose_syntax::STORED_TREE;
use windlass_model::model::follow_rule;
use windlass_report::report::message::Step;

use super::git;
use crate::shell_word::quoted;

const SCRIPT: &str = include_str!("push_sources.sh");
const NAME: &str = "windlass-sources";
const HOOK: &str =
    "#!/bin/sh\nexec sh \"$(git rev-parse --git-common-dir)/windlass-sources\" \"$@\"\n";

/// Installs the pre-push hook if a stack has stored sources or is followed. Returns what the owner
/// must do instead, where their own hooks are in the way.
pub(crate) fn install_hook(repo: &Path, remote: &str) -> Result<Option<Step>> {
    let is_written = |text: &str| {
        let words = ["grep", "--untracked", "-qF", text, "--", "*compose.y*ml"];
        git::run(repo, &words).is_ok()
    };
    let has_sources = is_written(STORED_TREE);
    if !has_sources && !is_written(follow_rule::KEY) {
        return Ok(None);
    }
    let common = git::run(repo, &["rev-parse", "--git-common-dir"])?;
    fs::write(repo.join(&common).join(NAME), SCRIPT)?;
    let hooks = repo.join(git::run(repo, &["rev-parse", "--git-path", "hooks"])?);
    let hook = hooks.join("pre-push");
    let is_shared = git::run(repo, &["config", "core.hooksPath"]).is_ok();
    if hook.symlink_metadata().is_err() && !is_shared {
        fs::create_dir_all(hooks)?;
        fs::write(&hook, HOOK)?;
        fs::set_permissions(&hook, Permissions::from_mode(0o755))?;
    }
    let step = Step::new("Push the sources, or let your own pre-push hook do so:");
    let command = format!("sh {} {remote}", quoted(&format!("{common}/{NAME}")));
    let is_installed = fs::read_to_string(hook).is_ok_and(|text| text.contains(NAME));
    Ok((has_sources && !is_installed).then(|| step.command(command)))
}

/// Pushes the sources that HEAD names.
pub(crate) fn push(repo: &Path, remote: &str) -> Result<()> {
    let mut shell = Command::new("sh");
    let ended = shell
        .args(["-c", SCRIPT, NAME, remote])
        .current_dir(repo)
        .output()?;
    let errors = String::from_utf8_lossy(&ended.stderr);
    ensure!(
        ended.status.success(),
        "cannot push the applications' sources: {}",
        errors.trim()
    );
    Ok(())
}
