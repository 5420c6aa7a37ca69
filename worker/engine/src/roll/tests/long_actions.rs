//! Only its own timeout limits an action, and a long timeout does not prolong the wait for a dead node.

use super::*;

const DAY_MINUTES: i64 = 24 * 60;

fn wait(roll: &mut Roll, minutes: i64) {
    roll.now += SignedDuration::from_mins(minutes);
}

/// The connection to node a breaks in the third hour of an action that may take a day.
fn disconnected() -> Roll {
    let mut plan = plan();
    let turn = plan.turns.get_mut(&node("a")).unwrap();
    let mut action = turn.drain[0].clone();
    action.timeout = 24 * 60 * 60;
    turn.forward = vec![action];
    let mut roll = Roll::new(plan).staged();
    let act = TurnAction::Activate;
    roll.turn_until("a", act);
    roll.note(RollEvent::Begun {
        node: node("a"),
        act,
    })
    .unwrap();
    wait(&mut roll, 150);
    let (node, message) = (node("a"), "cut".to_owned());
    roll.note(RollEvent::Lost { node, act, message }).unwrap();
    roll
}

fn stays_busy(roll: &mut Roll, minutes: i64) {
    for _ in 0..minutes {
        wait(roll, 1);
        assert!(matches!(roll.next()[..], [RollStep::Ask { .. }]));
        let (node, fate) = (node("a"), TurnRecordStatus::Busy);
        roll.note(RollEvent::Learned { node, fate }).unwrap();
    }
}

fn is_given_up(roll: &Roll) -> bool {
    roll.next() == [RollStep::Record(RollEvent::GivenUp { node: node("a") })]
}

#[test]
fn actions_may_outlast_the_progress_deadline() {
    use TurnAction::{Activate, Drain, Extend, Soak, Undrain};
    for (act, following) in [(Drain, Activate), (Activate, Extend), (Undrain, Soak)] {
        let mut roll = Roll::new(plan()).staged();
        roll.turn_until("a", act);
        wait(&mut roll, 150);
        roll.act("a", act);
        assert_eq!(roll.acts(), [("a".into(), Some(following))]);
    }
}

#[test]
fn a_lost_connection_does_not_fail_a_long_action() {
    let mut roll = disconnected();
    stays_busy(&mut roll, 300);
    let (node, fate) = (node("a"), TurnRecordStatus::Activated);
    roll.note(RollEvent::Learned { node, fate }).unwrap();
    assert_eq!(roll.acts(), [("a".into(), Some(TurnAction::Extend))]);
}

#[test]
fn a_node_is_given_up_after_an_hour_of_silence() {
    let mut roll = disconnected();
    stays_busy(&mut roll, 300);
    wait(&mut roll, 60);
    roll.note(RollEvent::Overdue).unwrap();
    assert!(is_given_up(&roll));
}

#[test]
fn a_node_that_is_busy_beyond_its_timeouts_is_given_up() {
    let mut roll = disconnected();
    stays_busy(&mut roll, DAY_MINUTES);
    wait(&mut roll, 9);
    assert!(is_given_up(&roll));
}
