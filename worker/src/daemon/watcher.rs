//! Polls one cluster's branch, and publishes an event when it has moved or the nodes are due for a
//! comparison. One event too many does no harm. During a roll `deploy/branch_monitor` polls more
//! often.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;
use windlass_core::ids::ClusterName;

use super::waiting_roll::WaitingRoll;
use crate::deploy::newer_commit::NewerCommitWatch;
use crate::git::GitError;
use crate::git::source::GitSource;
use crate::queue::{Event, EventKind, EventQueue as _, QueueBackend, QueueState};
use crate::roll::cluster_survey::SurveyCache;

/// How often the nodes are compared while one that was skipped is still unreachable.
const BEHIND: Duration = Duration::from_secs(30);

/// How often to poll the branch, and how often to compare the nodes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    pub(super) poll: Duration,
    pub(super) sweep: Duration,
}

pub(super) struct Watcher {
    pub(super) cluster: ClusterName,
    pub(super) queue: QueueBackend,
    pub(super) source: GitSource,
    pub(super) pace: Pace,
    pub(super) newer_commit: Arc<NewerCommitWatch>,
    /// Notified when a roll or a comparison skipped a node.
    pub(super) behind: Arc<Notify>,
    pub(super) waiting: Arc<WaitingRoll>,
    pub(super) surveys: SurveyCache,
}

impl Watcher {
    pub(super) async fn run(self, stop: CancellationToken) {
        let mut announced = None;
        let mut last_error = None;
        // Finds whatever changed while no worker ran.
        let id = Uuid::new_v4().to_string();
        self.publish(EventKind::Sweep, id).await;
        let mut reminded = None;
        let mut next_probe = after(self.pace.sweep);
        let mut next_poll = Instant::now() + self.pace.poll;
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                () = self.behind.notified() => {
                    next_probe = next_probe.min(after(BEHIND));
                }
                delay = self.waiting.next_delay() => next_probe = next_probe.min(after(delay)),
                () = tokio::time::sleep_until(next_probe.0) => {
                    self.remind(next_probe.1, &mut reminded).await;
                    next_probe = after(self.pace.sweep);
                }
                // A commit that arrives during a roll is queued behind it, and follows at once.
                () = self.newer_commit.seen() => self.poll(&mut announced, &mut last_error).await,
                () = tokio::time::sleep_until(next_poll) => {
                    self.poll(&mut announced, &mut last_error).await;
                    next_poll = Instant::now() + self.pace.poll;
                }
            }
        }
    }

    /// Publishes each newer commit once, and logs a repeated error once.
    async fn poll(&self, announced: &mut Option<String>, last_error: &mut Option<String>) {
        let fetched = self.source.fetch_once().await;
        let away = fetched.as_ref().err();
        let away = away.filter(|error| matches!(error, GitError::Away { .. }));
        self.surveys.put_poll(
            &self.cluster,
            away.map(GitError::to_string),
            Timestamp::now(),
        );
        match fetched {
            Ok(head) => {
                if last_error.take().is_some() {
                    tracing::info!(cluster = %self.cluster, "the repository is reachable again");
                }
                // Workers that find a commit in the same period give its event the same id.
                let id = format!("moved:{}:{head}:{}", self.cluster, period(self.pace.poll));
                if announced.as_ref() != Some(&head) && self.publish(EventKind::Moved, id).await {
                    *announced = Some(head);
                }
            }
            Err(error) => {
                let error = error.to_string();
                if last_error.as_ref() != Some(&error) {
                    tracing::warn!(cluster = %self.cluster, error, "cannot fetch the repository");
                    *last_error = Some(error);
                }
            }
        }
    }

    /// Publishes that a comparison is due, unless the last such event still waits. Every worker
    /// does, but the id is the same for all of them in one period.
    async fn remind(&self, every: Duration, last: &mut Option<String>) {
        if let Some(id) = last.as_ref()
            && let Ok(Some(queued)) = self.queue.show(id).await
            && matches!(queued.state, QueueState::Ready | QueueState::Leased)
        {
            return;
        }
        let id = format!("timer:{}:{}", self.cluster, period(every));
        if self.publish(EventKind::Timer, id.clone()).await {
            *last = Some(id);
        }
    }

    async fn publish(&self, kind: EventKind, id: String) -> bool {
        let event = Event::new(kind, "/timer", &self.cluster, id);
        let published = self.queue.publish(&event).await;
        if let Err(error) = &published {
            tracing::error!(cluster = %self.cluster, %error, "cannot queue an event");
        }
        published.is_ok()
    }
}

/// When the time is over, and how long it is.
fn after(time: Duration) -> (Instant, Duration) {
    (Instant::now() + time, time)
}

/// Names the current period. Workers whose clocks agree give it the same name.
fn period(length: Duration) -> String {
    let seconds = i64::try_from(length.as_secs()).unwrap_or(i64::MAX).max(1);
    format!("{}x{seconds}s", Timestamp::now().as_second() / seconds)
}
