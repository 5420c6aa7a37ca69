//! Handles one event of a pull request: reads the request, runs its commands, previews it,
//! publishes the result. Events of one request take turns at the forge, so that their comments do
//! not overwrite each other.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::forge::{self, Account, ForgePullRequest, ForgeWriter};
use windlass_adapters::queue::{Event, EventQueue, PullRequestChanged, QueueError};
use windlass_adapters::store::Store;
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_model::ids::ClusterName;
use windlass_report::preview::{
    ClosedReason, CommentLimits, Preview, PullRequest, Verdict, closed_comment, describe_merge,
    status_waiting,
};

use super::comment_commands::Among;
use super::error::of_forge;
use super::preview_policy::PreviewPolicy;
use crate::deploy::unresolved;
use crate::pipeline::error::EventError;
use crate::roll::live_status::LiveStatus;

/// How often to check whether a roll has ended. A roll by an operator sends no event when it ends.
const ROLLING: Duration = Duration::from_secs(30);

/// Finds out what merging a pull request would do.
pub trait Previewer: Send + Sync + 'static {
    /// `is_trusted`: someone who may merge wrote the pull request, or asked for this preview.
    /// `None`: a newer preview of the same request has begun, and will publish its result.
    fn preview(
        &self,
        request: &ForgePullRequest,
        is_trusted: bool,
        stop: &CancellationToken,
    ) -> impl Future<Output = Option<Preview>> + Send;
}

/// Publishes the events that follow from commands.
pub trait EventPublisher: Send + Sync {
    /// Returns when the event is durable. The queue drops events whose id it has already.
    fn publish<'a>(&'a self, event: &'a Event) -> BoxFuture<'a, Result<(), QueueError>>;
}

impl<Q: EventQueue> EventPublisher for Q {
    fn publish<'a>(&'a self, event: &'a Event) -> BoxFuture<'a, Result<(), QueueError>> {
        async { EventQueue::publish(self, event).await.map(drop) }.boxed()
    }
}

/// Everything that one cluster's pull requests need.
pub struct PullRequestHandler<F, P> {
    pub cluster: ClusterName,
    /// Further clusters that the same pull requests belong to.
    pub others: Vec<ClusterName>,
    /// The watched branch.
    pub branch: String,
    pub forge: F,
    pub previews: P,
    pub source: GitSource,
    pub store: Store,
    pub queue: Arc<dyn EventPublisher>,
    pub limits: CommentLimits,
    pub policy: PreviewPolicy,
    /// The rolls that this worker carries out.
    pub live: LiveStatus,
    pub stop: CancellationToken,
    pub state: HandlerState,
}

/// What the handler keeps in memory between events.
#[derive(Debug, Default)]
pub struct HandlerState {
    /// One lock per pull request: only one of its events at a time uses the forge. Previews run
    /// without it, so a newer one can overtake an older one.
    turns: Mutex<BTreeMap<u64, Arc<tokio::sync::Mutex<()>>>>,
    /// Pull requests whose status the forge refused; `None` stands for the commits of the branch.
    unset: Mutex<BTreeSet<Option<u64>>>,
    /// The token's account, cached for one event: the token's file may be replaced before the next.
    me: Mutex<Option<Account>>,
}

impl HandlerState {
    fn me(&self) -> MutexGuard<'_, Option<Account>> {
        self.me.lock()
    }

    /// Begins an event, so that the account is read again.
    pub(super) fn begin(&self) {
        *self.me() = None;
    }

    /// Records a refused status, and returns whether it is the first.
    pub(super) fn unset(&self, request: Option<u64>) -> bool {
        self.unset.lock().insert(request)
    }

    pub(super) fn is_unset(&self, request: u64) -> bool {
        self.unset.lock().contains(&Some(request))
    }
}

/// What to do after reading a pull request.
pub(super) enum Next {
    Nothing,
    Look,
}

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    pub async fn run(&self, event: &Event) -> Result<(), EventError> {
        let data = event.data.clone().unwrap_or_default();
        let Ok(changed) = serde_json::from_value::<PullRequestChanged>(data) else {
            tracing::warn!(
                event = event.id,
                "ignoring a pull request event without a request number"
            );
            return Ok(());
        };
        self.state.begin();
        let turn = self.turn(changed.number);
        let request = {
            let _mine = turn.lock().await;
            match self.read(changed).await? {
                (_, Next::Nothing) => return Ok(()),
                (request, Next::Look) => request,
            }
        };
        let Some(request) = request else {
            return Ok(());
        };
        // Read before the preview: if a roll ends meanwhile, the preview counts as outdated, and
        // another follows.
        let settled = unresolved::settled(&self.store, &self.cluster).await?;
        let is_trusted = self.policy.trusts_author(&self.forge, &request).await
            || self.is_wanted(&request).await?;
        let preview = self.previews.preview(&request, is_trusted, &self.stop);
        let Some(preview) = preview.await else {
            return Ok(());
        };
        self.state.begin();
        let _mine = turn.lock().await;
        if preview.is_amid_a_roll() {
            let known = self
                .store
                .pull_request(&self.cluster, request.number)
                .await?;
            let known = known.filter(|known| known.stage == PullRequestPhase::Open);
            return match known {
                Some(known) => self.wait(&request, known).await,
                None => Ok(()),
            };
        }
        self.publish_preview(&request, preview, settled).await
    }

    /// Whether someone who may merge has asked for a preview of this head.
    async fn is_wanted(&self, request: &ForgePullRequest) -> Result<bool, EventError> {
        let known = self
            .store
            .pull_request(&self.cluster, request.number)
            .await?;
        let wanted = known.and_then(|known| known.wanted);
        Ok(wanted.as_ref() == Some(&request.head))
    }

    pub(super) fn among(&self) -> Among<'_> {
        (&self.cluster, &self.others)
    }

    pub(super) fn turn(&self, number: u64) -> Arc<tokio::sync::Mutex<()>> {
        let mut turns = self.state.turns.lock();
        turns.retain(|_, turn| Arc::strong_count(turn) > 1);
        Arc::clone(turns.entry(number).or_default())
    }

    pub(super) async fn me(&self) -> Result<Account, EventError> {
        let known = self.state.me().clone();
        if let Some(known) = known {
            return Ok(known);
        }
        let me = self.forge.whoami().await.map_err(of_forge)?;
        *self.state.me() = Some(me.clone());
        Ok(me)
    }

    async fn read(
        &self,
        changed: PullRequestChanged,
    ) -> Result<(Option<ForgePullRequest>, Next), EventError> {
        let number = changed.number;
        let known = self.store.pull_request(&self.cluster, number).await?;
        let found = self.forge.pull_request(number).await.map_err(of_forge)?;
        let Some(request) = found else {
            return Ok((None, Next::Nothing));
        };
        if request.branch != self.branch {
            self.close(known, ClosedReason::Elsewhere).await?;
            return Ok((None, Next::Nothing));
        }
        if request.stage == forge::PullRequestState::Closed {
            let known = self.typed_late(&request, known, changed.comment).await?;
            self.close(known, ClosedReason::Closed).await?;
            return Ok((None, Next::Nothing));
        }
        let mut known = match known {
            Some(known) => known,
            None => self.recalled(&request, changed.comment).await?,
        };
        if let Some(comment) = changed.comment {
            let next = self.command(&request, &mut known, comment).await?;
            if !matches!(next, Next::Look) {
                return Ok((None, next));
            }
        }
        let next = match &request.stage {
            forge::PullRequestState::Merged(commit) => {
                self.merged(&request, known, commit.as_deref()).await?;
                Next::Nothing
            }
            forge::PullRequestState::Closed => Next::Nothing,
            forge::PullRequestState::Open => {
                self.preview_open_pull_request(&request, known).await?
            }
        };
        Ok((Some(request), next))
    }

    /// Replaces our comment, whose preview is no longer valid. The commit's status stays: the same
    /// commit may be in another pull request, or this one may be reopened while no worker runs.
    async fn close(
        &self,
        known: Option<PullRequestRecord>,
        why: ClosedReason,
    ) -> Result<(), EventError> {
        let Some(mut known) = known.filter(|known| known.stage != PullRequestPhase::Over) else {
            return Ok(());
        };
        if known.comment.is_some() {
            let text = closed_comment(&self.cluster, why, &self.limits);
            self.say_in_place(&mut known, &text, true).await?;
        }
        known.stage = PullRequestPhase::Over;
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }

    async fn preview_open_pull_request(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
    ) -> Result<Next, EventError> {
        if request.head.is_empty() {
            return Err(EventError::Retry(
                "the forge does not know its head yet".to_owned(),
            ));
        }
        known.stage = PullRequestPhase::Open;
        let withheld = self.policy.withholds(&self.forge, request, &known).await?;
        if let Some(why) = withheld {
            let preview = self.blank(request, Verdict::Withheld { why });
            self.post(request, known, preview).await?;
            return Ok(Next::Nothing);
        }
        let published = known.preview.clone();
        let published =
            published.filter(|it| known.head == request.head && is_final(it) && is_whole(it));
        if let Some(preview) = published
            && !self.is_behind(request, &known).await?
        {
            // The preview is up to date. It is published again, because its comment may have been
            // deleted.
            self.post(request, known, preview).await?;
            return Ok(Next::Nothing);
        }
        if self.live.get(&self.cluster).is_some() {
            self.wait(request, known).await?;
            return Ok(Next::Nothing);
        }
        let checking = self.blank(request, Verdict::Checking);
        self.status(&request.head, &mut known, &checking).await?;
        self.store
            .remember_pull_request(&self.cluster, &known)
            .await?;
        Ok(Next::Look)
    }

    /// Postpones the preview until the active roll has ended, because nodes amid a roll have
    /// neither the old state nor the new. The end of a worker's roll wakes the pull request; for an
    /// operator's roll it is retried.
    async fn wait(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
    ) -> Result<(), EventError> {
        let status = status_waiting(&self.cluster, known.held.as_deref());
        self.set_status(&request.head, &mut known, status, None)
            .await?;
        self.say_waiting(request, &mut known).await?;
        self.store
            .remember_pull_request(&self.cluster, &known)
            .await?;
        let why = "a roll is in progress".to_owned();
        Err(EventError::RetryAfter(ROLLING, why))
    }

    async fn is_behind(
        &self,
        request: &ForgePullRequest,
        known: &PullRequestRecord,
    ) -> Result<bool, EventError> {
        let base = self.source.fetch_once().await;
        let base = base.map_err(|error| EventError::Retry(error.to_string()))?;
        let settled = unresolved::settled(&self.store, &self.cluster).await?;
        Ok(known.is_behind(&request.head, &base, settled))
    }

    pub(super) fn blank(&self, request: &ForgePullRequest, verdict: Verdict) -> Preview {
        let asked = PullRequest {
            number: request.number,
            head: request.head.clone(),
            base: String::new(),
            branch: self.branch.clone(),
        };
        Preview::new(self.cluster.clone(), asked, verdict)
    }

    /// Publishes a preview, unless the pull request has changed since, here or at another worker.
    /// That change has an event of its own.
    async fn publish_preview(
        &self,
        request: &ForgePullRequest,
        preview: Preview,
        settled: Option<Timestamp>,
    ) -> Result<(), EventError> {
        let number = request.number;
        let known = self.store.pull_request(&self.cluster, number).await?;
        let mut known = known.unwrap_or_else(|| PullRequestRecord::new(number));
        let now = self.forge.pull_request(number).await.map_err(of_forge)?;
        let is_unchanged = |now: &ForgePullRequest| {
            let heads = [&request.head, &preview.pull_request.head];
            now.stage == forge::PullRequestState::Open
                && now.branch == self.branch
                && heads.contains(&&now.head)
        };
        if known.stage != PullRequestPhase::Open
            || !now.is_some_and(|now| is_unchanged(&now))
            || self.is_overtaken(&known, &preview).await?
        {
            return Ok(());
        }
        let failed = match &preview.verdict {
            Verdict::Failed { why } => Some(why.clone()),
            _ => None,
        };
        known.settled = settled;
        let verdict = describe_merge(&preview, &self.limits).headline.plain();
        tracing::info!(cluster = %self.cluster, request = number, commit = request.head, verdict, "previewed the pull request");
        self.post(request, known, preview).await?;
        match failed {
            Some(why) => {
                tracing::warn!(cluster = %self.cluster, request = number, error = why, "cannot preview the pull request; retrying");
                Err(EventError::Retry(why))
            }
            None => Ok(()),
        }
    }
}

/// Whether the preview has its differences. A large one is stored without them.
fn is_whole(preview: &Preview) -> bool {
    preview.left_out == 0 || !preview.diffs.is_empty()
}

/// Whether the preview is a result that can be published again. Else the pull request must be
/// previewed again.
pub(super) fn is_final(preview: &Preview) -> bool {
    match preview.verdict {
        Verdict::Checking
        | Verdict::Withheld { .. }
        | Verdict::Failed { .. }
        | Verdict::NotRun { .. } => false,
        Verdict::NoChange
        | Verdict::WouldChange { .. }
        | Verdict::Refused
        | Verdict::Conflicted { .. } => true,
    }
}
