//! A roll's time: the wall clock's when the roll began, from then on counted by the monotonic
//! clock, so that a wall clock that jumps during a roll ends no deadline.

use jiff::{SignedDuration, Timestamp};
use tokio::time::{Duration, Instant};

#[derive(Debug, Clone, Copy)]
pub(super) struct Clock {
    wall: Timestamp,
    begun: Instant,
}

impl Clock {
    pub(super) fn start(wall: Timestamp) -> Self {
        Self {
            wall,
            begun: Instant::now(),
        }
    }

    pub(super) fn now(&self) -> Timestamp {
        let since = SignedDuration::try_from(self.begun.elapsed()).unwrap_or(SignedDuration::MAX);
        self.wall.saturating_add(since).unwrap_or(Timestamp::MAX)
    }

    pub(super) async fn sleep_until(&self, then: Timestamp) {
        let left = then.duration_since(self.now());
        let left = Duration::try_from(left).unwrap_or(Duration::ZERO);
        tokio::time::sleep(left).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// The test stops the runtime's clock and sets it, so the machine's own clock has no influence.
    #[tokio::test(start_paused = true)]
    async fn only_time_that_passes_counts() {
        // Wall times that no machine has, so a clock that reads the machine's time fails here.
        for wall in ["1970-01-02T00:00:00Z", "2199-12-31T23:00:00Z"] {
            let wall: Timestamp = wall.parse().unwrap();
            let clock = Clock::start(wall);
            assert_eq!(clock.now(), wall);
            tokio::time::advance(MINUTE).await;
            assert_eq!(clock.now().duration_since(wall).as_secs(), 60);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn it_sleeps_for_what_is_left_and_not_at_all_for_what_is_over() {
        let wall: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        let clock = Clock::start(wall);
        let at = |seconds: i64| wall + SignedDuration::from_secs(seconds);
        let begun = Instant::now();
        clock.sleep_until(at(-86_400)).await;
        clock.sleep_until(at(0)).await;
        assert_eq!(begun.elapsed(), Duration::ZERO);
        clock.sleep_until(at(90)).await;
        assert_eq!(begun.elapsed().as_secs(), 90);
        assert!(clock.now() >= at(90));
    }
}
