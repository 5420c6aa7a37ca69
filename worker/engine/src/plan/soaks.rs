//! Chooses the turns that wait for `min_healthy_time` under `soak_turns: canary`. The others soak
//! together with the last turn, so a roll still ends only after every node has stayed healthy.

use std::collections::BTreeSet;

use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::cluster::SoakTurns;

use super::input::Input;
use super::members::System;
use super::outline::Outline;
use super::{Plan, PostponedSoaks, Turn};

/// What one turn can try out for later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change<'a> {
    FirstRelease,
    Component(&'a ComponentName),
}

pub(super) fn fit(input: &Input<'_>, systems: &[System<'_>], plan: &mut Plan) {
    if input.outline.policy.soak_turns == SoakTurns::All {
        return;
    }
    let postponed = postponed(plan, |turn| risks_quorum(input.outline, systems, turn));
    if !postponed.nodes.is_empty() {
        plan.postponed_soaks = postponed;
    }
}

fn postponed(plan: &Plan, risks_quorum: impl Fn(&Turn) -> bool) -> PostponedSoaks {
    let mut postponed = PostponedSoaks::default();
    let mut tried = BTreeSet::new();
    for (index, wave) in plan.waves.iter().enumerate() {
        let now = changes(plan, wave);
        let later = changes(plan, &plan.waves[index + 1..].concat());
        let is_canary = now.difference(&tried).any(|change| later.contains(change));
        let mut turns = wave.iter().filter_map(|node| plan.turns.get(node));
        if later.is_empty() && !now.is_empty() {
            postponed.until.clone_from(wave);
        } else if !is_canary && !turns.any(&risks_quorum) {
            postponed.nodes.extend(wave.iter().cloned());
        }
        tried.extend(now);
    }
    postponed
}

/// Empty if the turns only record something, such as a new gate or a node's new name.
fn changes<'a>(plan: &'a Plan, nodes: &[NodeName]) -> BTreeSet<Change<'a>> {
    let mut changes = BTreeSet::new();
    for turn in nodes.iter().filter_map(|node| plan.turns.get(node)) {
        if turn.base.is_some() {
            changes.extend(components(turn).map(Change::Component));
        } else {
            changes.insert(Change::FirstRelease);
        }
    }
    changes
}

fn components(turn: &Turn) -> impl Iterator<Item = &ComponentName> {
    let actions = turn.forward.iter().map(|action| &action.component);
    actions.chain(turn.changes.iter().map(|file| &file.component))
}

/// A member can also be lost through what it runs on, such as the mesh or the firewall.
fn risks_quorum(outline: &Outline, systems: &[System<'_>], turn: &Turn) -> bool {
    let active = systems.iter().filter(|system| system.is_in(&turn.node));
    let mut foundations = active
        .filter_map(|system| outline.comes_after.get(system.name()))
        .flat_map(|earlier| earlier.iter().chain(&outline.tunnels));
    let restarts_member = !turn.company.is_empty();
    restarts_member || foundations.any(|name| components(turn).any(|changed| changed == name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::fixtures::{
        PlanFixture, bundle, component, member, node, release, says, state,
    };

    /// Each word is a node's turn and names what changes: `d` a database, `m` the mesh below it,
    /// `w` and `z` other components. `+` is a new node, and `-` a renamed one.
    fn plan(turns: &str, soak_turns: SoakTurns) -> Plan {
        let part = |name: &str, changed: &str| {
            let files = [
                ("/etc/m", "m"),
                ("/etc/d", "d"),
                ("/etc/w", "w"),
                ("/etc/z", "z"),
            ];
            let content = |owner: &str| {
                if changed.contains(owner) {
                    "new"
                } else {
                    "old"
                }
            };
            let files = files.map(|(path, owner)| (path, owner, content(owner)));
            let mut components = ["m", "w", "z"].map(|name| component(name, &[])).to_vec();
            components.push(member("d"));
            release(name, "commit", &files, components, Vec::new())
        };
        let (mut releases, mut states) = (Vec::new(), Vec::new());
        for (name, changed) in ["a", "b", "c", "d"].into_iter().zip(turns.split(' ')) {
            let mut held = state((changed != "+").then_some(&part(name, "")));
            if let Some(current) = &mut held.current {
                current.node = node(if changed == "-" { "former" } else { name });
                let database = held.components.entry("d".parse().unwrap()).or_default();
                database.reply = Some(says("in"));
            }
            releases.push(part(name, changed));
            states.push((name, held));
        }
        let mut fixture = PlanFixture::new(bundle("commit", releases), states);
        fixture.tunnels.push("m".parse().unwrap());
        fixture.comes_after.insert("d".parse().unwrap(), Vec::new());
        fixture.policy.soak_turns = soak_turns;
        fixture.plan()
    }

    fn soaking(plan: &Plan) -> String {
        let postponed = &plan.postponed_soaks.nodes;
        let soaking = plan.turns.keys().filter(|node| !postponed.contains(*node));
        soaking.map(NodeName::as_str).collect()
    }

    #[test]
    fn canaries_members_and_the_last_change_soak() {
        for (turns, wanted) in [
            ("w w w w", "ad"),
            ("z w w w", "bd"),
            ("z wz w w", "abd"),
            ("+ + + -", "ac"),
            ("d d d d", "abcd"),
            ("m m m m", "abcd"),
            ("w w wd w", "acd"),
            ("- w - -", "b"),
            ("- - - -", ""),
        ] {
            assert_eq!(soaking(&plan(turns, SoakTurns::Canary)), wanted, "{turns}");
            assert_eq!(soaking(&plan(turns, SoakTurns::All)), "abcd", "{turns}");
        }
    }
}
