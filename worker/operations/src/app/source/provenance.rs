//! The keys of `x-source` that name the released commit, and the Compose file that was taken over.

use std::path::Path;

use anyhow::Result;
use git2::Repository;
use jiff::Timestamp;
use windlass_report::report::escape::clean;

use super::copy::FolderCopy;
use super::without_compose::{FOLDER_KEY, fingerprint};
use crate::app::compose::file::{ComposeFile, RELEASE_KEYS};
use crate::app::names::relative;
use crate::setup::git;

const LONGEST_SUBJECT: usize = 200;

/// Sources that are copied, or have uncommitted edits, are no commit.
pub(crate) fn record_release(compose: &mut ComposeFile, copy: &FolderCopy) -> Result<()> {
    if !copy.pins.is_empty() {
        compose.add_encrypted_files(&copy.omitted.encrypted)?;
    }
    if copy.pins.is_empty() || copy.pins.values().any(|pin| pin.revision.is_empty()) {
        return RELEASE_KEYS
            .iter()
            .try_for_each(|key| compose.set_source(key, None));
    }
    let repository = Repository::open(&copy.root)?;
    let commit = repository.head()?.peel_to_commit()?;
    let subject = String::from_utf8_lossy(commit.summary_bytes().unwrap_or_default());
    let subject = String::from_iter(clean(&subject).chars().take(LONGEST_SUBJECT));
    let time = Timestamp::from_second(commit.time().seconds()).unwrap_or_default();
    compose.set_source("commit", Some(&commit.id().to_string()))?;
    // A subject that YAML cannot hold must not stop a release.
    compose
        .set_source("subject", Some(&subject))
        .or_else(|_| compose.set_source("subject", None))?;
    compose.set_source("time", Some(&time.to_string()))
}

/// Records nothing for a file that the checkout's commit lacks.
pub(crate) fn record_compose(compose: &mut ComposeFile, root: &Path, file: &str) -> Result<()> {
    let Some(blob) = blob(root, file) else {
        return Ok(());
    };
    let commit = git::elsewhere(root, &["rev-parse", "HEAD"])?;
    compose.set_source("file", Some(file))?;
    compose.set_source("compose_commit", Some(&commit))?;
    compose.set_source("compose_blob", Some(&blob))
}

/// Records the state of the platform's files in `dir`, in the keys that a Compose file's state has.
pub(crate) fn record_declarations(
    compose: &mut ComposeFile,
    root: &Path,
    dir: &Path,
) -> Result<()> {
    let folder = Some(relative(dir, root)).filter(|it| !it.is_empty());
    compose.set_source(FOLDER_KEY, Some(folder.as_deref().unwrap_or(".")))?;
    let commit = git::elsewhere(root, &["rev-parse", "HEAD"])?;
    compose.set_source("compose_commit", Some(&commit))?;
    compose.set_source("compose_blob", Some(&fingerprint(dir, compose)))
}

/// The id of a file in the checkout's commit.
pub(crate) fn blob(root: &Path, file: &str) -> Option<String> {
    git::elsewhere(root, &["rev-parse", "--verify", &format!("HEAD:{file}")]).ok()
}
