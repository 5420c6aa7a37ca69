//! Rolls in which `b` and `c` are behind jump nodes, and gates that another node probes.

use windlass_model::gate::{Gate, Probe};
use windlass_model::model::{OnFailure, OnNewerCommit, example, load};

use super::*;
use crate::members::Machines;
use crate::observed::NodeObservation;
use crate::plan::Outline;

/// All of `a` to `d` have a turn, with these gates.
fn fixture(gates: &[Gate]) -> PlanFixture {
    let part = |name, content| {
        let (files, gates) = ([("/etc/x", "x", content)], gates.to_vec());
        release(name, content, &files, vec![component("x", &[])], gates)
    };
    let names = ["a", "b", "c", "d"];
    let states = names.map(|name| (name, state(Some(&part(name, "old")))));
    let parts = names.map(|name| part(name, "new"));
    let mut fixture = PlanFixture::new(bundle("new", parts.to_vec()), states.to_vec());
    fixture.jumps = ["b", "c"].map(|name| (node(name), vec![node("a")])).into();
    fixture
}

fn staged(mut plan: Plan) -> Roll {
    plan.known = KnownGates::default();
    let names: Vec<NodeName> = plan.turns.keys().cloned().collect();
    let mut roll = Roll::new(plan);
    for name in &names {
        roll.act(name.as_str(), TurnAction::Stage);
        roll.act(name.as_str(), TurnAction::Check);
    }
    roll
}

/// For each turn, the gates that count after its activation.
fn counted(plan: Plan) -> Vec<Vec<String>> {
    let mut roll = staged(plan);
    let of_turn = |name: NodeName| {
        roll.turn_until(name.as_str(), TurnAction::Gates);
        let gates = roll.hold().gates.into_iter();
        for act in [
            TurnAction::Gates,
            TurnAction::Undrain,
            TurnAction::Soak,
            TurnAction::Confirm,
        ] {
            roll.act(name.as_str(), act);
        }
        gates.map(|watched| watched.gate.label).collect()
    };
    ["a", "b", "c", "d"].map(node).map(of_turn).into()
}

fn take_offline(fixture: &mut PlanFixture, name: &str) {
    let offline = NodeObservation::Unreachable("timed out".to_owned());
    fixture.observed.nodes.insert(node(name), offline);
}

fn closed_from(origin: &str, address: &str) -> Gate {
    let remote = Probe::From {
        node: node(origin),
        probe: Box::new(Probe::Closed {
            connect: address.parse().unwrap(),
        }),
    };
    Gate {
        probe: remote,
        needs: vec![node(origin)],
        ..gate("closed", "x")
    }
}

#[test]
fn a_turn_must_keep_the_nodes_behind_and_beside_it_reachable() {
    let wanted: [&[&str]; 4] = [
        &["ssh: b stays reachable on a", "ssh: c stays reachable on a"],
        &["ssh: c stays reachable on b"],
        &["ssh: b stays reachable on c"],
        &[],
    ];
    assert_eq!(counted(fixture(&[]).plan()), wanted);
}

#[test]
fn a_node_that_is_offline_blocks_no_turn_of_its_jump_node() {
    let mut fixture = fixture(&[]);
    take_offline(&mut fixture, "c");
    let plan = fixture.plan();
    let gates = plan.turns.values().flat_map(|turn| &turn.gates);
    let labels: Vec<&str> = gates.map(|gate| gate.label.as_str()).collect();
    assert_eq!(labels, ["ssh: b stays reachable on a"]);
}

#[test]
fn a_further_jump_node_has_the_same_gate() {
    let snapshot = example::edited("nodes/homelab.yaml", "ssh:", "ssh:\n  jump: [vps1, vps2]");
    let outline = Outline::new(&load(&snapshot).model.unwrap(), None);
    let names = ["homelab", "vps1", "vps2"];
    let parts = names.map(|name| release(name, "new", &[], Vec::new(), Vec::new()));
    let states = names.map(|name| (name, state(None)));
    let mut fixture = PlanFixture::new(bundle("new", parts.to_vec()), states.to_vec());
    fixture.jumps = outline.jumps;
    let plan = fixture.plan();
    let counts: Vec<usize> = plan.turns.values().map(|turn| turn.gates.len()).collect();
    assert_eq!(counts, [0, 1, 1]);
}

#[test]
fn a_gate_counts_from_the_turn_of_its_origin_and_is_reported_if_that_is_skipped() {
    let mut fixture = fixture(&[closed_from("d", "10.0.0.1:22")]);
    fixture.jumps.clear();
    let counts = |plan| counted(plan).iter().map(Vec::len).collect::<Vec<_>>();
    assert_eq!(counts(fixture.plan()), [0, 0, 0, 4]);
    let is_reported = |plan: &Plan| {
        plan.findings
            .iter()
            .any(|it| it.code == windlass_model::codes::plan::NOT_PROBED)
    };
    assert!(!is_reported(&fixture.plan()));
    take_offline(&mut fixture, "d");
    let plan = fixture.plan();
    assert!(is_reported(&plan) && !plan.findings.has_errors());
    let steps = Roll::new(plan.clone()).next();
    assert!(!steps.iter().any(|it| matches!(it, RollStep::Precheck(_))));
    let mut roll = staged(plan);
    roll.turn_until("a", TurnAction::Gates);
    assert_eq!(roll.hold().gates, []);
}

#[test]
fn closed_ports_elsewhere_delay_no_turn_but_count_in_it() {
    let mut admission = closed_from("a", "10.0.0.1:23");
    (admission.label, admission.before) = ("admission".to_owned(), true);
    let mut fixture = fixture(&[]);
    fixture.jumps.clear();
    let mut plan = fixture.plan();
    let earlier = vec![gate("up", "x"), closed_from("a", "10.0.0.1:22")];
    plan.turns.get_mut(&node("a")).unwrap().gates = earlier;
    plan.turns.get_mut(&node("b")).unwrap().gates = vec![admission];
    let labels = |roll: &Roll| {
        let gates = roll.hold().gates.into_iter();
        Vec::from_iter(gates.map(|watched| watched.gate.label))
    };
    let mut roll = staged(plan);
    roll.turn_until("a", TurnAction::Confirm);
    roll.act("a", TurnAction::Confirm);
    assert_eq!(labels(&roll), ["admission", "up"]);
    roll.act("b", TurnAction::Before);
    roll.turn_until("b", TurnAction::Gates);
    assert_eq!(labels(&roll), ["admission", "up", "closed"]);
}

#[test]
fn a_closed_port_is_left_to_the_soak_unless_an_undrain_or_its_own_times_need_it() {
    for (undrains, hold, deadline, early) in [
        (false, 0, None, 0),
        (true, 0, None, 1),
        (false, 3, None, 1),
        (false, 0, Some(3), 1),
    ] {
        let mut fixture = fixture(&[]);
        fixture.jumps.clear();
        let mut plan = fixture.plan();
        plan.timing.min_healthy_time = 0;
        let turn = plan.turns.get_mut(&node("a")).unwrap();
        turn.gates = vec![Gate {
            hold,
            deadline,
            ..closed_from("a", "10.0.0.1:22")
        }];
        turn.undrain = turn.forward.clone();
        turn.undrain.retain(|_| undrains);
        let mut roll = staged(plan);
        roll.turn_until("a", TurnAction::Gates);
        assert_eq!(roll.hold().gates.len(), early);
        roll.act("a", TurnAction::Gates);
        if undrains {
            roll.act("a", TurnAction::Undrain);
        }
        assert_eq!(
            (roll.hold().act, roll.hold().gates.len()),
            (TurnAction::Soak, 1)
        );
    }
}

#[test]
fn no_policy_keeps_a_release_whose_gate_still_awaits_its_origin() {
    let mut fixture = fixture(&[closed_from("d", "10.0.0.1:22")]);
    fixture.policy.on_failure = OnFailure::Stop;
    fixture.policy.on_newer_commit = OnNewerCommit::Stop;
    let mut roll = staged(fixture.plan());
    assert_eq!(roll.plan.on_newer_commit, OnNewerCommit::Wait);
    roll.turn_until("a", TurnAction::Confirm);
    roll.act("a", TurnAction::Confirm);
    assert!(!roll.state.keeps_release(&roll.plan, &node("a")));
}

#[test]
fn a_gate_read_from_a_node_sends_no_other_node_elsewhere() {
    let machines = Machines::from_model(&load(&example::snapshot()).model.unwrap());
    let may_probe = |gate: &Gate| machines.may_probe(&node("vps1"), gate);
    assert!(may_probe(&closed_from("homelab", "10.80.0.11:22")));
    assert!(!may_probe(&closed_from("homelab", "192.168.1.1:80")));
}

/// `b` is lost in its activation, and `a`, which was confirmed, has rolled back.
fn lost_behind_a() -> Roll {
    let mut roll = staged(fixture(&[]).plan());
    roll.turn_until("a", TurnAction::Confirm);
    roll.act("a", TurnAction::Confirm);
    roll.act("b", TurnAction::Drain);
    let (act, message) = (TurnAction::Activate, "timed out".to_owned());
    let b = || node("b");
    roll.note(RollEvent::Begun { node: b(), act }).unwrap();
    roll.note(RollEvent::Lost {
        node: b(),
        act,
        message,
    })
    .unwrap();
    roll.note(RollEvent::GivenUp { node: b() }).unwrap();
    assert_eq!(roll.acts(), [("a".into(), Some(TurnAction::Rollback))]);
    roll.act("a", TurnAction::Rollback);
    assert!(matches!(roll.next()[..], [RollStep::Ask { .. }]));
    roll
}

#[test]
fn a_lost_node_is_queried_again_after_its_jump_node_rolled_back() {
    let mut roll = lost_behind_a();
    let (node, fate) = (node("b"), TurnRecordStatus::Untouched);
    roll.note(RollEvent::Learned { node, fate }).unwrap();
    roll.act("b", TurnAction::Rollback);
    let steps = roll.next();
    let [RollStep::Finish(Outcome::RolledBack { nodes, failure, .. })] = &steps[..] else {
        panic!("{steps:?}");
    };
    assert_eq!(
        (nodes.len(), failure.what.as_str()),
        (2, "contact was lost")
    );
}

#[test]
fn the_second_wait_for_a_lost_node_is_short_and_the_last() {
    let mut roll = lost_behind_a();
    roll.now += SignedDuration::from_secs(roll.plan.timing.reconnect_deadline.into());
    let given_up = RollEvent::GivenUp { node: node("b") };
    assert_eq!(roll.next(), [RollStep::Record(given_up.clone())]);
    roll.note(given_up).unwrap();
    let steps = roll.next();
    assert!(matches!(
        steps[..],
        [RollStep::Finish(Outcome::Stuck { .. })]
    ));
}
