//! A cluster's mirror for async callers: one use at a time, on threads that may block, with retries
//! while the remote is unreachable.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;
use windlass_model::snapshot::Snapshot;

use super::GitError;
use super::credit::{self, Credited};
use super::earlier_files::{self, EarlierFiles};
use super::folder_versions::{self, FolderVersions};
use super::merge::Merged;
use super::mirror::{BranchMove, Mirror};

const TRIES: usize = 3;
const FIRST_WAIT: Duration = Duration::from_secs(1);

/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct GitSource {
    dir: PathBuf,
    mirror: Arc<Mutex<Mirror>>,
}

impl GitSource {
    pub fn new(mirror: Mirror) -> Self {
        Self {
            dir: mirror.dir().to_owned(),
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

    /// Fetches the watched branch and a request's reference (`refs/pull/12/head`) over one
    /// connection. Returns both commits; retries while the remote is unreachable.
    pub async fn fetch_request(&self, reference: &str) -> Result<(String, String), GitError> {
        let fetch = || {
            let reference = reference.to_owned();
            self.with_mirror(move |mirror| mirror.fetch_request(&reference))
        };
        fetch.retry(waits()).when(is_away).await
    }

    /// The commit as it is rolled out, which may be without an application's failed release.
    pub async fn snapshot(&self, commit: &str) -> Result<Snapshot, GitError> {
        let written = self.written_snapshot(commit).await?;
        let files = self.note(&written.commit);
        self.with_earlier(written, files).await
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
}

#[easy_ext::ext(GitSourceExt)]
impl GitSource {
    pub async fn written_snapshot(&self, commit: &str) -> Result<Snapshot, GitError> {
        let commit = commit.to_owned();
        self.with_mirror(move |mirror| mirror.snapshot(&commit))
            .await
    }

    pub async fn with_earlier(
        &self,
        snapshot: Snapshot,
        files: EarlierFiles,
    ) -> Result<Snapshot, GitError> {
        let mut snapshot = snapshot;
        for commit in BTreeSet::from_iter(files.values()) {
            let mut earlier = self.written_snapshot(commit).await?;
            for (path, _) in files.iter().filter(|(_, other)| *other == commit) {
                snapshot.entries.remove(path);
                snapshot.entries.extend(earlier.entries.remove_entry(path));
            }
        }
        Ok(snapshot)
    }

    /// The note with a commit's id as its name has that commit's `EarlierFiles`.
    pub fn note<T: DeserializeOwned + Default>(&self, name: &str) -> T {
        earlier_files::read(&self.dir, name)
    }

    pub fn write_note(&self, name: &str, value: &impl Serialize) -> std::io::Result<()> {
        earlier_files::write(&self.dir, name, value)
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

fn waits() -> ExponentialBuilder {
    ExponentialBuilder::default()
        .with_min_delay(FIRST_WAIT)
        .with_max_times(TRIES - 1)
        .with_jitter()
}

fn is_away(error: &GitError) -> bool {
    matches!(error, GitError::Away { .. })
}
