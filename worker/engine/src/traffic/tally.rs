//! How many requests succeeded and failed, and what that proves.

use std::iter::Sum;
use std::ops::{Add, AddAssign};

use serde::{Deserialize, Serialize};

/// A 4xx answer and a client that leaves early are neither successes nor failures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub succeeded: u64,
    pub failed: u64,
}

impl Tally {
    pub fn total(self) -> u64 {
        self.succeeded.saturating_add(self.failed)
    }

    /// The share that failed; 0 without requests.
    pub fn share(self) -> f64 {
        self.failed as f64 / self.total().max(1) as f64
    }

    pub fn mostly_fails(self) -> bool {
        self.failed > self.succeeded
    }

    /// The share that may fail with nothing wrong, if this is what happened before. It errs on the
    /// high side, and more so after few requests.
    pub(super) fn usual_share(self) -> f64 {
        let failed = self.failed as f64;
        ((failed + failed.sqrt() + 0.5) / (self.total() as f64 + 10.0)).min(0.99)
    }

    /// The logarithm of how much better the share `raised` explains this tally than `usual` does.
    /// Chance exceeds a value `v` at most once in `e^v` tries, however often one looks (Wald).
    pub(super) fn log_odds(self, raised: f64, usual: f64) -> f64 {
        let term = |count: u64, ratio: f64| match count {
            0 => 0.0,
            _ => count as f64 * ratio.ln(),
        };
        term(self.failed, raised / usual) + term(self.succeeded, (1.0 - raised) / (1.0 - usual))
    }

    /// `log_odds` for its own share; 0 unless that is above `usual`.
    pub(super) fn evidence(self, usual: f64) -> f64 {
        match self.share() {
            share if share > usual => self.log_odds(share, usual),
            _ => 0.0,
        }
    }

    pub(super) fn without(self, part: Self) -> Self {
        Self {
            succeeded: self.succeeded.saturating_sub(part.succeeded),
            failed: self.failed.saturating_sub(part.failed),
        }
    }
}

impl Add for Tally {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            succeeded: self.succeeded.saturating_add(other.succeeded),
            failed: self.failed.saturating_add(other.failed),
        }
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sum for Tally {
    fn sum<I: Iterator<Item = Self>>(tallies: I) -> Self {
        tallies.fold(Self::default(), Add::add)
    }
}
