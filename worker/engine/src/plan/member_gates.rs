//! Gates that fail a turn after which a member of a clustered service is no longer in, whichever
//! component the turn changed.

use windlass_model::gate::Gate;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::Members;

use super::input::Input;
use super::members::System;
use super::value::{Plan, Turn};
use crate::members::shell;

pub(super) fn fit(input: &Input<'_>, systems: &[System<'_>], plan: &mut Plan) {
    for system in systems {
        for (node, release) in &input.bundle.releases {
            let target = release.meta.component(system.name());
            let members = target.and_then(|component| component.members.as_ref());
            let Some(members) = members.filter(|_| system.is_in(node)) else {
                continue;
            };
            let gate = Gate {
                before: false,
                needs: peers_to_await(input, plan, system, members, node),
                ..shell::is_in(system.name(), members, node)
            };
            plan.add_gate(node, gate, true);
        }
    }
}

/// A change to the mesh, such as a new key, cuts a member off until its peers have it too. So the
/// gate waits for those peers, but not for one that loses the mesh.
fn peers_to_await(
    input: &Input<'_>,
    plan: &Plan,
    system: &System<'_>,
    members: &Members,
    node: &NodeName,
) -> Vec<NodeName> {
    let changes = |turn: &Turn, name: &ComponentName| {
        turn.changes.iter().any(|change| change.component == *name)
    };
    let Some(turn) = plan.turns.get(node) else {
        return Vec::new();
    };
    let gates = input.bundle.releases.get(node).into_iter();
    let mut peers: Vec<NodeName> = gates
        .flat_map(|release| &release.meta.gates)
        .filter(|gate| members.after.contains(&gate.component) && changes(turn, &gate.component))
        .flat_map(|gate| gate.needs.iter().map(|peer| (peer, &gate.component)))
        .filter(|(peer, mesh)| {
            let turn = plan.turns.get(*peer);
            system.is_in(peer) && turn.is_some_and(|turn| changes(turn, mesh))
        })
        .map(|(peer, _)| peer.clone())
        .collect();
    peers.sort();
    peers.dedup();
    peers
}
