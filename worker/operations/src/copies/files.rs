//! The files of one component's folder, and how alike two folders are.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use windlass_adapters::git::blobs;
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component::ORIGIN_FILE;

/// Path below the folder → content; without `.origin`.
pub type FolderFiles = BTreeMap<String, Arc<[u8]>>;
/// Path below the folder → Git's id of the content.
pub(crate) type BlobIds = BTreeMap<String, String>;

pub(crate) fn blob_ids(files: &FolderFiles) -> anyhow::Result<BlobIds> {
    files
        .iter()
        .map(|(path, bytes)| Ok((path.clone(), blobs::id(bytes)?)))
        .collect()
}

/// A folder of `components/` in a snapshot.
#[derive(Debug, Default)]
pub struct FolderContent {
    pub files: FolderFiles,
    pub(crate) origin: Option<Arc<[u8]>>,
    /// The repository path of a link, submodule or oversized file, whose content is not known.
    pub(crate) unread: Option<String>,
}

/// By name. A folder in which only `.origin` is left counts as removed.
pub fn folders(snapshot: &Snapshot) -> BTreeMap<String, FolderContent> {
    let mut folders: BTreeMap<String, FolderContent> = BTreeMap::new();
    for (path, entry) in &snapshot.entries {
        let Some(below) = path.strip_prefix("components/") else {
            continue;
        };
        let (name, file) = below.split_once('/').unwrap_or((below, ""));
        let folder = folders.entry(name.to_owned()).or_default();
        match (entry, file) {
            (SnapshotEntry::File(_), "") => {}
            (SnapshotEntry::File(bytes), ORIGIN_FILE) => folder.origin = Some(Arc::clone(bytes)),
            (SnapshotEntry::File(bytes), _) => {
                folder.files.insert(file.to_owned(), Arc::clone(bytes));
            }
            _ => folder.unread = Some(path.clone()),
        }
    }
    folders.retain(|_, folder| !folder.files.is_empty() || folder.unread.is_some());
    folders
}

pub fn without_tests<T>(files: &BTreeMap<String, T>) -> impl Iterator<Item = (&String, &T)> {
    files.iter().filter(|(path, _)| !path.starts_with("tests/"))
}

/// Each line with its file. Tests are left out, because owners often delete them.
pub(super) fn lines(files: &FolderFiles) -> HashSet<(&str, &[u8])> {
    without_tests(files)
        .flat_map(|(path, bytes)| {
            let lines = bytes.split(|byte| *byte == b'\n');
            lines.map(move |line| (path.as_str(), line))
        })
        .filter(|(_, line)| !line.is_empty())
        .collect()
}

/// Whether `files` show signs of `old`, and none of the changes from there to `new`. Files that
/// only one version has do not count: `git restore` leaves added files behind.
pub(super) fn predates(files: &FolderFiles, old: &FolderFiles, new: &FolderFiles) -> bool {
    let (old_lines, new_lines) = (lines(old), lines(new));
    let mut has_old = files.iter().any(|(path, bytes)| {
        old.get(path) == Some(bytes) && new.get(path).is_some_and(|new| new != bytes)
    });
    for line in lines(files) {
        if !old.contains_key(line.0) || !new.contains_key(line.0) {
            continue;
        }
        let (is_old, is_new) = (old_lines.contains(&line), new_lines.contains(&line));
        if is_new && !is_old {
            return false;
        }
        has_old |= is_old && !is_new;
    }
    has_old
}
