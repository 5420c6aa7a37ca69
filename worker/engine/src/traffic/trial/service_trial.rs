//! Decides what follows for one service's new container: it is granted another budget, it waits
//! while the old one shows how it does, or it has failed.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::model::names::Label;

use super::protocol::{Answers, TrialRow};
use super::round::{BUDGET, BudgetRound, Contrast, SiteRoute};
use super::suspect::Suspect;
use crate::plan::GatedSite;
use crate::traffic::route::{RequestRoute, RouteScope};
use crate::traffic::tally::Tally;
use crate::traffic::verdict::SiteBaseline;

/// An outage can explain one round, if it ends just as the budget is spent.
const STRIKES: usize = 2;
/// So many answers tell how a route is doing.
const FEW: u64 = 3;
/// Seconds for which the old container answers: as long as the new one has, within these bounds.
const SHORTEST_PAUSE: u32 = 3;
const LONGEST_PAUSE: u32 = 20;
/// Seconds after a spent budget, and after the warm-up, for which requests must go on hanging.
const HANG_SECONDS: u32 = 8;
/// Seconds without a further failure, after which a route is too rare to wait for: for each of its
/// failures so far, and at most.
const PATIENCE: u64 = 6;
const MOST_PATIENCE: u64 = 20;

#[derive(Debug, Clone)]
pub(super) enum ContainerVerdict {
    Fine,
    /// Nothing is wrong, but the new container has not had enough requests since its last grant.
    Young,
    Doubtful(Suspect),
    /// The old container takes over, although budget is left.
    Pause,
    /// `None` is no limit.
    Grant(Option<u64>),
    Failed(Suspect),
}

#[derive(Debug, Clone)]
pub(super) struct ServiceTrial {
    /// The last one is under way.
    rounds: Vec<BudgetRound>,
    budget: u64,
    failed_at: BTreeMap<SiteRoute, u32>,
    /// Routes whose requests take long with either container.
    pub(super) slow: BTreeSet<SiteRoute>,
}

/// What a verdict depends on besides the answers.
pub(super) struct Circumstances<'a> {
    pub(super) now: u32,
    pub(super) sites: &'a BTreeMap<Label, GatedSite>,
    pub(super) baselines: &'a BTreeMap<Label, SiteBaseline>,
    pub(super) warm_up: u32,
    /// Seconds for which the new container must have had the visitors.
    pub(super) exposure: u32,
    pub(super) is_overdue: bool,
}

impl ServiceTrial {
    pub(super) fn new() -> Self {
        Self {
            rounds: vec![BudgetRound::default()],
            budget: BUDGET,
            failed_at: BTreeMap::new(),
            slow: BTreeSet::new(),
        }
    }

    fn round(&self) -> &BudgetRound {
        &self.rounds[self.rounds.len() - 1]
    }

    /// Each row comes with whether its node has switched.
    pub(super) fn add<'r>(
        &mut self,
        at: u32,
        rows: impl Iterator<Item = (&'r TrialRow, bool)>,
        is_spent: bool,
    ) {
        let last = self.rounds.len() - 1;
        let round = &mut self.rounds[last];
        round.forget_pending();
        for (row, is_switched) in rows {
            round.add(row, is_switched);
            if row.is_new && row.answers.tally.failed + row.answers.hanging > 0 {
                let route = (row.site.clone(), row.route.clone());
                self.failed_at.insert(route, at);
            }
        }
        round.spent_at = round.spent_at.or_else(|| is_spent.then_some(at));
    }

    pub(super) fn pause(&mut self, at: u32) {
        let last = self.rounds.len() - 1;
        self.rounds[last].spent_at = Some(at);
    }

    pub(super) fn begin_round(&mut self, at: u32, budget: u64) {
        self.rounds.iter_mut().for_each(BudgetRound::forget_pending);
        self.rounds.push(BudgetRound {
            began: at,
            ..BudgetRound::default()
        });
        self.budget = budget;
    }

    /// The sites at which anything may be wrong. Only their earlier requests are read, which costs the edges time.
    pub(super) fn troubled_sites(&self) -> impl Iterator<Item = &Label> {
        let round = self.round();
        let troubled = round.new.iter().filter(|(_, it)| {
            let least = if round.spent_at.is_some() { 0.0 } else { 0.1 };
            it.pending > 1 || it.hanging > 0 || it.tally.share() > least
        });
        troubled.map(|((site, _), _)| site)
    }

    /// The routes whose visitors are used to waiting, as with long polling.
    pub(super) fn slow_routes(&self, around: &Circumstances<'_>) -> BTreeSet<SiteRoute> {
        let of_baselines = around.baselines.iter().flat_map(|(site, baseline)| {
            let routes = baseline.slow_routes();
            routes.map(|route| (site.clone(), route))
        });
        // A route that has answered promptly hangs for another reason, such as an outage.
        let round = self.round();
        let (old, new) = (
            round.old.iter(),
            round.new.iter().filter(|_| round.spent_at.is_some()),
        );
        let is_new_route = |key: &SiteRoute| round.old.get(key).is_some_and(|it| it.refused > 0);
        let hanging = old.chain(new.filter(|(key, _)| is_new_route(key)));
        let hanging = hanging.filter(|(_, it)| it.hanging > 0).map(|(key, _)| key);
        let unknown = hanging.filter(|(site, route)| {
            around.baselines.contains_key(site) && !self.has_worked(site, |it| it == route, around)
        });
        of_baselines.chain(unknown.cloned()).collect()
    }

    /// The failing routes that are not known to have worked: a scanner's, and those that the release adds.
    pub(super) fn unknown_routes(&self, around: &Circumstances<'_>) -> Vec<SiteRoute> {
        let mut families = self.suspects(around);
        families.retain(|it| matches!(it.scope, RouteScope::Family(_)) && it.has_struck());
        let failing = self.round().new.iter();
        let failing = failing.filter(|(route, it)| self.tally(route, it).failed > 0);
        let unknown = failing.filter(|((site, route), _)| {
            !self.has_worked(site, |other| other == route, around)
                && !families.iter().any(|it| it.scope.contains(route))
        });
        unknown.map(|(route, _)| route.clone()).collect()
    }

    /// Whether the old container fails where the new one succeeds, as after a migration.
    pub(super) fn has_broken_old(&self) -> bool {
        let round = self.round();
        round.elsewhere.iter().any(|(route, old)| {
            let new = round.new.get(route).map(|it| it.tally).unwrap_or_default();
            let reversed = Contrast {
                new: old.tally,
                old: new,
            };
            old.tally.failed >= BUDGET && new.succeeded >= FEW && reversed.is_strike(0.5)
        })
    }

    fn tally(&self, route: &SiteRoute, answers: &Answers) -> Tally {
        let mut tally = answers.tally;
        if !self.slow.contains(route) {
            tally.failed += answers.hanging;
        }
        tally
    }

    fn has_worked(
        &self,
        site: &Label,
        is_wanted: impl Fn(&RequestRoute) -> bool,
        around: &Circumstances<'_>,
    ) -> bool {
        let mut old = self.rounds.iter().flat_map(|round| &round.old);
        let baseline = around.baselines.get(site);
        old.any(|((own, route), it)| own == site && it.tally.succeeded > 0 && is_wanted(route))
            || baseline.is_some_and(|it| it.tally_of(&is_wanted).succeeded > 0)
    }

    /// The narrowest first.
    fn suspects(&self, around: &Circumstances<'_>) -> Vec<Suspect> {
        let failing = self.failed_at.keys();
        let scopes =
            failing.flat_map(|(site, route)| RouteScope::around(route).map(move |it| (it, site)));
        let scopes = BTreeSet::from_iter(scopes).into_iter();
        let suspects = scopes.filter_map(|(scope, site)| self.suspect(site, scope, around));
        suspects.collect()
    }

    /// The routes of a scope by which the release is judged.
    fn judged(
        &self,
        site: &Label,
        scope: &RouteScope,
        around: &Circumstances<'_>,
    ) -> BTreeSet<&SiteRoute> {
        let all = self
            .rounds
            .iter()
            .flat_map(|it| it.new.keys().chain(it.old.keys()));
        let mut routes =
            BTreeSet::from_iter(all.filter(|(own, route)| own == site && scope.contains(route)));
        if !matches!(scope, RouteScope::Family(_)) {
            routes.retain(|(_, route)| self.has_worked(site, |other| other == route, around));
            return routes;
        }
        // Each id that looks like a word is a route of its own, which the old container has never seen.
        routes.retain(|key| {
            let mut old = self.rounds.iter().filter_map(|round| round.old.get(*key));
            self.has_worked(site, |other| *other == key.1, around)
                || !old.any(|it| it.tally.failed + it.refused > 0)
        });
        let failing = routes
            .iter()
            .filter(|key| self.failed_at.contains_key(**key));
        if (failing.count() as u64) < FEW || !self.has_worked(site, |it| scope.contains(it), around)
        {
            routes.clear();
        }
        routes
    }

    fn suspect(
        &self,
        site: &Label,
        scope: RouteScope,
        around: &Circumstances<'_>,
    ) -> Option<Suspect> {
        let routes = self.judged(site, &scope, around);
        let of = |side: &BTreeMap<SiteRoute, Answers>, route: &SiteRoute| {
            side.get(route)
                .map(|it| self.tally(route, it))
                .unwrap_or_default()
        };
        let failures = |route: &SiteRoute| {
            let rounds = self.rounds.iter();
            rounds
                .map(|round| of(&round.new, route).failed)
                .sum::<u64>()
        };
        let worst = routes.iter().max_by_key(|route| failures(route))?;
        let rounds = self.rounds.iter().map(|round| Contrast {
            new: routes.iter().map(|route| of(&round.new, route)).sum(),
            old: routes.iter().map(|route| of(&round.old, route)).sum(),
        });
        let prompt = routes.iter().filter(|route| !self.slow.contains(**route));
        let hanging = prompt.filter_map(|route| self.round().new.get(*route));
        let is_judged = |other: &RequestRoute| routes.iter().any(|(_, route)| route == other);
        let before = around.baselines.get(site).map(|it| it.tally_of(is_judged));
        Some(Suspect {
            site: site.clone(),
            worst: worst.1.clone(),
            rounds: rounds.collect(),
            hanging: hanging.map(|it| it.hanging).sum(),
            failed_at: *routes
                .iter()
                .filter_map(|route| self.failed_at.get(*route))
                .max()?,
            tolerance: f64::from(around.sites.get(site)?.policy.trial_tolerance().get()) / 100.0,
            usual: before.unwrap_or_default().share(),
            scope,
        })
    }

    pub(super) fn verdict(&self, around: &Circumstances<'_>) -> ContainerVerdict {
        let suspects = self.suspects(around);
        let first = self.rounds.partition_point(|it| it.began < around.warm_up);
        match self.round().spent_at {
            Some(spent_at) => self.verdict_when_spent(suspects, spent_at, first, around),
            None => self.verdict_when_open(suspects, first, around),
        }
    }

    fn verdict_when_open(
        &self,
        suspects: Vec<Suspect>,
        first: usize,
        around: &Circumstances<'_>,
    ) -> ContainerVerdict {
        let (round, now) = (self.round(), around.now);
        let is_recent = |it: &Suspect| {
            let patience = MOST_PATIENCE.min(PATIENCE * it.total().new.failed);
            u64::from(now - it.failed_at.max(round.began)) < patience
        };
        let mut suspects = suspects.into_iter();
        let doubtful = suspects.find(|it| is_recent(it) && it.is_doubtful(first));
        let is_unanswered = |(route, it): (&SiteRoute, &Answers)| {
            it.pending - it.hanging.min(it.pending) >= FEW
                && it.tally.succeeded == 0
                && !self.slow.contains(route)
        };
        match doubtful {
            _ if around.is_overdue => ContainerVerdict::Fine,
            // The failures of the warm-up must not count with later ones.
            Some(it)
                if round.began < around.warm_up && now >= around.warm_up && it.hanging == 0 =>
            {
                ContainerVerdict::Grant(Some(BUDGET))
            }
            // The budget was raised for other failures than these.
            Some(it) if self.budget > BUDGET && it.has_failed_budget() => ContainerVerdict::Pause,
            Some(it) => ContainerVerdict::Doubtful(it),
            None if now < round.began + around.exposure || round.new.iter().any(is_unanswered) => {
                ContainerVerdict::Young
            }
            None => ContainerVerdict::Fine,
        }
    }

    fn verdict_when_spent(
        &self,
        suspects: Vec<Suspect>,
        spent_at: u32,
        first: usize,
        around: &Circumstances<'_>,
    ) -> ContainerVerdict {
        let (round, now) = (self.round(), around.now);
        let pause = (spent_at - round.began).clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
        let old: Tally = round.old.values().map(|it| it.tally).sum();
        // Visitors gain nothing there, and may lose if a migration has broken it.
        let is_unexplained = |it: &Suspect| it.latest().new.failed > 0 && !it.latest().is_shared();
        let is_old_failing = old.failed >= BUDGET
            && old.mostly_fails()
            && (now < around.warm_up || !suspects.iter().any(is_unexplained));
        let has_hung = now >= spent_at.max(around.warm_up) + HANG_SECONDS;
        let is_compared = now >= spent_at + pause || is_old_failing || around.is_overdue;
        let strikes = if around.is_overdue { 1 } else { STRIKES };
        let is_proven = |it: &&Suspect| {
            let hangs = has_hung && it.hanging >= FEW && it.is_proven(self.rounds.len() - 1, 1);
            it.has_struck()
                && (hangs || now >= spent_at + SHORTEST_PAUSE && it.is_proven(first, strikes))
        };
        if let Some(failed) = suspects.iter().find(is_proven) {
            return ContainerVerdict::Failed(failed.clone());
        }
        let failing = suspects.iter().filter(|it| it.latest().new.failed > 0);
        let struck = suspects.iter().find(|it| it.has_struck());
        // Hanging requests would spend another budget at once.
        let waits = |it: &Suspect| (now < around.warm_up && !is_old_failing) || it.hanging >= FEW;
        match struck {
            _ if around.is_overdue => ContainerVerdict::Grant(None),
            // Another worker has begun this roll, and has read what spent the budget.
            None if round.new.is_empty() && self.rounds.len() == 1 => {
                ContainerVerdict::Grant(Some(BUDGET))
            }
            Some(it) if !is_compared || waits(it) => ContainerVerdict::Doubtful(it.clone()),
            Some(_)
                if suspects
                    .iter()
                    .any(|it| it.has_struck() && it.has_failed_budget()) =>
            {
                ContainerVerdict::Grant(Some(self.budget))
            }
            None if !is_compared => failing
                .take(1)
                .cloned()
                .map(ContainerVerdict::Doubtful)
                .next()
                .unwrap_or(ContainerVerdict::Young),
            // A larger budget would be left over for the release when the outage ends.
            None if is_old_failing && round.new.values().all(|it| it.tally.succeeded == 0) => {
                ContainerVerdict::Grant(Some(self.budget))
            }
            _ => ContainerVerdict::Grant(Some(self.budget.saturating_mul(2))),
        }
    }
}
