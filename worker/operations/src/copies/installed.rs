//! Finds out, from the files alone, what each of the owner's components is a copy of.

use anyhow::Result;
use windlass_model::pin::{ComponentPin, PinExpansion};
use windlass_model::snapshot::Snapshot;

use super::catalog::{ComponentCatalog, ComponentFix, ShippedCopy};
use super::files::{self, FolderContent, FolderFiles, blob_ids};
use super::origin::CopyOrigin;
use super::set::ComponentSet;

#[derive(Debug)]
pub struct InstalledCopy<'c> {
    pub name: String,
    pub folder: FolderContent,
    pub lineage: Lineage<'c>,
    pub is_outdated: bool,
    pub is_modified: bool,
    pub is_pinned: bool,
    pub(super) has_broken_origin: bool,
}

#[derive(Debug)]
pub enum Lineage<'c> {
    /// The folder equals this copy, or its `.origin` names it.
    Known(ShippedCopy<'c>),
    /// `.origin` names files from a build between two releases.
    Unreleased(CopyOrigin),
    /// Nothing is recorded; this copy is the most similar.
    Guessed(ShippedCopy<'c>),
    /// A later program wrote it.
    Newer,
    /// The owner wrote it, perhaps under a name that we use too.
    Unrelated,
}

/// The pinned components and every folder of `components/`, by name.
pub fn installed<'c>(
    catalog: &'c ComponentCatalog,
    snapshot: &Snapshot,
) -> Result<Vec<InstalledCopy<'c>>> {
    let pinned = PinExpansion::of(snapshot).unwrap_or_default().pinned;
    let set = ComponentPin::of(snapshot).and_then(|pin| ComponentSet::pinned(catalog, &pin));
    let copies = files::folders(snapshot).into_iter().map(|(name, folder)| {
        let is_pinned = pinned.contains(&name);
        // The snapshot has a pinned component without its tests and origin.
        let whole = set
            .as_ref()
            .filter(|_| is_pinned)
            .and_then(|set| set.folder(&name));
        let copy = InstalledCopy::new(catalog, name, whole.unwrap_or(folder))?;
        Ok(InstalledCopy { is_pinned, ..copy })
    });
    copies.collect()
}

impl<'c> InstalledCopy<'c> {
    pub(crate) fn new(
        catalog: &'c ComponentCatalog,
        name: String,
        folder: FolderContent,
    ) -> Result<Self> {
        let origin = folder.origin.as_deref().and_then(CopyOrigin::parse);
        let has_broken_origin = folder.origin.is_some() && origin.is_none();
        let lineage = lineage(catalog, &name, &folder.files, origin)?;
        let today = catalog.today(&name).map(|copy| copy.files);
        let (is_outdated, is_modified) = match &lineage {
            Lineage::Known(base) | Lineage::Guessed(base) => {
                (Some(base.files) != today, *base.files != folder.files)
            }
            Lineage::Unreleased(origin) => (true, blob_ids(&folder.files)? != origin.files),
            Lineage::Newer | Lineage::Unrelated => (false, false),
        };
        Ok(Self {
            name,
            folder,
            lineage,
            is_outdated,
            is_modified,
            is_pinned: false,
            has_broken_origin,
        })
    }

    /// Whether it is a copy whose base is not the set's component. Tests do not count.
    pub(crate) fn differs_in_release_from(&self, set: &ComponentSet<'_>) -> Result<bool> {
        let Some(shipped) = set.components.get(&self.name) else {
            return Ok(!matches!(self.lineage, Lineage::Unrelated));
        };
        let differs = |own| files::without_tests(own).ne(files::without_tests(shipped));
        Ok(match &self.lineage {
            Lineage::Unrelated => false,
            Lineage::Known(base) | Lineage::Guessed(base) => differs(base.files),
            Lineage::Unreleased(_) | Lineage::Newer => {
                let origin = self.folder.origin.as_deref().and_then(CopyOrigin::parse);
                let base = origin.map(|origin| origin.files).unwrap_or_default();
                let shipped = blob_ids(shipped)?;
                files::without_tests(&base).ne(files::without_tests(&shipped))
            }
        })
    }

    pub fn missing_fixes(&self, catalog: &'c ComponentCatalog) -> Vec<&'c ComponentFix> {
        let (position, has) = match &self.lineage {
            _ if !self.is_outdated => return Vec::new(),
            Lineage::Known(base) | Lineage::Guessed(base) => (Some(base.position), &[][..]),
            Lineage::Unreleased(origin) => (catalog.position(&origin.follows), &origin.fixes[..]),
            Lineage::Newer | Lineage::Unrelated => return Vec::new(),
        };
        catalog
            .fixes(&self.name)
            .filter(|fix| position <= catalog.position(&fix.after) && !has.contains(&fix.id))
            .collect()
    }
}

fn lineage<'c>(
    catalog: &'c ComponentCatalog,
    name: &str,
    files: &FolderFiles,
    origin: Option<CopyOrigin>,
) -> Result<Lineage<'c>> {
    let Some(today) = catalog.today(name) else {
        return Ok(Lineage::Unrelated);
    };
    let versions = catalog.versions(name);
    // The files outrank `.origin`, which stays behind when a folder is replaced manually.
    if let Some(equal) = versions.iter().rfind(|copy| copy.files == files) {
        return Ok(Lineage::Known(*equal));
    }
    let Some(origin) = origin else {
        let nearest = nearest(files, versions.iter().copied());
        return Ok(nearest.map_or(Lineage::Unrelated, Lineage::Guessed));
    };
    for base in versions.iter().rev() {
        if blob_ids(base.files)? == origin.files {
            return Ok(recorded(files, *base, &versions));
        }
    }
    let is_known = |id: &String| catalog.fixes(name).any(|fix| fix.id == *id);
    // Whatever differs from the latest release and was written after it is ahead of that release.
    let is_ahead = today.release == Some(origin.follows.as_str())
        && origin.follows == catalog.latest_release();
    let is_older = catalog.position(&origin.follows).is_some()
        && origin.fixes.iter().all(is_known)
        && !is_ahead;
    Ok(if is_older {
        Lineage::Unreleased(origin)
    } else {
        Lineage::Newer
    })
}

/// Undoing a first update with `git restore` leaves its untracked `.origin`. Trusting that file
/// would count every missing fix as a change of the owner's, and never bring it.
fn recorded<'c>(
    files: &FolderFiles,
    base: ShippedCopy<'c>,
    versions: &[ShippedCopy<'c>],
) -> Lineage<'c> {
    let older = versions.iter().copied().filter(|old| {
        old.position < base.position && files::predates(files, old.files, base.files)
    });
    nearest(files, older).map_or(Lineage::Known(base), Lineage::Guessed)
}

/// Among the copies of which `files` have at least half the lines, the first with the fewest
/// different lines.
fn nearest<'c>(
    files: &FolderFiles,
    copies: impl Iterator<Item = ShippedCopy<'c>>,
) -> Option<ShippedCopy<'c>> {
    let lines = files::lines(files);
    copies
        .filter_map(|copy| {
            let shipped = files::lines(copy.files);
            let common = shipped.intersection(&lines).count();
            let different = shipped.len() + lines.len() - 2 * common;
            (2 * common >= shipped.len()).then_some((different, copy))
        })
        .min_by_key(|(different, _)| *different)
        .map(|(_, copy)| copy)
}
