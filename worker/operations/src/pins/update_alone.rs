//! Separates an update of built-in components from all else in a commit. The result is made only of
//! the old snapshot and of files that Windlass shipped, so a pull request can hide nothing in it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use windlass_model::pin::{ComponentPin, THIS_RELEASE, component_of};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;
use windlass_report::report::message::Text;

use super::expand::put_folder;
use crate::copies::ancestor::{self, MergeBase};
use crate::copies::catalog::ComponentCatalog;
use crate::copies::files::{FolderFiles, blob_ids, without_tests};
use crate::copies::installed::{InstalledCopy, Lineage, installed};
use crate::copies::merge::{self, FileConflict, MergedFolder};
use crate::copies::set::ComponentSet;

const MOST_CONFLICTS: usize = 5;

pub(crate) fn between(
    catalog: &ComponentCatalog,
    old: &Snapshot,
    new: &Snapshot,
) -> Result<Option<BuiltInUpdate>> {
    let before = installed(catalog, old)?;
    let after = installed(catalog, new)?;
    let pinned = ComponentPin::of(new).and_then(|pin| ComponentSet::pinned(catalog, &pin));
    let mut update = BuiltInUpdate {
        alone: old.clone(),
        titles: BTreeMap::new(),
        unmodified: BTreeSet::new(),
    };
    for name in catalog.names() {
        let [was, is] =
            [&before, &after].map(|copies| copies.iter().find(|copy| copy.name == name));
        let shipped = is.and_then(|copy| shipped_base(copy, pinned.as_ref()));
        let (files, title) = match (was, is, shipped) {
            (None, Some(is), Some(shipped)) => {
                (shipped.clone(), format!("{}, added", release(catalog, is)))
            }
            (Some(was), None, _)
                if !was.is_modified && !matches!(was.lineage, Lineage::Unrelated) =>
            {
                (
                    FolderFiles::new(),
                    format!("{}, removed", release(catalog, was)),
                )
            }
            (Some(was), Some(is), Some(shipped)) => {
                let Some(MergedFolder { files, conflicts }) = updated(catalog, was, shipped)?
                else {
                    continue;
                };
                let [from, to] = [was, is].map(|copy| release(catalog, copy));
                (files, format!("{from} → {to}{}", conflict_note(&conflicts)))
            }
            _ => continue,
        };
        let is_edited = is.zip(shipped).is_some_and(|(is, shipped)| {
            without_tests(&is.folder.files).ne(without_tests(shipped))
        });
        let edits = if is_edited {
            format!(", with the edits of `windlass component diff {name}`")
        } else {
            String::new()
        };
        update
            .titles
            .insert(name.to_owned(), format!("{name} {title}{edits}"));
        update
            .unmodified
            .extend((!is_edited).then(|| name.to_owned()));
        update
            .alone
            .entries
            .retain(|path, _| component_of(path) != Some(name));
        put_folder(&mut update.alone, name, &files);
    }
    Ok((!update.titles.is_empty()).then_some(update))
}

/// Where the owner resolves a conflict with our text, their edit leaves the nodes within the fold.
fn conflict_note(conflicts: &[(String, FileConflict)]) -> String {
    if conflicts.is_empty() {
        return String::new();
    }
    let files = Text::list(conflicts.iter().map(|(file, _)| file), MOST_CONFLICTS).plain();
    format!(" (edits of {files} conflicted, so check in Git that none is lost)")
}

/// The files that Windlass shipped and that the copy is based on. Anyone can write an `.origin`, so
/// its word only chooses among such files.
fn shipped_base<'a>(
    copy: &InstalledCopy<'a>,
    pinned: Option<&'a ComponentSet<'_>>,
) -> Option<&'a FolderFiles> {
    match &copy.lineage {
        Lineage::Known(base) | Lineage::Guessed(base) => Some(base.files),
        Lineage::Unreleased(_) | Lineage::Newer => pinned?.components.get(&copy.name),
        Lineage::Unrelated => None,
    }
}

/// The copy as `component update` would merge it, with the shipped file in place of each conflict.
/// `None` if its base stays the same, or is not known.
fn updated(
    catalog: &ComponentCatalog,
    copy: &InstalledCopy<'_>,
    shipped: &FolderFiles,
) -> Result<Option<MergedFolder>> {
    let base = match &copy.lineage {
        Lineage::Known(base) | Lineage::Guessed(base) if base.files != shipped => {
            MergeBase::new(base.files)?
        }
        Lineage::Unreleased(origin) if origin.files != blob_ids(shipped)? => {
            ancestor::unreleased(catalog, None, copy, origin)?
        }
        _ => return Ok(None),
    };
    let mut merged = merge::folder(&base, &copy.folder.files, shipped)?;
    for (file, _) in &merged.conflicts {
        match shipped.get(file) {
            Some(bytes) => merged.files.insert(file.clone(), bytes.clone()),
            None => merged.files.remove(file),
        };
    }
    Ok(Some(merged))
}

/// The newest release that has the copy's base.
fn release<'c>(catalog: &'c ComponentCatalog, copy: &InstalledCopy<'c>) -> &'c str {
    match &copy.lineage {
        Lineage::Known(_) | Lineage::Guessed(_) if !copy.is_outdated => THIS_RELEASE,
        Lineage::Known(base) | Lineage::Guessed(base) => {
            let same = catalog
                .released(&copy.name)
                .filter(|other| other.files == base.files);
            same.last()
                .and_then(|last| last.release)
                .unwrap_or(THIS_RELEASE)
        }
        Lineage::Unreleased(_) | Lineage::Newer | Lineage::Unrelated => "(unreleased)",
    }
}
