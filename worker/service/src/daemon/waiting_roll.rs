//! Says when a commit is rolled again whose roll waits for an action. The retry is an ordinary drift
//! check, which takes the newest commit, so nothing has to be called off when another one comes.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::reports::Report;
use windlass_model::backoff;

/// An image that CI is still pushing arrives within seconds.
const FIRST_DELAY: Duration = Duration::from_secs(10);
/// Each attempt applies and rolls back the commit's other changes, which may restart a database.
const LONGEST_DELAY: Duration = Duration::from_secs(3600);

#[derive(Debug, Default)]
pub(super) struct WaitingRoll {
    /// The commit that waits, and the delay after its latest attempt.
    latest: Mutex<Option<(String, Duration)>>,
    waited: Notify,
}

impl WaitingRoll {
    pub(super) fn record(&self, report: &Report) {
        let mut latest = self.latest.lock();
        // Drift checks try several waiting releases in turn.
        let is_retry = report.trigger == EventKind::Sweep.word();
        let earlier = latest
            .take()
            .filter(|(commit, _)| is_retry || *commit == report.commit);
        if report.outcome.waits_for_action() {
            let delay = earlier.map_or(FIRST_DELAY, |(_, delay)| {
                backoff::doubled(delay, 1, LONGEST_DELAY)
            });
            *latest = Some((report.commit.clone(), delay));
            self.waited.notify_one();
        }
    }

    /// Returns when a roll had to wait, with the delay until the next attempt.
    pub(super) async fn next_delay(&self) -> Duration {
        loop {
            self.waited.notified().await;
            let delay = self.latest.lock().as_ref().map(|(_, delay)| *delay);
            if let Some(delay) = delay {
                return delay;
            }
        }
    }
}
