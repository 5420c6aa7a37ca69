//! Where `once` runs in a rollback, when nodes hold different commits.

use std::collections::BTreeMap;

use windlass_model::fence::next_generation;
use windlass_model::ids::ComponentName;
use windlass_model::release::Release;

use super::Plan;
use super::fixtures::{PlanFixture, bundle, cluster, component, node, now, release, state};
use crate::members::{Machines, MembershipCheck, StepKind};
use crate::observed::{DueMark, NodeObservation, Observed};

const NAMES: [&str; 3] = ["a", "b", "c"];

fn with(name: &str, version: u8) -> Release {
    let mut job = component("job", &[]);
    job.apply[0].once = true;
    let text = version.to_string();
    release(
        name,
        &text,
        &[("/etc/job", "job", &text)],
        vec![job],
        vec![],
    )
}

/// Each version came with a roll of its own. Without `recorded`, older agents confirmed them.
fn plan(held: [u8; 3], target: u8, recorded: bool) -> Plan {
    let nodes = NAMES.into_iter().zip(held);
    let states = nodes
        .clone()
        .map(|(name, version)| (name, state(Some(&with(name, version)))));
    let releases = NAMES.map(|name| with(name, target));
    let fence = |version| (0..version).fold(1, |fence, _| next_generation(fence));
    let fences = nodes
        .filter(|_| recorded)
        .map(|(name, version)| (node(name), fence(version)));
    let mut fixture = PlanFixture::new(bundle("new", releases.to_vec()), states.collect());
    fixture.release_fences = fences.collect();
    fixture.plan()
}

fn undoing(plan: &Plan) -> Vec<&str> {
    let turns = plan.turns.values().filter(|turn| !turn.backward.is_empty());
    turns.map(|turn| turn.node.as_str()).collect()
}

#[test]
fn a_node_that_is_behind_never_runs_it_over_its_old_files() {
    for (held, wanted) in [
        ([3, 3, 3], &["a", "c"][..]),
        ([2, 3, 3], &["b", "c"]),
        ([2, 2, 3], &["c"]),
        ([3, 2, 1], &["a"]),
        ([1, 3, 2], &["b"]),
    ] {
        assert_eq!(undoing(&plan(held, 4, true)), wanted, "{held:?}");
    }
}

#[test]
fn a_failed_catch_up_leaves_the_cluster_as_the_others_have_it() {
    let plan = plan([2, 3, 2], 3, true);
    assert_eq!(plan.turns.len(), 2);
    assert_eq!(undoing(&plan), [] as [&str; 0]);
}

#[test]
fn without_recorded_fences_the_majority_counts() {
    assert_eq!(undoing(&plan([2, 3, 3], 4, false)), ["b", "c"]);
}

/// No node's latest turn stands confirmed here, as after a rollback.
#[test]
fn between_rolls_it_waits_on_a_node_that_is_behind() {
    let job: ComponentName = "job".parse().unwrap();
    let due = |held: [u8; 3]| {
        let (mut observed, mut fences) = (Observed::default(), BTreeMap::new());
        for (name, version) in NAMES.into_iter().zip(held) {
            let mut state = Box::new(state(Some(&with(name, version))));
            (state.latest_turn, state.standing) = (None, None);
            let marks = &mut state.components.entry(job.clone()).or_default().due;
            marks.extend((name == "c").then_some(DueMark::Once));
            let seen = NodeObservation::State(state);
            observed.nodes.insert(node(name), seen);
            fences.insert(node(name), u64::from(version));
        }
        let machines = Machines {
            cluster: vec![cluster()],
            order: NAMES.map(node).to_vec(),
            ..Machines::default()
        };
        let mut check = MembershipCheck::new(&job, (&machines, &observed), None, now());
        check.set_release_fences(fences);
        check.due(true, |_, _| true)
    };
    assert_eq!(due([3, 3, 2]), []);
    assert_eq!(due([2, 2, 3]), [(node("c"), StepKind::Once)]);
}
