//! Decides what a newer commit does to an active roll. A healthy roll is finished first, or, where
//! the policy says `stop`, ends after the nodes whose turn it is, so that the next roll begins from
//! a known state. A roll that waits for a failing gate is called off and goes back, and the newer
//! commit follows at once: it may be the fix, which would otherwise wait for the gate's deadline.

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::roll::RollSignals;

#[derive(Debug, Default)]
pub(crate) struct NewerCommitWatch {
    roll: Mutex<Option<State>>,
    woken: Notify,
    seen: Notify,
}

#[derive(Debug)]
struct State {
    commit: String,
    signals: RollSignals,
    stalls: bool,
    overtaken: bool,
}

/// The roll counts as active until this is dropped.
#[derive(Debug)]
pub(crate) struct ActiveRoll<'a> {
    watch: &'a NewerCommitWatch,
}

impl State {
    fn judge(&self) {
        let call_off = &self.signals.call_off;
        if self.stalls && self.overtaken && !call_off.is_cancelled() {
            tracing::info!(
                commit = self.commit,
                "cancelling the roll: a gate keeps failing, and there is a newer commit"
            );
            call_off.cancel();
        }
    }
}

impl NewerCommitWatch {
    /// Registers a roll of this commit.
    pub(crate) fn watch_roll(&self, commit: &str, signals: &RollSignals) -> ActiveRoll<'_> {
        *self.roll.lock() = Some(State {
            commit: commit.to_owned(),
            signals: signals.clone(),
            stalls: false,
            overtaken: false,
        });
        ActiveRoll { watch: self }
    }

    pub(crate) fn rolling(&self) -> bool {
        self.roll.lock().is_some()
    }

    /// Records the watched branch's newest commit. `contains`: it contains the roll's commit.
    pub(crate) fn record_head(&self, head: &str, contains: bool) {
        if let Some(roll) = self.roll.lock().as_mut() {
            roll.overtaken = roll.commit != head;
            if roll.overtaken && contains {
                // The first one suffices: the next roll fetches the newest itself.
                if roll.signals.newer.set(head.to_owned()).is_ok() {
                    self.seen.notify_one();
                }
            }
            roll.judge();
        }
    }

    /// Records whether a gate of the roll has failed for so long that a newer commit should not
    /// wait for it.
    pub(crate) fn stalls(&self, stalls: bool) {
        if let Some(roll) = self.roll.lock().as_mut() {
            roll.stalls = stalls;
            roll.judge();
        }
    }

    /// A webhook arrived that may concern the watched branch.
    pub(crate) fn wake(&self) {
        self.woken.notify_one();
    }

    /// Waits until a newer commit was found during a roll. Without a webhook no event in the queue
    /// stands for it, so the caller must publish one.
    pub(crate) async fn seen(&self) {
        self.seen.notified().await;
    }

    /// Has the branch polled, as when a roll finds a newer commit.
    pub(crate) fn poll_now(&self) {
        self.seen.notify_one();
    }

    pub(super) async fn woken(&self) {
        self.woken.notified().await;
    }
}

impl Drop for ActiveRoll<'_> {
    fn drop(&mut self) {
        *self.watch.roll.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_healthy_roll_is_not_called_off() {
        let (newer, signals) = (NewerCommitWatch::default(), RollSignals::default());
        let _rolling = newer.watch_roll("a", &signals);
        newer.record_head("a", false);
        newer.stalls(true);
        newer.stalls(false);
        newer.record_head("b", true);
        assert!(!signals.call_off.is_cancelled());
        assert_eq!(signals.newer.get().map(String::as_str), Some("b"));
    }

    #[test]
    fn a_roll_that_stalls_gives_way() {
        let (newer, signals) = (NewerCommitWatch::default(), RollSignals::default());
        let rolling = newer.watch_roll("a", &signals);
        newer.stalls(true);
        newer.record_head("b", true);
        assert!(signals.call_off.is_cancelled());
        drop(rolling);

        let signals = RollSignals::default();
        let _rolling = newer.watch_roll("a", &signals);
        newer.record_head("b", true);
        newer.stalls(true);
        assert!(signals.call_off.is_cancelled());
    }

    /// The branch's commit is not newer, but the roll's commit is no longer desired.
    #[test]
    fn a_branch_that_was_rewound_stops_no_healthy_roll() {
        let (newer, signals) = (NewerCommitWatch::default(), RollSignals::default());
        let _rolling = newer.watch_roll("b", &signals);
        newer.record_head("a", false);
        assert!(signals.newer.get().is_none());
        newer.stalls(true);
        assert!(signals.call_off.is_cancelled());
    }

    #[test]
    fn whoever_announces_commits_is_told_of_the_first_that_a_roll_saw() {
        let (newer, signals) = (NewerCommitWatch::default(), RollSignals::default());
        let notified = || newer.seen().now_or_never().is_some();
        let _rolling = newer.watch_roll("a", &signals);
        newer.record_head("a", false);
        assert!(!notified());
        newer.record_head("b", true);
        newer.record_head("c", true);
        assert!(notified() && !notified());
    }

    #[test]
    fn nothing_is_called_off_after_the_end() {
        let (newer, signals) = (NewerCommitWatch::default(), RollSignals::default());
        let rolling = newer.watch_roll("a", &signals);
        newer.stalls(true);
        drop(rolling);
        newer.record_head("b", true);
        assert!(!signals.call_off.is_cancelled() && !newer.rolling());
    }
}
