//! Machines that were renamed, and machines that are retired.

use std::collections::BTreeSet;

use windlass_model::model::scalars::Percent;
use windlass_model::model::{Model, Wave, example, load};
use windlass_model::release::Release;
use windlass_model::yaml::At;

use super::fixtures::{PlanFixture, bundle, component, node, release, state};
use super::{Inventory, Plan};
use crate::observed::NodeObservation;

fn holds(name: &str, text: &str) -> Release {
    let files = [("/etc/haproxy/haproxy.cfg", "haproxy", text)];
    release(
        name,
        "c1",
        &files,
        vec![component("haproxy", &["/etc/haproxy/**"])],
        Vec::new(),
    )
}

/// Each node holds the release beside it, and is to hold the same file with `text`.
fn world(nodes: &[(&str, &Release)], text: &str) -> PlanFixture {
    let target = nodes.iter().map(|(name, _)| holds(name, text)).collect();
    let states = nodes.iter().map(|(name, held)| (*name, state(Some(held))));
    PlanFixture::new(bundle("c2", target), states.collect())
}

fn codes(plan: &Plan) -> Vec<&str> {
    plan.findings
        .iter()
        .map(|finding| finding.code.as_str())
        .collect()
}

#[test]
fn a_machine_whose_old_name_nobody_has_was_renamed_and_learns_it() {
    let old = holds("vps1", "same");
    let plan = world(&[("fra1", &old)], "same").plan();
    assert_eq!(codes(&plan), [""; 0]);
    let turn = &plan.turns[&node("fra1")];
    assert!(turn.changes.is_empty() && turn.forward.is_empty() && turn.drain.is_empty());
    let plan = world(&[("fra1", &holds("fra1", "same"))], "same").plan();
    assert!(plan.turns.is_empty(), "it knows");
}

#[test]
fn a_name_that_another_file_has_is_refused_with_what_to_do() {
    let (one, two) = (holds("vps1", "same"), holds("vps2", "same"));
    let plan = world(&[("vps1", &two), ("vps2", &one)], "same").plan();
    assert_eq!(codes(&plan), ["WL409", "WL409"]);
    let hint = plan
        .findings
        .iter()
        .find_map(|finding| finding.hint.as_deref());
    assert!(hint.unwrap().contains("in the next commit"));
}

#[test]
fn another_name_takes_no_backend_away_nor_does_a_machine_that_is_meant_to_go() {
    let held = holds("vps1", "old");
    let mut world = world(&[("fra1", &held)], "new");
    world.policy.limits.backends = Percent::new(30);
    let on = |name: &str| Inventory {
        backends: (0..12)
            .map(|n| (format!("s{n}").parse().unwrap(), node(name)))
            .collect(),
        ..Inventory::default()
    };
    (world.base, world.target) = (Some(on("vps1")), on("fra1"));
    assert_eq!(codes(&world.plan()), [""; 0]);
    world.target = Inventory::default();
    assert_eq!(codes(&world.plan()), ["WL406"]);
    world.base = Some(on("vps2"));
    assert_eq!(codes(&world.plan()), [""; 0], "it has no file any more");
    world.base = Some(on("fra1"));
    assert_eq!(codes(&world.plan()), ["WL406"]);
    world.retired = BTreeSet::from([node("fra1")]);
    assert_eq!(codes(&world.plan()), [""; 0]);
}

#[test]
fn a_machine_that_was_left_serving_is_told_and_stops_nothing() {
    let held = holds("vps1", "old");
    let mut world = world(&[("vps1", &held)], "new");
    world.base = Some(Inventory {
        left: BTreeSet::from([node("vps2")]),
        ..Inventory::default()
    });
    let plan = world.plan();
    assert_eq!(codes(&plan), ["WL425"]);
    assert!(!plan.findings.has_errors());
}

#[test]
fn a_retired_machine_comes_after_the_others_and_waits_for_those_that_are_away() {
    let held: Vec<Release> = ["vps1", "vps2", "vps3"]
        .map(|name| holds(name, "old"))
        .into();
    let nodes = [("vps1", &held[0]), ("vps2", &held[1]), ("vps3", &held[2])];
    let mut world = world(&nodes, "new");
    world.retired = BTreeSet::from([node("vps1")]);
    let empty = release("vps1", "c2", &[], Vec::new(), Vec::new());
    world.bundle.releases.insert(node("vps1"), empty);
    world.policy.serial = vec![At::nowhere(Wave::Count(3))];
    let waves = world.plan().waves;
    assert_eq!(
        waves,
        [vec![node("vps2"), node("vps3")], vec![node("vps1")]]
    );

    let away = NodeObservation::Unreachable("no answer".to_owned());
    world.observed.nodes.insert(node("vps3"), away.clone());
    let plan = world.plan();
    let turns: Vec<&str> = plan.turns.keys().map(|node| node.as_str()).collect();
    assert_eq!(turns, ["vps2"]);
    assert!(
        plan.skipped
            .iter()
            .any(|it| it.why.contains("until vps3 can be reached"))
    );

    world.observed.nodes.insert(node("vps1"), away);
    world.observed.nodes.remove(&node("vps3"));
    assert_eq!(
        world.plan().turns.len(),
        1,
        "nobody waits for the one that goes"
    );
}

#[test]
fn a_retired_machine_that_is_emptied_gets_its_turn_whoever_is_away() {
    let (one, two) = (holds("vps1", "old"), holds("vps2", "old"));
    let mut world = world(&[("vps1", &one), ("vps2", &two)], "new");
    world.retired = BTreeSet::from([node("vps1")]);
    let away = NodeObservation::Unreachable("no answer".to_owned());
    world.observed.nodes.insert(node("vps2"), away);
    let plan = world.plan();
    assert!(plan.turns.contains_key("vps1"), "{:?}", plan.skipped);
}

#[test]
fn a_machine_that_stops_while_it_is_published_is_told() {
    let held = holds("vps1", "old");
    let mut world = world(&[("vps1", &held)], "new");
    let empty = release("vps1", "c2", &[], Vec::new(), Vec::new());
    world.bundle.releases.insert(node("vps1"), empty);
    world.retired = BTreeSet::from([node("vps1")]);
    assert_eq!(codes(&world.plan()), [""; 0], "its names went before");
    world.base = Some(Inventory {
        published: BTreeSet::from([node("vps1")]),
        ..Inventory::default()
    });
    let plan = world.plan();
    assert_eq!(codes(&plan), ["WL427"]);
    assert!(!plan.findings.has_errors());
    world.state("vps1").current = Some(release("vps1", "c2", &[], Vec::new(), Vec::new()).meta);
    assert_eq!(codes(&world.plan()), [""; 0], "it has stopped");
}

#[test]
fn without_asking_a_machine_is_left_where_its_address_is_gone_too() {
    let old = load(&example::snapshot()).model.unwrap();
    let left = |new: &Model| -> Vec<String> {
        let left = Inventory::before(&old, new).left;
        left.iter().map(ToString::to_string).collect()
    };
    let mut new = (*old).clone();
    let vps2 = new.nodes.remove("vps2").unwrap();
    assert_eq!(left(&new), ["vps2"]);
    new.nodes.insert(node("fra1"), vps2);
    assert_eq!(left(&new), [""; 0], "it was renamed");
    let moved = example::edited("nodes/vps2.yaml", "10.80.0.12", "10.80.0.13");
    let moved = load(&moved).model.unwrap().nodes["vps2"].clone();
    new.nodes.insert(node("fra1"), moved);
    assert_eq!(left(&new), [""; 0], "and has another address");
    let renamed = old.renamed_in(&new);
    assert_eq!(renamed[&node("vps2")], node("fra1"));
    new.nodes.remove("vps1");
    assert!(
        old.renamed_in(&new).is_empty(),
        "two had the key: which of them it is nobody knows"
    );
}

#[test]
fn a_counted_wave_is_split_between_a_node_and_its_jump_node() {
    let snapshot = example::edited("nodes/homelab.yaml", "ssh:", "ssh:\n  jump: vps1");
    let model = load(&snapshot).model.unwrap();
    let mut outline = super::Outline::new(&model, None);
    outline.policy.serial = vec![At::nowhere(Wave::Count(3))];
    let held = holds("vps1", "old");
    let world = world(&[("vps1", &held)], "new");
    let (bundle, observed, now) = (&world.bundle, &world.observed, super::fixtures::now());
    let input = super::Input::new(&outline, bundle, "", observed, None, now);
    assert_eq!(
        super::departing_nodes::waves(&input, &outline.order),
        [["homelab", "vps2"].map(node).to_vec(), vec![node("vps1")]]
    );
}
