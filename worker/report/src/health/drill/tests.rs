use std::time::Duration;

use serde_json::{Value, json};
use windlass_engine::members::{MachineStanding, Standing};
use windlass_model::ids::NodeName;
use windlass_model::model::{self, Model, example};
use windlass_model::snapshot::Snapshot;
use windlass_render::component;

use super::outcome::{DrillOutcome, DrillReport};
use super::plan::{NodeLoss, SinglePoint};
use super::refusal::DrillRefusal;
use super::subject::{DrillSample, DrillSubject, combined};
use super::timeline::DrillTimeline;
use crate::health::state::HealthState::{self, Degraded, Down, Unknown, Up};
use crate::report::terminal::Layout;

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn load(snapshot: &Snapshot) -> Model {
    Model::clone(&model::load(snapshot).model.unwrap())
}

fn points(model: &Model, name: &str) -> Vec<String> {
    let (components, _) = component::load(&example::snapshot());
    SinglePoint::all(model, &components, &node(name))
        .iter()
        .map(|it| format!("{}: {:?}", it.subject, it.reason))
        .collect()
}

/// homelab has no public address, and its only tunnel ends at vps2.
fn with_tunnel() -> Model {
    let mut model = load(&example::edited(
        "nodes/vps2.yaml",
        "[edge,",
        "[vpn-server, edge,",
    ));
    model
        .nodes
        .get_mut(&node("homelab"))
        .unwrap()
        .make_mut()
        .addresses
        .clear();
    model
}

#[test]
fn only_what_has_no_second_node_is_a_single_point() {
    let mut model = load(&example::snapshot());
    assert_eq!(points(&model, "vps1"), ["site shop: Instance"]);
    assert_eq!(points(&model, "homelab"), ["forward git-ssh: Instance"]);
    assert!(points(&model, "vps2").is_empty());
    model
        .nodes
        .get_mut(&node("vps1"))
        .unwrap()
        .make_mut()
        .roles
        .clear();
    assert_eq!(
        points(&model, "vps2"),
        [
            "site blog: Instance",
            "site shop: Edge",
            "zone example.org: NameServer",
            "forward git-ssh: Edge"
        ]
    );
}

#[test]
fn a_tunnel_or_a_jump_node_takes_what_is_behind_it() {
    assert_eq!(
        points(&with_tunnel(), "vps2"),
        ["forward git-ssh: Tunnel", "node homelab: Tunnel"]
    );
    let jumped = example::edited("nodes/homelab.yaml", "port: 2200", "jump: vps2");
    assert_eq!(points(&load(&jumped), "vps2"), ["node homelab: Jump"]);
}

#[test]
fn a_majority_must_remain_on_one_side() {
    let nodes = ["vps2", "vps1", "homelab"].map(node);
    let members = nodes.each_ref();
    let (direct, tunnelled) = (load(&example::snapshot()), with_tunnel());
    let loss = NodeLoss::new(&direct, members[0]);
    assert!(!loss.breaks_quorum(&members));
    assert!(loss.breaks_quorum(&members[..2]));
    assert!(!loss.breaks_quorum(&members[..1]));
    assert!(!loss.breaks_quorum(&members[1..]));
    assert!(NodeLoss::new(&tunnelled, members[0]).breaks_quorum(&members));
}

#[test]
fn the_only_node_and_one_that_the_policy_needs_are_refused() {
    let refusals = |model: &Model, name: &str| {
        DrillRefusal::of_quorum(model, &model.cluster.policy, &[], &node(name))
    };
    assert!(refusals(&load(&example::snapshot()), "vps1").is_empty());
    let mut model = load(&example::edited("cluster.yaml", "edge: 1", "edge: 2"));
    assert_eq!(
        refusals(&model, "vps1"),
        [DrillRefusal::TooFew("edge".to_owned())]
    );
    assert!(refusals(&model, "homelab").is_empty());
    model.nodes.retain(|name, _| name.as_str() == "vps1");
    assert_eq!(
        refusals(&model, "vps1"),
        [DrillRefusal::OnlyNode(node("vps1"))]
    );
}

#[test]
fn a_member_of_a_pair_is_refused() {
    let member = |name: &str| MachineStanding {
        node: node(name),
        is_in: true,
        says: String::new(),
    };
    let pair = Standing {
        component: "galera".parse().unwrap(),
        machines: vec![member("vps1"), member("vps2")],
        founded: None,
        wait: None,
        since: None,
        choice: None,
        next: Vec::new(),
        failed: Vec::new(),
        watched: Vec::new(),
    };
    let model = load(&example::snapshot());
    let refusals = DrillRefusal::of_quorum(&model, &model.cluster.policy, &[pair], &node("vps1"));
    assert_eq!(
        refusals[0].to_string(),
        "galera would lose its quorum without vps1"
    );
}

#[test]
fn a_service_is_down_only_if_every_part_is_known_to_fail() {
    assert_eq!(combined(&[Up, Up]), Up);
    assert_eq!(combined(&[Down, Up]), Degraded);
    assert_eq!(combined(&[Down, Degraded]), Down);
    assert_eq!(combined(&[Down, Unknown]), Unknown);
}

/// Rounds of 10 s. The isolation ends during the fourth.
fn report(states: [HealthState; 5], failure: Option<DrillOutcome>) -> Value {
    let sample = |state| DrillSample(vec![(DrillSubject::Site("shop".to_owned()), state)]);
    let (mut timeline, time) = (DrillTimeline::new([sample(Up)]), Duration::from_secs);
    for (start, state) in (0..50).step_by(10).zip(states) {
        timeline.record(time(start)..time(start + 10), sample(state));
        assert_eq!(timeline.all_are_up(), state == Up);
    }
    let mut report = DrillReport::new(node("vps1"), Vec::new());
    report.conclude(&timeline, time(35), time(50), failure);
    json!(report)
}

#[test]
fn a_failover_is_survived_and_its_time_is_reported() {
    let report = report([Down, Degraded, Up, Degraded, Up], None);
    assert_eq!(report["outcome"], "survived");
    assert_eq!(report["recovery_seconds"], 15);
    assert_eq!(report["measurements"][0]["down_seconds"], 10);
    assert_eq!(report["measurements"][0]["degraded_seconds"], 20);
}

#[test]
fn a_round_that_outlasts_the_isolation_proves_nothing() {
    assert_eq!(report([Up, Down, Down, Up, Up], None)["outcome"], "outage");
    assert_eq!(
        report([Up, Up, Unknown, Up, Up], None)["outcome"],
        "inconclusive"
    );
}

#[test]
fn without_a_recovery_nothing_is_survived() {
    let report = report([Up; 5], Some(DrillOutcome::NotRecovered));
    assert_eq!(report["outcome"], "not-recovered");
    assert!(report["recovery_seconds"].is_null());
}

#[test]
fn a_single_point_without_a_probe_is_not_survived() {
    let (snapshot, time) = (example::snapshot(), Duration::from_secs(60));
    let points = SinglePoint::all(
        &load(&snapshot),
        &component::load(&snapshot).0,
        &node("homelab"),
    );
    let mut report = DrillReport::new(node("homelab"), points);
    report.conclude(&DrillTimeline::new([]), time, time, None);
    assert_eq!(report.outcome, DrillOutcome::Inconclusive);
}

#[test]
fn a_service_with_one_instance_is_down_until_it_has_moved() {
    let compose = "services:
  web: { image: 'web:1', ports: ['8090:80'], depends_on: [api], environment: { SEARCH: 'http://search:9200' } }
  api: { image: 'api:1', depends_on: [cache], deploy: { replicas: 2 } }
  agent: { image: 'agent:1', deploy: { mode: global } }
  cache: { image: 'cache:1' }
  search: { image: 'search:1' }
  mailer: { image: 'mailer:1' }
";
    let mut snapshot = example::with("stacks/cms/compose.yaml", compose);
    for (path, text) in [
        (
            "components/apps/component.yaml",
            "name: apps\non: { role: edge }\n",
        ),
        (
            "components/apps/kinds/stacks.json",
            r#"{ "reader": "compose" }"#,
        ),
        (
            "sites/cms.yaml",
            "hosts: [cms.example.org]\non: { stack: cms }\n",
        ),
    ] {
        example::put(&mut snapshot, path, text);
    }
    let (model, (components, _)) = (load(&snapshot), component::load(&example::snapshot()));
    let found = SinglePoint::all(&model, &components, &node("vps2"));
    let found = found
        .iter()
        .map(|point| format!("{}: {}", point.subject, point.services.join(" ")));
    assert_eq!(
        Vec::from_iter(found),
        [
            "site cms: cache search",
            "application cms: cache mailer search"
        ]
    );
    assert_eq!(points(&model, "homelab"), ["forward git-ssh: Instance"]);
}

#[test]
fn the_headline_names_downtime_that_has_ended() {
    let sample = |state| DrillSample(vec![(DrillSubject::Site("shop".to_owned()), state)]);
    let time = Duration::from_secs;
    for (last, expected) in [
        (
            Up,
            "The cluster survived 30 s without vps1, with downtime: site shop for 20 s.",
        ),
        (
            Unknown,
            "Down without vps1: site shop for 20 s. These were not probed and may have failed: site shop.",
        ),
    ] {
        let mut timeline = DrillTimeline::new([sample(Up)]);
        timeline.record(time(0)..time(20), sample(Down));
        timeline.record(time(20)..time(30), sample(last));
        let mut report = DrillReport::new(node("vps1"), Vec::new());
        report.conclude(&timeline, time(30), time(30), None);
        assert_eq!(
            report.text(&Layout::default()).lines().next(),
            Some(expected)
        );
    }
}
