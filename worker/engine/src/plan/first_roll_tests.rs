//! The waves of a roll to empty machines.

use windlass_model::ids::NodeName;
use windlass_model::model::Wave;
use windlass_model::model::cluster::SoakTurns;
use windlass_model::release::{Release, ReleaseComponent};
use windlass_model::yaml::At;

use super::fixtures::{PlanFixture, bundle, component, member, node, path, release, state};

const NAMES: [&str; 3] = ["a", "b", "c"];
const FILE: &str = "/etc/web";

fn with(name: &str, text: &str, others: &[ReleaseComponent]) -> Release {
    let components = [&[component("web", &[])], others].concat();
    release(name, text, &[(FILE, "web", text)], components, Vec::new())
}

fn empty(others: &[ReleaseComponent]) -> PlanFixture {
    let releases = NAMES.map(|name| with(name, "new", others));
    let states = NAMES.map(|name| (name, state(None)));
    PlanFixture::new(bundle("new", releases.to_vec()), states.to_vec())
}

fn waves(fixture: &PlanFixture) -> String {
    let plan = fixture.plan();
    let wave = |nodes: &Vec<NodeName>| String::from_iter(nodes.iter().map(NodeName::as_str));
    Vec::from_iter(plan.waves.iter().map(wave)).join(" ")
}

#[test]
fn empty_machines_have_one_wave_in_which_all_soak() {
    let mut fixture = empty(&[]);
    assert_eq!(waves(&fixture), "abc");
    fixture.policy.soak_turns = SoakTurns::Canary;
    let postponed = fixture.plan().postponed_soaks;
    assert!(postponed.nodes.is_empty());
}

#[test]
fn a_release_or_anything_adopted_keeps_the_canary() {
    let mut fixture = empty(&[]);
    *fixture.state("c") = state(Some(&with("c", "old", &[])));
    assert_eq!(waves(&fixture), "a b c");

    let mut fixture = empty(&[]);
    fixture.adopt.paths.insert((node("b"), path(FILE)));
    assert_eq!(waves(&fixture), "a b c");

    let mut fixture = empty(&[]);
    fixture.adopt.ended.insert((node("b"), "port 80".into()));
    assert_eq!(waves(&fixture), "a b c");
}

#[test]
fn jump_nodes_and_named_waves_stay_apart() {
    let mut fixture = empty(&[]);
    fixture.jumps.insert(node("b"), vec![node("a")]);
    assert_eq!(waves(&fixture), "ac b");

    let mut fixture = empty(&[]);
    let named = Wave::Nodes(vec![At::nowhere(node("c"))]);
    fixture.policy.serial = vec![At::nowhere(named)];
    assert_eq!(waves(&fixture), "c a b");
}

#[test]
fn only_a_once_that_runs_in_its_turn_splits_the_wave() {
    let mut job = component("job", &[]);
    job.apply[0].once = true;
    assert_eq!(waves(&empty(std::slice::from_ref(&job))), "ab c");

    job.needs = vec!["db".parse().unwrap()];
    let fixture = empty(&[member("db"), job]);
    assert_eq!(waves(&fixture), "abc");
    let plan = fixture.plan();
    let last = plan.turns[&node("c")].forward.last().unwrap();
    assert_eq!(
        last.label,
        "after the last turn: cluster-wide actions of job"
    );
}
