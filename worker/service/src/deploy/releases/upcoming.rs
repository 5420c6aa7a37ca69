//! Foresees what an event would roll, by the choice that its planning makes. It queries no node.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use tokio::time::timeout;
use windlass_adapters::git::source::GitSource;
use windlass_engine::releases::{AppChange, ReleaseState, RollCause, RollPurpose, choices};
use windlass_model::collect::CollectMap as _;

use super::secret_values::DecryptedHistory;
use super::seen::SeenReleases;

/// After that, the commit that was fetched last counts.
const LONGEST_FETCH: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct UpcomingRoll {
    /// The commit that people know the roll by.
    pub(crate) commit: String,
    /// The applications' changes that it brings. They are unknown before a first roll.
    pub(crate) tried: Vec<AppChange>,
    pub(crate) left_out: Vec<AppChange>,
    /// Whether it only keeps the nodes at what they run.
    pub(crate) is_upkeep: bool,
    subjects: BTreeMap<String, String>,
}

impl UpcomingRoll {
    /// `None` before the branch has a commit. `identities` decrypt the repository's secrets.
    pub(crate) async fn of(
        source: &GitSource,
        identities: Vec<PathBuf>,
        cause: RollCause,
    ) -> Result<Option<Self>> {
        // Another worker may have got the latest push.
        let head = match timeout(LONGEST_FETCH, source.fetch_once()).await {
            Ok(Ok(head)) => Some(head),
            Ok(Err(_)) | Err(_) => source.last_fetched().await,
        };
        let Some(head) = head else {
            return Ok(None);
        };
        // Planning refuses an unsigned commit before it chooses, and decrypts nothing of it.
        let state = match source.verify(&head).await {
            Ok(()) => SeenReleases::load(source).state,
            Err(_) => ReleaseState::default(),
        };
        let choosing = source.with_history(move |history| {
            let decrypted = DecryptedHistory::new(history, &identities);
            let mut all = choices(&state, &[], &decrypted, &head, cause).into_iter();
            let choice = all.find(|it| it.purpose != RollPurpose::CatchUp)?;
            let (tried, left_out) = choice.changes();
            let commit = match tried {
                [only] => only.commit(),
                _ => &choice.files.commit,
            };
            let named = tried.iter().chain(left_out).map(AppChange::commit);
            let subject = |id: &str| Some((id.to_owned(), history.snapshot(id)?.subject.clone()));
            Some(Self {
                subjects: named.chain([commit]).filter_map(subject).collect_map(),
                commit: commit.to_owned(),
                tried: tried.to_vec(),
                left_out: left_out.to_vec(),
                is_upkeep: choice.purpose == RollPurpose::Upkeep,
            })
        });
        Ok(choosing.await?)
    }

    /// Of its own commit or that of a change. Empty if the commit cannot be read.
    pub(crate) fn subject(&self, commit: &str) -> &str {
        self.subjects.get(commit).map_or("", String::as_str)
    }
}
