use std::collections::BTreeMap;

use super::count;
use crate::plan::fixtures::node;
use crate::plan::{GatedSite, SharedPart, TrafficGate};
use crate::traffic::{EdgeCount, SoakReading, SoakStep, TrafficSoak, TurnNodes};

const WORKED: &str = "2 - POST /orders/* 200 0";
const FAILS: &str = "1 vps1 POST /orders/* 0 4";

/// vps1 has its turn, and vps2 runs the former release.
struct Case {
    site: GatedSite,
    baseline: &'static str,
    /// What vps1's edge counts in each reading, by its second.
    reading: Box<dyn Fn(u32) -> EdgeCount>,
    degraded_until: u32,
    is_tried: bool,
}

fn case(baseline: &'static str, rows: &'static str) -> Case {
    Case {
        site: GatedSite {
            at_instances: true,
            ..GatedSite::default()
        },
        baseline,
        reading: Box::new(|_| count(rows, 0)),
        degraded_until: 0,
        is_tried: false,
    }
}

impl Case {
    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// "passes 9", or the second in which it fails and the route.
    fn end(self) -> String {
        let gate = TrafficGate {
            sites: BTreeMap::from([("shop".parse().unwrap(), self.site)]),
            ..TrafficGate::default()
        };
        let nodes = TurnNodes {
            new: [node("vps1")].into(),
            old: [node("vps2")].into(),
        };
        let tried = gate.sites.keys().filter(|_| self.is_tried).cloned();
        let soak = TrafficSoak::new(&gate, nodes, 10, 120).beside_trials(tried.collect());
        let (mut soak, mut now) = (soak, 0);
        loop {
            match soak.next() {
                SoakStep::Pass => return format!("passes {now}"),
                SoakStep::Fail(found) => {
                    let route = found.scope.route().map_or("the site", |it| it.as_str());
                    return format!("fails {now} {route}");
                }
                SoakStep::Baseline(sites) => {
                    soak.add_baseline(&sites, [count(self.baseline, 0)].iter())
                }
                SoakStep::Count { at, .. } => {
                    now = at;
                    soak.add(&SoakReading {
                        at,
                        edges: [(node("vps1"), (self.reading)(at))].into(),
                        is_degraded: at < self.degraded_until,
                    });
                }
            }
        }
    }
}

#[test]
fn without_evidence_a_soak_takes_no_longer() {
    for (what, case) in [
        ("no requests", case(WORKED, "")),
        (
            "the usual failures",
            case(WORKED, "1 vps1 POST /orders/* 95 5"),
        ),
        (
            "a route that already failed",
            case("2 - POST /orders/* 0 9", FAILS),
        ),
        (
            "an outage just before the roll",
            case("2 - POST /orders/* 200 0, 3 - POST /orders/* 0 9", FAILS),
        ),
        (
            "a partial repair",
            case("3 - POST /orders/* 1 99", "1 vps1 POST /orders/* 30 70"),
        ),
        (
            "a scanner's new route",
            case("2 - GET / 200 0", "1 vps1 GET /admin.php 0 50 9"),
        ),
        (
            "one bad visitor",
            case(
                WORKED,
                "1 vps1 POST /orders/* 0 50 9, 1 vps1 POST /orders/* 9 0",
            ),
        ),
        (
            "the former release's failures",
            case(WORKED, "1 vps2 POST /orders/* 0 50"),
        ),
        (
            "an ignored path",
            case(WORKED, FAILS)
                .with(|it| it.site.policy.ignore = vec!["/orders".to_owned().try_into().unwrap()]),
        ),
    ] {
        assert_eq!(case.end(), "passes 9", "{what}");
    }
}

#[test]
fn a_route_that_worked_fails_the_turn() {
    let words = |at: u32| {
        count(
            &format!("1 vps1 POST /orders/a{at} 0 2, 1 vps1 POST /orders/b{at} 0 2"),
            0,
        )
    };
    let both = "1 vps1 POST /orders/* 0 4, 1 vps2 POST /orders/* 0 4";
    for (what, case, end) in [
        ("a typo", case(WORKED, FAILS), "19 POST /orders/*"),
        (
            "one order before",
            case("1 - POST /orders/* 1 0", FAILS),
            "19 POST /orders/*",
        ),
        (
            "the only visitor",
            case("2 - POST /orders/* 9 0 7", "1 vps1 POST /orders/* 0 4 7"),
            "19 POST /orders/*",
        ),
        (
            "right after a rollback",
            case("3 - POST /orders/* 9 60, 4 - POST /orders/* 9 0", FAILS),
            "19 POST /orders/*",
        ),
        (
            "the same with one order since",
            case(
                "1 - POST /orders/* 200 0, 3 - POST /orders/* 0 9, 4 - POST /orders/* 1 0",
                FAILS,
            ),
            "19 POST /orders/*",
        ),
        (
            "ids that are words",
            case("2 - POST /orders/first 1 0", "").with(|it| it.reading = Box::new(words)),
            "19 POST /orders/*",
        ),
        (
            "rare routes",
            case(
                "2 - GET /a 9 0, 2 - GET /b 9 0, 2 - GET /c 9 0",
                "1 vps1 GET /a 0 1, 1 vps1 GET /b 0 1, 1 vps1 GET /c 0 1",
            ),
            "19 the site",
        ),
        (
            "a migration",
            case(WORKED, both).with(|it| it.site.migrates = true),
            "58 POST /orders/*",
        ),
        (
            "after a failover",
            case(WORKED, FAILS).with(|it| it.degraded_until = 30),
            "46 POST /orders/*",
        ),
        (
            "the edge's rule",
            case(WORKED, "1 <NOSRV> POST /orders/* 0 4").with(|it| it.site.at_edges = true),
            "19 POST /orders/*",
        ),
    ] {
        assert_eq!(case.end(), format!("fails {end}"), "{what}");
    }
}

#[test]
fn other_failures_only_prolong_the_soak() {
    let warm_up = |at: u32| {
        count(
            if at <= 10 {
                FAILS
            } else {
                "1 vps1 POST /orders/* 9 0"
            },
            0,
        )
    };
    let once = |at: u32| {
        count(
            if at <= 9 {
                "1 vps1 POST /orders/* 0 1"
            } else {
                ""
            },
            0,
        )
    };
    for (what, case, end) in [
        (
            "a warm-up",
            case(WORKED, "").with(|it| it.reading = Box::new(warm_up)),
            13,
        ),
        (
            "one failure",
            case(WORKED, "").with(|it| it.reading = Box::new(once)),
            16,
        ),
        (
            "an outside outage",
            case(
                WORKED,
                "1 vps1 POST /orders/* 0 4, 1 vps2 POST /orders/* 0 4",
            ),
            91,
        ),
        (
            "an outage since an earlier turn",
            case("3 - POST /orders/* 200 0, 4 - POST /orders/* 10 40", FAILS),
            91,
        ),
        (
            "a database's outage",
            case(WORKED, FAILS).with(|it| it.degraded_until = 200),
            90,
        ),
        (
            "a stranger alone",
            case(WORKED, "1 vps1 POST /orders/* 0 50 9"),
            91,
        ),
    ] {
        assert_eq!(case.end(), format!("passes {end}"), "{what}");
    }
}

#[test]
fn hanging_requests_are_awaited_until_they_fail() {
    let hanging = |at: u32| {
        let mut count = count(if at > 60 { FAILS } else { "" }, 0);
        count
            .waiting
            .insert(("shop".parse().unwrap(), "vps1".to_owned()), 9);
        count
    };
    let case = case(WORKED, "").with(|it| it.reading = Box::new(hanging));
    assert_eq!(case.end(), "fails 67 POST /orders/*");
}

#[test]
fn beside_a_trial_only_what_breaks_both_containers_fails_the_turn() {
    let timeouts = "1 vps1 POST /orders/* 0 4 late";
    for (what, rows, shared, end) in [
        ("an outside outage", FAILS, None, "passes 91"),
        (
            "a database",
            FAILS,
            Some(SharedPart::State),
            "fails 58 POST /orders/*",
        ),
        (
            "an internal service",
            FAILS,
            Some(SharedPart::Code),
            "fails 19 POST /orders/*",
        ),
        ("hanging uploads", timeouts, None, "fails 19 POST /orders/*"),
    ] {
        let case = case(WORKED, rows).with(|it| (it.is_tried, it.site.shared) = (true, shared));
        assert_eq!(case.end(), end, "{what}");
    }
}
