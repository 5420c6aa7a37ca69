//! Holds back the alerts that may only follow from the worker's own line, so that none of them
//! waits in a queue until the line is back. It does no I/O and reads no clock.
//!
//! A worker cannot tell its broken line from the loss of all other machines, but a notification
//! target can: while a target answers, the faults are real. After a doubt, each such alert waits
//! for an attempt that began later.

use jiff::{SignedDuration, Timestamp};
use windlass_model::ids::NodeName;
use windlass_report::report::alert::{Alert, AlertKind, Alerts};
use windlass_report::report::message::Message;

use super::changes::{AnnouncedState, later};
use super::failover::WorkerSituation;
use super::wording;

/// Tunnels and connections return a little after the line.
const RECONNECTING: SignedDuration = SignedDuration::from_secs(15);
/// A target that has answered is not tested again for this long.
const ANSWER_LASTS: SignedDuration = SignedDuration::from_secs(15);

/// What one poll knows about the line, apart from the targets.
#[derive(Debug, Clone, Copy)]
pub(super) struct LinePoll<'a> {
    pub(super) announced: &'a AnnouncedState,
    pub(super) worker: WorkerSituation,
    /// The start of the last health check, if another node answered it.
    pub(super) proven: Option<Timestamp>,
    /// The node on which this worker runs.
    pub(super) node: Option<&'a NodeName>,
    pub(super) now: Timestamp,
}

/// The result of connecting to the notification targets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TargetTest {
    Skipped,
    Answered,
    Unanswered,
}

/// A period in which no target answers.
#[derive(Debug, Clone, Copy)]
struct Silence {
    since: Timestamp,
    /// Another node has answered meanwhile, so only the targets are down.
    is_of_targets: bool,
    /// When an alert was last held back while nothing answered.
    withheld: Option<Timestamp>,
}

#[derive(Debug, Default)]
pub(super) struct LineHold {
    silence: Option<Silence>,
    answered: Option<Timestamp>,
    /// The last moment at which the line may have been broken.
    doubted: Option<Timestamp>,
    /// When the line came back, or the machine resumed.
    restored: Option<Timestamp>,
}

impl LineHold {
    /// Whether an alert is on its way for which no node's answer vouches.
    pub(super) fn needs_test(&self, alerts: &Alerts, poll: &LinePoll<'_>) -> bool {
        let is_recent = |at: Timestamp| poll.now.duration_since(at).abs() < ANSWER_LASTS;
        let is_doubtful = |alert: &Alert| {
            is_unannounced(alert, poll)
                && (self.silence.is_some() || poll.proven < alert.unanswered)
        };
        !self.answered.is_some_and(is_recent) && alerts.open.iter().any(is_doubtful)
    }

    /// Notes that the worker is back after a break, in which it has missed what happened.
    pub(super) fn restore(&mut self, now: Timestamp) {
        (self.doubted, self.restored) = (Some(now), Some(now));
    }

    /// A worker whose line has returned waits for its peers like one that has just started.
    pub(super) fn situation(&self, worker: WorkerSituation) -> WorkerSituation {
        let restarted = |since: Timestamp| self.restored.map_or(since, |at| at.max(since));
        WorkerSituation {
            started: restarted(worker.started),
            broker_away: worker.broker_away.map(restarted),
            ..worker
        }
    }

    /// Silences the doubtful alerts. Returns the notice that replaces them, once the line is back.
    pub(super) fn apply(
        &mut self,
        alerts: &mut Alerts,
        poll: &LinePoll<'_>,
        test: TargetTest,
    ) -> Option<Message> {
        let now = poll.now;
        let notice = if test == TargetTest::Unanswered {
            self.continue_silence(alerts, poll);
            None
        } else {
            self.end_silence(poll)
        };
        if test == TargetTest::Answered {
            self.answered = Some(now);
        }
        // A broker that keeps failing must not postpone alerts while other nodes answer.
        if self.situation(poll.worker).is_reconnecting(now) && poll.proven < poll.worker.broker_away
        {
            self.doubted = Some(now);
        }
        // A clock that was set back must not postpone an alert.
        self.doubted = self.doubted.map(|at| at.min(now));
        let trusted_from = self.doubted.map(|at| later(at, RECONNECTING));
        let is_unsure = self.silence.is_some_and(|silence| !silence.is_of_targets);
        let is_alone = poll.worker.has_peers && poll.proven.is_none();
        for alert in alerts.open.iter_mut().filter(|it| it.unanswered.is_some()) {
            alert.silenced |= is_unsure || alert.unanswered < trusted_from;
            if is_alone && alert.key.kind == AlertKind::NodeAway {
                alert.message.about.push(wording::REACHES_NO_PEER.into());
            }
        }
        notice
    }

    fn continue_silence(&mut self, alerts: &Alerts, poll: &LinePoll<'_>) {
        let silence = self.silence.get_or_insert(Silence {
            since: poll.now,
            is_of_targets: false,
            withheld: None,
        });
        silence.is_of_targets = poll.proven >= Some(silence.since);
        if poll.proven.is_none() {
            self.doubted = Some(poll.now);
            if alerts.firing().any(|alert| is_unannounced(alert, poll)) {
                silence.withheld = Some(poll.now);
            }
        }
    }

    fn end_silence(&mut self, poll: &LinePoll<'_>) -> Option<Message> {
        let silence = self.silence.take()?;
        if !silence.is_of_targets {
            self.restore(poll.now);
        }
        let duration = silence.withheld?.duration_since(silence.since);
        Some(wording::was_offline(poll.node, duration))
    }
}

/// Whether the line may be its cause, and nobody has been told of it yet.
fn is_unannounced(alert: &Alert, poll: &LinePoll<'_>) -> bool {
    alert.unanswered.is_some() && !poll.announced.has_announced(&alert.key)
}
