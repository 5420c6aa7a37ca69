//! Reads snapshots of a checkout: of its files, committed or not, or of any revision. A working
//! tree is read as if it were hostile: links are not followed. The snapshots have the repository's
//! own files; `BuiltInComponents::expanded` adds those of pinned components.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{self, DirEntry, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use git2::{Commit, Index, IndexAddOption, ObjectFormat, Repository, Tree};
use windlass_model::model::UnreadPaths;
use windlass_model::snapshot::{MAX_FILE_BYTES, Snapshot, SnapshotEntry};

use super::merge::{self, Merged};
use super::tree::{self, SnapshotBuilder};
use super::{GitError, libgit2};

/// Used in place of a commit's id and subject.
const WORKTREE: (&str, &str) = ("worktree", "uncommitted changes");
/// Takes precedence over the repository's own object stores, which have 1 and 2.
const PREFERRED: i32 = 1000;

/// Reads what Git would see in this folder: tracked files, and new ones that it does not ignore.
/// The folder need not be in a repository.
pub fn snapshot_worktree(dir: &Path) -> Result<Snapshot, GitError> {
    libgit2::apply();
    let dir = canonical(dir)?;
    let (name, subject) = WORKTREE;
    let mut builder = SnapshotBuilder::new(name.to_owned(), subject.to_owned());
    builder.unread = UnreadPaths::new(&read_small(&dir.join("cluster.yaml")).unwrap_or_default());
    let worktree = Worktree::open(&dir);
    worktree.read(&dir, "", 1, &mut builder)?;
    let above = tree::attributes_above(&worktree.prefix, |path| worktree.small_file(path));
    Ok(builder.finish(&above))
}

/// The files that Git ignores in the subfolders of `folder`. Only `.env` and YAML files have their
/// content, because they may name further files.
pub fn ignored_files(dir: &Path, folder: &str) -> BTreeMap<String, SnapshotEntry> {
    libgit2::apply();
    let mut files = BTreeMap::new();
    let Ok(dir) = canonical(dir) else {
        return files;
    };
    let worktree = Worktree::open(&dir);
    for (subfolder, _) in children(&dir, folder).filter(|(_, kind)| kind.is_dir()) {
        for path in nearest_files(&dir, subfolder) {
            if worktree.ignores(&path, false) {
                let names_files = ["/.env", ".yaml", ".yml"]
                    .iter()
                    .any(|end| path.ends_with(end));
                let bytes = names_files.then(|| read_small(&dir.join(&path))).flatten();
                files.insert(path, SnapshotEntry::File(bytes.unwrap_or_default().into()));
            }
        }
    }
    files
}

/// Breadth first and bounded, because an ignored folder may hold a whole database.
fn nearest_files(root: &Path, folder: String) -> Vec<String> {
    const MOST_FOLDERS: usize = 200;
    let (mut files, mut folders) = (Vec::new(), VecDeque::from([folder]));
    for _ in 0..MOST_FOLDERS {
        let Some(folder) = folders.pop_front() else {
            break;
        };
        for (path, kind) in children(root, &folder) {
            if kind.is_dir() {
                folders.push_back(path);
            } else {
                files.push(path);
            }
        }
    }
    files
}

fn children(root: &Path, folder: &str) -> impl Iterator<Item = (String, fs::FileType)> {
    const MOST_ENTRIES: usize = 250;
    let entries = fs::read_dir(root.join(folder))
        .into_iter()
        .flatten()
        .flatten();
    entries.take(MOST_ENTRIES).filter_map(move |entry| {
        let path = format!("{folder}/{}", entry.file_name().to_str()?);
        Some((path, entry.file_type().ok()?))
    })
}

/// Whether a repository would take the files of this folder.
pub fn is_in_repository(dir: &Path) -> bool {
    libgit2::apply();
    canonical(dir).is_ok_and(|dir| {
        let worktree = Worktree::open(&dir);
        worktree.repository.is_some() && !worktree.ignores("cluster.yaml", false)
    })
}

/// Reads the same folder at a revision (`HEAD~2`, a branch, a commit).
pub fn snapshot_rev(dir: &Path, rev: &str) -> Result<Snapshot, GitError> {
    libgit2::apply();
    let dir = canonical(dir)?;
    let none = |error: git2::Error| no_commit(rev, &error);
    let repository = repository_for(&dir, rev)?;
    let commit = commit(&repository, rev).map_err(none)?;
    tree::snapshot_of(&repository, &commit, &folder(&repository, &dir)).map_err(none)
}

/// The repository that `dir` is in, and the path of `dir` in it.
pub(super) fn repository_and_folder(dir: &Path) -> Result<(Repository, String), GitError> {
    libgit2::apply();
    let dir = canonical(dir)?;
    let repository = repository_for(&dir, "HEAD")?;
    let folder = folder(&repository, &dir);
    Ok((repository, folder))
}

/// The result of merging `head`, or without one the working tree, into `base`. All new objects stay
/// in memory, so nothing is written to the repository.
pub fn merged(dir: &Path, base: &str, head: Option<&str>) -> Result<Merged, GitError> {
    libgit2::apply();
    let dir = canonical(dir)?;
    let of_base = |error: git2::Error| no_commit(base, &error);
    let repository = repository_for(&dir, base)?;
    let objects = repository.odb().map_err(of_base)?;
    let _kept = objects
        .add_new_mempack_backend(PREFERRED)
        .map_err(of_base)?;
    let within = folder(&repository, &dir);
    let into = commit(&repository, base).map_err(of_base)?;
    if let Some(rev) = head {
        let of_head = |error: git2::Error| no_commit(rev, &error);
        let head = commit(&repository, rev).map_err(of_head)?;
        return merge::commits(&repository, (&into, &head), &within).map_err(of_head);
    }
    let of_head = |error: git2::Error| no_commit("HEAD", &error);
    let head = commit(&repository, "HEAD").map_err(of_head)?;
    let contains_base = head.id() == into.id() || descends(&repository, &head, &into);
    if contains_base {
        // Read the folder in the same way as all other commands.
        return Ok(Merged::Clean {
            tree: String::new(),
            snapshot: snapshot_worktree(&dir)?,
        });
    }
    let changed = changed(&repository).map_err(of_head)?;
    let named = (WORKTREE.0.to_owned(), WORKTREE.1.to_owned());
    merge::trees(&repository, (&into, &head), (&changed, named), &within).map_err(of_head)
}

fn descends(repository: &Repository, commit: &Commit<'_>, from: &Commit<'_>) -> bool {
    let descends = repository.graph_descendant_of(commit.id(), from.id());
    descends.unwrap_or(false)
}

/// The working tree with its new files that are not ignored. The index on disk does not change.
fn changed(repository: &Repository) -> Result<Tree<'_>, git2::Error> {
    let mut index = repository.index()?;
    index.add_all(["*"], IndexAddOption::DEFAULT, None)?;
    repository.find_tree(index.write_tree()?)
}

fn commit<'repo>(repository: &'repo Repository, rev: &str) -> Result<Commit<'repo>, git2::Error> {
    repository.revparse_single(rev)?.peel_to_commit()
}

/// The repository around `dir`, in which `rev` is to be read.
fn repository_for(dir: &Path, rev: &str) -> Result<Repository, GitError> {
    let repository = Repository::discover(dir).map_err(|error| no_commit(rev, &error))?;
    if repository.object_format() != ObjectFormat::Sha1 {
        let url = "this repository".to_owned();
        return Err(GitError::Format { url });
    }
    Ok(repository)
}

fn no_commit(rev: &str, error: &git2::Error) -> GitError {
    GitError::NoCommit {
        rev: rev.to_owned(),
        why: error.message().to_owned(),
    }
}

/// The commit that `HEAD` names. `None` outside of a repository.
pub fn head(dir: &Path) -> Option<String> {
    libgit2::apply();
    let repository = Repository::discover(dir).ok()?;
    let commit = repository.head().ok()?.peel_to_commit().ok()?;
    Some(commit.id().to_string())
}

/// A path in the Git configuration that applies to this folder.
pub fn configured_path(dir: &Path, name: &str) -> Option<PathBuf> {
    libgit2::apply();
    let config = Repository::discover(dir).ok()?.config().ok()?;
    config.get_path(name).ok()
}

/// Whether the repository has this commit. One with a shortened history may have had it, so it
/// counts too.
pub fn has(dir: &Path, id: &str) -> bool {
    libgit2::apply();
    let repository = Repository::discover(dir);
    repository.is_ok_and(|own| own.is_shallow() || commit(&own, id).is_ok())
}

/// How many commits lead to one of `others` and not to `commit`. Unknown ones do not count.
pub fn count_beyond<'a>(
    dir: &Path,
    commit: &str,
    others: impl IntoIterator<Item = &'a str>,
) -> usize {
    libgit2::apply();
    let count = || -> Result<usize, git2::Error> {
        let repository = Repository::discover(dir)?;
        let mut walk = repository.revwalk()?;
        for other in others {
            if let Ok(other) = self::commit(&repository, other) {
                walk.push(other.id())?;
            }
        }
        walk.hide(self::commit(&repository, commit)?.id())?;
        walk.try_fold(0, |all: usize, id| id.map(|_| all + 1))
    };
    count().unwrap_or(0)
}

/// The one of these commits that contains all others. `None` where none does, or one is not in the
/// repository.
pub fn newest<'a>(dir: &Path, ids: &BTreeSet<&'a str>) -> Option<&'a str> {
    libgit2::apply();
    let repository = Repository::discover(dir).ok()?;
    let commits = ids
        .iter()
        .map(|id| Some((*id, commit(&repository, id).ok()?)));
    let commits: Vec<(&str, Commit<'_>)> = commits.collect::<Option<_>>()?;
    let contains = |one: &Commit<'_>, other: &Commit<'_>| {
        one.id() == other.id() || descends(&repository, one, other)
    };
    let mut all = commits.iter();
    let newest = all.find(|(_, one)| commits.iter().all(|(_, other)| contains(one, other)));
    newest.map(|(id, _)| *id)
}

/// The folder's path within its repository, with `/`. Empty at its root and outside of a
/// repository.
pub fn within(dir: &Path) -> String {
    libgit2::apply();
    let dir = canonical(dir).ok();
    let found = dir.and_then(|dir| Some((Repository::discover(&dir).ok()?, dir)));
    found
        .map(|(repository, dir)| folder(&repository, &dir))
        .unwrap_or_default()
}

fn canonical(dir: &Path) -> Result<PathBuf, GitError> {
    dir.canonicalize().map_err(|error| unreadable(dir, &error))
}

fn unreadable(path: &Path, error: &std::io::Error) -> GitError {
    GitError::Unreadable {
        path: path.display().to_string(),
        why: error.to_string(),
    }
}

/// The folder's path within its repository, with `/`.
fn folder(repository: &Repository, dir: &Path) -> String {
    let root = repository.workdir().and_then(|dir| dir.canonicalize().ok());
    let inner = root.as_deref().and_then(|root| dir.strip_prefix(root).ok());
    inner
        .map(|path| path.to_string_lossy().into_owned())
        .unwrap_or_default()
}

/// What decides whether Git ignores a path.
struct Worktree {
    repository: Option<(Repository, Index)>,
    /// The path of this folder within the repository, with a trailing slash unless empty.
    prefix: String,
}

impl Worktree {
    fn open(dir: &Path) -> Self {
        let repository = Repository::discover(dir)
            .ok()
            .filter(|repository| !repository.is_bare())
            .and_then(|repository| {
                let index = repository.index().ok()?;
                Some((repository, index))
            });
        let inner = repository
            .as_ref()
            .map(|(repository, _)| folder(repository, dir))
            .unwrap_or_default();
        let prefix = if inner.is_empty() { inner } else { inner + "/" };
        Self { repository, prefix }
    }

    /// A regular file, by its path from the repository's root.
    fn small_file(&self, path: &str) -> Option<Vec<u8>> {
        read_small(&self.repository.as_ref()?.0.workdir()?.join(path))
    }

    fn ignores(&self, path: &str, is_dir: bool) -> bool {
        let Some((repository, index)) = &self.repository else {
            return false;
        };
        let path = format!("{}{path}", self.prefix);
        // A tracked file stays tracked, even if an ignore file names it.
        let tracked = if is_dir {
            index.find_prefix(format!("{path}/")).is_ok()
        } else {
            index.get_path(Path::new(&path), 0).is_some()
        };
        let full_path = if is_dir { path + "/" } else { path };
        !tracked && repository.is_path_ignored(full_path).unwrap_or(false)
    }

    fn read(
        &self,
        dir: &Path,
        prefix: &str,
        depth: usize,
        builder: &mut SnapshotBuilder,
    ) -> Result<(), GitError> {
        let entries = fs::read_dir(dir).map_err(|error| unreadable(dir, &error))?;
        for entry in entries {
            let entry = entry.map_err(|error| unreadable(dir, &error))?;
            self.enter(&entry, prefix, depth, builder)?;
            if builder.full() {
                return Ok(());
            }
        }
        Ok(())
    }

    fn enter(
        &self,
        entry: &DirEntry,
        prefix: &str,
        depth: usize,
        builder: &mut SnapshotBuilder,
    ) -> Result<(), GitError> {
        let name = entry.file_name();
        if name == ".git" {
            return Ok(());
        }
        let Some(name) = name.to_str() else {
            builder.stop(format!(
                "the name {prefix}{} is not UTF-8",
                name.to_string_lossy()
            ));
            return Ok(());
        };
        let path = format!("{prefix}{name}");
        let kind = entry
            .file_type()
            .map_err(|error| unreadable(&entry.path(), &error))?;
        if builder.unread.contains(&path) || self.ignores(&path, kind.is_dir()) {
            return Ok(());
        }
        if kind.is_symlink() {
            builder.put(path, SnapshotEntry::Symlink);
        } else if kind.is_dir() {
            if entry.path().join(".git").exists() {
                builder.put(path, SnapshotEntry::Submodule);
            } else if !builder.too_deep(&path, depth + 1) {
                self.read(&entry.path(), &format!("{path}/"), depth + 1, builder)?;
            }
        } else if kind.is_file() {
            file(&entry.path(), path, builder)?;
        }
        Ok(())
    }
}

fn read_small(path: &Path) -> Option<Vec<u8>> {
    let about = fs::symlink_metadata(path).ok()?;
    let fits = about.is_file() && about.len() <= MAX_FILE_BYTES;
    fits.then(|| fs::read(path).ok()).flatten()
}

fn file(real: &Path, path: String, builder: &mut SnapshotBuilder) -> Result<(), GitError> {
    let failed = |error: std::io::Error| unreadable(real, &error);
    let file = File::open(real).map_err(failed)?;
    let size = file.metadata().map_err(failed)?.len();
    if !builder.admits(&path, size) {
        return Ok(());
    }
    let mut bytes = Vec::new();
    // The file may grow while it is read.
    file.take(MAX_FILE_BYTES)
        .read_to_end(&mut bytes)
        .map_err(failed)?;
    builder.put(path, SnapshotEntry::File(Arc::from(bytes)));
    Ok(())
}

/// Makes `dir` a repository without files that reads a mirror's objects, with `commit` as its `HEAD`.
pub fn borrow(dir: &Path, mirror: &Path, commit: &str) -> anyhow::Result<()> {
    libgit2::apply();
    let alternates = Repository::init(dir)?
        .path()
        .join("objects/info/alternates");
    fs::write(
        alternates,
        mirror.join("objects").as_os_str().as_encoded_bytes(),
    )?;
    Ok(Repository::open(dir)?.set_head_detached(commit.parse()?)?)
}
