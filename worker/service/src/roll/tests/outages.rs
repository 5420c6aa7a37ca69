//! A node goes down or is cut off during a roll, and the commit is blamed only if it may be the cause.

use std::collections::BTreeSet;

use tokio::time::{Duration, Instant, sleep};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::releases::TrialVerdict;
use windlass_model::gate::{Gate, Probe};
use windlass_model::reason::RollbackReason;
use windlass_model::release::ApplicationRoll;

use super::fixture::{RollFixture, node};
use super::node::Fault;

fn of_application(mut plan: Plan) -> Plan {
    let roll = ApplicationRoll {
        components: ["stacks".parse().unwrap()].into(),
        tunnels: vec!["wireguard".parse().unwrap()],
    };
    plan.application_roll = Some(roll);
    plan
}

/// Rolls while these nodes are cut off for so many seconds, from this call on.
async fn roll(world: &RollFixture, plan: Plan, call: &str, cut: &[&str], seconds: u64) -> Outcome {
    let cutting = async {
        while !world.fleet.log().iter().any(|it| it == call) {
            sleep(Duration::from_millis(5)).await;
        }
        for name in cut {
            world.fleet.cut(&node(name), Duration::from_secs(seconds));
        }
    };
    let (outcome, ()) = tokio::join!(Box::pin(world.roll_unjournaled(plan)), cutting);
    outcome
}

#[track_caller]
fn assert_waits(world: &RollFixture, outcome: &Outcome, message: &str) {
    let failure = outcome.failure().unwrap();
    assert_eq!(failure.message, message);
    assert!(!outcome.quarantines() && failure.causes.is_empty());
    assert_eq!(TrialVerdict::of(outcome), Some(TrialVerdict::Waits));
    let reason = world.fleet.look(|nodes| {
        let turn = nodes[&node("a")].state.latest_turn.as_ref();
        turn.unwrap().reason.clone()
    });
    assert!(RollbackReason::is_cancelled(&reason), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn a_gate_that_fails_while_an_untouched_node_is_down_blames_no_commit() {
    let world = RollFixture::new(Some("b"));
    let outcome = roll(&world, world.plan(), "extend b", &["c"], 999).await;
    assert!(outcome.waits_for_action(), "{outcome:?}");
    let message = "the worker lost contact with c during the roll";
    assert_waits(&world, &outcome, message);
}

#[tokio::test(start_paused = true)]
async fn a_commit_that_may_have_cut_the_node_off_is_quarantined() {
    for (broken, cut, is_jump) in [
        ("b", &["a"][..], false),
        ("b", &[], false),
        ("b", &["c"], true),
        // The worker may run on a, whose new release lets it reach nothing else.
        ("a", &["b", "c"], false),
    ] {
        let world = RollFixture::new(Some(broken));
        let mut plan = world.plan();
        let gates = &mut plan.turns.get_mut(&node("a")).unwrap().gates;
        let login = Gate {
            probe: Probe::Login { node: node("c") },
            ..gates[0].clone()
        };
        gates.extend(is_jump.then_some(login));
        let outcome = roll(&world, plan, &format!("extend {broken}"), cut, 30).await;
        assert!(outcome.quarantines(), "{cut:?}: {outcome:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_application_is_not_blamed_for_a_node_that_has_returned_since() {
    let world = RollFixture::new(Some("b"));
    let outcome = roll(&world, of_application(world.plan()), "extend b", &["a"], 5).await;
    let message = "the worker lost contact with a during the roll";
    assert_waits(&world, &outcome, message);
}

#[tokio::test(start_paused = true)]
async fn an_application_is_not_blamed_for_a_partition_of_the_mesh() {
    for (component, is_blamed) in [("wireguard", false), ("database", true)] {
        let world = RollFixture::new(None);
        let mut plan = of_application(world.plan());
        let gates = &mut plan.turns.get_mut(&node("b")).unwrap().gates;
        gates[0].component = component.parse().unwrap();
        gates[0].needs = vec![node("a")];
        gates[0].probe = Probe::Command {
            run: "crash".to_owned(),
            timeout: 4,
        };
        let mut ping = gates[0].clone();
        ping.label = "a answers in the mesh on b".to_owned();
        ping.probe = Probe::Command {
            run: "ping".to_owned(),
            timeout: 4,
        };
        let labels = BTreeSet::from([ping.label.clone()]);
        gates.push(ping);
        plan.known.gates.insert(node("b"), labels);
        let outcome = world.roll_unjournaled(plan).await;
        assert_eq!(outcome.quarantines(), is_blamed, "{outcome:?}");
        if !is_blamed {
            let message = "b lost contact with another node during the roll";
            assert_waits(&world, &outcome, message);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_dies_holds_an_application_roll_up_for_minutes_only() {
    let world = RollFixture::new(None);
    let mut plan = of_application(world.plan());
    plan.turns.get_mut(&node("b")).unwrap().forward[0].timeout = 7 * 24 * 3600;
    let began = Instant::now();
    let outcome = roll(&world, plan, "drain b", &["b"], 99_999).await;
    assert_eq!(outcome.word(), "stuck");
    assert!(began.elapsed() < Duration::from_secs(600));
}

#[tokio::test(start_paused = true)]
async fn an_application_roll_does_not_wait_for_a_reinstalled_machine() {
    let world = RollFixture::new(None);
    let reinstalling = async {
        while !world.fleet.log().iter().any(|it| it == "drain b") {
            sleep(Duration::from_millis(5)).await;
        }
        world.fleet.reinstall(&node("b"));
        Instant::now()
    };
    let rolling = Box::pin(world.roll_unjournaled(of_application(world.plan())));
    let (outcome, since) = tokio::join!(rolling, reinstalling);
    assert_eq!(outcome.word(), "stuck");
    assert!(since.elapsed() < Duration::from_secs(30));
}

#[tokio::test(start_paused = true)]
async fn an_application_that_may_have_killed_its_node_reaches_no_other() {
    let world = RollFixture::new(None);
    let outcome = roll(
        &world,
        of_application(world.plan()),
        "extend a",
        &["a"],
        99_999,
    )
    .await;
    assert!(outcome.quarantines(), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn no_cut_at_any_call_quarantines_an_application() {
    let calm = RollFixture::new(None);
    calm.roll_unjournaled(of_application(calm.plan())).await;
    for call in 0..calm.fleet.calls() {
        // The second deadline passes before the node is given up.
        for progress_deadline in [600, 60] {
            let world = RollFixture::new(None);
            let mut plan = of_application(world.plan());
            plan.timing.progress_deadline = progress_deadline;
            // As in a real roll, so that the node returns before it is given up.
            plan.timing.healthy_deadline = 300;
            for turn in plan.turns.values_mut() {
                turn.forward[0].timeout = 7 * 24 * 3600;
            }
            world.fleet.set_fault(call, Fault::Cut);
            let outcome = world.roll_unjournaled(plan).await;
            assert!(!outcome.quarantines(), "call {call}: {outcome:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_application_that_fails_without_an_outage_is_quarantined() {
    let world = RollFixture::new(Some("b"));
    let outcome = world.roll_unjournaled(of_application(world.plan())).await;
    assert!(outcome.quarantines(), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn a_rollback_names_the_nodes_that_have_deferred_what_it_had_to_undo() {
    for (marked, component, is_undone, expected) in [
        ("a", "haproxy", true, vec![node("a")]),
        ("a", "haproxy", false, vec![]),
        // The mark of a component that the rollback has removed.
        ("a", "stacks", true, vec![]),
        // Its turn never came.
        ("c", "haproxy", true, vec![]),
    ] {
        let world = RollFixture::new(Some("b"));
        world.fleet.defer(&node(marked), component);
        let mut plan = world.plan();
        let turn = plan.turns.get_mut(&node(marked)).unwrap();
        turn.backward.retain(|_| is_undone);
        let outcome = world.roll_unjournaled(plan).await;
        assert_eq!(outcome.word(), "rolled back");
        assert_eq!(outcome.deferred(), expected, "{component} on {marked}");
    }
}
