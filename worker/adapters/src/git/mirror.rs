//! The bare mirror of one cluster's repository in the state directory. It is only a cache: a mirror
//! that cannot be read is deleted and cloned again.
//!
//! All functions block, so async callers use `GitSource`.

use std::path::{Path, PathBuf};

use git2::{ErrorCode, Oid, Repository};
use windlass_model::snapshot::Snapshot;

use super::remote::{Remote, TransferNotes};
use super::{GitError, libgit2, signature, stored_sources, tree};

/// The reference to the fetched commit. It is outside of `refs/heads`, so that it is not taken for
/// a branch.
const FETCHED: &str = "refs/windlass/watched";

#[derive(Debug, Clone)]
pub struct Mirror {
    dir: PathBuf,
    remote: Remote,
    /// The cluster's folder in the repository; empty for the whole of it.
    folder: String,
}

/// How a commit relates to the one rolled out before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BranchMove {
    Same,
    Forward,
    /// The branch no longer contains the older commit: it was force-pushed or reset.
    Rewound,
}

impl Mirror {
    pub fn new(dir: PathBuf, remote: Remote, folder: String) -> Self {
        Self {
            dir,
            remote,
            folder,
        }
    }

    /// Fetches the watched branch and returns its commit.
    pub fn fetch(&self) -> Result<String, GitError> {
        self.with_reclone(Self::fetch_once)
    }

    /// Runs a fetch. If the mirror is damaged, clones it again and retries once.
    pub(super) fn with_reclone<T>(
        &self,
        fetch: impl Fn(&Self) -> Result<T, GitError>,
    ) -> Result<T, GitError> {
        libgit2::apply_for(&self.dir);
        match fetch(self) {
            Err(GitError::Damaged { why, .. }) => {
                tracing::warn!(mirror = %self.dir.display(), why, "the mirror is damaged; cloning it again");
                self.discard()?;
                fetch(self)
            }
            fetched => fetched,
        }
    }

    /// Reads every file of a fetched commit.
    pub fn snapshot(&self, commit: &str) -> Result<Snapshot, GitError> {
        libgit2::apply_for(&self.dir);
        let repository = self.open()?;
        let commit = find(&repository, commit)?;
        tree::snapshot_of(&repository, &commit, &self.folder).map_err(|error| self.damaged(&error))
    }

    /// Checks the commit's signature, if signatures are required.
    pub fn verify(&self, commit: &str) -> Result<(), GitError> {
        libgit2::apply_for(&self.dir);
        let Some(signers) = &self.remote.signers else {
            return Ok(());
        };
        signature::verify(&self.open()?, commit, signers).map_err(|error| GitError::Untrusted {
            commit: commit.to_owned(),
            why: format!("{error:#}"),
        })
    }

    pub fn step(&self, from: &str, to: &str) -> Result<BranchMove, GitError> {
        libgit2::apply_for(&self.dir);
        if from == to {
            return Ok(BranchMove::Same);
        }
        let repository = self.open()?;
        let to = find(&repository, to)?.id();
        // After a force push and a fresh clone, the old commit may be missing.
        let Ok(from) = find(&repository, from) else {
            return Ok(BranchMove::Rewound);
        };
        match repository.graph_descendant_of(to, from.id()) {
            Ok(true) => Ok(BranchMove::Forward),
            Ok(false) => Ok(BranchMove::Rewound),
            Err(error) => Err(self.damaged(&error)),
        }
    }

    pub(super) fn fetch_once(&self) -> Result<String, GitError> {
        self.receive(&self.open()?, Some(stored_sources::REFSPEC), usize::MAX)
    }

    /// Fetches the watched branch, and `also` over the same connection. Returns the branch's
    /// commit. Aborts a transfer of more than `most` bytes.
    pub(super) fn receive(
        &self,
        repository: &Repository,
        also: Option<&str>,
        most: usize,
    ) -> Result<String, GitError> {
        let branch = format!("refs/heads/{}", self.remote.branch);
        let watched = format!("+{branch}:{FETCHED}");
        let refspecs: Vec<&str> = std::iter::once(watched.as_str()).chain(also).collect();
        let of_remote = |error: git2::Error| self.fetch_error(&error);
        let remote = repository.remote_anonymous(&self.remote.url);
        let mut remote = remote.map_err(of_remote)?;
        self.remote.pin();
        let notes = TransferNotes::default();
        let mut options = self.remote.options(most, &notes);
        remote
            .fetch(&refspecs, Some(&mut options), None)
            .map_err(|error| {
                let url = self.remote.url.clone();
                match notes.refused.take() {
                    _ if notes.cut.get() => GitError::TooMuch { url, most },
                    Some(why) => GitError::Denied { url, why },
                    None => of_remote(error),
                }
            })?;
        let heads = remote.list().map_err(of_remote)?;
        let head = heads.iter().find(|head| head.name() == branch);
        let head = head.ok_or_else(|| GitError::NoBranch {
            url: self.remote.url.clone(),
            branch: self.remote.branch.clone(),
        })?;
        self.complete(repository, head.oid())?;
        Ok(head.oid().to_string())
    }

    pub(super) fn last_fetched(&self) -> Option<String> {
        libgit2::apply_for(&self.dir);
        let repository = Repository::open_bare(&self.dir).ok()?;
        Some(repository.refname_to_id(FETCHED).ok()?.to_string())
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(super) fn folder(&self) -> &str {
        &self.folder
    }

    /// A fetch that finds nothing new does not read the mirror's objects, so a damaged store would
    /// only fail later.
    fn complete(&self, repository: &Repository, head: Oid) -> Result<(), GitError> {
        let tree = repository
            .find_commit(head)
            .and_then(|commit| commit.tree());
        tree.map(|_| ()).map_err(|error| self.damaged(&error))
    }

    fn fetch_error(&self, error: &git2::Error) -> GitError {
        use git2::ErrorClass as Class;
        match error.class() {
            Class::Odb | Class::Object | Class::Zlib | Class::Indexer | Class::Reference
                if self.remote_is_elsewhere() =>
            {
                self.damaged(error)
            }
            _ => GitError::of_remote(&self.remote.url, error),
        }
    }

    /// With a local remote, the same classes are about the remote's own store, and cloning again
    /// would not help.
    fn remote_is_elsewhere(&self) -> bool {
        !Path::new(&self.remote.url).is_absolute() && !self.remote.url.starts_with("file:")
    }

    pub(super) fn open(&self) -> Result<Repository, GitError> {
        match Repository::open_bare(&self.dir) {
            Ok(repository) => {
                // Without this folder libgit2 writes what it fetches into the root directory.
                let packs = std::fs::create_dir_all(self.dir.join("objects/pack"));
                packs.map_err(|error| self.damaged(&git2::Error::from_str(&error.to_string())))?;
                Ok(repository)
            }
            Err(error) if error.code() == ErrorCode::NotFound && !self.dir.exists() => {
                Repository::init_bare(&self.dir).map_err(|error| self.damaged(&error))
            }
            Err(error) => Err(self.damaged(&error)),
        }
    }

    fn discard(&self) -> Result<(), GitError> {
        let removed = if self.dir.is_dir() {
            std::fs::remove_dir_all(&self.dir)
        } else {
            std::fs::remove_file(&self.dir)
        };
        removed.map_err(|error| GitError::Unreadable {
            path: self.dir.display().to_string(),
            why: error.to_string(),
        })
    }

    pub(super) fn damaged(&self, error: &git2::Error) -> GitError {
        GitError::Damaged {
            dir: self.dir.display().to_string(),
            why: error.message().to_owned(),
        }
    }
}

pub(super) fn find<'repo>(
    repository: &'repo Repository,
    id: &str,
) -> Result<git2::Commit<'repo>, GitError> {
    Oid::from_str(id)
        .and_then(|id| repository.find_commit(id))
        .map_err(|error| GitError::NoCommit {
            rev: id.to_owned(),
            why: error.message().to_owned(),
        })
}
