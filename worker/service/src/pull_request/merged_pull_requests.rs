//! Finds the pull requests that a commit merges, with their reviews and holds. The forge says
//! whether a request is merged, or Git where the forge is a moment behind. Reviews and holds are
//! read from the comments instead of this worker's database, because another worker may have
//! handled the request and its rows may not be replicated yet.

use std::collections::BTreeMap;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::forge::{
    Comment, ForgeError, ForgePullRequest, ForgeReader, ListedPullRequest, PullRequestState,
};
use windlass_adapters::store::Store;
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_engine::plan::Merge;
use windlass_model::ids::ClusterName;
use windlass_model::release::Reviewable;
use windlass_report::preview::CommentMetadata;

use super::sticky_comment::{PullRequestKey, ours, recall, ruled};
use crate::deploy::review_gate::{CommitRange, MergedPullRequest, MergedPullRequests};
use crate::pipeline::error::EventError;

/// The pull requests of one cluster's forge.
#[derive(Debug)]
pub struct ForgeMergedPullRequests<F> {
    pub cluster: ClusterName,
    /// Further clusters that the same pull requests belong to.
    pub others: Vec<ClusterName>,
    /// The watched branch.
    pub branch: String,
    pub forge: F,
    pub store: Store,
    /// The mirror that deploys use.
    pub source: GitSource,
}

/// What a pull request's comments say.
#[derive(Debug, Default)]
struct Said {
    ruled: Option<u64>,
    held: Option<String>,
    ours: Option<Comment>,
}

/// A pull request, and the commit that shows whether it is merged.
#[derive(Debug)]
struct Found {
    known: Option<PullRequestRecord>,
    head: String,
    commit: Merged,
}

#[derive(Debug)]
enum Merged {
    /// The forge names the merge's commit.
    By(String),
    /// The forge can be a moment behind, so the pull request counts as merged if the branch
    /// contains this head.
    Perhaps(String),
}

impl Merged {
    fn commit(&self) -> &str {
        match self {
            Self::By(commit) | Self::Perhaps(commit) => commit,
        }
    }
}

impl<F: ForgeReader> MergedPullRequests for ForgeMergedPullRequests<F> {
    fn brought<'a>(
        &'a self,
        span: CommitRange<'a>,
    ) -> BoxFuture<'a, Result<Vec<MergedPullRequest>, EventError>> {
        async move {
            let asking = Asking {
                strict: span.strict,
                first: Mutex::default(),
            };
            let found = self.find(span, &asking).await;
            asking.log(&self.cluster);
            found
        }
        .boxed()
    }
}

impl<F: ForgeReader> ForgeMergedPullRequests<F> {
    async fn find(
        &self,
        span: CommitRange<'_>,
        asking: &Asking,
    ) -> Result<Vec<MergedPullRequest>, EventError> {
        let mut brought = Vec::new();
        for (number, found) in self.all(asking).await? {
            if !self.is_new(found.commit.commit(), span).await {
                continue;
            }
            let known = found.known.as_ref();
            let said = self.comments_of(number, known).await;
            let said = asking.or_known(said)?;
            let said = said.unwrap_or_else(|| Said {
                held: known.and_then(|known| known.held.clone()),
                ..Said::default()
            });
            let mark = said.ours.as_ref();
            let mark = mark.and_then(|ours| CommentMetadata::read(&ours.body, &self.cluster));
            if known.is_none() {
                if said.ours.is_none() && said.held.is_none() {
                    // No worker has ever handled it.
                    continue;
                }
                self.store_pull_request(number, &said).await?;
            }
            if let Some(known) = known.filter(|known| known.stage == PullRequestPhase::Over) {
                // Its comment says that it was closed. In the open phase it is handled again, so
                // that the comment reports the roll.
                let known = PullRequestRecord {
                    stage: PullRequestPhase::Open,
                    ..known.clone()
                };
                self.store
                    .remember_pull_request(&self.cluster, &known)
                    .await?;
            }
            brought.push(MergedPullRequest {
                merge: Merge {
                    pull_request: number,
                    reviewed: reviewed(mark.as_ref(), known),
                    merged: None,
                    released: false,
                    held: said.held,
                },
                seen: seen(mark.as_ref(), known),
                head: found.head,
                branch: self.branch.clone(),
                commit: match found.commit {
                    Merged::By(commit) => Some(commit),
                    Merged::Perhaps(_) => None,
                },
            });
        }
        Ok(brought)
    }

    /// The pull requests in this worker's database, and others that the forge lists.
    async fn all(&self, asking: &Asking) -> Result<BTreeMap<u64, Found>, EventError> {
        let open = self.forge.open_pull_requests(&self.branch).await;
        let open = asking.or_known(open.map_err(of_question))?;
        let merged = self.forge.merged_pull_requests(&self.branch).await;
        let merged = asking.or_known(merged.map_err(of_question))?;
        let mut all = BTreeMap::new();
        for known in self.store.pull_requests(&self.cluster).await? {
            let commit = self.merged(&known, open.as_deref()).await;
            let commit = asking.or_known(commit)?;
            // If the forge does not answer for this pull request, the branch decides.
            let commit = commit.unwrap_or_else(|| perhaps(&known));
            if let Some(commit) = commit {
                let found = Found {
                    head: known.head.clone(),
                    known: Some(known.clone()),
                    commit,
                };
                all.insert(known.number, found);
            }
        }
        let open = open.unwrap_or_default().into_iter();
        let open = open.map(|open| (open.number, open.head.clone(), Merged::Perhaps(open.head)));
        let merged = merged.unwrap_or_default().into_iter();
        let merged = merged.map(|it| (it.number, it.head.clone(), Merged::By(made(it))));
        for (number, head, commit) in open.chain(merged) {
            if commit.commit().is_empty() || all.contains_key(&number) {
                continue;
            }
            // The store lists no pull request that is over. If its merge is recorded, it stays
            // over; one that was closed may have been reopened.
            let known = self.store.pull_request(&self.cluster, number).await?;
            if known.as_ref().is_none_or(|known| known.merged.is_none()) {
                let found = Found {
                    known,
                    head,
                    commit,
                };
                all.insert(number, found);
            }
        }
        Ok(all)
    }

    /// The commit that shows whether a recorded pull request is merged.
    async fn merged(
        &self,
        known: &PullRequestRecord,
        open: Option<&[ListedPullRequest]>,
    ) -> Result<Option<Merged>, EventError> {
        if known.stage == PullRequestPhase::Merged
            && let Some(commit) = &known.merged
        {
            return Ok(Some(Merged::By(commit.clone())));
        }
        let is_open =
            |open: &[ListedPullRequest]| open.iter().any(|open| open.number == known.number);
        if open.is_none_or(is_open) {
            return Ok(perhaps(known));
        }
        let request = self.forge.pull_request(known.number).await;
        let request = request.map_err(of_question)?;
        let request =
            request.filter(|request| matches!(request.stage, PullRequestState::Merged(_)));
        Ok(request.map(|request| Merged::By(made(request))))
    }

    async fn is_new(&self, merged: &str, span: CommitRange<'_>) -> bool {
        let holds = async |commit: &str| {
            let step = self.source.step(merged, commit).await;
            matches!(step, Ok(BranchMove::Same | BranchMove::Forward))
        };
        if !holds(span.commit).await {
            return false;
        }
        match span.base {
            Some(base) => !holds(base).await,
            None => true,
        }
    }

    async fn comments_of(
        &self,
        number: u64,
        known: Option<&PullRequestRecord>,
    ) -> Result<Said, EventError> {
        let comments = self.forge.comments(number).await.map_err(of_question)?;
        let me = self.forge.whoami().await.map_err(of_question)?;
        let ours = ours(&comments, &me, &self.cluster);
        let known = known.map_or((None, None), |known| (known.ruled, known.held.clone()));
        let on = (self.branch.as_str(), (&self.cluster, &self.others[..]));
        let ruled = ruled(&self.forge, on, (&comments, &me), known).await;
        let (ruled, held) = ruled.map_err(of_question)?;
        Ok(Said {
            ruled,
            held,
            ours: ours.first().copied().cloned(),
        })
    }

    /// Stores the pull request, so that its comment reports the roll even if the merge's webhook
    /// was lost.
    async fn store_pull_request(&self, number: u64, said: &Said) -> Result<(), EventError> {
        let of = PullRequestKey {
            cluster: &self.cluster,
            branch: &self.branch,
            number,
        };
        let ruled = (said.ruled, said.held.clone());
        let known = recall(&self.store, of, said.ours.as_ref(), ruled).await?;
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }
}

/// What was reviewed: the preview in the comment, because people saw that. Without a comment the
/// stored preview counts: none is begun if merging would change nothing, and one may have been
/// deleted.
fn reviewed(
    mark: Option<&CommentMetadata>,
    known: Option<&PullRequestRecord>,
) -> Option<Reviewable> {
    match mark {
        Some(mark) => mark.reviewable(),
        None => known.and_then(|known| known.preview.as_ref()?.reviewable()),
    }
}

/// The commit of the branch that it was reviewed against.
fn seen(mark: Option<&CommentMetadata>, known: Option<&PullRequestRecord>) -> Option<String> {
    let base = match mark {
        Some(mark) => Some(&mark.base),
        None => known.and_then(|known| Some(&known.preview.as_ref()?.pull_request.base)),
    };
    base.filter(|base| !base.is_empty()).cloned()
}

fn perhaps(known: &PullRequestRecord) -> Option<Merged> {
    let head = Some(known.head.clone()).filter(|head| !head.is_empty());
    head.map(Merged::Perhaps)
}

/// The merge's commit, or the pull request's head if the forge does not name one.
fn made(request: ForgePullRequest) -> String {
    match request.stage {
        PullRequestState::Merged(Some(commit)) => commit,
        PullRequestState::Merged(None) | PullRequestState::Open | PullRequestState::Closed => {
            request.head
        }
    }
}

/// Maps every error to a retry: even an invalid answer may come from a proxy in front of the forge,
/// and pass.
fn of_question(error: ForgeError) -> EventError {
    match error {
        ForgeError::Away {
            again: Some(again), ..
        } => EventError::RetryAfter(again, error.to_string()),
        error => EventError::Retry(error.to_string()),
    }
}

/// Handles questions that the forge does not answer. Only a cluster with strict reviews waits;
/// others are rolled with what this worker's database has.
#[derive(Debug)]
struct Asking {
    strict: bool,
    /// The first error only: the others have the same cause.
    first: Mutex<Option<String>>,
}

impl Asking {
    fn or_known<T>(&self, asked: Result<T, EventError>) -> Result<Option<T>, EventError> {
        let why = match &asked {
            Err(EventError::Retry(why) | EventError::RetryAfter(_, why)) => why.clone(),
            _ => return asked.map(Some),
        };
        let mut first = self.first.lock();
        first.get_or_insert(why);
        if self.strict {
            return asked.map(Some);
        }
        Ok(None)
    }

    fn log(&self, cluster: &ClusterName) {
        let first = self.first.lock();
        let Some(error) = first.as_deref() else {
            return;
        };
        if self.strict {
            tracing::warn!(%cluster, error, "cannot query the forge for reviews; the roll waits and is retried");
        } else {
            tracing::warn!(%cluster, error, "cannot query the forge for reviews; rolling with what the worker knows");
        }
    }
}
