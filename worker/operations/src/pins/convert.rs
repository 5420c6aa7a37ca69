//! `windlass component pin`: replaces copies with a pin that has the same files, so no node changes.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_render::component::ORIGIN_FILE;

use super::entry::PinEdit;
use crate::copies::files;
use crate::copies::installed::{InstalledCopy, Lineage};
use crate::copies::set::ComponentSet;
use crate::copies::update::CopyUpdater;

const DEFINITION: &str = "component.yaml";

pub struct PinPlan<'a, 'c> {
    pub set: ComponentSet<'c>,
    /// The copies whose folders are removed.
    pub pinned: Vec<&'a InstalledCopy<'c>>,
    pub modified: Vec<&'a str>,
    /// Copies of another release, and those that must match such a copy.
    pub of_other_release: Vec<&'a str>,
}

impl<'a, 'c> PinPlan<'a, 'c> {
    /// Without names: every copy. A new pin gets the newest of the releases that most copies equal.
    pub fn new(updater: &CopyUpdater<'a, 'c>, names: &[String]) -> Result<Self> {
        let catalog = updater.catalog;
        let is_copy = |copy: &&InstalledCopy<'_>| {
            !copy.is_pinned && !matches!(copy.lineage, Lineage::Unrelated)
        };
        let copies = || updater.copies.iter().filter(is_copy);
        let set = match updater.pinned_set()? {
            Some(set) => set,
            None => ComponentSet::contained(catalog)
                .max_by_key(|set| {
                    copies()
                        .filter(|copy| {
                            copy.differs_in_release_from(set)
                                .is_ok_and(|differs| !differs)
                        })
                        .count()
                })
                .context("the program has no components")?,
        };
        let mut misfits = Vec::new();
        for copy in copies() {
            if copy.differs_in_release_from(&set)? {
                misfits.push((copy.name.as_str(), &copy.folder.files));
            }
        }
        let mut plan = Self {
            set,
            pinned: Vec::new(),
            modified: Vec::new(),
            of_other_release: Vec::new(),
        };
        for copy in copies().filter(|copy| names.is_empty() || names.contains(&copy.name)) {
            let own = (copy.name.as_str(), &copy.folder.files);
            if misfits
                .iter()
                .any(|misfit| misfit.0 == own.0 || catalog.must_match(*misfit, own))
            {
                plan.of_other_release.push(&copy.name);
            } else if is_replaceable(copy, &plan.set) {
                plan.pinned.push(copy);
            } else {
                plan.modified.push(&copy.name);
            }
        }
        Ok(plan)
    }

    /// The pin comes first, so that an interruption leaves no component out. It also names the
    /// copies that stay, so that deleting such a folder does not uninstall the component.
    pub fn write(&self, repo: &Path) -> Result<()> {
        let pinned = self.pinned.iter().map(|copy| copy.name.as_str());
        let kept = self.modified.iter().chain(&self.of_other_release).copied();
        let kept = kept.filter(|name| self.set.components.contains_key(*name));
        let names: BTreeSet<&str> = pinned.chain(kept).collect();
        if let Some(edit) = PinEdit::prepare(repo, &self.set, &Vec::from_iter(names))? {
            edit.write(repo)?;
        }
        self.pinned
            .iter()
            .try_for_each(|copy| remove_folder(repo, copy))
    }
}

/// Whether the set has all that the folder has, and the folder lacks only tests.
fn is_replaceable(copy: &InstalledCopy<'_>, set: &ComponentSet<'_>) -> bool {
    let own = &copy.folder.files;
    copy.folder.unread.is_none()
        && set.components.get(&copy.name).is_some_and(|shipped| {
            own.iter()
                .all(|(file, bytes)| shipped.get(file) == Some(bytes))
                && files::without_tests(shipped).all(|(file, _)| own.contains_key(file))
        })
}

/// Removes only the files that were read, so those that Git ignores stay. The definition goes first,
/// so that a half-removed folder is an error and not a smaller component.
fn remove_folder(repo: &Path, copy: &InstalledCopy<'_>) -> Result<()> {
    let others = copy
        .folder
        .files
        .keys()
        .map(String::as_str)
        .filter(|file| *file != DEFINITION);
    let origin = copy.folder.origin.as_ref().map(|_| ORIGIN_FILE);
    for file in [DEFINITION].into_iter().chain(others).chain(origin) {
        let path = repo.join("components").join(&copy.name).join(file);
        fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        for folder in path.ancestors().skip(1) {
            // Fails unless the folder is empty.
            if fs::remove_dir(folder).is_err() {
                break;
            }
        }
    }
    Ok(())
}
