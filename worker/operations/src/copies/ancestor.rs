//! The base of a three-way merge: the files that a copy had before its owner changed them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::git::{blobs, checkout};
use windlass_model::collect::CollectMap as _;

use super::catalog::{ComponentCatalog, ShippedCopy};
use super::files::{self, BlobIds, FolderFiles, blob_ids};
use super::installed::{InstalledCopy, Lineage};
use super::origin::CopyOrigin;

#[derive(Debug, Clone)]
pub struct MergeBase {
    pub ids: BlobIds,
    /// Lacks an unreleased file that the owner changed before it was ever committed.
    pub files: FolderFiles,
}

impl MergeBase {
    pub fn new(files: &FolderFiles) -> Result<Self> {
        Ok(Self {
            ids: blob_ids(files)?,
            files: files.clone(),
        })
    }
}

/// The recorded base, or else the shipped copy that the folder last equalled in Git's history.
pub fn find(
    catalog: &ComponentCatalog,
    repo: &Path,
    copy: &InstalledCopy<'_>,
) -> Result<Option<MergeBase>> {
    match &copy.lineage {
        Lineage::Known(base) => MergeBase::new(base.files).map(Some),
        Lineage::Unreleased(origin) => unreleased(catalog, Some(repo), copy, origin).map(Some),
        Lineage::Guessed(nearest) => in_history(catalog, repo, &copy.name, *nearest),
        Lineage::Newer | Lineage::Unrelated => Ok(None),
    }
}

/// The base that the owner names: a release, or a revision in which the folder was unchanged.
pub(super) fn named(
    catalog: &ComponentCatalog,
    built_in: &dyn BuiltInComponents,
    repo: &Path,
    name: &str,
    base: &str,
) -> Result<MergeBase> {
    let released: Vec<ShippedCopy<'_>> = catalog.released(name).collect();
    if let Some(copy) = released.iter().find(|copy| copy.release == Some(base)) {
        return MergeBase::new(copy.files);
    }
    let snapshot = checkout::snapshot_rev(repo, base).ok();
    let snapshot = snapshot.map(|snapshot| built_in.expanded(snapshot));
    let folder = snapshot.and_then(|snapshot| files::folders(&snapshot).remove(name));
    let folder = folder.with_context(|| {
        let releases: Vec<&str> = released.iter().filter_map(|copy| copy.release).collect();
        format!(
            "`{base}` is neither a release of {name} ({}) nor a Git revision with components/{name}",
            releases.join(", ")
        )
    })?;
    MergeBase::new(&folder.files)
}

fn in_history(
    catalog: &ComponentCatalog,
    repo: &Path,
    name: &str,
    nearest: ShippedCopy<'_>,
) -> Result<Option<MergeBase>> {
    let mut versions = Vec::new();
    for copy in catalog.versions(name) {
        versions.push((copy.position, MergeBase::new(copy.files)?));
    }
    let found = blobs::find_in_history(repo, &format!("components/{name}"), |mut ids| {
        ids.remove(windlass_render::component::ORIGIN_FILE);
        versions.iter().position(|(_, base)| base.ids == ids)
    });
    // After a reverted update the history has a newer copy than the folder is based on.
    Ok(found
        .map(|index| versions.swap_remove(index))
        .filter(|(position, _)| *position <= nearest.position)
        .map(|(_, base)| base))
}

/// The files that `origin` names, as far as the program, the copy or the repository has them.
pub(crate) fn unreleased(
    catalog: &ComponentCatalog,
    repo: Option<&Path>,
    copy: &InstalledCopy<'_>,
    origin: &CopyOrigin,
) -> Result<MergeBase> {
    let versions = catalog.versions(&copy.name);
    let shipped = versions.iter().flat_map(|copy| copy.files.values());
    let recorded = origin.texts.values().map(|text| Arc::from(text.as_bytes()));
    let mut by_id = BTreeMap::new();
    for bytes in shipped
        .chain(copy.folder.files.values())
        .cloned()
        .chain(recorded)
    {
        by_id.insert(blobs::id(&bytes)?, bytes);
    }
    let files = origin.files.iter().filter_map(|(path, id)| {
        let bytes = by_id.get(id).cloned();
        Some((path.clone(), bytes.or_else(|| blobs::find(repo?, id))?))
    });
    Ok(MergeBase {
        ids: origin.files.clone(),
        files: files.collect_map(),
    })
}
