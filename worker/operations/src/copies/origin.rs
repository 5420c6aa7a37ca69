//! `components/NAME/.origin`: which files a copy began with. It names them by Git's ids, so a file
//! that no release contains can still be found in the owner's repository.

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde::Deserialize;
use serde_json::Value;

use super::catalog::{ComponentCatalog, ComponentFix};
use super::files::{BlobIds, FolderFiles, blob_ids};

const HEADER: &str = "# The base from which `windlass component update` merges. Commit this file, and do not edit it.";

/// Unknown keys are ignored: a newer program may have written them.
#[derive(Debug, Clone, Deserialize)]
pub struct CopyOrigin {
    /// The newest release that the writing program contained.
    pub(super) follows: String,
    /// The ids of the fixes that the copy has.
    pub(super) fixes: Vec<String>,
    pub(crate) files: BlobIds,
    /// Unreleased files that were merged with the owner's changes. Nothing else has their text.
    #[serde(default)]
    pub(super) texts: BTreeMap<String, String>,
}

impl CopyOrigin {
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        windlass_model::yaml::from_str(str::from_utf8(bytes).ok()?).ok()
    }
}

/// The file for today's copy of a component. `merged`: what the folder holds, if not that copy.
pub(crate) fn text(
    catalog: &ComponentCatalog,
    name: &str,
    merged: Option<&FolderFiles>,
) -> anyhow::Result<String> {
    let today = catalog.today(name);
    let today = today.with_context(|| format!("the program has no component {name}"))?;
    let mut text = listing(catalog.latest_release(), catalog.fixes(name), today.files)?;
    let unreleased = today.files.iter().filter(|(path, bytes)| {
        let mut released = catalog.released(name);
        merged.is_some_and(|merged| merged.get(*path) != Some(bytes))
            && !released.any(|copy| copy.files.get(*path) == Some(bytes))
    });
    let texts: String = unreleased
        .filter_map(|(path, bytes)| Some(entry(path, str::from_utf8(bytes).ok()?)))
        .collect();
    if !texts.is_empty() {
        text += &format!("texts:\n{texts}");
    }
    Ok(text)
}

/// The file for a component as an earlier release had it.
pub(super) fn of_release(
    catalog: &ComponentCatalog,
    name: &str,
    release: &str,
) -> anyhow::Result<String> {
    let files = catalog.release(release).and_then(|all| all.get(name));
    let files = files.with_context(|| format!("{release} has no component {name}"))?;
    let fixes = catalog.fixes(name);
    let fixes = fixes.filter(|fix| catalog.position(&fix.after) < catalog.position(release));
    listing(release, fixes, files)
}

fn listing<'c>(
    follows: &str,
    fixes: impl Iterator<Item = &'c ComponentFix>,
    files: &FolderFiles,
) -> anyhow::Result<String> {
    let follows = Value::from(follows);
    let fixes = Vec::from_iter(fixes.map(|fix| fix.id.as_str())).join(", ");
    let mut text = format!("{HEADER}\nfollows: {follows}\nfixes: [{fixes}]\nfiles:\n");
    for (path, id) in blob_ids(files)? {
        text += &entry(&path, &id);
    }
    Ok(text)
}

/// JSON's strings are YAML's too.
fn entry(key: &str, value: &str) -> String {
    format!("  {}: {}\n", Value::from(key), Value::from(value))
}
