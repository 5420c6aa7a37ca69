//! What the rounds so far prove about some failing routes.

use windlass_model::model::names::Label;

use super::round::{BUDGET, Contrast};
use crate::traffic::route::{RequestRoute, RouteScope};

/// For `Contrast::evidence`: chance exceeds it about once in 15,000 comparisons.
const MIN_EVIDENCE: f64 = 8.0;
/// The odds, as a logarithm, at which successes end a suspicion. That takes 15 at the default tolerance.
const CLEARING_ODDS: f64 = -5.0;
/// From this part of the tolerated share on, a few answers cannot rule out that it is exceeded.
const DOUBT: f64 = 2.0 / 3.0;

/// Routes of one site that are judged together.
#[derive(Debug, Clone)]
pub(super) struct Suspect {
    pub(super) site: Label,
    pub(super) scope: RouteScope,
    /// The route with the most failures.
    pub(super) worst: RequestRoute,
    /// Of each round.
    pub(super) rounds: Vec<Contrast>,
    pub(super) hanging: u64,
    /// When it last failed or hung.
    pub(super) failed_at: u32,
    pub(super) tolerance: f64,
    /// The share that failed before the roll.
    pub(super) usual: f64,
}

impl Suspect {
    pub(super) fn total(&self) -> Contrast {
        Contrast::sum(&self.rounds)
    }

    pub(super) fn latest(&self) -> Contrast {
        self.rounds.last().copied().unwrap_or_default()
    }

    pub(super) fn has_failed_budget(&self) -> bool {
        let new = self.latest().new;
        new.failed >= BUDGET && new.share() > self.tolerance
    }

    pub(super) fn has_struck(&self) -> bool {
        self.latest().is_strike(self.tolerance)
    }

    /// The rounds from `first` on, and after the last one in which the old container failed too.
    fn unshared(&self, first: usize) -> &[Contrast] {
        let is_shared = |it: &Contrast| it.new.failed > 0 && it.old.failed > 1 && it.is_shared();
        let shared = self.rounds.iter().rposition(is_shared);
        &self.rounds[shared.map_or(0, |index| index + 1).max(first)..]
    }

    pub(super) fn is_proven(&self, first: usize, strikes: usize) -> bool {
        let rounds = self.unshared(first);
        let struck = rounds.iter().filter(|it| it.is_strike(self.tolerance));
        let all = Contrast::sum(rounds);
        struck.count() >= strikes && all.is_strike(self.tolerance) && all.evidence() >= MIN_EVIDENCE
    }

    /// Whether more requests are needed to judge it. `first`: the first round after the warm-up.
    pub(super) fn is_doubtful(&self, first: usize) -> bool {
        let since_shared = self.unshared(0);
        let shared = &self.rounds[..self.rounds.len() - since_shared.len()];
        if since_shared.iter().all(|it| it.new.total() == 0) && !shared.is_empty() {
            // An outage hides the release.
            return shared[shared.len() - 1].new.succeeded == 0 || !is_usual(shared);
        }
        if is_usual(shared) && !since_shared.iter().any(|it| it.is_strike(self.tolerance)) {
            return false;
        }
        let share = Contrast::sum(self.unshared(0)).new.share();
        let counted = Contrast::sum(self.unshared(first)).new;
        let odds = counted.log_odds(
            (1.6 * self.tolerance).clamp(0.05, 0.99),
            self.tolerance.max(0.04) / 4.0,
        );
        share > (self.tolerance * DOUBT).max(2.0 * self.usual) && odds > CLEARING_ODDS
    }
}

/// Whether the old container has twice failed among successes, as with one visitor's nonsense.
fn is_usual(shared: &[Contrast]) -> bool {
    let last = shared.last_chunk::<2>();
    last.is_some_and(|last| last.iter().all(|it| it.is_shared() && it.old.succeeded > 0))
}
