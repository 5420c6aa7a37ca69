//! Marks a roll that changes only applications, which then leaves out what an application cannot
//! break: other components' checks, closed ports, the owner's login, and the comparison of
//! machines. Sites, instances, services and members are still probed, because an application can
//! crash late or starve its database.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use windlass_model::gate::Gate;
use windlass_model::ids::ComponentName;
use windlass_model::release::{Check, CheckOn, ReleaseMeta};
use windlass_model::stored::{Extensible, Extension, ProbeView};
use windlass_render::render::ApplicationFiles;

use super::context::PlanningContext;
use super::input::Input;
use super::value::{Plan, Turn};

/// The plan of such a roll carries it, and so does each release that the roll stages.
#[derive(Debug, Serialize, Deserialize)]
pub struct ApplicationRoll {
    /// The components whose files change.
    pub components: BTreeSet<ComponentName>,
    /// The components that connect the nodes. Their gates show a partition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tunnels: Vec<ComponentName>,
}

impl Extension for ApplicationRoll {
    const NAME: &'static str = "application-roll";
    const VERSION: u32 = 1;
    /// A worker that does not know it probes more often.
    const REQUIRED: bool = false;
}

impl ApplicationRoll {
    pub fn of(carrier: &impl Extensible) -> Option<Self> {
        carrier.extension().ok().flatten()
    }

    /// Whether the gate is a command of a component that the roll leaves alone.
    pub fn is_bystander(&self, gate: &Gate) -> bool {
        matches!(ProbeView::of(&gate.probe), ProbeView::Command { .. })
            && !self.components.contains(&gate.component)
    }

    /// The checks that a node runs on a staged release, each with its index among all checks.
    pub fn node_checks(release: &ReleaseMeta) -> impl Iterator<Item = (usize, &Check)> {
        let roll = Self::of(release);
        let checks = release.components.iter().flat_map(|it| &it.checks);
        checks.enumerate().filter(move |(_, check)| {
            let is_changed = |roll: &Self| roll.components.contains(&check.command.component);
            check.on != CheckOn::Worker && roll.as_ref().is_none_or(is_changed)
        })
    }
}

pub(super) fn fit(input: &Input<'_>, context: &PlanningContext, plan: &mut Plan) {
    let changes = plan.turns.values().flat_map(|turn| &turn.changes);
    let roll = ApplicationRoll {
        components: changes.map(|file| file.component.clone()).collect(),
        tunnels: context.tunnels.clone(),
    };
    let mut turns = plan.turns.values();
    if turns.all(|turn| is_confined(input, &roll, turn)) && plan.set_extension(&roll).is_ok() {
        let of_turns = plan.turns.values_mut().map(|turn| &mut turn.gates);
        for gates in of_turns.chain(plan.unchanged.values_mut()) {
            gates.retain(|gate| !ProbeView::of(&gate.probe).is_closed_port());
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
    let files = ApplicationFiles::of_both(old, new);
    // Another component's action may watch an application's file.
    let mut actions = turn.forward.iter();
    !turn.changes.is_empty()
        && turn.changes.iter().all(|file| files.contains(&file.path))
        && actions.all(|action| roll.components.contains(&action.component))
        && turn.adopt.is_empty()
        && old.components == new.components
        && old.gates == new.gates
}
