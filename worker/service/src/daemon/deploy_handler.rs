//! Hands a cluster's events to the reconciler, and turns the result into the queue's disposition.
//! An event that can succeed later is retried, so that a remote's outage loses no push.

use std::sync::Arc;

use jiff::Timestamp;
use sd_notify::NotifyState;
use tokio::sync::{Mutex, MutexGuard, Notify, watch};
use windlass_adapters::queue::consumer::{Disposition, Handler, SerialHandler};
use windlass_adapters::queue::{Event, EventKind};
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::RollCause;

use super::last_pass::LastPass;
use super::operator_requests;
use super::systemd::notify;
use super::waiting_roll::WaitingRoll;
use crate::certificates::issued_event;
use crate::deploy::drift::{DriftStatus, leaves_behind};
use crate::deploy::fleet::Fleet;
use crate::deploy::reconciler::Reconciler;
use crate::deploy::releases::cause_of;
use crate::deploy::results::EventResult;
use crate::pipeline::error::EventError;
use crate::roll::progress::DeployProgress;

pub(super) struct DeployHandler<F> {
    pub(super) reconciler: Reconciler<F>,
    /// Notified when a roll skipped a node, so that the watcher soon has it checked again.
    pub(super) behind: Arc<Notify>,
    /// Notified after the last membership step, for which turns may have waited.
    pub(super) stepped: Arc<Notify>,
    pub(super) waiting: Arc<WaitingRoll>,
    /// Notified after every report, for the renewal scheduler.
    pub(super) rolled: Arc<Notify>,
    /// The same for the certificate monitor: a notification wakes only one task.
    pub(super) changed: Arc<Notify>,
    /// Notified when the watched branch may have moved, before the roll, for the pull request
    /// poller.
    pub(super) moved: Arc<Notify>,
    /// After each roll or sweep that ended well.
    pub(super) rolled_out: watch::Sender<Option<RolledOut>>,
    /// Held for an event, or for a step of a member.
    pub(super) rolling: Mutex<()>,
    /// Has a receiver for each caller that waits for `rolling`.
    blocked: watch::Sender<()>,
    /// Has a receiver for each `git push` or `status --wait` that follows a commit.
    pub(super) followers: watch::Sender<()>,
    last_pass: parking_lot::Mutex<Option<LastPass>>,
}

#[derive(Debug, Clone)]
pub(super) struct RolledOut {
    pub(super) commit: String,
    pub(super) ended: Timestamp,
}

impl<F: Fleet> DeployHandler<F> {
    pub(super) fn new(reconciler: Reconciler<F>) -> Self {
        let [behind, rolled, changed, moved] = [(); 4].map(|()| Arc::new(Notify::new()));
        Self {
            reconciler,
            behind,
            stepped: Arc::default(),
            waiting: Arc::default(),
            rolled,
            changed,
            moved,
            rolled_out: watch::Sender::new(None),
            rolling: Mutex::new(()),
            blocked: watch::Sender::new(()),
            followers: watch::Sender::new(()),
            last_pass: parking_lot::Mutex::new(None),
        }
    }

    /// Also fetches the branch, because the event's time may be from another worker's clock.
    async fn is_handled(&self, event: &Event) -> bool {
        let pass = self.last_pass.lock().clone();
        let Some(pass) = pass.filter(|pass| pass.covers(event)) else {
            return false;
        };
        let head = self.reconciler.pipeline.source.fetch_once().await;
        head.is_ok_and(|head| head == pass.commit)
    }

    pub(super) async fn exclude_steps(&self) -> MutexGuard<'_, ()> {
        let _counted = self.blocked.subscribe();
        self.rolling.lock().await
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.blocked.receiver_count() > 0
    }

    pub(super) fn change_progress(&self, change: impl FnOnce(&mut DeployProgress)) {
        let observations = self.reconciler.roller.live.observations();
        observations.change_progress(&self.reconciler.cluster, change);
    }

    async fn run(&self, event: &Event) -> Result<EventResult, EventError> {
        self.change_progress(|progress| {
            progress.has_event = true;
            if event.kind != EventKind::Turn {
                progress.begin_event();
            }
        });
        let result = self.reconciler.run(event).await;
        self.change_progress(|progress| {
            progress.has_event = false;
            progress.activity = result
                .as_ref()
                .err()
                .map(|error| format!("postponed: {error}"));
        });
        result
    }

    pub(super) async fn recover(&self) {
        if let Err(trouble) = self.reconciler.recover().await {
            tracing::error!(cluster = %self.reconciler.cluster, %trouble, "cannot resume the unfinished roll yet");
        }
    }
}

impl<F: Fleet> Handler for DeployHandler<F> {
    async fn handle(&self, event: Event) -> Disposition {
        if let Err(error) = operator_requests::apply(&self.reconciler.store, &event).await {
            return Disposition::Fail(error.to_string());
        }
        if let Err(error) = issued_event::accept(&self.reconciler.pipeline.materials, &event).await
        {
            return Disposition::Fail(format!("{error:#}"));
        }
        if event.kind == EventKind::Timer {
            return Disposition::AckAndPublish(Box::new(probe(&event)));
        }
        if event.kind == EventKind::Moved {
            self.moved.notify_one();
        }
        if self.is_handled(&event).await {
            return Disposition::Ack;
        }
        let _no_step = self.exclude_steps().await;
        let started = Timestamp::now();
        match self.run(&event).await {
            Ok(EventResult { report, then }) => {
                if let Some(report) = report {
                    if event.kind == EventKind::Moved {
                        let commit = report.commit.clone();
                        *self.last_pass.lock() = Some(LastPass { started, commit });
                    }
                    self.waiting.record(&report);
                    self.rolled.notify_one();
                    self.changed.notify_one();
                    if let Outcome::RolledOut { .. } | Outcome::Unchanged { .. } = report.outcome {
                        let (commit, ended) = (report.commit.clone(), report.ended);
                        self.rolled_out
                            .send_replace(Some(RolledOut { commit, ended }));
                    }
                    if leaves_behind(&report.outcome) {
                        self.behind.notify_one();
                    }
                    let status = format!("{}: {}", report.cluster, report.outcome.word());
                    notify(&[NotifyState::Status(&status)]);
                }
                then.map_or(Disposition::Ack, |event| {
                    Disposition::AckAndPublish(Box::new(event))
                })
            }
            // The next sweep comes anyway, and retries would pile up while a remote is unreachable.
            Err(EventError::Retry(why) | EventError::RetryAfter(_, why))
                if event.kind == EventKind::Sweep && cause_of(&event) != RollCause::FollowUp =>
            {
                tracing::info!(cluster = %self.reconciler.cluster, why, "roll postponed to the next drift check");
                Disposition::Ack
            }
            Err(EventError::Retry(why)) => Disposition::Retry(why),
            Err(EventError::RetryAfter(delay, why)) => Disposition::RetryAfter(delay, why),
            Err(EventError::Failed(error)) => Disposition::Fail(format!("{error:#}")),
        }
    }
}

impl<F: Fleet> SerialHandler for DeployHandler<F> {
    fn event_arrived(&self) {
        self.reconciler.roller.newer_commit.wake();
    }
}

/// Compares the nodes while other events are handled. If something differs, it queues a sweep,
/// which waits its turn among the cluster's rolls.
pub(super) struct DriftHandler<F>(pub(super) Arc<DeployHandler<F>>);

impl<F: Fleet> Handler for DriftHandler<F> {
    async fn handle(&self, event: Event) -> Disposition {
        let cluster = &self.0.reconciler.cluster;
        match self.0.reconciler.compare().await {
            Ok(DriftStatus::AsKnown { behind }) => {
                if behind {
                    self.0.behind.notify_one();
                }
                Disposition::Ack
            }
            Ok(DriftStatus::Differs(why)) => {
                tracing::info!(%cluster, why, "the drift check found a difference; planning a roll");
                // A redelivered comparison gives the same id, so that only one sweep follows.
                let id = format!("{}-sweep", event.id);
                let sweep = Event::new(EventKind::Sweep, "/probe", cluster, id);
                Disposition::AckAndPublish(Box::new(sweep))
            }
            // The timer starts another comparison anyway.
            Err(EventError::Retry(why) | EventError::RetryAfter(_, why)) => {
                tracing::debug!(%cluster, why, "drift check postponed to the next one");
                Disposition::Ack
            }
            Err(EventError::Failed(error)) => Disposition::Fail(format!("{error:#}")),
        }
    }
}

/// The comparison that is due. Its id comes from the timer's, which all workers share, so that they
/// compare the nodes once and not once each.
fn probe(timer: &Event) -> Event {
    let id = format!("{}-probe", timer.id);
    Event::new(EventKind::Probe, "/timer", &timer.subject, id)
}
