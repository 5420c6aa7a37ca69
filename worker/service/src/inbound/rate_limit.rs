//! Limits how many requests are accepted in a minute. Their senders are authenticated, so this
//! protects against a faulty sender, not against strangers; one counter for all is enough.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

const WINDOW: Duration = Duration::from_secs(60);

/// At most `limit` in each minute.
#[derive(Debug)]
pub(crate) struct Rate {
    limit: u32,
    window: Mutex<(Instant, u32)>,
}

impl Rate {
    pub(crate) fn per_minute(limit: u32) -> Self {
        Self {
            limit,
            window: Mutex::new((Instant::now(), 0)),
        }
    }

    /// Counts a request; `false` if it exceeds the limit.
    pub(crate) fn admit(&self) -> bool {
        self.admit_at(Instant::now())
    }

    fn admit_at(&self, now: Instant) -> bool {
        let mut window = self.window.lock();
        if now.saturating_duration_since(window.0) >= WINDOW {
            *window = (now, 0);
        }
        window.1 = window.1.saturating_add(1);
        window.1 <= self.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minute_has_its_share_and_the_next_one_too() {
        let rate = Rate::per_minute(2);
        let start = Instant::now();
        let taken =
            [0, 1, 2, 59, 61, 62, 63].map(|s| rate.admit_at(start + Duration::from_secs(s)));
        assert_eq!(taken, [true, true, false, false, true, true, false]);
    }
}
