//! Reads a commit's tree as a snapshot. The tree may be hostile: sizes are read from the object
//! header before any content, symlinks and submodules are recorded and not followed, and every
//! limit ends the reading.

use std::sync::Arc;

use git2::{Commit, ObjectType, Oid, Repository, Tree, TreeEntry};
use windlass_model::model::UnreadPaths;
use windlass_model::pin::EXPANSION_FILE;
use windlass_model::snapshot::{
    ATTRIBUTES_FILE, MAX_DEPTH, MAX_FILE_BYTES, MAX_FILES, MAX_TOTAL_BYTES, Snapshot, SnapshotEntry,
};

/// The mode of a symbolic link.
const SYMLINK: i32 = 0o120_000;

/// Reads every file of a commit below `folder`, or all files if `folder` is empty.
pub(crate) fn snapshot_of(
    repository: &Repository,
    commit: &Commit<'_>,
    folder: &str,
) -> Result<Snapshot, git2::Error> {
    let named = (commit.id().to_string(), subject(commit));
    snapshot_of_tree(repository, commit.tree()?, named, folder)
}

/// The same for a tree without a commit, under the given id and subject.
pub(super) fn snapshot_of_tree<'repo>(
    repository: &'repo Repository,
    tree: Tree<'repo>,
    (commit, subject): (String, String),
    folder: &str,
) -> Result<Snapshot, git2::Error> {
    let mut builder = SnapshotBuilder::new(commit, subject);
    let above = attributes_above(folder, |path| small_file(repository, &tree, path));
    if let Some(tree) = subtree(repository, tree, folder)? {
        let cluster = small_file(repository, &tree, "cluster.yaml").unwrap_or_default();
        builder.unread = UnreadPaths::new(&cluster);
        read(repository, &tree, "", 1, &mut builder)?;
    }
    Ok(builder.finish(&above))
}

pub(super) fn small_file(repository: &Repository, tree: &Tree<'_>, path: &str) -> Option<Vec<u8>> {
    let entry = tree.get_path(std::path::Path::new(path)).ok()?;
    let fits = size_of(repository, entry.id()).ok()? <= MAX_FILE_BYTES;
    let id = (fits && entry.filemode() != SYMLINK).then(|| entry.id())?;
    Some(repository.find_blob(id).ok()?.content().to_vec())
}

/// The `.gitattributes` of the folders around `folder`, as `Snapshot::with_plain_text` takes them.
/// `read` is given a path from the repository's root.
pub(super) fn attributes_above(
    folder: &str,
    read: impl Fn(&str) -> Option<Vec<u8>>,
) -> Vec<(&str, Vec<u8>)> {
    let mut outer = String::new();
    let names = folder.split('/').filter(|name| !name.is_empty());
    let files = names.map(|name| {
        let bytes = read(&format!("{outer}{ATTRIBUTES_FILE}"));
        outer.extend([name, "/"]);
        (name, bytes.unwrap_or_default())
    });
    files.collect()
}

/// A snapshot that is being read, within the limits.
pub(super) struct SnapshotBuilder {
    snapshot: Snapshot,
    pub(super) unread: UnreadPaths,
    bytes: u64,
}

impl SnapshotBuilder {
    pub(super) fn new(commit: String, subject: String) -> Self {
        let snapshot = Snapshot {
            commit,
            subject,
            ..Snapshot::default()
        };
        Self {
            snapshot,
            unread: UnreadPaths::default(),
            bytes: 0,
        }
    }

    /// `above` comes from `attributes_above`.
    pub(super) fn finish(self, above: &[(&str, Vec<u8>)]) -> Snapshot {
        let mut snapshot = self.snapshot.with_plain_text(above);
        // A crafted tree can have any path, but only the expansion of a pin may write this one.
        snapshot.entries.remove(EXPANSION_FILE);
        snapshot
    }

    /// Whether the reading must end.
    pub(super) fn full(&self) -> bool {
        self.snapshot.over_limit.is_some()
    }

    pub(super) fn stop(&mut self, why: String) {
        self.snapshot.over_limit.get_or_insert(why);
    }

    pub(super) fn too_deep(&mut self, path: &str, depth: usize) -> bool {
        if depth > MAX_DEPTH {
            self.stop(format!(
                "{path} is deeper than {MAX_DEPTH} folders; deeper trees are not read"
            ));
        }
        self.full()
    }

    /// Whether a file of this size still fits. A file that is too large by itself is recorded as
    /// such.
    pub(super) fn admits(&mut self, path: &str, size: u64) -> bool {
        if size > MAX_FILE_BYTES {
            self.put(path.to_owned(), SnapshotEntry::TooLarge(size));
            return false;
        }
        self.bytes += size;
        if self.bytes > MAX_TOTAL_BYTES {
            self.stop(format!(
                "the files have more than {} MiB together",
                MAX_TOTAL_BYTES / 1024 / 1024
            ));
        }
        !self.full()
    }

    pub(super) fn put(&mut self, path: String, entry: SnapshotEntry) {
        if self.snapshot.entries.len() >= MAX_FILES {
            self.stop(format!("there are more than {MAX_FILES} files"));
            return;
        }
        self.snapshot.entries.insert(path, entry);
    }
}

pub(super) fn subject(commit: &Commit<'_>) -> String {
    let bytes = commit.summary_bytes().unwrap_or_default();
    String::from_utf8_lossy(bytes).chars().take(200).collect()
}

fn subtree<'repo>(
    repository: &'repo Repository,
    tree: Tree<'repo>,
    folder: &str,
) -> Result<Option<Tree<'repo>>, git2::Error> {
    let folder = folder.trim_matches('/');
    if folder.is_empty() {
        return Ok(Some(tree));
    }
    match tree.get_path(std::path::Path::new(folder)) {
        Ok(entry) if entry.kind() == Some(ObjectType::Tree) => {
            repository.find_tree(entry.id()).map(Some)
        }
        Ok(_) => Ok(None),
        Err(error) if error.code() == git2::ErrorCode::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn read(
    repository: &Repository,
    tree: &Tree<'_>,
    prefix: &str,
    depth: usize,
    builder: &mut SnapshotBuilder,
) -> Result<(), git2::Error> {
    for entry in tree {
        let Ok(name) = std::str::from_utf8(entry.name_bytes()) else {
            let name = String::from_utf8_lossy(entry.name_bytes()).into_owned();
            builder.stop(format!("the name {prefix}{name} is not UTF-8"));
            return Ok(());
        };
        let path = format!("{prefix}{name}");
        if builder.unread.contains(&path) {
            continue;
        }
        match entry.kind() {
            Some(ObjectType::Tree) => {
                if !builder.too_deep(&path, depth + 1) {
                    let inner = repository.find_tree(entry.id())?;
                    read(repository, &inner, &format!("{path}/"), depth + 1, builder)?;
                }
            }
            Some(ObjectType::Blob) => blob(repository, &entry, path, builder)?,
            // A gitlink names a commit that this repository need not have.
            _ => builder.put(path, SnapshotEntry::Submodule),
        }
        if builder.full() {
            return Ok(());
        }
    }
    Ok(())
}

fn blob(
    repository: &Repository,
    entry: &TreeEntry<'_>,
    path: String,
    builder: &mut SnapshotBuilder,
) -> Result<(), git2::Error> {
    if entry.filemode() == SYMLINK {
        builder.put(path, SnapshotEntry::Symlink);
        return Ok(());
    }
    if builder.admits(&path, size_of(repository, entry.id())?) {
        let blob = repository.find_blob(entry.id())?;
        builder.put(path, SnapshotEntry::File(Arc::from(blob.content())));
    }
    Ok(())
}

pub(super) fn size_of(repository: &Repository, id: Oid) -> Result<u64, git2::Error> {
    let (size, _) = repository.odb()?.read_header(id)?;
    Ok(size as u64)
}
