//! A gate that failed before the roll does not count until it has held, and a worker that gets no
//! answer begins nothing.

use std::collections::BTreeSet;

use windlass_model::codes::nodes::BLIND;
use windlass_model::gate::ProbeResult;

use super::*;

/// Both nodes have had the gate "up" before.
fn known() -> Plan {
    let mut plan = plan();
    for name in ["a", "b"] {
        let labels = BTreeSet::from(["up".to_owned()]);
        plan.known.gates.insert(node(name), labels);
    }
    plan
}

fn precheck(roll: &Roll) -> GatePrecheck {
    match roll.next().pop() {
        Some(RollStep::Precheck(precheck)) => precheck,
        other => panic!("{other:?}"),
    }
}

/// Every gate that is probed now gives this result; "200" holds.
fn sees(roll: &mut Roll, seen: [&str; 2]) {
    let precheck = precheck(roll);
    let seen = seen.map(|seen| {
        Some(ProbeResult {
            ok: seen == "200",
            seen: seen.to_owned(),
        })
    });
    let event = precheck.judge(&roll.plan, &seen[..precheck.gates.len()]);
    roll.note(event).unwrap();
}

fn watched(roll: &Roll) -> Vec<String> {
    let hold = roll.hold();
    let up = hold.gates.iter().filter(|one| one.gate.label == "up");
    up.map(|one| one.node.to_string()).collect()
}

#[test]
fn old_gates_are_probed_once_while_the_releases_are_staged() {
    let mut roll = Roll::new(known());
    assert_eq!(roll.next().len(), 3);
    assert_eq!(precheck(&roll).gates.len(), 2);
    roll = roll.staged();
    assert_eq!(roll.next().len(), 1, "no node is touched before");
    assert!(!roll.state.is_at_rest(&roll.plan));
    sees(&mut roll, ["200", "200"]);
    assert_eq!(roll.acts(), [("a".into(), Some(TurnAction::Drain))]);
    roll.turn_until("a", TurnAction::Gates);
    assert_eq!(watched(&roll), ["a"]);
    roll.turn_until_end("a");
    assert_eq!(roll.acts(), [("b".into(), Some(TurnAction::Drain))]);
}

#[test]
fn what_failed_before_counts_again_once_it_holds() {
    for fixed in [true, false] {
        let mut roll = Roll::new(known()).staged();
        sees(&mut roll, ["503", "200"]);
        roll.turn_until("a", TurnAction::Gates);
        assert!(watched(&roll).is_empty());
        roll.turn_until_end("a");
        let again = precheck(&roll);
        assert_eq!((again.gates.len(), again.is_first), (1, false));
        sees(&mut roll, [if fixed { "200" } else { "refused" }, ""]);
        roll.turn_until("b", TurnAction::Gates);
        let wanted: &[&str] = if fixed { &["b", "a"] } else { &["b"] };
        assert_eq!(watched(&roll), wanted);
    }
}

#[test]
fn a_condition_for_a_turn_counts_although_it_failed_before() {
    let mut plan = known();
    let gates = &mut plan.turns.get_mut(&node("a")).unwrap().gates;
    gates[0].before = true;
    let mut roll = Roll::new(plan).staged();
    assert_eq!(precheck(&roll).gates.len(), 1);
    sees(&mut roll, ["503", ""]);
    assert_eq!(watched(&roll), ["a"]);
}

#[test]
fn a_worker_that_gets_no_answer_begins_nothing_unless_a_person_insists() {
    let answers = [
        (["refused", "no answer within 5 s"], true),
        (
            ["no route from this machine", "the host cannot be reached"],
            true,
        ),
        (["503", "REFUSED: the server does not answer for it"], false),
        (["refused", "200"], false),
    ];
    for (seen, is_blind) in answers {
        let mut roll = Roll::new(known()).staged();
        sees(&mut roll, seen);
        match roll.next().as_slice() {
            [RollStep::Finish(Outcome::Refused { findings })] if is_blind => {
                assert!(findings.iter().all(|found| found.code == BLIND));
            }
            [RollStep::Drain { .. }] if !is_blind => {}
            other => panic!("{seen:?}: {other:?}"),
        }
    }
    let mut plan = known();
    plan.known.insists = true;
    let mut roll = Roll::new(plan).staged();
    sees(&mut roll, ["refused", "refused"]);
    roll.turn_until("a", TurnAction::Gates);
    assert_eq!(watched(&roll), ["a"], "it counts then");
}

#[test]
fn what_nodes_ask_each_other_does_not_hide_that_the_worker_is_blind() {
    let mut roll = Roll::new(known()).staged();
    let mut precheck = precheck(&roll);
    let (asking, mut ping) = precheck.gates[0].clone();
    let (run, timeout) = ("ping b".to_owned(), 30);
    ping.probe = windlass_model::gate::Probe::Command { run, timeout };
    ping.needs = vec![node("b")];
    precheck.gates.extend(vec![(asking, ping); 2]);
    let seen = ["refused", "refused", "ok", "ok"].map(|seen| {
        Some(ProbeResult {
            ok: seen == "ok",
            seen: seen.to_owned(),
        })
    });
    roll.note(precheck.judge(&roll.plan, &seen)).unwrap();
    let next = roll.next();
    assert!(matches!(
        next[..],
        [RollStep::Finish(Outcome::Refused { .. })]
    ));
}
