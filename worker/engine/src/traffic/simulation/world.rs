//! A site's visitors and what happens to their requests, as the rows that an edge would count.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::traffic::counter::CountedRow;
use crate::traffic::sums::RouteSums;
use crate::traffic::{RequestRoute, RequestSums, Tally};

/// The roll begins a minute before its first soak, which begins at second 0.
pub(super) const ROLL_START: f64 = -60.0;
/// The pseudonyms of ordinary visitors are below these.
const SCANNER: u16 = 990;
const REPEATER: u16 = 991;

/// SplitMix64.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    fn unit(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) >> 11) as f64 / (1_u64 << 53) as f64
    }

    pub(super) fn within(&mut self, range: Range<f64>) -> f64 {
        range.start + self.unit() * (range.end - range.start)
    }

    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.unit() < probability
    }

    fn below(&mut self, count: usize) -> usize {
        self.within(0.0..count as f64) as usize
    }

    fn span(&mut self, start: Range<f64>, length: Range<f64>) -> Range<f64> {
        let start = self.within(start);
        start..start + self.within(length)
    }

    fn poisson(&mut self, mean: f64) -> u64 {
        if mean > 30.0 {
            let normal = (-2.0 * (1.0 - self.unit()).ln()).sqrt()
                * self.within(0.0..std::f64::consts::TAU).cos();
            return (mean + normal * mean.sqrt()).round() as u64;
        }
        let (mut count, mut product) = (0, self.unit());
        while product > (-mean).exp() {
            (count, product) = (count + 1, product * self.unit());
        }
        count
    }
}

pub(super) struct Page {
    pub(super) route: RequestRoute,
    /// Requests a second at each node.
    pub(super) rate: f64,
    pub(super) usual: f64,
    /// The share that fails with the new release, if that breaks it.
    pub(super) broken: Option<f64>,
}

/// One visitor whose requests all fail, at the first node.
struct Nuisance {
    visitor: u16,
    route: RequestRoute,
    rate: f64,
    during: Range<f64>,
}

pub(super) struct Failover {
    pub(super) during: Range<f64>,
    /// The database's gate notices it late, and the application reconnects after that passes again.
    pub(super) noticed: Range<f64>,
}

pub(super) struct World {
    pub(super) dice: Dice,
    /// When each node switches to the new release.
    pub(super) switches: Vec<f64>,
    pub(super) pages: Vec<Page>,
    /// For how many seconds a new container fails which share of its requests.
    pub(super) warm_up: (f64, f64),
    pub(super) failover: Option<Failover>,
    /// The broken route's requests get no answer.
    pub(super) hangs: bool,
    nuisances: Vec<Nuisance>,
}

impl World {
    /// A good release, on one node or three. The site's rate is even on a logarithmic scale.
    pub(super) fn new(seed: u64) -> Self {
        let mut dice = Dice(seed);
        let mut switches = vec![dice.within(-3.0..0.0)];
        if dice.chance(0.5) {
            switches.extend([110.0, dice.within(117.0..120.0)]);
        }
        let rate = dice.within((1.0_f64 / 60.0).ln()..500.0_f64.ln()).exp();
        let pages = pages(&mut dice, rate / switches.len() as f64);
        let warm_up = match dice.chance(0.5) {
            true => (dice.within(0.0..10.0), dice.within(0.0..1.0)),
            false => (0.0, 0.0),
        };
        let last_switch = switches[switches.len() - 1];
        let failover = dice.chance(0.2).then(|| {
            let during = dice.span(-20.0..last_switch + 30.0, 5.0..45.0);
            let noticed = during.start + dice.within(0.0..3.0)..during.end - dice.within(0.0..2.0);
            Failover { during, noticed }
        });
        Self {
            nuisances: nuisances(&mut dice, &pages),
            dice,
            switches,
            pages,
            warm_up,
            failover,
            hangs: false,
        }
    }

    /// Adds a route that the release breaks.
    pub(super) fn break_route(&mut self, rate: f64, share: f64) {
        self.pages.push(Page {
            route: Self::broken_route(),
            rate,
            usual: self.dice.within(0.0..0.05),
            broken: Some(share),
        });
    }

    pub(super) fn broken_route() -> RequestRoute {
        RequestRoute::new("POST", "/orders/*")
    }

    pub(super) fn is_broken(&self, route: &RequestRoute) -> bool {
        let last = self.pages.last();
        last.is_some_and(|page| page.broken.is_some() && page.route == *route)
    }

    pub(super) fn rows(
        &mut self,
        node: usize,
        period: usize,
        during: &Range<f64>,
    ) -> Vec<CountedRow> {
        self.rows_with_switch(node, self.switches[node], period, during)
    }

    /// The answers of the container that the node has kept.
    pub(super) fn rows_of_old(&mut self, node: usize, during: &Range<f64>) -> Vec<CountedRow> {
        self.rows_with_switch(node, f64::INFINITY, 0, during)
    }

    fn rows_with_switch(
        &mut self,
        node: usize,
        switch: f64,
        period: usize,
        during: &Range<f64>,
    ) -> Vec<CountedRow> {
        let mut routes: BTreeMap<RequestRoute, RouteSums> = BTreeMap::new();
        for index in 0..self.pages.len() {
            let page = &self.pages[index];
            let (all, failing) = (
                during.end - during.start,
                self.failing_seconds(page, switch, during),
            );
            let (route, rate) = (page.route.clone(), page.rate);
            let tally = Tally {
                succeeded: self.dice.poisson(rate * (all - failing)),
                failed: self.dice.poisson(rate * failing),
            };
            let own = Tally {
                succeeded: u64::from(tally.failed == 0),
                failed: tally.failed.min(1),
            };
            let visitor = self.dice.below(SCANNER.into()) as u16;
            routes.extend((tally.total() > 0).then(|| (route, sums(tally, visitor, own))));
        }
        for nuisance in self.nuisances.iter().filter(|_| node == 0) {
            let seconds = overlap(&nuisance.during, during);
            let failed = self.dice.poisson(nuisance.rate * seconds);
            let own = Tally {
                succeeded: 0,
                failed,
            };
            if failed > 0 {
                let row = routes.entry(nuisance.route.clone()).or_default();
                *row = sums(row.sums.tally + own, nuisance.visitor, own);
            }
        }
        let rows = routes.into_iter().map(|(route, sums)| CountedRow {
            period,
            site: "shop".parse().unwrap(),
            instance: format!("vps{node}"),
            route,
            sums,
        });
        rows.collect()
    }

    /// The integral of the failing share.
    fn failing_seconds(&self, page: &Page, switch: f64, during: &Range<f64>) -> f64 {
        let warming = switch..switch + self.warm_up.0;
        let outage = self
            .failover
            .as_ref()
            .map_or(0.0..0.0, |it| it.during.clone());
        let mut times = vec![
            during.start,
            during.end,
            switch,
            warming.end,
            outage.start,
            outage.end,
        ];
        times.retain(|time| (during.start..=during.end).contains(time));
        times.sort_by(f64::total_cmp);
        let parts = times.windows(2).map(|pair| {
            let share = match page.broken {
                _ if outage.contains(&pair[0]) => 1.0,
                Some(share) if pair[0] >= switch => share,
                _ if warming.contains(&pair[0]) => self.warm_up.1.max(page.usual),
                _ => page.usual,
            };
            share * (pair[1] - pair[0])
        });
        parts.sum()
    }
}

/// Up to eight routes, by Zipf's law. The usual failures are spread, or all of the rarest route.
fn pages(dice: &mut Dice, rate: f64) -> Vec<Page> {
    let paths = [
        "/",
        "/api/items",
        "/cart",
        "/api/user",
        "/items/*",
        "/search",
        "/login",
        "/export",
    ];
    let count = 1 + dice.below(paths.len());
    let weight = |rank: usize| 1.0 / (rank + 1) as f64;
    let all: f64 = (0..count).map(weight).sum();
    let (usual, is_spread) = (dice.within(0.0..0.05), dice.chance(0.5));
    let pages = paths
        .iter()
        .take(count)
        .enumerate()
        .map(|(rank, path)| Page {
            route: RequestRoute::new("GET", path),
            rate: rate * weight(rank) / all,
            usual: match is_spread {
                true => usual,
                false if rank + 1 == count => (usual * all / weight(rank)).min(1.0),
                false => 0.0,
            },
            broken: None,
        });
    pages.collect()
}

/// A scanner's burst on unknown paths, and a visitor who repeats a bad request, both around the roll.
fn nuisances(dice: &mut Dice, pages: &[Page]) -> Vec<Nuisance> {
    let mut all = Vec::new();
    if dice.chance(0.3) {
        let during = dice.span(-60.0..130.0, 5.0..120.0);
        all.extend(
            ["/wp-login.php", "/.env", "/api/debug", "/api/config"].map(|path| Nuisance {
                visitor: SCANNER,
                route: RequestRoute::new("GET", path),
                rate: 2.0,
                during: during.clone(),
            }),
        );
    }
    if dice.chance(0.2) {
        all.push(Nuisance {
            visitor: REPEATER,
            route: pages[dice.below(pages.len())].route.clone(),
            rate: dice.within(0.2..20.0),
            during: dice.span(-60.0..130.0, 5.0..120.0),
        });
    }
    all
}

fn sums(tally: Tally, visitor: u16, own: Tally) -> RouteSums {
    let sums = RequestSums {
        requests: tally.total(),
        tally,
        ..RequestSums::default()
    };
    let visitors = BTreeMap::from([(visitor, own)]);
    RouteSums { sums, visitors }
}

fn overlap(one: &Range<f64>, other: &Range<f64>) -> f64 {
    (one.end.min(other.end) - one.start.max(other.start)).max(0.0)
}
