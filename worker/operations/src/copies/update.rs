//! Decides what `component add` and `component update` write, before anything is written. One
//! obstacle stops the whole command, so that components which belong together are never left apart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_adapters::git::checkout;
use windlass_model::snapshot::conflict_marker;

use super::ancestor::{self, MergeBase};
use super::catalog::{ComponentCatalog, ComponentFix, definition};
use super::files::{self, FolderContent, FolderFiles};
use super::installed::{InstalledCopy, Lineage};
use super::merge::{self, MergedFolder};
use super::origin;

#[derive(Debug)]
pub struct FolderChange<'c> {
    pub name: String,
    /// Empty for a component that is added.
    pub before: FolderFiles,
    pub after: MergedFolder,
    pub(super) origin: String,
    pub fixes: Vec<&'c ComponentFix>,
}

#[derive(Debug)]
pub enum UpdateObstacle {
    Uncommitted {
        name: String,
    },
    Unresolved {
        path: String,
    },
    Unread {
        path: String,
    },
    /// Git ignores it, or it is not the file or folder that the update needs there.
    InTheWay {
        path: String,
    },
    NoBase {
        name: String,
        nearest: String,
    },
    Newer {
        name: String,
    },
    Unrelated {
        name: String,
    },
}

#[derive(Debug, Default)]
pub struct UpdatePlan<'c> {
    pub changes: Vec<FolderChange<'c>>,
    pub obstacles: Vec<UpdateObstacle>,
}

/// What `--base` says.
#[derive(Debug, Default)]
pub struct GivenBases {
    pub by_name: BTreeMap<String, String>,
    /// For those whose base is not found otherwise.
    pub fallback: Option<String>,
}

pub struct CopyUpdater<'a, 'c> {
    pub catalog: &'c ComponentCatalog,
    pub repo: &'a Path,
    pub copies: &'a [InstalledCopy<'c>],
}

impl<'c> CopyUpdater<'_, 'c> {
    pub fn copy(&self, name: &str) -> Option<&InstalledCopy<'c>> {
        self.copies.iter().find(|copy| copy.name == name)
    }

    /// Adds those of these components, and of what they need, that the repository lacks.
    pub fn add(&self, names: Vec<String>) -> Result<Vec<FolderChange<'c>>> {
        let mut waiting = names;
        let mut changes = BTreeMap::new();
        while let Some(name) = waiting.pop() {
            if self.copy(&name).is_some() || changes.contains_key(&name) {
                continue;
            }
            let files = self.today(&name)?;
            waiting.extend(comes_after(files));
            let needs = self.catalog.index.needs.get(&name);
            waiting.extend(needs.into_iter().flatten().cloned());
            let change = FolderChange {
                name: name.clone(),
                before: FolderFiles::new(),
                after: MergedFolder {
                    files: files.clone(),
                    conflicts: Vec::new(),
                },
                origin: origin::text(self.catalog, &name, None)?,
                fixes: Vec::new(),
            };
            changes.insert(name, change);
        }
        Ok(changes.into_values().collect())
    }

    /// Without names: every copy of one of our components.
    pub fn update(&self, names: &[String], bases: &GivenBases) -> Result<UpdatePlan<'c>> {
        let head = checkout::snapshot_rev(self.repo, "HEAD").unwrap_or_default();
        let committed = files::folders(&head);
        let mut plan = UpdatePlan::default();
        let mut needed = Vec::new();
        for copy in self.copies {
            let is_named = names.contains(&copy.name) || bases.by_name.contains_key(&copy.name);
            let is_ours = !matches!(copy.lineage, Lineage::Newer | Lineage::Unrelated);
            let is_implied = is_ours && (names.is_empty() || self.goes_with(&copy.name, names));
            if !is_named && !is_implied {
                continue;
            }
            if let Some(obstacle) = unresolved(copy) {
                plan.obstacles.push(obstacle);
                continue;
            }
            let Some(base) = self.base(copy, bases)? else {
                plan.obstacles.extend(without_base(copy));
                continue;
            };
            let change = self.merged(copy, &base)?;
            if change.after.files != change.before {
                let obstacle = unsafe_to_change(copy, committed.get(&copy.name));
                plan.obstacles.extend(obstacle);
            } else if !copy.is_outdated && has_current_origin(copy, &base) {
                continue;
            }
            // What the base needed too and the repository lacks, the owner removed on purpose.
            let before = comes_after(&base.files);
            let after = comes_after(self.today(&copy.name)?);
            needed.extend(after.difference(&before).cloned());
            plan.changes.push(change);
        }
        plan.changes.extend(self.add(needed)?);
        Ok(plan)
    }

    pub fn goes_with(&self, name: &String, names: &[String]) -> bool {
        let mut groups = self.catalog.index.together.iter();
        groups.any(|group| group.contains(name) && names.iter().any(|name| group.contains(name)))
    }

    fn base(&self, copy: &InstalledCopy<'_>, bases: &GivenBases) -> Result<Option<MergeBase>> {
        if matches!(copy.lineage, Lineage::Newer) {
            return Ok(None);
        }
        let named = |base: &String| ancestor::named(self.catalog, self.repo, &copy.name, base);
        if let Some(base) = bases.by_name.get(&copy.name) {
            return named(base).map(Some);
        }
        match ancestor::find(self.catalog, self.repo, copy)? {
            Some(base) => Ok(Some(base)),
            None if without_base(copy).is_none() => Ok(None),
            None => bases.fallback.as_ref().map(named).transpose(),
        }
    }

    fn merged(&self, copy: &InstalledCopy<'c>, base: &MergeBase) -> Result<FolderChange<'c>> {
        let after = merge::folder(base, &copy.folder.files, self.today(&copy.name)?)?;
        Ok(FolderChange {
            name: copy.name.clone(),
            before: copy.folder.files.clone(),
            origin: origin::text(self.catalog, &copy.name, Some(&after.files))?,
            after,
            fixes: copy.missing_fixes(self.catalog),
        })
    }

    fn today(&self, name: &str) -> Result<&'c FolderFiles> {
        let today = self.catalog.today(name).map(|copy| copy.files);
        today.with_context(|| format!("the program has no component {name}"))
    }
}

fn comes_after(files: &FolderFiles) -> BTreeSet<String> {
    let after = definition(files).into_iter().flat_map(|found| found.after);
    after.collect()
}

fn has_current_origin(copy: &InstalledCopy<'_>, base: &MergeBase) -> bool {
    let origin = copy.folder.origin.as_deref();
    let origin = origin.and_then(origin::CopyOrigin::parse);
    origin.is_some_and(|origin| origin.files == base.ids)
}

/// `None` for a copy that resembles today's most: it needs no update.
fn without_base(copy: &InstalledCopy<'_>) -> Option<UpdateObstacle> {
    let name = copy.name.clone();
    match &copy.lineage {
        Lineage::Newer => Some(UpdateObstacle::Newer { name }),
        Lineage::Unrelated => Some(UpdateObstacle::Unrelated { name }),
        Lineage::Guessed(nearest) if copy.is_outdated => Some(UpdateObstacle::NoBase {
            name,
            nearest: nearest.release?.to_owned(),
        }),
        Lineage::Guessed(_) | Lineage::Known(_) | Lineage::Unreleased(_) => None,
    }
}

fn unresolved(copy: &InstalledCopy<'_>) -> Option<UpdateObstacle> {
    let mut files = copy.folder.files.iter();
    let (file, _) = files.find(|(file, bytes)| conflict_marker(file, bytes).is_some())?;
    let path = format!("components/{}/{file}", copy.name);
    Some(UpdateObstacle::Unresolved { path })
}

/// A folder may change only if its present content can be had again: from Git, or from the program.
fn unsafe_to_change(
    copy: &InstalledCopy<'_>,
    committed: Option<&FolderContent>,
) -> Option<UpdateObstacle> {
    let InstalledCopy { name, folder, .. } = copy;
    if let Some(path) = folder.unread.clone() {
        return Some(UpdateObstacle::Unread { path });
    }
    let is_shipped = matches!(&copy.lineage, Lineage::Known(base) if *base.files == folder.files);
    let is_committed = committed.is_some_and(|committed| committed.files == folder.files);
    let name = name.clone();
    (!is_shipped && !is_committed).then_some(UpdateObstacle::Uncommitted { name })
}
