//! Finds the time since which more of a site's requests fail than is usual.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use windlass_model::model::names::PathPrefix;

use super::route::{RequestRoute, RouteScope};
use super::slots::TrafficSlot;
use super::sums::{Regulars, RouteSums, SiteTraffic};
use super::tally::Tally;

/// Higher than a soak's, because every route is judged every minute.
const PROOF: f64 = 17.0;
const LEAST_USUAL: f64 = 0.02;
/// The share must be so many times the usual one, and exceed it by so much.
const FACTOR: f64 = 3.0;
const MARGIN: f64 = 0.05;
/// Seconds within which a rise must have begun, and have shown last.
const LONGEST: i64 = 24 * 3600;
const RECENT: i64 = 5 * 60;
/// In so many slots the regular visitors are looked for.
const REGULARS_SLOTS: usize = 20;
/// The latest requests rule a rise out if the usual share explains them so much better.
const RECOVERY: f64 = 4.0;
/// A recovery must be this certain, and last for so many seconds.
pub(super) const RECOVERED: f64 = 10.0;
pub(super) const CALM: i64 = 45;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rise {
    pub scope: RouteScope,
    /// The route with the most failures.
    pub worst: RequestRoute,
    /// The start and end of the slot with its first failure.
    pub since: i64,
    pub first_end: i64,
    /// The start of the slot with its last failure.
    pub last_failure: i64,
    pub before: Tally,
    pub after: Tally,
    /// Whether a route that used to work fails for others than a stranger.
    pub is_regression: bool,
}

/// The slots of one site, the oldest first.
#[derive(Clone, Copy)]
pub(super) struct Timeline<'a> {
    pub(super) slots: &'a [TrafficSlot],
    pub(super) ignored: &'a [PathPrefix],
    /// Routes that are left out as well.
    pub(super) known: Option<&'a RouteScope>,
}

/// What one slot has of one scope.
pub(super) struct Point {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) sums: RouteSums,
}

impl Timeline<'_> {
    /// The rise with the strongest evidence among those that began at or after `from`, in the
    /// narrowest scope that has nearly all its failures.
    pub(super) fn rise(self, from: i64, now: i64) -> Option<Rise> {
        let old = self.slots.partition_point(|it| it.end <= now - RECENT);
        let recent = Self {
            slots: &self.slots[old..],
            ..self
        };
        let slots = recent.slots.iter();
        let routes = slots.flat_map(|slot| slot.traffic.failing(self.ignored));
        let scopes = BTreeSet::from_iter(routes.flat_map(RouteScope::around));
        let scopes = scopes.into_iter().filter(|it| recent.may_be_raised(it));
        let rises =
            Vec::from_iter(scopes.filter_map(|it| self.rise_in(it, from.max(now - LONGEST))));
        let (_, strongest) = rises
            .iter()
            .max_by(|(one, _), (other, _)| one.total_cmp(other))?;
        // The narrowest scopes come first.
        let (_, narrowest) = rises.iter().find(|(_, it)| {
            it.since == strongest.since
                && it.after.failed >= strongest.after.failed - strongest.after.failed / 10
        })?;
        Some(Rise {
            is_regression: rises.iter().any(|(_, it)| it.is_regression),
            ..narrowest.clone()
        })
    }

    /// Spares a busy site the search through its history for each of its usual failures.
    fn may_be_raised(self, scope: &RouteScope) -> bool {
        let mut latest = Tally::default();
        self.points(scope).iter().rev().any(|point| {
            latest += point.sums.sums.tally;
            latest.share() >= LEAST_USUAL + MARGIN
        })
    }

    fn rise_in(self, scope: RouteScope, from: i64) -> Option<(f64, Rise)> {
        let points = self.points(&scope);
        let usual_tallies = usual_tallies(&points);
        let served = points.iter().rev().map(|point| &point.sums);
        let served = served.filter(|route| route.sums.tally.succeeded > 0);
        let regulars = Regulars::of(served.take(REGULARS_SLOTS));
        let (mut window, last_failure) = (RouteSums::default(), last_failure(&points)?);
        let mut best: Option<(f64, usize, bool)> = None;
        let mut pause = Pause::default();
        for (index, point) in points.iter().enumerate().rev() {
            window.add(&point.sums);
            pause.add_earlier(point, usual_share(usual_tallies[index]));
            if point.start < from || point.sums.sums.tally.failed == 0 {
                continue;
            }
            let known = window
                .discounted(|it| regulars.is_stranger(it))
                .fair_tally();
            // Where nobody succeeds, a stranger counts once a minute.
            let minutes = (last_failure - point.start).unsigned_abs() / 60;
            let tally = Tally {
                failed: window.fair_tally().failed.min(known.failed + minutes),
                ..known
            };
            let (before, usual) = (usual_tallies[index], usual_share(usual_tallies[index]));
            let evidence = tally.evidence(usual);
            if (scope == RouteScope::Site || before.succeeded > before.failed)
                && is_raised(tally, usual)
                && !pause.is_recovery(tally.share(), usual)
                && best.is_none_or(|(most, ..)| evidence > most)
                && recovery(&points[index..], tally.share(), usual).odds < RECOVERY
            {
                best = Some((evidence, index, known.evidence(usual) >= PROOF));
            }
        }
        let (evidence, index, is_proven_without_strangers) = best?;
        let (first, after) = (&points[index], &points[index..]);
        let rise = Rise {
            worst: self.worst(&scope, first.start)?,
            since: first.start,
            first_end: first.end,
            last_failure,
            before: usual_tallies[index],
            after: after.iter().map(|it| it.sums.sums.tally).sum(),
            is_regression: scope != RouteScope::Site && is_proven_without_strangers,
            scope,
        };
        Some((evidence, rise))
    }

    fn includes(self, scope: &RouteScope, route: &RequestRoute) -> bool {
        scope.contains(route)
            && !self.ignored.iter().any(|path| route.may_be_below(path))
            && !self.known.is_some_and(|known| known.contains(route))
    }

    /// Without the slots in which the scope had no answer.
    pub(super) fn points(self, scope: &RouteScope) -> Vec<Point> {
        let points = self.slots.iter().map(|slot| Point {
            start: slot.start,
            end: slot.end,
            sums: slot.traffic.sum_of(|route| self.includes(scope, route)),
        });
        points.filter(|it| it.sums.sums.tally.total() > 0).collect()
    }

    fn worst(self, scope: &RouteScope, since: i64) -> Option<RequestRoute> {
        let mut all = SiteTraffic::default();
        for slot in self.slots.iter().filter(|slot| slot.start >= since) {
            all.add(&slot.traffic);
        }
        let routes = all.routes().filter(|(it, _)| self.includes(scope, it));
        let worst = routes.max_by_key(|(_, own)| own.sums.tally.failed);
        worst.map(|(route, _)| route.clone())
    }
}

/// The busiest stretch of a window in which failures were as rare as usual. A rise never reaches
/// back across a recovery, or it would be blamed on the release of an earlier incident.
#[derive(Default)]
struct Pause {
    busiest: Tally,
    /// The stretch at the window's start, and its end.
    current: Option<(Tally, i64)>,
}

impl Pause {
    fn add_earlier(&mut self, point: &Point, usual: f64) {
        let own = point.sums.fair_tally();
        if own.share() > usual + MARGIN {
            self.current = None;
            return;
        }
        let (tally, end) = self
            .current
            .get_or_insert_with(|| (Tally::default(), point.end));
        *tally += own;
        if *end - point.start >= CALM && tally.succeeded > self.busiest.succeeded {
            self.busiest = *tally;
        }
    }

    fn is_recovery(&self, raised: f64, usual: f64) -> bool {
        -self.busiest.log_odds(at_most_broken(raised, usual), usual) >= RECOVERED
    }
}

/// Even a broken route may succeed now and then.
fn at_most_broken(share: f64, usual: f64) -> f64 {
    share.min(0.9_f64.max((1.0 + usual) / 2.0))
}

impl Rise {
    pub(super) fn usual_share(&self) -> f64 {
        usual_share(self.before)
    }
}

pub(super) fn is_raised(tally: Tally, usual: f64) -> bool {
    let least = (usual * FACTOR).min((1.0 + usual) / 2.0);
    tally.share() >= least.max(usual + MARGIN) && tally.evidence(usual) >= PROOF
}

fn usual_share(before: Tally) -> f64 {
    before.usual_share().max(LEAST_USUAL)
}

/// For each point, the tally before it. That leaves out earlier outages, unless they are the rule.
fn usual_tallies(points: &[Point]) -> Vec<Tally> {
    let (mut all, mut ordinary, mut outages) = (Tally::default(), Tally::default(), 0);
    let mut tallies = Vec::new();
    for (index, point) in points.iter().enumerate() {
        tallies.push(if outages * 2 <= index { ordinary } else { all });
        let tally = point.sums.fair_tally();
        all += tally;
        match tally.failed >= 5 && tally.share() > 0.2 {
            true => outages += 1,
            false => ordinary += tally,
        }
    }
    tallies
}

pub(super) fn last_failure(points: &[Point]) -> Option<i64> {
    let failing = points.iter().rfind(|it| it.sums.sums.tally.failed > 0);
    failing.map(|point| point.start)
}

/// The latest requests that speak most against a raised share.
pub(super) struct Recovery {
    pub(super) odds: f64,
    pub(super) since: i64,
}

pub(super) fn recovery(points: &[Point], raised: f64, usual: f64) -> Recovery {
    let raised = at_most_broken(raised, usual);
    let mut best = Recovery {
        odds: 0.0,
        since: i64::MAX,
    };
    let mut latest = RouteSums::default();
    for point in points.iter().rev() {
        latest.add(&point.sums);
        let odds = -latest.fair_tally().log_odds(raised, usual);
        if odds > best.odds {
            let since = point.start;
            best = Recovery { odds, since };
        }
    }
    best
}
