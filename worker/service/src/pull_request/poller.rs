//! Polls the forge for changes whose webhook was lost, and wakes pull requests when a roll has
//! ended.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;
use windlass_adapters::forge::ForgeClient;
use windlass_adapters::ports::forge::{ForgeError, ForgeReader as _, ListedPullRequest};
use windlass_adapters::queue::{
    Event, EventKind, EventQueue as _, PullRequestChanged, QueueBackend,
};
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_adapters::store::reports::Report;
use windlass_model::ids::ClusterName;
use windlass_report::preview::CommitStatus;

use crate::deploy::unresolved;
use crate::periodic::PeriodicTask;
use crate::pipeline::error::EventError;
use crate::preview::read_only_fleet::SshReadOnlyFleet;
use crate::preview::setup::PreviewRunner;
use crate::pull_request::error::of_forge;
use crate::pull_request::handler::PullRequestHandler;

/// How often to check for new reports, which merged pull requests wait for.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// How much the forge's clock and ours may differ.
const CLOCK_DIFFERENCE: Duration = Duration::from_secs(60);

/// How long after a change a forge's list may keep that time, although another change followed.
const UPDATE_DELAY: Duration = Duration::from_secs(60);

/// What the worker needs for the pull requests of one cluster.
pub(crate) type ClusterHandler = PullRequestHandler<ForgeClient, PreviewRunner<SshReadOnlyFleet>>;

/// Publishes events for what a lost webhook missed, and for rolls that have ended.
pub(crate) struct Poller {
    pub(crate) queue: QueueBackend,
    pub(crate) handler: Arc<ClusterHandler>,
    /// Notified when the watched branch may have moved, because open pull requests are previewed
    /// against it.
    pub(crate) moved: Arc<Notify>,
    /// Commands from before this time are ignored if the forge was never polled before.
    pub(crate) started: Timestamp,
    pub(crate) every: Duration,
}

/// What a pull request is to be previewed with: head, base, and when the last roll had ended.
type Wanted = (String, String, Option<Timestamp>);

/// What was published last, so that the same event is not published twice while it waits in the
/// queue.
#[derive(Default)]
struct PollState {
    looks: BTreeMap<u64, Wanted>,
    read: BTreeMap<u64, Read>,
    /// Whether the changes were read that happened while no worker ran or the forge was
    /// unreachable.
    is_caught_up: bool,
    report: Option<i64>,
    /// That report, while it is published as still deploying.
    deploying: Option<Report>,
    /// The newest report when the worker began. It was published before.
    first: Option<i64>,
    /// The newest report, while its status could not be set at the forge.
    untold: Option<i64>,
    trouble: Option<String>,
    merge_queue_error: Option<ForgeError>,
}

/// When a pull request's comments were read, and its `updated` value in the forge's list at that
/// time.
struct Read {
    updated: Option<String>,
    at: Timestamp,
}

impl Read {
    /// Whether the comments must be read again. GitLab does not update the time for a change within
    /// a minute of the previous one, so a comment that follows so soon does not show in the list.
    fn is_behind(&self, listed: &ListedPullRequest) -> bool {
        let updated = listed.updated.as_ref();
        let at = updated.and_then(|updated| updated.parse::<Timestamp>().ok());
        updated.is_none()
            || self.updated.as_ref() != updated
            || at.is_some_and(|at| self.at < at + UPDATE_DELAY + CLOCK_DIFFERENCE)
    }
}

struct PollerTask {
    poller: Poller,
    state: PollState,
    /// `None` before the first pass.
    next_poll: Option<Instant>,
}

impl PeriodicTask for PollerTask {
    const NAME: &'static str = "pull-requests";
    const FINISHES_PASS: bool = true;

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let poller = &self.poller;
        if self.next_poll.is_none() {
            let first = poller.handler.store.report_stored_last(poller.cluster());
            self.state.first = first.await.ok().flatten();
        }
        let next_poll = self.next_poll.get_or_insert_with(Instant::now);
        if Instant::now() >= *next_poll {
            let pause = poller.poll(&mut self.state).await;
            *next_poll = Instant::now() + pause;
        } else {
            poller.check_reports(&mut self.state).await;
        }
        Ok(REPORT_INTERVAL.min(*next_poll - Instant::now()))
    }

    async fn woken(&mut self) {
        self.poller.moved.notified().await;
        self.next_poll = Some(Instant::now());
    }
}

impl Poller {
    pub(crate) fn into_task(self) -> impl PeriodicTask {
        PollerTask {
            poller: self,
            state: PollState::default(),
            next_poll: None,
        }
    }

    fn cluster(&self) -> &ClusterName {
        &self.handler.cluster
    }

    /// Polls once, and returns how long to wait before the next poll.
    async fn poll(&self, state: &mut PollState) -> Duration {
        let trouble = match self.changed(state).await {
            Ok(()) => {
                if state.trouble.take().is_some() {
                    tracing::info!(cluster = %self.cluster(), "the forge answers again");
                    // Events from before the failure may have to wait minutes for their next
                    // attempt, so they are published again.
                    state.looks.clear();
                }
                if let Some(report) = state.untold {
                    self.set_commit_status(state, report).await;
                }
                return self.every;
            }
            Err(trouble) => trouble,
        };
        state.is_caught_up = false;
        let pause = match &trouble {
            EventError::RetryAfter(pause, _) => self.every.max(*pause),
            EventError::Retry(_) | EventError::Failed(_) => self.every,
        };
        let trouble = trouble.to_string();
        if state.trouble.as_ref() != Some(&trouble) {
            tracing::warn!(cluster = %self.cluster(), trouble, "cannot poll the forge for pull requests");
            state.trouble = Some(trouble);
        }
        pause
    }

    /// Publishes events for pull requests whose head or base has changed since their preview, and
    /// for those that are no longer open.
    async fn changed(&self, state: &mut PollState) -> Result<(), EventError> {
        let requests = &self.handler;
        let open = requests.forge.open_pull_requests(&requests.branch).await;
        let open = open.map_err(of_forge)?;
        let base = requests.source.fetch_once().await;
        let base = base.map_err(|error| EventError::Retry(error.to_string()))?;
        let settled = unresolved::settled(&requests.store, &requests.cluster).await?;
        let known = requests.store.pull_requests(&requests.cluster).await?;
        self.find_commands(&open, &known, state).await?;
        for listed in &open {
            let record = known.iter().find(|known| known.number == listed.number);
            if record.is_none_or(|known| known.is_behind(&listed.head, &base, settled)) {
                let look = (listed.head.clone(), base.clone(), settled);
                if state.looks.get(&listed.number) != Some(&look)
                    && self.publish(listed.number, None).await
                {
                    state.looks.insert(listed.number, look);
                }
            }
        }
        let gone = known.iter().filter(|known| {
            known.stage == PullRequestPhase::Open
                && !open.iter().any(|open| open.number == known.number)
        });
        for known in gone {
            // If this fails, the next poll finds the pull request again.
            self.publish(known.number, None).await;
            state.looks.remove(&known.number);
        }
        if !open.is_empty() {
            self.update_merge_queue(state).await;
        }
        Ok(())
    }

    /// A failure is logged once, and the next poll tries again.
    async fn update_merge_queue(&self, state: &mut PollState) {
        let (forge, branch) = (&self.handler.forge, &self.handler.branch);
        let context = CommitStatus::context_of(self.cluster());
        let error = forge.update_merge_queue(branch, &context).await.err();
        if let Some(error) = &error
            && state.merge_queue_error.as_ref() != Some(error)
        {
            tracing::warn!(cluster = %self.cluster(), %error, "cannot set the statuses of the merge queue");
        }
        state.merge_queue_error = error;
    }

    /// Finds commands whose webhook was lost, in pull requests whose comments may have changed.
    async fn find_commands(
        &self,
        open: &[ListedPullRequest],
        known: &[PullRequestRecord],
        state: &mut PollState,
    ) -> Result<(), EventError> {
        let (requests, cluster) = (&self.handler, self.cluster());
        let now = Timestamp::now();
        let last = requests.store.listened(cluster).await?;
        let since = last.unwrap_or(self.started) - CLOCK_DIFFERENCE;
        for listed in open {
            let read = state.read.get(&listed.number);
            if read.is_none_or(|read| read.is_behind(listed)) {
                self.publish_missed_commands(listed.number, since).await?;
                let updated = listed.updated.clone();
                state.read.insert(listed.number, Read { updated, at: now });
            }
        }
        state
            .read
            .retain(|number, _| open.iter().any(|open| open.number == *number));
        // A merged pull request may wait for a command, and the list of open requests omits it.
        let is_open = |number| open.iter().any(|open| open.number == number);
        let unlisted = known.iter().filter(|known| match known.stage {
            PullRequestPhase::Merged => true,
            PullRequestPhase::Open => !is_open(known.number),
            PullRequestPhase::Over => false,
        });
        for known in unlisted {
            if self.is_there(known).await? {
                self.publish_missed_commands(known.number, since).await?;
            }
        }
        if !state.is_caught_up {
            self.catch_up(since).await?;
            state.is_caught_up = true;
        }
        Ok(requests.store.listen(cluster, now).await?)
    }

    /// Whether the pull request still exists. Forges can delete one; since they listed the others a
    /// moment ago, our account has access, and the request is really gone. An open one is over
    /// then. A merged one keeps its record, because it may be held.
    async fn is_there(&self, known: &PullRequestRecord) -> Result<bool, EventError> {
        let (requests, cluster) = (&self.handler, self.cluster());
        let found = requests.forge.pull_request(known.number).await;
        if found.map_err(of_forge)?.is_some() {
            return Ok(true);
        }
        if known.stage == PullRequestPhase::Merged {
            return Ok(false);
        }
        tracing::info!(cluster = %cluster, request = known.number, "the pull request was deleted at the forge");
        let mut over = known.clone();
        over.stage = PullRequestPhase::Over;
        requests.store.remember_pull_request(cluster, &over).await?;
        Ok(false)
    }

    /// Sets the rolled commit's status. The comments of merged pull requests follow with the
    /// details.
    async fn set_commit_status(&self, state: &mut PollState, report: i64) {
        let (store, cluster) = (&self.handler.store, self.cluster());
        state.untold = None;
        if let Ok(Some(found)) = store.report(report).await
            && let Err(trouble) = self.handler.tell_commit(&found).await
        {
            tracing::debug!(cluster = %cluster, %trouble, "cannot set the rolled commit's status yet");
            state.untold = Some(report);
        }
    }

    /// Finds pull requests that were closed at the last poll, and were reopened and merged since.
    async fn catch_up(&self, since: Timestamp) -> Result<(), EventError> {
        let (requests, cluster) = (&self.handler, self.cluster());
        let merged = requests.forge.merged_pull_requests(&requests.branch).await;
        for merged in merged.map_err(of_forge)? {
            let known = requests.store.pull_request(cluster, merged.number).await?;
            if known.is_some_and(|known| {
                known.stage == PullRequestPhase::Over && known.merged.is_none()
            }) {
                self.publish_missed_commands(merged.number, since).await?;
                self.publish(merged.number, None).await;
            }
        }
        Ok(())
    }

    async fn publish_missed_commands(
        &self,
        number: u64,
        since: Timestamp,
    ) -> Result<(), EventError> {
        let missed = self.handler.missed(number, since).await?;
        for comment in &missed.comments {
            if !self.publish(number, Some(*comment)).await {
                return Err(EventError::Retry("cannot queue an event".to_owned()));
            }
        }
        self.handler.mark_received(number, &missed).await
    }

    /// Checks whether a roll has ended. If so, publishes events for the pull requests that waited
    /// for it, and for those that were planned before it.
    async fn check_reports(&self, state: &mut PollState) {
        let (store, cluster) = (&self.handler.store, self.cluster());
        let latest = store.report_stored_last(cluster).await;
        let latest = latest.ok().flatten();
        if state
            .deploying
            .take_if(|report| !self.handler.is_deploying(report))
            .is_some()
        {
            (state.report, state.first) = (None, None);
        }
        let Some(id) = latest.filter(|_| latest != state.report) else {
            return;
        };
        let report = store.report(id).await.ok().flatten();
        state.deploying = report.filter(|report| self.handler.is_deploying(report));
        let (Ok(known), Ok(settled)) = (
            store.pull_requests(cluster).await,
            unresolved::settled(store, cluster).await,
        ) else {
            return;
        };
        if let Some(report) = latest.filter(|_| latest != state.first) {
            self.set_commit_status(state, report).await;
        }
        for known in &known {
            let (head, base) = (&known.head, &known.base);
            let look = (head.clone(), base.clone(), settled);
            let is_due = match known.stage {
                PullRequestPhase::Merged => true,
                PullRequestPhase::Open => {
                    // A pull request without a head has waited for its first preview since the roll
                    // began.
                    (head.is_empty() || known.is_behind(head, base, settled))
                        && state.looks.get(&known.number) != Some(&look)
                }
                PullRequestPhase::Over => false,
            };
            if !is_due {
                continue;
            }
            if !self.publish(known.number, None).await {
                return;
            }
            if known.stage == PullRequestPhase::Open {
                state.looks.insert(known.number, look);
            }
        }
        state.report = latest;
    }

    /// Returns whether the event is durable. If not, the next poll must find the change again.
    async fn publish(&self, number: u64, comment: Option<u64>) -> bool {
        let id = match comment {
            // The same id however often the comment is found, so that its commands run once.
            Some(comment) => format!("{}-{number}-comment-{comment}", self.cluster()),
            None => Uuid::new_v4().to_string(),
        };
        let event = Event::new(EventKind::PullRequest, "/poll", self.cluster(), id);
        let changed = PullRequestChanged { number, comment };
        let event = event.with(json!(changed));
        let published = self.queue.publish(&event).await;
        if let Err(error) = &published {
            tracing::error!(cluster = %self.cluster(), %error, "cannot queue an event");
        }
        published.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_read_once_more_when_a_later_one_may_not_have_been_noted() {
        let at = |time: &str| format!("2026-01-01T{time}Z");
        let listed = |updated: &str| ListedPullRequest {
            number: 1,
            head: String::new(),
            updated: Some(updated.to_owned()),
        };
        // Changed, read, and listed as changed.
        for (changed, read, now, is_behind) in [
            ("10:00:00.000", "10:00:00", "10:00:00.000", true),
            ("10:00:00.000", "10:01:30", "10:00:00.000", true),
            ("10:00:00.000", "10:02:00", "10:00:00.000", false),
            ("10:00:00.000", "10:02:00", "10:01:10.000", true),
        ] {
            let read = Read {
                updated: Some(at(changed)),
                at: at(read).parse().unwrap(),
            };
            assert_eq!(
                read.is_behind(&listed(&at(now))),
                is_behind,
                "{changed} {now}"
            );
        }
        let read = Read {
            updated: None,
            at: Timestamp::now(),
        };
        let unknown = ListedPullRequest {
            updated: None,
            ..listed("")
        };
        assert!(read.is_behind(&unknown), "a list without update times");
    }
}
