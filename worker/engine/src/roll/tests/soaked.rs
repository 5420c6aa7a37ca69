//! A soak that is postponed is made up for in the last turn.

use windlass_model::gate::Probe;

use super::{Roll, plan};
use crate::plan::fixtures::node;
use crate::plan::{Plan, PostponedSoaks};
use crate::roll::{HoldPurpose, RollStep, TurnAction};

/// For each soak: how long it takes, and for how long a's gate must hold without a break.
fn soaks(plan: &Plan) -> Vec<(u32, Option<u32>)> {
    let stored = serde_json::to_string(plan).unwrap();
    let mut roll = Roll::new(serde_json::from_str(&stored).unwrap());
    let mut soaks = Vec::new();
    loop {
        let step = roll.next().remove(0);
        let Some((name, act)) = step.node().zip(step.act()) else {
            return soaks;
        };
        roll.act(name.as_str(), act);
        if let (RollStep::Hold(hold), TurnAction::Soak) = (&step, act) {
            let watched = hold.gates.iter().find(|watched| watched.node == node("a"));
            let unbroken = match watched.unwrap().purpose {
                HoldPurpose::Must { hold, .. } => Some(hold),
                HoldPurpose::Keep { .. } => None,
            };
            soaks.push((hold.at_least, unbroken));
        }
    }
}

#[test]
fn a_node_soaks_in_its_own_turn_or_in_the_last() {
    let mut plan = plan();
    assert_eq!(soaks(&plan), [(10, Some(10)), (10, None)]);
    let postponed = PostponedSoaks {
        nodes: [node("a")].into(),
        until: vec![node("b")],
    };
    plan.postponed_soaks = postponed;
    assert_eq!(soaks(&plan), [(0, Some(0)), (10, Some(10))]);
}

#[test]
fn only_a_postponed_soak_leaves_out_the_commands_of_other_nodes() {
    // The gate of c is no command, and always counts.
    for (postponed, wanted) in [("a", [2, 2, 3, 3]), ("b", [2, 2, 3, 2])] {
        let mut plan = plan();
        for turn in plan.turns.values_mut() {
            turn.undrain.clear();
            turn.gates.truncate(1);
            turn.gates[0].probe = Probe::Command {
                run: "true".to_owned(),
                timeout: 30,
            };
        }
        let postponed = PostponedSoaks {
            nodes: [node(postponed)].into(),
            until: Vec::new(),
        };
        plan.postponed_soaks = postponed;
        let (mut roll, mut probed) = (Roll::new(plan), Vec::new());
        while let Some(step) = roll.next().first()
            && let Some((name, act)) = step.node().zip(step.act())
        {
            if let RollStep::Hold(hold) = step {
                probed.push(hold.gates.len());
            }
            roll.act(name.as_str(), act);
        }
        assert_eq!(probed, wanted);
    }
}
