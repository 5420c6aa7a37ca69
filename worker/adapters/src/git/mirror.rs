//! The bare mirror of one cluster's repository in the state directory. It is only a cache: a mirror
//! that cannot be read is deleted and cloned again.
//!
//! All functions block, so async callers use `GitSource`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use git2::{ErrorCode, Oid, Repository};
use windlass_model::model::follow_rule::listed_id;
use windlass_model::snapshot::Snapshot;

use super::built_in::BuiltInComponents;
use super::remote::{Remote, access_to};
use super::transport::{TransportError, TransportFault, damage_of};
use super::{GitError, libgit2, signature, stored_sources, tree};

/// The reference to the fetched commit. It is outside of `refs/heads`, so that it is not taken for
/// a branch.
const FETCHED: &str = "refs/windlass/watched";
const SHA1_DIGITS: usize = 40;

#[derive(Debug, Clone)]
pub struct Mirror {
    dir: PathBuf,
    remote: Remote,
    /// The cluster's folder in the repository; empty for the whole of it.
    folder: String,
    /// Without them, a snapshot lacks its pinned components, and its pin is refused as unknown.
    pub(super) built_in: Option<Arc<dyn BuiltInComponents>>,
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
            built_in: None,
        }
    }

    /// Adds the pinned components to every snapshot.
    #[must_use]
    pub fn with_built_in(self, built_in: Arc<dyn BuiltInComponents>) -> Self {
        Self {
            built_in: Some(built_in),
            ..self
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
        libgit2::apply();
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
        libgit2::apply();
        let repository = self.open()?;
        let commit = find(&repository, commit)?;
        let read = tree::snapshot_of(&repository, &commit, &self.folder);
        Ok(self.expanded(read.map_err(|error| self.damaged(&error))?))
    }

    pub(super) fn expanded(&self, snapshot: Snapshot) -> Snapshot {
        match &self.built_in {
            Some(built_in) => built_in.expanded(snapshot),
            None => snapshot,
        }
    }

    /// Checks the commit's signature, if signatures are required.
    pub fn verify(&self, commit: &str) -> Result<(), GitError> {
        libgit2::apply();
        let Some(signers) = &self.remote.signers else {
            return Ok(());
        };
        signature::verify(&self.open()?, commit, signers).map_err(|error| GitError::Untrusted {
            commit: commit.to_owned(),
            why: format!("{error:#}"),
        })
    }

    pub fn step(&self, from: &str, to: &str) -> Result<BranchMove, GitError> {
        libgit2::apply();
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

    /// Fetches the watched branch, and the refspec `also` if the remote has its reference. Returns
    /// the branch's commit. Aborts a transfer of more than `most` bytes.
    pub(super) fn receive(
        &self,
        repository: &Repository,
        also: Option<&str>,
        most: usize,
    ) -> Result<String, GitError> {
        let branch = format!("refs/heads/{}", self.remote.branch);
        let also = also.and_then(|refspec| refspec.trim_start_matches('+').split_once(':'));
        let wanted = Vec::from_iter([(branch.as_str(), FETCHED)].into_iter().chain(also));
        let names = Vec::from_iter(wanted.iter().map(|(name, _)| *name));
        let of_remote = |error| self.remote_error(error, most);
        let transport = access_to(&self.remote).open().map_err(of_remote)?;
        let listing = transport.list(&names).map_err(of_remote)?;
        let url = self.remote.url.clone();
        match listed_id(&listing, &branch) {
            Some(id) if id.len() == SHA1_DIGITS => {}
            Some(_) => return Err(GitError::Format { url }),
            None => {
                let branch = self.remote.branch.clone();
                return Err(GitError::NoBranch { url, branch });
            }
        }
        let moved = wanted.iter().filter(|(name, local)| {
            let known = repository.refname_to_id(local).map(|id| id.to_string());
            listed_id(&listing, name).is_some_and(|id| known.ok().as_deref() != Some(id))
        });
        let refspecs = Vec::from_iter(moved.map(|(name, local)| format!("+{name}:{local}")));
        if !refspecs.is_empty() {
            let refspecs = Vec::from_iter(refspecs.iter().map(String::as_str));
            let fetched = transport.fetch(&self.dir, &[], &refspecs, most);
            fetched.map_err(|error| {
                self.damage_behind(&error)
                    .unwrap_or_else(|| of_remote(error))
            })?;
        }
        let head = repository.refname_to_id(FETCHED);
        let head = head.map_err(|error| self.damaged(&error))?;
        self.complete(repository, head)?;
        Ok(head.to_string())
    }

    pub(super) fn last_fetched(&self) -> Option<String> {
        libgit2::apply();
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

    fn remote_error(&self, error: TransportError, most: usize) -> GitError {
        use TransportFault as Fault;
        let (url, why) = (self.remote.url.clone(), error.why);
        match error.kind {
            Fault::Unreachable | Fault::Throttled | Fault::NoRepository => {
                GitError::Away { url, why }
            }
            Fault::Denied | Fault::Certificate | Fault::HostKey | Fault::Redirected => {
                GitError::Denied { url, why }
            }
            Fault::TooMuch => GitError::TooMuch { url, most },
        }
    }

    /// Git's message does not tell a broken transfer from a broken mirror.
    fn damage_behind(&self, error: &TransportError) -> Option<GitError> {
        if error.kind != TransportFault::Unreachable {
            return None;
        }
        Some(self.damaged(&git2::Error::from_str(&damage_of(&self.dir)?)))
    }

    pub(super) fn open(&self) -> Result<Repository, GitError> {
        match Repository::open_bare(&self.dir) {
            Ok(repository) => {
                // Without this folder libgit2 writes packs into the root directory.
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
