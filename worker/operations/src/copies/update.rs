//! Decides what `component add` and `component update` write, before anything is written. One
//! obstacle stops the whole command, so that components which belong together are never left apart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, bail};
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::git::checkout;
use windlass_model::pin::ComponentPin;
use windlass_model::snapshot::conflict_marker;

use super::ancestor::{self, MergeBase};
use super::catalog::{ComponentCatalog, ComponentFix, comes_after};
use super::files::{self, FolderContent, FolderFiles};
use super::installed::{InstalledCopy, Lineage};
use super::merge::{self, MergedFolder};
use super::origin;
use super::set::ComponentSet;

#[derive(Debug)]
pub struct FolderChange<'c> {
    pub name: String,
    /// Empty for a component that is added.
    pub before: FolderFiles,
    pub after: MergedFolder,
    pub(super) origin: String,
    pub fixes: Vec<&'c ComponentFix>,
    /// The pin makes this change, and no file is written.
    pub is_pinned: bool,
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
    NewerPin {
        release: String,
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
    /// Completes the snapshots that are read from `repo`.
    pub built_in: &'a dyn BuiltInComponents,
    pub copies: &'a [InstalledCopy<'c>],
    pub pin: Option<ComponentPin>,
}

impl<'c> CopyUpdater<'_, 'c> {
    pub fn copy(&self, name: &str) -> Option<&InstalledCopy<'c>> {
        self.copies.iter().find(|copy| copy.name == name)
    }

    /// `None` without a pin; an error if the program lacks the pinned components.
    pub fn pinned_set(&self) -> Result<Option<ComponentSet<'c>>> {
        let Some(pin) = &self.pin else {
            return Ok(None);
        };
        let Some(set) = ComponentSet::pinned(self.catalog, pin) else {
            let finding = pin.unknown();
            bail!("{}: {}", finding.message, finding.hint.unwrap_or_default());
        };
        Ok(Some(set))
    }

    /// The components from which this repository gets further ones.
    pub fn available(&self) -> Result<ComponentSet<'c>> {
        Ok(self
            .pinned_set()?
            .unwrap_or_else(|| ComponentSet::current(self.catalog)))
    }

    /// Adds those of these components, and of what they need, that the repository lacks.
    pub fn add(&self, names: Vec<String>) -> Result<Vec<FolderChange<'c>>> {
        self.add_from(&self.available()?, names)
    }

    fn add_from(
        &self,
        set: &ComponentSet<'_>,
        names: Vec<String>,
    ) -> Result<Vec<FolderChange<'c>>> {
        let mut waiting = names;
        let mut changes = BTreeMap::new();
        while let Some(name) = waiting.pop() {
            if self.copy(&name).is_some() || changes.contains_key(&name) {
                continue;
            }
            let change = FolderChange {
                is_pinned: self.pin.is_some(),
                ..self.new_copy(set, &name)?
            };
            waiting.extend(comes_after(&change.after.files));
            let needs = self.catalog.index.needs.get(&name);
            waiting.extend(needs.into_iter().flatten().cloned());
            changes.insert(name, change);
        }
        Ok(changes.into_values().collect())
    }

    /// Copies those of these components that are pinned, in the pinned release.
    pub fn eject(&self, names: &[String]) -> Result<UpdatePlan<'c>> {
        let set = self.available()?;
        let pinned = self
            .copies
            .iter()
            .filter(|copy| copy.is_pinned && names.contains(&copy.name));
        Ok(UpdatePlan {
            changes: pinned
                .map(|copy| self.new_copy(&set, &copy.name))
                .collect::<Result<_>>()?,
            obstacles: Vec::new(),
        })
    }

    fn new_copy(&self, set: &ComponentSet<'_>, name: &str) -> Result<FolderChange<'c>> {
        Ok(FolderChange {
            name: name.to_owned(),
            before: FolderFiles::new(),
            after: MergedFolder {
                files: set.files(name)?.clone(),
                conflicts: Vec::new(),
            },
            origin: set.origin(self.catalog, name)?,
            fixes: Vec::new(),
            is_pinned: false,
        })
    }

    /// Without names, and where the pin moves: every component that comes from Windlass.
    pub fn update(&self, names: &[String], bases: &GivenBases) -> Result<UpdatePlan<'c>> {
        let head = checkout::snapshot_rev(self.repo, "HEAD").unwrap_or_default();
        let committed = files::folders(&self.built_in.expanded(head));
        let mut plan = UpdatePlan::default();
        let mut needed = Vec::new();
        let mut is_all = names.is_empty();
        if let Some(pin) = &self.pin {
            let is_newer =
                |copy: &InstalledCopy<'_>| copy.is_pinned && matches!(copy.lineage, Lineage::Newer);
            if pin.is_from_later_release() || self.copies.iter().any(is_newer) {
                let release = pin.release.value.clone();
                plan.obstacles.push(UpdateObstacle::NewerPin { release });
                return Ok(plan);
            }
            is_all |= !ComponentSet::pinned(self.catalog, pin).is_some_and(|set| set.is_current());
            // Those that the old release lacks, or all if this program lacks that release.
            needed.extend(
                self.catalog
                    .names()
                    .filter(|name| pin.uses(name))
                    .map(str::to_owned),
            );
        }
        let companions = self.companions(names);
        for copy in self.copies {
            let is_named = names.contains(&copy.name) || bases.by_name.contains_key(&copy.name);
            let is_ours = !matches!(copy.lineage, Lineage::Newer | Lineage::Unrelated);
            let is_implied = is_ours && (is_all || companions.contains(copy.name.as_str()));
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
            } else if copy.is_pinned || !copy.is_outdated && has_current_origin(copy, &base) {
                continue;
            }
            // What the base needed too and the repository lacks, the owner removed on purpose.
            let before = comes_after(&base.files);
            let after = comes_after(self.today(&copy.name)?);
            needed.extend(after.difference(&before).cloned());
            plan.changes.push(change);
        }
        plan.changes
            .extend(self.add_from(&ComponentSet::current(self.catalog), needed)?);
        Ok(plan)
    }

    /// The copies that must be updated with these components, directly or through an outdated copy.
    pub fn companions(&self, names: &[String]) -> BTreeSet<&str> {
        let mut found = BTreeSet::new();
        let mut waiting = Vec::from_iter(names.iter().map(String::as_str));
        while let Some(name) = waiting.pop() {
            let Ok(files) = self.today(name) else {
                continue;
            };
            for copy in self.copies {
                let other = (copy.name.as_str(), &copy.folder.files);
                if self.catalog.go_together((name, files), other)
                    && found.insert(other.0)
                    && copy.is_outdated
                {
                    waiting.push(other.0);
                }
            }
        }
        found
    }

    fn base(&self, copy: &InstalledCopy<'_>, bases: &GivenBases) -> Result<Option<MergeBase>> {
        if matches!(copy.lineage, Lineage::Newer) {
            return Ok(None);
        }
        let named = |base: &String| {
            ancestor::named(self.catalog, self.built_in, self.repo, &copy.name, base)
        };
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
            is_pinned: copy.is_pinned,
        })
    }

    fn today(&self, name: &str) -> Result<&'c FolderFiles> {
        let today = self.catalog.today(name).map(|copy| copy.files);
        today.with_context(|| format!("the program has no component {name}"))
    }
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
    (!copy.is_pinned && !is_shipped && !is_committed)
        .then_some(UpdateObstacle::Uncommitted { name })
}
