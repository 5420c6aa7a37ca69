//! Merges a pull request in memory, from Git's objects: without a working tree or a checkout, and
//! without running a merge driver or a filter of the repository. The request's author is not
//! trusted, so the size of the transfer is limited, and the request is fetched into a mirror of its
//! own, apart from the objects that are rolled.

use git2::{Commit, ErrorCode, Index, MergeOptions, Oid, Repository, Tree};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::conflict::ConflictDiff;

use super::mirror::{Mirror, find};
use super::{GitError, conflict, libgit2, tree};

/// More than the whole history of a cluster.
const MAX_RECEIVED: usize = 256 * 1024 * 1024;
/// Without this limit, commits that were merged into each other again and again would be merged for
/// every such pair.
const MAX_RECURSION: u32 = 4;
/// Pairs of files that are compared to find renames.
const MAX_RENAMES: u32 = 200;
/// Conflicting files that are listed.
const MAX_NAMED: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Merged {
    Clean {
        /// The id of the merged tree.
        tree: String,
        /// Its files, under the commit id of the pull request's head.
        snapshot: Snapshot,
    },
    Conflicted {
        /// The files that both sides changed, in order.
        files: Vec<String>,
        /// How the sides differ in the first of them that may be shown.
        diffs: Vec<ConflictDiff>,
    },
}

impl Merged {
    /// Changes the snapshot of a clean merge.
    #[must_use]
    pub fn map_snapshot(self, change: impl FnOnce(Snapshot) -> Snapshot) -> Self {
        match self {
            Self::Clean { tree, snapshot } => Self::Clean {
                tree,
                snapshot: change(snapshot),
            },
            conflicted @ Self::Conflicted { .. } => conflicted,
        }
    }
}

impl Mirror {
    /// Fetches the watched branch and a reference such as `refs/pull/12/head` or
    /// `refs/merge-requests/3/head`. Returns both commits.
    pub fn fetch_pull_request(&self, reference: &str) -> Result<(String, String), GitError> {
        self.with_reclone(|mirror| mirror.fetch_pull_request_once(reference, MAX_RECEIVED))
    }

    pub(super) fn fetch_pull_request_once(
        &self,
        reference: &str,
        most: usize,
    ) -> Result<(String, String), GitError> {
        let unknown = |why: &str| GitError::NoCommit {
            rev: reference.to_owned(),
            why: why.to_owned(),
        };
        let inner = reference.strip_prefix("refs/");
        let inner = inner.filter(|_| git2::Reference::is_valid_name(reference));
        let Some(inner) = inner else {
            return Err(unknown("it is not a valid reference name"));
        };
        let local_reference = format!("refs/windlass/requests/{inner}");
        let repository = self.open()?;
        let refspec = format!("+{reference}:{local_reference}");
        let base = match self.receive(&repository, Some(&refspec), most) {
            // The limit is for the pull request, not for new commits of the branch.
            Err(GitError::TooMuch { .. }) => {
                self.fetch_once()?;
                self.receive(&repository, Some(&refspec), most)
            }
            received => received,
        }?;
        match repository.refname_to_id(&local_reference) {
            Ok(id) => Ok((base, id.to_string())),
            Err(error) if error.code() == ErrorCode::NotFound => {
                Err(unknown("the remote has no such reference"))
            }
            Err(error) => Err(self.damaged(&error)),
        }
    }

    /// Merges `head` into `base`. Both must have been fetched.
    pub fn merge(&self, base: &str, head: &str) -> Result<Merged, GitError> {
        libgit2::apply();
        let repository = self.open()?;
        let (base, head) = (find(&repository, base)?, find(&repository, head)?);
        let merged = commits(&repository, (&base, &head), self.folder())
            .map_err(|error| self.damaged(&error))?;
        Ok(merged.map_snapshot(|snapshot| self.expanded(snapshot)))
    }

    /// Applies the branch's changes between two commits to `onto` alone. `None` if they cannot be
    /// separated from the branch's other changes.
    pub fn replay(&self, onto: &str, from: &str, to: &str) -> Result<Option<Snapshot>, GitError> {
        libgit2::apply();
        let repository = self.open()?;
        let onto = find(&repository, onto)?;
        let (from, to) = (find(&repository, from)?, find(&repository, to)?);
        let snapshot = replayed(&repository, &onto, (&from, &to), self.folder())
            .map_err(|error| self.damaged(&error))?;
        Ok(snapshot.map(|snapshot| self.expanded(snapshot)))
    }
}

/// Applies the changes between two commits to the tree of a third. The result counts only if its
/// own changes, applied to the first commit, give the second. Otherwise a change that removes what
/// `onto` never had would leave no trace.
fn replayed(
    repository: &Repository,
    onto: &Commit<'_>,
    (from, to): (&Commit<'_>, &Commit<'_>),
    folder: &str,
) -> Result<Option<Snapshot>, git2::Error> {
    let (from, own, changed) = (from.tree()?, onto.tree()?, to.tree()?);
    let index = repository.merge_trees(&from, &own, &changed, Some(&options()))?;
    let named = (to.id().to_string(), tree::subject(to));
    let Merged::Clean { tree, snapshot } = finish(repository, index, named, folder)? else {
        return Ok(None);
    };
    let alone = repository.find_tree(Oid::from_str(&tree)?)?;
    let mut back = repository.merge_trees(&own, &from, &alone, Some(&options()))?;
    let is_all = !back.has_conflicts() && back.write_tree_to(repository)? == to.tree_id();
    Ok(is_all.then_some(snapshot))
}

/// Merges the second commit into the first. New objects are written to the repository.
pub(super) fn commits(
    repository: &Repository,
    (base, head): (&Commit<'_>, &Commit<'_>),
    folder: &str,
) -> Result<Merged, git2::Error> {
    // A tree above the limits is not merged. Its snapshot records the limit.
    let own = tree::snapshot_of(repository, head, folder)?;
    if own.over_limit.is_some() {
        return Ok(Merged::Clean {
            tree: head.tree_id().to_string(),
            snapshot: own,
        });
    }
    let index = repository.merge_commits(base, head, Some(&options()))?;
    let named = (head.id().to_string(), tree::subject(head));
    finish(repository, index, named, folder)
}

/// The same for a tree without a commit, made from `parent`.
pub(super) fn trees(
    repository: &Repository,
    (base, parent): (&Commit<'_>, &Commit<'_>),
    (changed, named): (&Tree<'_>, (String, String)),
    folder: &str,
) -> Result<Merged, git2::Error> {
    let ancestor = match repository.merge_base(base.id(), parent.id()) {
        Ok(id) => repository.find_commit(id)?.tree()?,
        // Without a common ancestor, every file that both have is in conflict.
        Err(error) if error.code() == ErrorCode::NotFound => {
            repository.find_tree(repository.treebuilder(None)?.write()?)?
        }
        Err(error) => return Err(error),
    };
    let index = repository.merge_trees(&ancestor, &base.tree()?, changed, Some(&options()))?;
    finish(repository, index, named, folder)
}

fn options() -> MergeOptions {
    let mut options = MergeOptions::new();
    options
        .recursion_limit(MAX_RECURSION)
        .target_limit(MAX_RENAMES);
    options
}

fn finish(
    repository: &Repository,
    mut index: Index,
    named: (String, String),
    folder: &str,
) -> Result<Merged, git2::Error> {
    if index.has_conflicts() {
        return Ok(Merged::Conflicted {
            files: conflicts(&index)?,
            diffs: conflict::diffs(repository, &index)?,
        });
    }
    let id = index.write_tree_to(repository)?;
    let snapshot = tree::snapshot_of_tree(repository, repository.find_tree(id)?, named, folder)?;
    let tree = id.to_string();
    Ok(Merged::Clean { tree, snapshot })
}

fn conflicts(index: &Index) -> Result<Vec<String>, git2::Error> {
    let mut files = Vec::new();
    for conflict in index.conflicts()? {
        let conflict = conflict?;
        let sides = [conflict.our, conflict.their, conflict.ancestor];
        if let Some(entry) = sides.into_iter().flatten().next() {
            files.push(String::from_utf8_lossy(&entry.path).into_owned());
        }
    }
    files.sort();
    files.dedup();
    files.truncate(MAX_NAMED);
    Ok(files)
}
