//! The keys of `x-source` that name the released commit, and the Compose file that was taken over.

use std::path::Path;

use anyhow::Result;
use git2::Repository;
use jiff::Timestamp;
use windlass_report::report::escape::clean;

use crate::app::compose::file::{ComposeFile, literal};
use super::copy::FolderCopy;
use crate::setup::{git, yaml_edit};
use crate::setup::yaml_edit::scalar;

pub(crate) const OF_RELEASE: [&str; 3] = ["commit", "subject", "time"];
const LONGEST_SUBJECT: usize = 200;

/// Sets or removes one key.
pub(crate) fn set(compose: &mut ComposeFile, key: &str, value: Option<&str>) -> Result<()> {
    let Some(value) = value else {
        return compose.edit(|text| yaml_edit::remove_key(text, &["x-source"], key));
    };
    // The loader searches the file's text for `!reset`, and the pre-push hook for `tree://`.
    let written = scalar(&literal(value))
        .replace('!', r"\x21")
        .replace("://", r"\x3a//");
    compose.edit(|text| yaml_edit::set(text, &["x-source", key], &written))
}

/// Sources that are copied, or have uncommitted edits, are no commit.
pub(crate) fn record_release(compose: &mut ComposeFile, copy: &FolderCopy) -> Result<()> {
    if copy.pins.is_empty() || copy.pins.values().any(|pin| pin.revision.is_empty()) {
        return OF_RELEASE
            .iter()
            .try_for_each(|key| set(compose, key, None));
    }
    let repository = Repository::open(&copy.root)?;
    let commit = repository.head()?.peel_to_commit()?;
    let subject = String::from_utf8_lossy(commit.summary_bytes().unwrap_or_default());
    let subject = String::from_iter(clean(&subject).chars().take(LONGEST_SUBJECT));
    let time = Timestamp::from_second(commit.time().seconds()).unwrap_or_default();
    set(compose, "commit", Some(&commit.id().to_string()))?;
    // A subject that YAML cannot hold must not stop a release.
    set(compose, "subject", Some(&subject)).or_else(|_| set(compose, "subject", None))?;
    set(compose, "time", Some(&time.to_string()))
}

/// Records nothing for a file that the checkout's commit lacks.
pub(crate) fn record_compose(compose: &mut ComposeFile, root: &Path, file: &str) -> Result<()> {
    let Some(blob) = blob(root, file) else {
        return Ok(());
    };
    let commit = git::elsewhere(root, &["rev-parse", "HEAD"])?;
    set(compose, "file", Some(file))?;
    set(compose, "compose_commit", Some(&commit))?;
    set(compose, "compose_blob", Some(&blob))
}

/// The id of a file in the checkout's commit.
pub(crate) fn blob(root: &Path, file: &str) -> Option<String> {
    git::elsewhere(root, &["rev-parse", "--verify", &format!("HEAD:{file}")]).ok()
}
