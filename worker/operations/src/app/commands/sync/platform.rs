//! Takes over a changed Procfile, fly.toml or app.json, and updates a Dockerfile that `app add` wrote.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};

use super::declared::DeclaredChange;
use super::takeover::Takeover;
use super::upstream;
use crate::app::buildpack;
use crate::app::commands::delivery::AppEdit;
use crate::app::compose::file::{ComposeFile, block, literal};
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::platform::{self, Declaration};
use crate::app::source::copy::{FolderCopy, SourceStorage};
use crate::app::source::git_context::GitContext;
use crate::app::source::given::web_command;
use crate::app::source::provenance;
use crate::app::source::without_compose::{FOLDER_KEY, fingerprint, written_dockerfile};
use crate::setup::change::RepoChange;
use crate::setup::{git, yaml_edit};

/// Returns `None` if nothing has changed.
pub(super) fn take_over(
    edit: &AppEdit<'_>,
    change: &mut RepoChange,
    stack: &mut ReleasedStack,
    source: &str,
    base: Option<&str>,
) -> Result<Option<Takeover>> {
    let (session, scratch) = (edit.session, tempfile::tempdir()?);
    let (root, is_cloned) = upstream::check_out(session, stack, source, scratch.path())?;
    let folder = stack.compose.source(FOLDER_KEY).unwrap_or_default();
    let dir = root.join(&folder);
    ensure!(
        git::elsewhere(
            &dir,
            &["status", "--porcelain", "--untracked-files=no", "--", "."]
        )?
        .is_empty(),
        "{source} has uncommitted edits: commit them, or give a branch"
    );
    if base.is_none()
        && stack.compose.source("compose_blob") == Some(fingerprint(&dir, &stack.compose))
    {
        return Ok(None);
    }
    let former = tempfile::tempdir()?;
    let old_dir = check_out_base(&root, is_cloned, stack, base, former.path())?.join(&folder);
    let (old, new) = (platform::read(&old_dir)?, platform::read(&dir)?);
    let is_written = written_dockerfile(&stack.compose).is_some();
    let mut secrets = StackSecrets::of(edit.name, change.snapshot());
    let mut declared = DeclaredChange {
        web: [&old, &new].map(|it| web_command(it, is_written)),
        old: &old,
        new: &new,
        compose: &mut stack.compose,
        secrets: &mut secrets,
        conflicts: Vec::new(),
        warnings: Vec::new(),
    };
    declared.apply()?;
    let (mut conflicts, warnings) = (declared.conflicts, declared.warnings);
    if !merge_dockerfile(&mut stack.compose, [(&old_dir, &old), (&dir, &new)])? {
        conflicts.push("dockerfile_inline".to_owned());
    }
    provenance::record_declarations(&mut stack.compose, &root, &dir)?;
    let mut copy = FolderCopy::default();
    copy.storage = SourceStorage::Stored(session.repo().to_owned());
    copy.confined_to = is_cloned.then(|| root.clone());
    copy.exclude(session.repo());
    stack.copy_sources(session, change, &dir, None, &mut copy)?;
    Ok(Some(Takeover {
        published: secrets.values.keys().cloned().collect(),
        secrets,
        copy,
        conflicts,
        warnings,
    }))
}

fn check_out_base(
    root: &Path,
    is_cloned: bool,
    stack: &ReleasedStack,
    given: Option<&str>,
    scratch: &Path,
) -> Result<std::path::PathBuf> {
    const ADVICE: &str = "give --base with the application's commit that the stack was made of";
    let commit = given
        .map(str::to_owned)
        .or_else(|| stack.compose.source("compose_commit"));
    let commit = commit.context(ADVICE)?;
    let full = git::elsewhere(
        root,
        &["rev-parse", "--verify", "--end-of-options", &commit],
    );
    let mut context = GitContext {
        url: match is_cloned {
            true => git::elsewhere(root, &["config", "remote.origin.url"])?,
            false => root.display().to_string(),
        },
        revision: full.unwrap_or(commit),
        folder: String::new(),
    };
    context.check_out(scratch).context(ADVICE)
}

/// Keeps the owner's edits. Returns false if they touch the same lines as the application's changes.
fn merge_dockerfile(compose: &mut ComposeFile, sides: [(&Path, &Declaration); 2]) -> Result<bool> {
    let Some(ours) = written_dockerfile(compose) else {
        return Ok(true);
    };
    let scratch = tempfile::tempdir()?;
    fs::write(scratch.path().join("ours"), ours)?;
    for (name, (dir, declaration)) in ["base", "theirs"].into_iter().zip(sides) {
        let written = buildpack::write(dir, declaration, &BTreeSet::new())?;
        fs::write(scratch.path().join(name), literal(&written.text))?;
    }
    if git::elsewhere(scratch.path(), &["merge-file", "ours", "base", "theirs"]).is_err() {
        return Ok(false);
    }
    let merged = fs::read_to_string(scratch.path().join("ours"))?;
    if merged == ours {
        return Ok(true);
    }
    let (old, new) = (block(ours), block(&merged));
    let edited = compose.text.replacen(&old, &new, 1);
    let path = ["x-app", "build", "dockerfile_inline"];
    let is_merged = yaml_edit::get(&edited, &path).is_some_and(|it| it == *merged);
    if is_merged {
        compose.edit(|_| Ok(edited))?;
    }
    Ok(is_merged)
}
