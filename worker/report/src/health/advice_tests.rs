//! Alerts about services that wait for the operator.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::tz::TimeZone;
use windlass_engine::members::{FailedStep, MachineStanding, Standing, Wait};
use windlass_engine::observed::{DueMark, NodeObservation, Observed};
use windlass_engine::plan::fixtures::{self, component, node};
use windlass_model::gate::ProbeResult;
use windlass_model::reason::ProbeFailure;

use super::sites::{SiteStatus, VisitorResults};
use super::state::HealthState;
use super::watch::WatchReading;
use super::{HealthFacts, HealthReport, HealthTopology};
use crate::report::site_health::SiteAnswer;
use crate::report::status::RolledBy;
use crate::report::terminal::Layout;

fn standing(name: &str) -> Standing {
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
fn facts(standings: Vec<Standing>) -> HealthFacts {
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
        now: fixtures::now().to_zoned(TimeZone::UTC),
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

fn subjects(facts: &HealthFacts) -> Vec<String> {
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
