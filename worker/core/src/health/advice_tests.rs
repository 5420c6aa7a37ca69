//! Alerts about services that wait for the operator.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::tz::TimeZone;

use super::{HealthFacts, HealthReport, HealthTopology};
use crate::members::{FailedStep, MachineStanding, Standing, Wait};
use crate::observed::{DueMark, NodeObservation, Observed};
use crate::plan::fixtures::{self, component, node};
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

/// The only alert, on one line. vps1 has the components in this order, and has deferred those without members.
fn alert(standings: Vec<Standing>) -> String {
    let held = standings
        .iter()
        .map(|it| component(it.component.as_str(), &[]));
    let release = fixtures::release("vps1", "c", &[], held.collect(), Vec::new());
    let mut state = fixtures::state(Some(&release));
    for deferred in standings.iter().filter(|it| it.machines.is_empty()) {
        let marks = state.components.entry(deferred.component.clone());
        marks.or_default().due.insert(DueMark::Apply);
    }
    let snapshot = crate::model::example::snapshot();
    let model = crate::model::load(&snapshot).model.unwrap();
    let (components, _) = crate::component::load(&snapshot);
    let mut topology = HealthTopology::new(model, &components, BTreeMap::new());
    topology.order = vec![node("vps1")];
    let report = HealthReport::of(&HealthFacts {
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
    });
    assert_eq!(report.alerts.len(), 1, "{:?}", report.alerts);
    let text = Layout::default().message(&report.alerts[0].message);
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
