//! Tells which commits have the same content in a folder, without reading its files.

use std::collections::BTreeMap;
use std::path::Path;

use windlass_model::release::EarlierFiles;

use super::mirror::{Mirror, find};
use super::{GitError, cache_files, libgit2};

/// By commit: the id of the folder's tree, or `None` where the commit has no such folder.
pub type FolderVersions = BTreeMap<String, Option<String>>;

/// Leaves out commits that the mirror lacks, and those that rolled with earlier files in the folder.
pub(super) fn of(
    mirror: &Mirror,
    commits: Vec<String>,
    folder: &str,
) -> Result<FolderVersions, GitError> {
    libgit2::apply();
    let repository = mirror.open()?;
    let path = Path::new(mirror.folder().trim_matches('/')).join(folder);
    let versions = commits.into_iter().filter_map(|commit| {
        let tree = find(&repository, &commit).ok()?.tree().ok()?;
        let version = tree
            .get_path(&path)
            .ok()
            .map(|entry| entry.id().to_string());
        let earlier: EarlierFiles = cache_files::read(mirror.dir(), &commit);
        let is_left_out = earlier
            .keys()
            .any(|file| Path::new(file).starts_with(folder));
        (!is_left_out).then_some((commit, version))
    });
    Ok(versions.collect())
}
