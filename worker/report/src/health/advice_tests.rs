//! Alerts about services that wait for the operator.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::SignedDuration;
use jiff::tz::TimeZone;
use windlass_engine::members::{FailedStep, MachineStanding, Standing, Wait};
use windlass_engine::observed::{DueMark, NodeObservation, Observed};
use windlass_engine::plan::fixtures::{self, component, node};
use windlass_model::gate::{Probe, ProbeResult};
use windlass_model::reason::ProbeFailure;

use super::sites::{SiteStatus, VisitorResults};
use super::state::HealthState;
use super::watch::WatchReading;
use super::{
    AlertTracker, DeployScope, HealthFacts, HealthGrid, HealthReport, HealthTopology, NotServing,
    StatusTables,
};
use crate::report::alert::Alert;
use crate::report::applications::ApplicationTable;
use crate::report::site_health::SiteAnswer;
use crate::report::status::{ClusterFacts, RolledBy};
use crate::report::terminal::Layout;

pub(super) fn standing(name: &str) -> Standing {
    Standing {
        component: name.parse().unwrap(),
        machines: Vec::new(),
        founded: None,
        wait: None,
        since: None,
        choice: None,
        next: Vec::new(),
        failed: Vec::new(),
        watched: Vec::new(),
    }
}

/// vps1 has the components in this order, and has deferred those without members.
pub(super) fn facts(standings: Vec<Standing>) -> HealthFacts {
    let held = standings
        .iter()
        .map(|it| component(it.component.as_str(), &[]));
    let release = fixtures::release("vps1", "c", &[], held.collect(), Vec::new());
    let mut state = fixtures::state(Some(&release));
    for deferred in standings.iter().filter(|it| it.machines.is_empty()) {
        let marks = state.components.entry(deferred.component.clone());
        marks.or_default().due.insert(DueMark::Apply);
    }
    let snapshot = windlass_model::model::example::snapshot();
    let model = windlass_model::model::load(&snapshot).model.unwrap();
    let (components, _) = windlass_render::component::load(&snapshot);
    let mut topology = HealthTopology::new(model, &components, BTreeMap::new());
    topology.order = vec![node("vps1")];
    HealthFacts {
        now: fixtures::now().to_zoned_datetime(TimeZone::UTC),
        topology: Arc::new(topology),
        roller: RolledBy::Worker,
        observed: Observed {
            nodes: BTreeMap::from([(node("vps1"), NodeObservation::State(Box::new(state)))]),
            ..Observed::default()
        },
        vitals: BTreeMap::new(),
        watches: Vec::new(),
        standings,
        choices: BTreeMap::new(),
        zones: Vec::new(),
        sites: Vec::new(),
    }
}

/// The only alert, on one line.
fn alert(standings: Vec<Standing>) -> String {
    let alerts = HealthReport::of(&facts(standings)).into_alerts();
    assert_eq!(alerts.len(), 1, "{alerts:?}");
    let text = Layout::default().message(&alerts[0].message);
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn only_the_answer_of_another_node_proves_the_line() {
    let (mut facts, own) = (facts(Vec::new()), node("vps1"));
    let boot_id = &facts.observed.state(&own).unwrap().boot_id;
    assert_eq!(facts.node_with_boot_id(boot_id), Some(&own));
    assert!(facts.proves_line(None) && !facts.proves_line(Some(&own)));
    assert!(!facts.misses_nodes());
    let unreachable = NodeObservation::Unreachable(String::new());
    facts.observed.nodes.insert(own, unreachable);
    assert!(facts.misses_nodes() && !facts.proves_line(None));
}

#[test]
fn an_older_outage_fails_only_a_commit_that_changes_its_site() {
    let mut facts = facts(Vec::new());
    let found = VisitorResults {
        zones: Vec::new(),
        hosts: BTreeMap::new(),
        answers: Vec::new(),
        dark_edges: BTreeMap::new(),
        ipv6: BTreeMap::new(),
    };
    facts.sites = SiteStatus::all(&facts.topology, &found, &facts.topology.published);
    facts.sites[0].state = HealthState::Down;
    let site = format!("sites/{}.yaml", facts.sites[0].site.as_ref().unwrap());
    let (now, minute) = (facts.now.timestamp(), SignedDuration::from_mins(1));
    let mut tracker = AlertTracker::default();
    tracker.advance(&HealthReport::of(&facts), now, minute);
    for (changed, began, expected) in [
        ("nodes/vps1.yaml", Some(now + minute), 0),
        ("nodes/vps1.yaml", Some(now - minute), 1),
        (&site, Some(now + minute), 1),
        (&site, None, 1),
    ] {
        let after = windlass_model::model::example::snapshot();
        let mut before = after.clone();
        before.entries.remove(changed);
        let scope = DeployScope::between(&before, &after);
        assert_eq!(
            NotServing::all(&facts, &tracker, began, &scope).len(),
            expected,
            "{changed}"
        );
    }
}

#[test]
fn a_deployment_has_an_alert_only_once_it_stops_advancing() {
    let facts = facts(vec![standing("stacks")]);
    let (mut tracker, began) = (AlertTracker::default(), facts.now.timestamp());
    for minute in 0..=75 {
        let now = began + SignedDuration::from_mins(minute);
        if minute <= 60 {
            tracker.progressed(now);
        }
        tracker.advance(&HealthReport::of(&facts), now, SignedDuration::from_mins(1));
        let awaited = NotServing::all(&facts, &tracker, Some(began), &DeployScope::Everything);
        assert_eq!(awaited[0].name, "stacks");
        assert_eq!(awaited[0].alert.is_some(), minute == 75, "{minute}");
    }
}

#[test]
fn a_failed_step_comes_first_and_explains_the_components_behind_it() {
    let mut stacks = standing("stacks");
    stacks.failed.push(FailedStep {
        step: "vps1 applies its files".to_owned(),
        why: "push the image".to_owned(),
        again: None,
    });
    let text = alert(vec![stacks, standing("reports")]);
    for part in [
        "reports is not completely set up yet: it waits for stacks.",
        "1. This step failed",
        "push the image",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn the_only_member_is_started_with_a_command() {
    let mut db = standing("db");
    db.founded = Some(fixtures::now());
    db.wait = Some(Wait::ByHand(vec![node("vps1")]));
    db.machines.push(MachineStanding {
        node: node("vps1"),
        is_in: false,
        says: "out".to_owned(),
    });
    let text = alert(vec![db]);
    for part in [
        "db is down on vps1.",
        "db stays stopped on vps1",
        "If that start fails",
        "ssh root@vps1 systemctl restart db.service",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

pub(super) fn subjects(facts: &HealthFacts) -> Vec<String> {
    let alerts = HealthReport::of(facts).into_alerts();
    alerts.into_iter().map(|alert| alert.key.subject).collect()
}

/// With a `peer` it is a link.
fn failing_watch(component: &str, on: &str, peer: Option<&str>) -> WatchReading {
    let gate = fixtures::gate(&format!("{component}: it works on {on}"), component);
    let mut reading = WatchReading::unknown(&node(on), &gate);
    reading.options.link = peer.is_some();
    reading.peer = peer.map(node);
    reading.state = HealthState::Degraded;
    reading
}

#[test]
fn a_link_between_members_explains_the_checks_of_a_third() {
    let mut db = standing("db");
    db.machines
        .extend(["vps1", "vps2", "vps3"].map(|name| MachineStanding {
            node: node(name),
            is_in: true,
            says: "in".to_owned(),
        }));
    let mut facts = facts(vec![db]);
    facts.watches = vec![
        failing_watch("mesh", "vps2", Some("vps3")),
        failing_watch("db", "vps1", None),
    ];
    assert_eq!(subjects(&facts), ["mesh"]);
    facts.watches[0].peer = Some(node("homelab"));
    assert_eq!(subjects(&facts), ["mesh", "watch/db"]);
}

#[test]
fn a_dead_gateway_explains_only_the_sites_behind_it() {
    let mut facts = facts(Vec::new());
    Arc::get_mut(&mut facts.topology)
        .unwrap()
        .order
        .push(node("homelab"));
    let dead = NodeObservation::Unreachable("timed out".to_owned());
    facts.observed.nodes.insert(node("homelab"), dead);
    facts.watches = vec![failing_watch("vpn", "vps2", Some("homelab"))];
    facts.watches[0].state = HealthState::Unknown;
    // The shop runs on vps1 alone, the blog on vps2 too.
    for (site, alerts) in [("shop", 1), ("blog", 2)] {
        let found = VisitorResults {
            zones: Vec::new(),
            hosts: BTreeMap::new(),
            answers: vec![SiteAnswer {
                node: node("vps2"),
                url: format!("http://{site}.example.org/"),
                result: Some(ProbeResult {
                    ok: false,
                    seen: ProbeFailure::TimedOut.to_string(),
                }),
            }],
            dark_edges: BTreeMap::new(),
            ipv6: BTreeMap::new(),
        };
        facts.sites = SiteStatus::all(&facts.topology, &found, &BTreeMap::new());
        assert_eq!(subjects(&facts).len(), alerts, "{site}");
    }
}

#[test]
fn a_home_lab_that_reaches_no_public_node_may_be_offline_itself() {
    let mut facts = facts(Vec::new());
    let topology = Arc::get_mut(&mut facts.topology).unwrap();
    // vps1 still answers, and stands for a private node.
    topology.order = vec![node("vps2"), node("homelab")];
    for (name, is_suspected) in [("vps2", false), ("homelab", true)] {
        let dead = NodeObservation::Unreachable("timed out".to_owned());
        facts.observed.nodes.insert(node(name), dead);
        let text = Layout::default().message(&HealthReport::of(&facts).into_alerts()[0].message);
        assert_eq!(text.contains("offline"), is_suspected, "{text}");
    }
}

pub(super) fn member(name: &str, is_in: bool) -> MachineStanding {
    MachineStanding {
        node: node(name),
        is_in,
        says: String::new(),
    }
}

pub(super) fn only_alert(facts: &HealthFacts) -> Alert {
    let mut alerts = HealthReport::of(facts).into_alerts();
    assert_eq!(alerts.len(), 1, "{alerts:?}");
    alerts.remove(0)
}

#[test]
fn a_first_deployment_is_progress_until_it_stalls() {
    let mut db = standing("db");
    db.machines.push(member("vps1", false));
    let facts = facts(vec![db]);
    let alert = only_alert(&facts);
    assert_eq!(
        alert.message.headline.plain(),
        "Deploying: db is being set up on vps1."
    );
    let (mut tracker, report) = (AlertTracker::default(), HealthReport::of(&facts));
    for minute in 0..=15 {
        let now = fixtures::now() + SignedDuration::from_mins(minute);
        tracker.advance(&report, now, SignedDuration::from_mins(1));
        assert_eq!(tracker.alerts[&alert.key].is_open, minute == 15);
    }
    let open = tracker.alerts[&alert.key].alert(&facts.now);
    assert_eq!(open.message.headline.plain(), "db is not bootstrapped yet.");
}

#[test]
fn only_a_new_member_that_nothing_holds_up_is_progress() {
    let stopped = Some(Wait::ByHand(vec![node("vps1")]));
    for (is_new, other_is_in, wait, start) in [
        (true, true, None, "Deploying: db"),
        (false, true, None, "db is degraded"),
        (true, true, stopped, "db is degraded"),
        (true, false, None, "db is DOWN"),
    ] {
        let mut facts = facts(Vec::from_iter(is_new.then(|| standing("db"))));
        facts.standings = vec![Standing {
            machines: vec![member("vps1", false), member("vps2", other_is_in)],
            founded: Some(fixtures::now()),
            wait,
            ..standing("db")
        }];
        let headline = only_alert(&facts).message.headline.plain();
        assert!(headline.starts_with(start), "{headline}");
    }
}

#[test]
fn a_node_whose_first_release_was_rolled_back_is_not_being_set_up() {
    let mut facts = facts(vec![standing("db")]);
    let Some(NodeObservation::State(state)) = facts.observed.nodes.get_mut(&node("vps1")) else {
        panic!("vps1 has no state");
    };
    state.current = None;
    facts.standings[0].founded = Some(fixtures::now());
    for (machines, is_missing) in [
        (vec![member("vps1", false), member("vps2", true)], true),
        // It was to be an additional member.
        (vec![member("vps2", true)], false),
    ] {
        facts.standings[0].machines = machines;
        let db = &facts.standings[0];
        assert_eq!(!facts.missing(db).is_empty(), is_missing);
        assert!(!facts.is_converging(db));
        if is_missing {
            let headline = only_alert(&facts).message.headline.plain();
            assert!(headline.starts_with("db is degraded"), "{headline}");
        }
    }
}

pub(super) fn application(name: &str, on: &str, exit: i32, line: &str) -> WatchReading {
    let mut gate = fixtures::gate(&format!("stacks: {name} is healthy on {on}"), "stacks");
    gate.watch.application = Some(name.to_owned());
    gate.probe = Probe::Command {
        run: gate.watch.wrap("true"),
        timeout: 30,
    };
    WatchReading::of_command(&node(on), &gate, Some(exit), &format!("version {line}")).unwrap()
}

#[test]
fn only_a_lasting_fault_of_an_application_opens_its_alert_without_a_delay() {
    for (exit, line, opens) in [
        (2, "1: cause: mail crashed 5 times", true),
        (1, "1: cause: mail crashed 3 times", false),
        (2, "1: syntax error", false),
    ] {
        let mut facts = facts(Vec::new());
        facts.watches = vec![
            application("jobs", "vps1", exit, line),
            application("jobs", "vps3", 0, "1"),
        ];
        let (report, mut tracker) = (HealthReport::of(&facts), AlertTracker::default());
        for second in [0, 5, 10] {
            let now = jiff::Timestamp::from_second(second).unwrap();
            tracker.advance(&report, now, SignedDuration::from_mins(1));
        }
        let is_open = tracker.alerts.values().any(|alert| alert.is_open);
        assert_eq!(is_open, opens, "{line}");
    }
}

#[test]
fn planned_work_on_an_application_opens_no_alert_until_it_is_abandoned_or_overdue() {
    for (exits, minutes, opens) in [
        ([75, 75], 10, false),
        ([75, 1], 10, true),
        ([75, 75], 16, true),
    ] {
        let mut tracker = AlertTracker::default();
        for (exit, start) in exits.into_iter().zip([0, minutes * 60]) {
            let mut facts = facts(Vec::new());
            facts.watches = vec![application(
                "jobs",
                "vps1",
                exit,
                "1: cause: web is stopped",
            )];
            for second in [0, 5, 10, 90] {
                let now = jiff::Timestamp::from_second(start + second).unwrap();
                tracker.advance(&HealthReport::of(&facts), now, SignedDuration::from_mins(1));
            }
        }
        let is_open = tracker.alerts.values().any(|alert| alert.is_open);
        assert_eq!(is_open, opens, "{exits:?} {minutes}");
    }
}

#[test]
fn an_application_s_alert_names_the_cause_and_is_news_only_with_another() {
    let of = |on: &str, line: &str| {
        let mut facts = facts(Vec::new());
        facts.watches = vec![
            application("jobs", on, 1, line),
            application("jobs", "vps3", 0, "1"),
        ];
        only_alert(&facts)
    };
    let first = of("vps1", "1: cause: mail crashed 3 times | hunter2");
    assert_eq!(
        first.message.headline.plain(),
        "jobs is unhealthy on vps1: mail crashed 3 times."
    );
    assert_eq!(
        first.message.steps[0].evidence,
        [
            "Its check reports:",
            "on vps1: mail crashed 3 times: hunter2"
        ]
    );
    assert_eq!(
        first.parts,
        of("vps2", "1: cause: mail crashed 12 times").parts
    );
    assert_ne!(
        first.parts,
        of("vps1", "1: cause: the job nightly failed").parts
    );
    for line in [
        "1: hunter2",
        "1: cause: | hunter2",
        "1: web exited: cause: hunter2",
    ] {
        assert_eq!(
            of("vps1", line).message.headline.plain(),
            "jobs is unhealthy on vps1."
        );
    }
}

#[test]
fn the_short_tables_of_a_large_cluster_keep_what_is_unhealthy() {
    let mut health = facts(Vec::new());
    health.watches = Vec::from_iter(
        (10..50).map(|n| application(&format!("app{n}"), "vps1", i32::from(n == 49), "1")),
    );
    let mut nodes = ClusterFacts::default();
    for name in (1..=30).map(|n| node(&format!("vps{n}"))) {
        nodes
            .observed
            .nodes
            .insert(name.clone(), health.observed.nodes[&node("vps1")].clone());
        nodes.order.push(name);
    }
    nodes.observed.nodes.insert(
        node("vps29"),
        NodeObservation::Unreachable("timed out".to_owned()),
    );
    let tables = StatusTables {
        nodes: &nodes,
        health: &health,
        grid: &HealthGrid::of(&health),
        applications: &health.applications(&ApplicationTable::default()),
        remarks: Vec::new(),
    };
    let short = tables.short(&Layout::default());
    assert_eq!(short.lines().count(), 12, "{short}");
    for part in [
        "vps29",
        "and 26 more",
        "app49",
        "and 34 more, 34 of them healthy",
    ] {
        assert!(short.contains(part), "{short}");
    }
    assert!(tables.full(&Layout::default()).lines().count() > 70);
}
