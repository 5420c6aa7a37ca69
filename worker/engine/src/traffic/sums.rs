//! The sums of a site's requests, by route. All of them are bounded, and can be added.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use windlass_model::model::names::PathPrefix;

use super::route::RequestRoute;
use super::tally::Tally;

/// The histogram's upper bounds in milliseconds, as the counter has them. A last bucket has the rest.
pub const DURATION_BOUNDS: [u64; 10] = [10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];
const MOST_VISITORS: usize = 6;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestSums {
    pub requests: u64,
    pub tally: Tally,
    /// Response times end with the head of the answer.
    pub millis: u64,
    pub durations: [u64; DURATION_BOUNDS.len() + 1],
}

impl RequestSums {
    pub fn add(&mut self, other: &Self) {
        self.requests = self.requests.saturating_add(other.requests);
        self.tally += other.tally;
        self.millis = self.millis.saturating_add(other.millis);
        for (own, more) in self.durations.iter_mut().zip(other.durations) {
            *own = own.saturating_add(more);
        }
    }

    pub fn mean_millis(&self) -> u64 {
        self.millis / self.requests.max(1)
    }

    /// The lowest bound that this share of the requests stayed within; `None` above the last.
    pub fn millis_within(&self, percent: u64) -> Option<u64> {
        let wanted = self.requests.saturating_mul(percent).div_ceil(100);
        let mut seen: u64 = 0;
        let mut buckets = DURATION_BOUNDS.into_iter().zip(self.durations);
        let reached = buckets.find(|(_, count)| {
            seen = seen.saturating_add(*count);
            seen >= wanted
        });
        reached.map(|(bound, _)| bound)
    }

    pub(super) fn slower_than(&self, millis: u64) -> u64 {
        let quick = DURATION_BOUNDS.partition_point(|bound| *bound <= millis);
        let slow = self.durations.iter().skip(quick);
        slow.fold(0, |sum, count| sum.saturating_add(*count))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteSums {
    pub sums: RequestSums,
    /// The part of the few visitors with the most requests, by their pseudonyms.
    pub(super) visitors: BTreeMap<u16, Tally>,
}

impl RouteSums {
    pub fn add(&mut self, other: &Self) {
        self.sums.add(&other.sums);
        for (visitor, tally) in &other.visitors {
            *self.visitors.entry(*visitor).or_default() += *tally;
        }
        while self.visitors.len() > MOST_VISITORS {
            let visitors = self.visitors.iter();
            let least = visitors.min_by_key(|(_, tally)| (tally.total(), tally.failed));
            let least = least.map(|(visitor, _)| *visitor);
            self.visitors.retain(|visitor, _| Some(*visitor) != least);
        }
    }

    /// The tally in which a visitor who mostly fails counts once, provided that others succeed.
    pub(super) fn fair_tally(&self) -> Tally {
        let discounted = self.discounted(|_| true).sums.tally;
        match discounted.succeeded {
            0 => self.sums.tally,
            _ => discounted,
        }
    }

    /// The sums in which each of the chosen visitors who mostly fails has only one failure.
    pub(super) fn discounted(&self, is_chosen: impl Fn(u16) -> bool) -> Self {
        let once = Tally {
            succeeded: 0,
            failed: 1,
        };
        let mut route = self.clone();
        for (visitor, tally) in &mut route.visitors {
            if tally.mostly_fails() && is_chosen(*visitor) {
                route.sums.tally = route.sums.tally.without(*tally) + once;
                *tally = once;
            }
        }
        route
    }

    /// What the route is worth keeping for: it is busy, fails or is slow.
    fn weight(&self) -> u64 {
        let RequestSums {
            requests,
            tally,
            millis,
            ..
        } = self.sums;
        let failures = tally.failed.saturating_mul(100);
        requests
            .saturating_add(failures)
            .saturating_add(millis / 100)
    }
}

/// The visitors who are known to have succeeded on some routes. That their requests now fail says
/// more than a stranger's failures, who may be sending nonsense.
pub(super) struct Regulars {
    successes: BTreeMap<u16, u64>,
    /// One visitor had all successes, and may have a new address now.
    is_single: bool,
}

impl Regulars {
    pub(super) fn of<'a>(earlier: impl Iterator<Item = &'a RouteSums>) -> Self {
        let (mut successes, mut all) = (BTreeMap::new(), Tally::default());
        for route in earlier {
            all += route.sums.tally;
            for (visitor, tally) in route.visitors.iter().filter(|(_, it)| it.succeeded > 0) {
                let own: &mut u64 = successes.entry(*visitor).or_default();
                *own = own.saturating_add(tally.succeeded);
            }
        }
        Self {
            is_single: successes.values().any(|own| *own == all.succeeded),
            successes,
        }
    }

    pub(super) fn is_stranger(&self, visitor: u16) -> bool {
        !self.is_single && !self.successes.contains_key(&visitor)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SiteTraffic(BTreeMap<RequestRoute, RouteSums>);

impl SiteTraffic {
    pub fn routes(&self) -> impl Iterator<Item = (&RequestRoute, &RouteSums)> {
        self.0.iter()
    }

    pub(crate) fn add_route(&mut self, route: &RequestRoute, sums: &RouteSums) {
        self.0.entry(route.clone()).or_default().add(sums);
    }

    pub fn add(&mut self, other: &Self) {
        for (route, sums) in &other.0 {
            self.add_route(route, sums);
        }
    }

    pub(super) fn forget_failures(&mut self) {
        for route in self.0.values_mut() {
            route.sums.tally.failed = 0;
            route.visitors.values_mut().for_each(|it| it.failed = 0);
        }
    }

    pub fn total(&self) -> RequestSums {
        self.sum_of(|_| true).sums
    }

    pub(super) fn sum_of(&self, is_wanted: impl Fn(&RequestRoute) -> bool) -> RouteSums {
        let mut all = RouteSums::default();
        for (_, sums) in self.routes().filter(|(route, _)| is_wanted(route)) {
            all.add(sums);
        }
        all
    }

    pub(super) fn route(&self, route: &RequestRoute) -> Option<&RouteSums> {
        self.0.get(route)
    }

    /// The routes with failures, apart from the `ignored` ones.
    pub(super) fn failing<'a>(
        &'a self,
        ignored: &'a [PathPrefix],
    ) -> impl Iterator<Item = &'a RequestRoute> {
        let failing = self.routes().filter(|(_, own)| own.sums.tally.failed > 0);
        let routes = failing.map(|(route, _)| route);
        routes.filter(|route| !ignored.iter().any(|path| route.may_be_below(path)))
    }

    /// Keeps `most` routes and "other". The least ones join their families, and then "other".
    pub fn bound(&mut self, most: usize) {
        self.merge_least(most, most / 2, RequestRoute::family);
        self.merge_least(most, most, |_| Some(RequestRoute::other()));
    }

    fn merge_least(
        &mut self,
        most: usize,
        spared: usize,
        target: impl Fn(&RequestRoute) -> Option<RequestRoute>,
    ) {
        let named = self.routes().filter(|(route, _)| !route.is_other());
        let mut ranked =
            Vec::from_iter(named.map(|(it, sums)| (Reverse(sums.weight()), it.clone())));
        if ranked.len() <= most {
            return;
        }
        ranked.sort();
        for (_, route) in ranked.into_iter().skip(spared) {
            if let Some(target) = target(&route)
                && let Some(sums) = self.0.remove(&route)
            {
                self.add_route(&target, &sums);
            }
        }
    }
}
