//! `windlass component diff`: a copy's base against the copy, or against today's component.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_operations::console::Console as _;
use windlass_operations::copies::ancestor::{self, MergeBase};
use windlass_operations::copies::files::FolderFiles;
use windlass_operations::copies::installed::{InstalledCopy, Lineage};
use windlass_operations::copies::update::CopyUpdater;
use windlass_report::report::escape::clean;
use windlass_report::report::file_patch;

use crate::Exit;
use crate::output::Output;

pub(super) fn run(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
    new: bool,
) -> Result<Exit> {
    let mut text = String::new();
    for copy in updater.copies {
        let is_implied = names.is_empty() && !matches!(copy.lineage, Lineage::Unrelated);
        let is_chosen = is_implied || names.contains(&copy.name);
        let Some(today) = updater.catalog.today(&copy.name).filter(|_| is_chosen) else {
            continue;
        };
        let base = match base(output, updater, copy)? {
            Some(base) => base,
            None if new => MergeBase::new(&copy.folder.files)?,
            None => MergeBase::new(today.files)?,
        };
        let other = if new { today.files } else { &copy.folder.files };
        text += &patches(output, &copy.name, &base, other);
    }
    if text.is_empty() {
        output.note("No differences.");
    }
    output.text(&text);
    Ok(Exit::Done)
}

fn base(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    copy: &InstalledCopy<'_>,
) -> Result<Option<MergeBase>> {
    if let Some(base) = ancestor::find(updater.catalog, updater.repo, copy)? {
        return Ok(Some(base));
    }
    let name = &copy.name;
    let Lineage::Guessed(nearest) = &copy.lineage else {
        output.note(&format!(
            "This program lacks the base of {name}; comparing with its current component."
        ));
        return Ok(None);
    };
    let release = nearest.release.unwrap_or("the current component");
    output.note(&format!(
        "The base of {name} is not recorded; assuming {release}, which is most similar."
    ));
    MergeBase::new(nearest.files).map(Some)
}

pub(crate) fn patches(
    output: &Output,
    name: &str,
    base: &MergeBase,
    other: &FolderFiles,
) -> String {
    let files: BTreeSet<&String> = base.ids.keys().chain(other.keys()).collect();
    let mut text = String::new();
    for file in files {
        let path = format!("components/{name}/{file}");
        let [old, new] = [&base.files, other].map(|files| files.get(file).map(AsRef::as_ref));
        if old.is_none() && base.ids.contains_key(file) {
            let path = clean(&path);
            text += &format!("{path} differs, but its base was never committed\n");
        } else if old != new {
            text += &file_patch(&path, old, new, output.colours());
        }
    }
    text
}
