//! What identifies a combination, and which of the failures that nodes store still count.

use windlass_model::codes::plan as codes;
use windlass_model::ids::Digest;
use windlass_model::model::scalars::Seconds;
use windlass_model::release::{Release, ReleaseMeta};
use windlass_model::yaml::At;

use super::fixtures::{PlanFixture, bundle, component, gate, node, release, state};
use super::quarantine::settled_by;
use crate::observed::{TurnRecord, TurnRecordPhase};

const NODES: [&str; 2] = ["a", "b"];

fn part(name: &str, content: &str) -> Release {
    let files = [("/etc/x", "x", content)];
    let gates = vec![gate("up", "x")];
    release(name, content, &files, vec![component("x", &[])], gates)
}

fn world() -> PlanFixture {
    let new = bundle("new", NODES.map(|name| part(name, "new")).into());
    let states = NODES.map(|name| (name, state(Some(&part(name, "old")))));
    PlanFixture::new(new, states.into())
}

fn combination(world: &PlanFixture) -> Digest {
    let plan = world.plan();
    let mut named = plan.turns.values().map(|turn| turn.combination.unwrap());
    let first = named.next().unwrap();
    assert!(named.all(|other| other == first));
    first
}

fn of_b(world: &mut PlanFixture) -> &mut ReleaseMeta {
    let release = world.bundle.releases.get_mut(&node("b"));
    &mut release.unwrap().meta
}

#[test]
fn every_part_of_a_combination_counts_and_nothing_else() {
    let same = combination(&world());
    let differs = |change: fn(&mut PlanFixture)| {
        let mut world = world();
        change(&mut world);
        combination(&world) != same
    };
    assert!(differs(|world| {
        let other = part("b", "newer");
        world.bundle.releases.insert(node("b"), other);
    }));
    assert!(differs(|world| of_b(world).gates[0].hold += 1));
    assert!(differs(|world| {
        let apply = &mut of_b(world).components[0].apply[0];
        apply.command.run.body.push_str(" now");
    }));
    assert!(differs(|world| {
        world.policy.healthy_deadline = At::nowhere(Seconds::new(7));
    }));

    assert!(!differs(|world| {
        *world.state("a") = state(Some(&part("a", "new")));
        world.state("b").fence = 9000;
    }));
    assert!(!differs(|world| {
        world.bundle.commit = "another".into();
        of_b(world).commit = "another".into();
        of_b(world).sources.clear();
        // Only a comment above it was added.
        world.policy.serial[0].line += 1;
        world.retry = true;
    }));
}

/// Both nodes store that it went back in the fifth generation, the second one for its own gate.
fn failed() -> PlanFixture {
    let mut world = world();
    let combination = combination(&world);
    for name in NODES {
        let state = world.state(name);
        state.failed = vec![Digest::of(b"another"), combination];
        state.latest_turn = turn_record(5, TurnRecordPhase::RolledBack);
        state.fence = 5000;
    }
    world.state("b").latest_turn.as_mut().unwrap().reason = "up: b: 503".into();
    world
}

fn turn_record(generation: u64, phase: TurnRecordPhase) -> Option<TurnRecord> {
    Some(TurnRecord {
        token: "t".into(),
        fence: generation * 1000,
        base: None,
        target: Digest::of(b"x"),
        phase,
        reason: "reload x: exit status 1".into(),
    })
}

fn held(world: &PlanFixture) -> Option<String> {
    let findings = world.plan().findings;
    let mut held = findings.iter();
    let held = held.find(|found| found.code == codes::QUARANTINED);
    held.map(|found| found.message.clone())
}

#[test]
fn what_went_back_is_held_with_its_reason() {
    let mut world = failed();
    let held_for = |world: &PlanFixture| held(world).unwrap();
    assert_eq!(
        held_for(&world),
        "the same release was rolled back: up: b: 503"
    );
    world.state("b").failed.clear();
    let own = "the same release was rolled back: a: reload x: exit status 1";
    assert_eq!(held_for(&world), own);
    // Another one was cancelled since.
    let latest = world.state("a").latest_turn.as_mut().unwrap();
    latest.reason = "cancelled: someone stopped the roll".into();
    assert_eq!(held_for(&world), "the same release was rolled back before");
    world.retry = true;
    assert_eq!(held(&world), None);
    world.retry = false;
    of_b(&mut world).gates[0].hold += 1;
    assert_eq!(held(&world), None, "another gate");
}

#[test]
fn releases_that_went_back_under_an_earlier_version_hold_nothing() {
    let mut world = world();
    let target = world.bundle.releases[&node("a")].meta.digest;
    world.state("a").rolled_back.push(target);
    world.state("a").latest_turn = turn_record(5, TurnRecordPhase::RolledBack);
    assert_eq!(held(&world), None);
    // The worker knows that it was this very commit.
    world.quarantined.insert(world.bundle.digest);
    assert!(held(&world).is_some());
}

#[test]
fn a_failure_counts_until_another_combination_is_settled() {
    use TurnRecordPhase::{Confirmed, RolledBack, Staged};
    // One node was changed since, by a roll that ended well.
    let mut later = failed();
    later.state("a").latest_turn = turn_record(6, Confirmed);
    assert_eq!(held(&later), None);
    // Then a release was staged there, and never rolled.
    later.state("a").standing = turn_record(6, Confirmed);
    later.state("a").latest_turn = turn_record(7, Staged);
    assert_eq!(held(&later), None);

    // That roll went back on the other node, or never came to it.
    for phase in [RolledBack, Staged] {
        let mut half = failed();
        half.state("a").latest_turn = turn_record(6, Confirmed);
        half.state("b").latest_turn = turn_record(6, phase);
        assert!(held(&half).is_some(), "{phase:?}");
    }

    // The roll before it ended well on a node that it never came to.
    let mut first = failed();
    first.state("a").failed.clear();
    first.state("a").latest_turn = turn_record(4, Confirmed);
    assert!(held(&first).is_some());
}

#[test]
fn the_nodes_are_told_that_they_are_settled_once() {
    let mut reverted = failed();
    assert!(!reverted.plan().settles, "there is something to roll");
    reverted.bundle = bundle("old", NODES.map(|name| part(name, "old")).into());
    let plan = reverted.plan();
    assert!(plan.settles && plan.turns.is_empty() && held(&reverted).is_none());

    // One that answers is enough.
    reverted.state("a").fence = plan.fence;
    reverted.state("a").holder = settled_by("worker");
    assert!(!reverted.plan().settles);
    reverted.bundle = world().bundle;
    assert_eq!(held(&reverted), None, "the revert of the revert");
    // It fails again.
    for name in NODES {
        reverted.state(name).latest_turn = turn_record(7, TurnRecordPhase::RolledBack);
    }
    assert!(held(&reverted).is_some());
}
