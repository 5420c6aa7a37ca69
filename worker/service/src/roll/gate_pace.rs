//! When a gate is probed again. A node can have dozens of command gates, and repeating all of them
//! every second would starve the service that is starting.

use std::sync::Arc;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Duration, Instant, sleep, timeout};
use windlass_model::backoff;

/// Between two probes of a gate: short at first, because most hold at once.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const LAST_PAUSE: Duration = Duration::from_secs(1);
/// A command that hangs must not keep the others from running.
const MAX_QUEUE_TIME: Duration = Duration::from_secs(10);

/// Commands that have held long enough run one at a time on their node.
pub(super) type NodeQueue = Arc<Mutex<()>>;

pub(super) struct GatePace {
    queue: Option<NodeQueue>,
    hold: Duration,
    pause: Duration,
    passing_since: Option<Instant>,
}

impl GatePace {
    pub(super) fn new(queue: Option<NodeQueue>, hold: Duration) -> Self {
        Self {
            queue,
            hold,
            pause: FIRST_PAUSE,
            passing_since: None,
        }
    }

    /// Waits until the next probe is due. Keep the result until that probe has ended.
    pub(super) async fn wait(&mut self, passed: bool) -> Option<OwnedMutexGuard<()>> {
        self.passing_since = passed.then(|| self.passing_since.unwrap_or_else(Instant::now));
        let has_held = self
            .passing_since
            .is_some_and(|since| since.elapsed() >= self.hold);
        sleep(self.pause).await;
        self.pause = backoff::doubled(self.pause, 1, LAST_PAUSE);
        let queue = self.queue.clone().filter(|_| has_held)?;
        timeout(MAX_QUEUE_TIME, queue.lock_owned()).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_gate_that_has_held_waits_for_other_commands() {
        let queue = NodeQueue::default();
        let hanging = queue.lock().await;
        let mut pace = GatePace::new(Some(Arc::clone(&queue)), Duration::from_millis(500));
        let mut waited = Vec::new();
        for passed in [true, true, true, false, true] {
            let began = Instant::now();
            pace.wait(passed).await;
            waited.push(began.elapsed().as_millis());
        }
        assert_eq!(waited, [200, 400, 10_800, 1000, 1000]);
        drop(hanging);
        assert!(pace.wait(true).await.is_some());
    }
}
