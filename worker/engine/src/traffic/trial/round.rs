//! A round is one budget on the new container, and the old container's answers once that is spent.

use std::collections::BTreeMap;

use windlass_model::model::names::Label;

use super::protocol::{Answers, TrialRow};
use crate::traffic::route::RequestRoute;
use crate::traffic::tally::Tally;

/// The failures that a new container may have in a round.
pub(in crate::traffic) const BUDGET: u64 = 5;

pub(super) type SiteRoute = (Label, RequestRoute);

/// Times are seconds since the soak began.
#[derive(Debug, Clone, Default)]
pub(super) struct BudgetRound {
    pub(super) began: u32,
    pub(super) spent_at: Option<u32>,
    pub(super) new: BTreeMap<SiteRoute, Answers>,
    pub(super) old: BTreeMap<SiteRoute, Answers>,
    /// Of the nodes that have not switched. They have other visitors, so they convict no release.
    pub(super) elsewhere: BTreeMap<SiteRoute, Answers>,
}

impl BudgetRound {
    /// Each reading has all requests that are pending, so it replaces those of the last.
    pub(super) fn forget_pending(&mut self) {
        for answers in self.new.values_mut().chain(self.old.values_mut()) {
            (answers.pending, answers.hanging) = (0, 0);
        }
    }

    pub(super) fn add(&mut self, row: &TrialRow, is_switched: bool) {
        let side = match (row.is_new, is_switched) {
            (true, _) => &mut self.new,
            (false, true) => &mut self.old,
            (false, false) => &mut self.elsewhere,
        };
        let own = side.entry((row.site.clone(), row.route.clone()));
        let own = own.or_default();
        own.tally += row.answers.tally;
        own.refused += row.answers.refused;
        own.pending += row.answers.pending;
        own.hanging += row.answers.hanging;
    }
}

/// How the two containers did on the same routes. A hanging request counts as failed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Contrast {
    pub(super) new: Tally,
    pub(super) old: Tally,
}

impl Contrast {
    pub(super) fn sum(all: &[Self]) -> Self {
        Self {
            new: all.iter().map(|it| it.new).sum(),
            old: all.iter().map(|it| it.old).sum(),
        }
    }

    /// The new container fails more than is tolerated, and the old one does far better.
    pub(super) fn is_strike(self, tolerance: f64) -> bool {
        self.new.share() > tolerance && self.old.succeeded > 0 && !self.is_shared()
    }

    /// The old container fails too, so the release is not the cause.
    pub(super) fn is_shared(self) -> bool {
        self.old.failed > 0 && self.old.share() > self.new.share() / 2.0
    }

    /// The logarithm of how much better two shares explain the answers than a common one does.
    pub(super) fn evidence(self) -> f64 {
        let common = (self.new + self.old).share();
        let of = |tally: Tally| tally.log_odds(tally.share(), common);
        of(self.new) + of(self.old)
    }
}
