//! Judges one site during a soak: does a route that worked before the roll fail with the new release?
//! Beside a trial, this covers only what both containers may suffer from.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::regressions::{RegressionId, RegressionKind};

use super::counter::EdgeCount;
use super::route::{RequestRoute, RouteScope};
use super::sums::{Regulars, RouteSums, SiteTraffic};
use super::tally::Tally;
use crate::plan::{GatedSite, SharedPart};

/// Five failures in a row, for a route that never failed. Failures come in bursts, so the odds
/// overstate the proof, and the usual share is never taken to be below `LEAST_USUAL`.
const PROOF: f64 = 14.0;
const LEAST_USUAL: f64 = 0.05;
/// From this part of the tolerated share on, a few answers cannot rule out that it is exceeded.
const DOUBT: f64 = 2.0 / 3.0;
/// So many answers tell how a route was doing at one time.
const FEW: u64 = 3;
/// So many answers end a suspicion: if few of them fail, or else if most succeed.
const SOME: u64 = 5;
const MANY: u64 = 50;
/// Seconds without a further failure, after which a route is too rare to wait for: for each of its
/// failures so far, and at most.
const PATIENCE: u64 = 6;
const MOST_PATIENCE: u64 = 20;
/// Seconds for which both versions must fail before a migration is blamed. A failover that no gate
/// has noticed is over by then.
const SHARED_SECONDS: u32 = 45;
/// The counter reports the requests that have waited for so many milliseconds.
const LONG_WAIT: u64 = 5000;

/// The requests between two readings.
#[derive(Debug, Clone, Default)]
pub(super) struct Period {
    /// Seconds since the soak began.
    pub(super) start: u32,
    pub(super) end: u32,
    /// Those that met the new release, and those that met only the former one.
    pub(super) new: SiteTraffic,
    pub(super) old: SiteTraffic,
    /// At its end, for an answer of the new release.
    pub(super) waiting: u64,
}

impl Period {
    pub(super) fn side(&mut self, is_new: bool) -> &mut SiteTraffic {
        if is_new { &mut self.new } else { &mut self.old }
    }
}

/// A site's requests before the soak.
#[derive(Debug, Clone, Default)]
pub(super) struct SiteBaseline {
    /// Up to the roll's start; the oldest first.
    pub(super) before: [SiteTraffic; 3],
    /// The first half of the time since, in which an image is built and the former version serves.
    /// It shows that a route works again after a release that has just been rolled back.
    pub(super) early: SiteTraffic,
}

/// How routes did that worked.
struct Former {
    tally: Tally,
    usual: f64,
}

impl SiteBaseline {
    /// Where no edge answers, no route is known to have worked.
    pub(super) fn of_counts<'c>(
        sites: &[Label],
        counts: impl Iterator<Item = &'c EdgeCount>,
    ) -> BTreeMap<Label, Self> {
        let mut found = BTreeMap::from_iter(sites.iter().map(|it| (it.clone(), Self::default())));
        for row in counts.flat_map(|count| &count.rows) {
            if let Some(Self { before, early }) = found.get_mut(&row.site) {
                let traffic = before.get_mut(row.period).unwrap_or(early);
                traffic.add_route(&row.route, &row.sums);
            }
        }
        found
    }

    pub(super) fn tally_of(&self, is_wanted: impl Fn(&RequestRoute) -> bool) -> Tally {
        let all = self.before.iter().chain([&self.early]);
        let routes = all.flat_map(SiteTraffic::routes);
        let wanted = routes.filter(|(route, _)| is_wanted(route));
        wanted.map(|(_, own)| own.sums.tally).sum()
    }

    /// The routes with more than a rare late answer.
    pub(super) fn slow_routes(&self) -> impl Iterator<Item = RequestRoute> + use<> {
        let mut all = SiteTraffic::default();
        self.before
            .iter()
            .chain([&self.early])
            .for_each(|it| all.add(it));
        let slow = all.routes().filter(|(route, own)| {
            let late = own
                .sums
                .slower_than(LONG_WAIT)
                .saturating_sub(own.sums.tally.failed);
            !route.is_other() && late > own.sums.requests / 20
        });
        Vec::from_iter(slow.map(|(route, _)| route.clone())).into_iter()
    }

    fn former(&self, is_wanted: impl Fn(&RequestRoute) -> bool) -> Option<Former> {
        let (mut all, mut latest) = (RouteSums::default(), Tally::default());
        for traffic in self.before.iter().rev() {
            all.add(&traffic.sum_of(&is_wanted));
            if latest.total() < FEW {
                latest = all.fair_tally();
            }
        }
        let before = (latest.succeeded > latest.failed).then(|| Former {
            usual: all.fair_tally().usual_share().max(latest.share()),
            tally: all.sums.tally,
        });
        let tally = self.early.sum_of(&is_wanted).fair_tally();
        let least = if all.fair_tally().share() < 0.5 && latest.total() > 0 {
            1
        } else {
            FEW
        };
        let early = (tally.succeeded >= least.max(tally.failed * FEW)).then(|| Former {
            usual: tally.usual_share(),
            tally,
        });
        let both = before.into_iter().chain(early);
        both.min_by(|one, other| one.usual.total_cmp(&other.usual))
    }

    fn regulars(&self, is_wanted: impl Fn(&RequestRoute) -> bool) -> Regulars {
        let all = self.before.iter().chain([&self.early]);
        let routes = all.flat_map(SiteTraffic::routes);
        Regulars::of(routes.filter_map(|(route, sums)| is_wanted(route).then_some(sums)))
    }

    fn has_failed(&self, route: &RequestRoute) -> bool {
        let mut known = self.before.iter().filter_map(|it| it.route(route));
        known.any(|it| it.sums.tally.failed > 0) && !self.has_worked(route)
    }

    fn has_worked(&self, route: &RequestRoute) -> bool {
        !route.is_other() && self.former(|other| other == route).is_some()
    }

    /// Whether visitors used to get late answers, as with long polling.
    fn has_slow_answers(&self) -> bool {
        let routes = self.before.iter().skip(1).flat_map(SiteTraffic::routes);
        let mut sums = routes.map(|(_, route)| &route.sums);
        sums.any(|sums| sums.slower_than(LONG_WAIT) > sums.tally.failed)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailingRoute {
    pub site: Label,
    pub scope: RouteScope,
    /// The route with the most failures.
    pub worst: RequestRoute,
    pub before: Tally,
    pub after: Tally,
    pub control: Control,
}

/// What a failing route is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Control {
    Past,
    /// With the node on which the new container failed most.
    OldContainer(NodeName),
}

impl FailingRoute {
    /// One entry for the site, because a stranger could move on to the next route.
    pub fn id(&self) -> RegressionId {
        RegressionId {
            kind: RegressionKind::RequestsFailing,
            subject: self.site.to_string(),
        }
    }
}

/// The gravest last.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SiteVerdict {
    Fine,
    Hanging(u64),
    Suspect(FailingRoute),
    Broken(FailingRoute),
}

impl SiteVerdict {
    pub(super) fn gravity(&self) -> (u8, u64) {
        match self {
            Self::Fine => (0, 0),
            Self::Hanging(requests) => (1, *requests),
            Self::Suspect(found) => (2, found.after.failed),
            // Of the whole site only if no route proves it.
            Self::Broken(found) if found.scope == RouteScope::Site => (3, 0),
            Self::Broken(found) => (4, found.after.failed),
        }
    }
}

pub(super) struct SiteEvidence<'a> {
    pub(super) name: &'a Label,
    pub(super) site: &'a GatedSite,
    pub(super) periods: &'a [Period],
    /// Failures before this second only raise a suspicion: the release warmed up, or a dependency
    /// was degraded.
    pub(super) counts_from: u32,
    /// A trial judges what the new container alone does wrong.
    pub(super) is_tried: bool,
}

impl SiteEvidence<'_> {
    /// Whether anything may be wrong. Only then is the baseline read, which costs the edges time.
    pub(super) fn is_doubtful(&self) -> bool {
        let doubt = self.tolerance() * DOUBT;
        self.waiting() > 0
            || self.scopes().iter().any(|scope| {
                let sums = |periods| sum(periods, |it| &it.new, |route| scope.contains(route));
                let mut all = [self.periods, self.counted()].map(sums).into_iter();
                all.any(|sums| sums.fair_tally().share() > doubt)
            })
    }

    pub(super) fn verdict(&self, baseline: &SiteBaseline) -> SiteVerdict {
        let hanging = Some(self.waiting()).filter(|it| *it > 0 && !baseline.has_slow_answers());
        let mut gravest = hanging.map_or(SiteVerdict::Fine, SiteVerdict::Hanging);
        for scope in self.scopes() {
            let verdict = self.judge(&scope, baseline);
            if verdict.gravity() > gravest.gravity() {
                gravest = verdict;
            }
        }
        gravest
    }

    fn judge(&self, scope: &RouteScope, baseline: &SiteBaseline) -> SiteVerdict {
        let is_judged = |route: &RequestRoute| {
            let ignored = &self.site.policy.ignore;
            scope.contains(route)
                && !ignored.iter().any(|path| route.may_be_below(path))
                && match scope {
                    RouteScope::Route(_) => true,
                    RouteScope::Family(_) => !baseline.has_failed(route),
                    RouteScope::Site => baseline.has_worked(route),
                }
        };
        let Some(former) = baseline.former(is_judged) else {
            return SiteVerdict::Fine;
        };
        let new = |periods| sum(periods, |it| &it.new, is_judged);
        let (all, regulars) = (new(self.periods), baseline.regulars(is_judged));
        let counted = new(self.counted()).discounted(|visitor| regulars.is_stranger(visitor));
        let (tally, usual) = (counted.fair_tally(), former.usual.max(LEAST_USUAL));
        let limit = self.tolerance().max(usual + self.tolerance() / 2.0);
        let doubt = (limit * DOUBT).max(usual);
        let is_cleared = match tally.total() {
            MANY.. => tally.share() <= limit,
            SOME.. => tally.share() <= doubt,
            _ => tally.share() <= doubt && all.fair_tally().share() <= doubt,
        };
        let mut failing = self.periods.iter().rev();
        let last_failure = failing.find(|it| it.new.sum_of(is_judged).sums.tally.failed > 0);
        let patience = MOST_PATIENCE.min(PATIENCE.saturating_mul(all.sums.tally.failed));
        let is_recent = last_failure.is_some_and(|it| u64::from(self.now() - it.end) < patience);
        let Some(worst) = self.worst(is_judged).filter(|_| !is_cleared && is_recent) else {
            return SiteVerdict::Fine;
        };
        let found = FailingRoute {
            site: self.name.clone(),
            scope: scope.clone(),
            worst,
            before: former.tally,
            after: all.sums.tally,
            control: Control::Past,
        };
        let mut old = sum(self.counted(), |it| &it.old, is_judged).fair_tally();
        // In the last turn, no node runs the former release. Earlier turns have excused these failures.
        let early = baseline.early.sum_of(is_judged).fair_tally();
        if old.total() == 0 && early.evidence(usual) >= PROOF {
            old = early;
        }
        let is_own = self.is_own(old.share() <= tally.share() / 2.0, &all);
        let latest = new(&self.periods[self.periods.len().saturating_sub(1)..]).fair_tally();
        let is_ongoing = latest.total() == 0 || latest.share() > doubt;
        let is_proven = tally.share() > limit && tally.evidence(usual) >= PROOF;
        match is_proven && is_own && is_ongoing {
            true => SiteVerdict::Broken(found),
            false => SiteVerdict::Suspect(found),
        }
    }

    /// Whether the release is the cause. `is_alone`: the nodes that lack it do far better.
    fn is_own(&self, is_alone: bool, failing: &RouteSums) -> bool {
        let has_lasted = self.now().saturating_sub(self.counts_from) >= SHARED_SECONDS;
        // A trial does not time uploads, and excuses the old container for waiting on the new one's locks.
        let hangs = 2 * failing.sums.slower_than(LONG_WAIT) > failing.sums.tally.failed;
        match self.is_tried && !hangs && self.site.shared != Some(SharedPart::Code) {
            true => self.site.shared.is_some() && has_lasted,
            false => is_alone || self.site.migrates && has_lasted,
        }
    }

    fn scopes(&self) -> BTreeSet<RouteScope> {
        let periods = self.periods.iter();
        let routes = periods.flat_map(|it| it.new.failing(&self.site.policy.ignore));
        routes.flat_map(RouteScope::around).collect()
    }

    fn worst(&self, is_wanted: impl Fn(&RequestRoute) -> bool) -> Option<RequestRoute> {
        let mut all = SiteTraffic::default();
        self.periods.iter().for_each(|it| all.add(&it.new));
        let routes = all.routes().filter(|(route, _)| is_wanted(route));
        let worst = routes.max_by_key(|(_, own)| own.sums.tally.failed);
        worst.map(|(route, _)| route.clone())
    }

    fn counted(&self) -> &[Period] {
        let excused = self
            .periods
            .partition_point(|it| it.start < self.counts_from);
        &self.periods[excused..]
    }

    fn tolerance(&self) -> f64 {
        f64::from(self.site.policy.tolerance().get()) / 100.0
    }

    fn now(&self) -> u32 {
        self.periods.last().map_or(0, |it| it.end)
    }

    fn waiting(&self) -> u64 {
        self.periods.last().map_or(0, |it| it.waiting)
    }
}

fn sum(
    periods: &[Period],
    side: fn(&Period) -> &SiteTraffic,
    is_wanted: impl Fn(&RequestRoute) -> bool,
) -> RouteSums {
    let mut all = RouteSums::default();
    for period in periods {
        all.add(&side(period).sum_of(&is_wanted));
    }
    all
}
