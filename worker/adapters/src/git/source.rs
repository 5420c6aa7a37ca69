//! A cluster's mirror for async callers: one use at a time, on threads that may block, with retries
//! while the remote is unreachable.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;
use windlass_model::ids::is_full_commit;
use windlass_model::release::RolledFiles;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;

use super::app_files::AppReader;
use super::built_in::BuiltInComponents;
use super::credit::{self, Credited};
use super::folder_versions::{self, FolderVersions};
use super::history::MirrorHistory;
use super::merge::Merged;
use super::mirror::{BranchMove, Mirror};
use super::{GitError, cache_files};

const TRIES: usize = 3;
const FIRST_WAIT: Duration = Duration::from_secs(1);

/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct GitSource {
    dir: PathBuf,
    built_in: Option<Arc<dyn BuiltInComponents>>,
    mirror: Arc<Mutex<Mirror>>,
}

impl GitSource {
    pub fn new(mirror: Mirror) -> Self {
        Self {
            dir: mirror.dir().to_owned(),
            built_in: mirror.built_in.clone(),
            mirror: Arc::new(Mutex::new(mirror)),
        }
    }

    /// Fetches the watched branch once and returns its commit.
    pub async fn fetch_once(&self) -> Result<String, GitError> {
        self.with_mirror(Mirror::fetch).await
    }

    /// Fetches the watched branch; retries while the remote is unreachable.
    pub async fn fetch(&self) -> Result<String, GitError> {
        (|| self.fetch_once()).retry(waits()).when(is_away).await
    }

    /// Fetches the watched branch and a pull request's reference (`refs/pull/12/head`) over one
    /// connection. Returns both commits; retries while the remote is unreachable.
    pub async fn fetch_pull_request(&self, reference: &str) -> Result<(String, String), GitError> {
        let fetch = || {
            let reference = reference.to_owned();
            self.with_mirror(move |mirror| mirror.fetch_pull_request(&reference))
        };
        fetch.retry(waits()).when(is_away).await
    }

    pub async fn snapshot(&self, commit: &str) -> Result<Snapshot, GitError> {
        let commit = commit.to_owned();
        self.with_mirror(move |mirror| mirror.snapshot(&commit))
            .await
    }

    pub async fn verify(&self, commit: &str) -> Result<(), GitError> {
        let commit = commit.to_owned();
        self.with_mirror(move |mirror| mirror.verify(&commit)).await
    }

    pub async fn step(&self, from: &str, to: &str) -> Result<BranchMove, GitError> {
        let (from, to) = (from.to_owned(), to.to_owned());
        self.with_mirror(move |mirror| mirror.step(&from, &to))
            .await
    }

    pub async fn merge(&self, base: &str, head: &str) -> Result<Merged, GitError> {
        let (base, head) = (base.to_owned(), head.to_owned());
        self.with_mirror(move |mirror| mirror.merge(&base, &head))
            .await
    }

    pub async fn replay(
        &self,
        onto: &str,
        from: &str,
        to: &str,
    ) -> Result<Option<Snapshot>, GitError> {
        let [onto, from, to] = [onto, from, to].map(str::to_owned);
        self.with_mirror(move |mirror| mirror.replay(&onto, &from, &to))
            .await
    }

    /// The part of a change that only adds, removes or updates built-in components.
    pub async fn built_in_update(&self, old: &Snapshot, new: &Snapshot) -> Option<BuiltInUpdate> {
        let built_in = self.built_in.clone()?;
        let [old, new] = [old, new].map(Snapshot::clone);
        let comparing = tokio::task::spawn_blocking(move || built_in.update_between(&old, &new));
        comparing.await.ok()?
    }

    async fn with_mirror<T, F>(&self, work: F) -> Result<T, GitError>
    where
        T: Send + 'static,
        F: FnOnce(&Mirror) -> Result<T, GitError> + Send + 'static,
    {
        let mirror = Arc::clone(&self.mirror).lock_owned().await;
        let done = tokio::task::spawn_blocking(move || work(&mirror)).await;
        done.unwrap_or_else(|error| {
            Err(GitError::Unreadable {
                path: "the mirror".to_owned(),
                why: error.to_string(),
            })
        })
    }

    pub async fn snapshot_of(&self, files: &RolledFiles) -> Result<Snapshot, GitError> {
        let snapshot = self.snapshot(&files.commit).await?;
        self.with_earlier(snapshot, files.clone()).await
    }

    /// The commit without the releases that its roll has left out, as far as this worker has seen
    /// that on the nodes.
    pub async fn rolled_snapshot(&self, commit: &str) -> Result<Snapshot, GitError> {
        self.snapshot_of(&self.cached_files(commit)).await
    }

    pub async fn with_earlier(
        &self,
        snapshot: Snapshot,
        files: RolledFiles,
    ) -> Result<Snapshot, GitError> {
        self.with_mirror(move |mirror| files.compose(snapshot, |commit| mirror.snapshot(commit)))
            .await
    }

    pub async fn with_history<T: Send + 'static>(
        &self,
        work: impl FnOnce(&MirrorHistory<'_>) -> T + Send + 'static,
    ) -> Result<T, GitError> {
        self.with_mirror(move |mirror| Ok(work(&MirrorHistory::new(mirror))))
            .await
    }

    pub async fn with_app<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(&mut AppReader) -> T + Send + 'static,
    ) -> Result<T, GitError> {
        let name = name.to_owned();
        self.with_mirror(move |mirror| Ok(work(&mut AppReader::of_mirror(mirror, &name)?)))
            .await
    }

    pub fn cached_files(&self, commit: &str) -> RolledFiles {
        let known = self.known_files(commit);
        known.unwrap_or_else(|| RolledFiles::whole(commit))
    }

    pub fn known_files(&self, commit: &str) -> Option<RolledFiles> {
        known_files(&self.dir, commit)
    }

    pub fn cache_files(&self, files: &RolledFiles) {
        if is_full_commit(&files.commit) && self.known_files(&files.commit).as_ref() != Some(files)
        {
            self.cache(&files.commit, &files.earlier);
        }
    }

    pub fn cached<T: DeserializeOwned + Default>(&self, name: &str) -> T {
        cache_files::read(&self.dir, name)
    }

    pub fn try_cache(&self, name: &str, value: &impl Serialize) -> std::io::Result<()> {
        cache_files::write(&self.dir, name, value)
    }

    pub fn cache(&self, name: &str, value: &impl Serialize) {
        if let Err(error) = self.try_cache(name, value) {
            tracing::debug!(name, %error, "cannot write beside the mirror");
        }
    }

    pub fn remove_cached(&self, name: &str) {
        drop(std::fs::remove_file(cache_files::path(&self.dir, name)));
    }

    pub fn mirror_dir(&self) -> PathBuf {
        self.dir.clone()
    }

    /// The branch's commit at the last fetch.
    pub async fn last_fetched(&self) -> Option<String> {
        self.with_mirror(|mirror| Ok(mirror.last_fetched()))
            .await
            .ok()?
    }

    pub async fn folder_versions(
        &self,
        commits: Vec<String>,
        folder: String,
    ) -> Result<FolderVersions, GitError> {
        self.with_mirror(move |mirror| folder_versions::of(mirror, commits, &folder))
            .await
    }

    pub async fn credits(&self, commits: Vec<String>) -> Result<Vec<Credited>, GitError> {
        self.with_mirror(move |mirror| credit::of(mirror, commits))
            .await
    }
}

/// A commit with what its last roll has left out. `None` if the worker with this mirror has not seen that.
pub fn known_files(mirror: &Path, commit: &str) -> Option<RolledFiles> {
    // A node has reported the name, which must not lead out of the folder.
    if !is_full_commit(commit) {
        return None;
    }
    Some(RolledFiles {
        commit: commit.to_owned(),
        earlier: cache_files::read::<Option<_>>(mirror, commit)?,
    })
}

fn waits() -> ExponentialBuilder {
    ExponentialBuilder::default()
        .with_min_delay(FIRST_WAIT)
        .with_max_times(TRIES - 1)
        .with_jitter()
}

fn is_away(error: &GitError) -> bool {
    matches!(error, GitError::Away { .. })
}
