//! Marks a roll that changes only applications, which then leaves out what an application cannot
//! break: other components' checks, closed ports, the owner's login, and the comparison of
//! machines. Sites, instances, services and members are still probed, because an application can
//! crash late or starve its database.

use windlass_model::release::ApplicationRoll;

use super::input::Input;
use super::value::{Plan, Turn};

pub(super) fn fit(input: &Input<'_>, plan: &mut Plan) {
    let changes = plan.turns.values().flat_map(|turn| &turn.changes);
    let roll = ApplicationRoll {
        components: changes.map(|file| file.component.clone()).collect(),
        tunnels: input.outline.tunnels.clone(),
    };
    let mut turns = plan.turns.values();
    if turns.all(|turn| is_confined(input, &roll, turn)) {
        plan.application_roll = Some(roll);
        let of_turns = plan.turns.values_mut().map(|turn| &mut turn.gates);
        for gates in of_turns.chain(plan.unchanged.values_mut()) {
            gates.retain(|gate| !gate.probe.is_closed_port());
        }
    }
}

/// Whether the turn changes application files, and no other file, command or gate.
fn is_confined(input: &Input<'_>, roll: &ApplicationRoll, turn: &Turn) -> bool {
    let state = input.observed.state(&turn.node);
    let old = state.and_then(|state| state.current.as_ref());
    let new = input.bundle.releases.get(&turn.node).map(|it| &it.meta);
    let Some((old, new)) = old.zip(new) else {
        return false;
    };
    let (before, after) = (&old.application_files, &new.application_files);
    // Another component's action may watch an application's file.
    let mut actions = turn.forward.iter();
    !turn.changes.is_empty()
        && turn
            .changes
            .iter()
            .all(|file| before.both_contain(after, &file.path))
        && actions.all(|action| roll.components.contains(&action.component))
        && turn.adopt.is_empty()
        && old.components == new.components
        && old.tasks == new.tasks
        && old.gates == new.gates
}
