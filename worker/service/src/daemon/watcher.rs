//! Polls one cluster's branch, and publishes an event when it has moved or the nodes are due for a
//! comparison. One event too many does no harm. During a roll `deploy/branch_monitor` polls more
//! often.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;
use windlass_adapters::git::GitError;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::{Event, EventKind, EventQueue as _, QueueBackend, QueueState};
use windlass_model::ids::ClusterName;

use super::waiting_roll::WaitingRoll;
use crate::deploy::newer_commit::NewerCommitWatch;
use crate::periodic::PeriodicTask;
use crate::roll::cluster_observation::ObservationCache;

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
    /// Notified after the last membership step.
    pub(super) stepped: Arc<Notify>,
    pub(super) waiting: Arc<WaitingRoll>,
    pub(super) observations: ObservationCache,
}

struct WatcherTask {
    watcher: Watcher,
    is_started: bool,
    announced: Option<String>,
    last_error: Option<String>,
    reminded: Option<String>,
    next_probe: (Instant, Duration),
    next_poll: Instant,
}

impl PeriodicTask for WatcherTask {
    const NAME: &'static str = "branch";
    const FINISHES_PASS: bool = true;

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let watcher = &self.watcher;
        if !std::mem::replace(&mut self.is_started, true) {
            // Finds whatever changed while no worker ran.
            watcher
                .publish(EventKind::Sweep, Uuid::new_v4().to_string())
                .await;
        }
        if Instant::now() >= self.next_probe.0 {
            watcher.remind(self.next_probe.1, &mut self.reminded).await;
            self.next_probe = after(watcher.pace.sweep);
        }
        if Instant::now() >= self.next_poll {
            watcher
                .poll(&mut self.announced, &mut self.last_error)
                .await;
            self.next_poll = Instant::now() + watcher.pace.poll;
        }
        Ok(self.next_poll.min(self.next_probe.0) - Instant::now())
    }

    async fn woken(&mut self) {
        let watcher = &self.watcher;
        tokio::select! {
            () = watcher.behind.notified() => self.next_probe = self.next_probe.min(after(BEHIND)),
            () = watcher.stepped.notified() => self.next_probe = after(Duration::ZERO),
            delay = watcher.waiting.next_delay() => self.next_probe = self.next_probe.min(after(delay)),
            // A commit that arrives during a roll is queued behind it, and follows at once.
            () = watcher.newer_commit.seen() => self.next_poll = Instant::now(),
        }
    }
}

impl Watcher {
    pub(super) fn into_task(self) -> impl PeriodicTask {
        WatcherTask {
            is_started: false,
            announced: None,
            last_error: None,
            reminded: None,
            next_probe: after(self.pace.sweep),
            next_poll: Instant::now() + self.pace.poll,
            watcher: self,
        }
    }

    /// Publishes each newer commit once, and logs a repeated error once.
    async fn poll(&self, announced: &mut Option<String>, last_error: &mut Option<String>) {
        let began = Timestamp::now();
        let fetched = self.source.fetch_once().await;
        let away = fetched.as_ref().err();
        let away = away.filter(|error| matches!(error, GitError::Away { .. }));
        self.observations
            .put_poll(&self.cluster, away.map(GitError::to_string), began);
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
            // The first sweep reports it, or waits for the first push.
            Err(GitError::NoBranch { .. }) if announced.is_none() => {}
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
