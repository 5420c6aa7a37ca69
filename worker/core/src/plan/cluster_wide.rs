//! Fits the turns of a roll to each other, where components are more than their single nodes: members
//! are restarted one at a time, and what is due `once` runs in one turn.

use std::collections::{BTreeMap, BTreeSet};

use super::input::Input;
use super::members::{System, defer};
use super::{Turn, actions};
use crate::ids::{ComponentName, NodeName};
use crate::members::shell;
use crate::observed::DueMark;
use crate::release::ReleaseComponent;

type Turns = BTreeMap<NodeName, Turn>;

/// Returns the waves, split where that is needed.
pub(super) fn fit(
    input: &Input<'_>,
    systems: &[System<'_>],
    turns: &mut Turns,
    waves: Vec<Vec<NodeName>>,
) -> Vec<Vec<NodeName>> {
    let fitting = Fitting { input, systems };
    let order: Vec<NodeName> = waves.concat();
    let once = fitting.once(turns, &order);
    let restarted = systems.iter().flat_map(|system| system.restarted(turns));
    let mut single: BTreeSet<NodeName> = restarted.collect();
    let ends = once.values().flat_map(|own| [own.first(), own.last()]);
    single.extend(ends.flatten().cloned());
    for (index, node) in order.iter().enumerate() {
        let Some(turn) = turns.get_mut(node) else {
            continue;
        };
        for system in systems {
            system.fit(turn, &order[..index]);
        }
        fitting.defer_what_needs_members(turn);
        for (name, nodes) in &once {
            fitting.add_once(turn, name, nodes);
        }
    }
    let split = |wave: Vec<NodeName>| -> Vec<Vec<NodeName>> {
        let parts = wave.chunk_by(|a, b| !single.contains(a) && !single.contains(b));
        parts.map(<[NodeName]>::to_vec).collect()
    };
    waves.into_iter().flat_map(split).collect()
}

struct Fitting<'a> {
    input: &'a Input<'a>,
    systems: &'a [System<'a>],
}

impl<'a> Fitting<'a> {
    fn targets(&self, node: &NodeName) -> impl Iterator<Item = &'a ReleaseComponent> + use<'a> {
        let release = self.input.bundle.releases.get(node).into_iter();
        release.flat_map(|release| &release.meta.components)
    }

    fn held(&self, node: &NodeName, name: &ComponentName) -> Option<&'a ReleaseComponent> {
        self.input.observed.state(node)?.component(name)
    }

    fn is_marked(&self, node: &NodeName, name: &ComponentName) -> bool {
        let state = self.input.observed.state(node);
        let own = state.and_then(|state| state.components.get(name));
        own.is_some_and(|own| own.due.contains(&DueMark::Apply))
    }

    /// Whether it and what it needs are in on the node, as far as they have members.
    fn is_ready(&self, node: &NodeName, component: &ReleaseComponent) -> bool {
        let mut names = component.needs.iter().chain([&component.name]);
        let is_out = |name| self.systems.iter().any(|s| s.is(name) && !s.is_in(node));
        !names.any(is_out)
    }

    /// What has never run here would fail without them, and take the roll back that founds them.
    fn defer_what_needs_members(&self, turn: &mut Turn) {
        let node = turn.node.clone();
        for own in self.targets(&node).filter(|own| own.members.is_none()) {
            let is_new = self.held(&node, &own.name).is_none();
            if (is_new || self.is_marked(&node, &own.name)) && !self.is_ready(&node, own) {
                let label = format!("after the last turn: {} is applied", own.name);
                defer(turn, &own.name, is_new, label);
            }
        }
    }

    /// The nodes, in order, in whose turns a component's `once` is due.
    fn once(
        &self,
        turns: &Turns,
        order: &[NodeName],
    ) -> BTreeMap<&'a ComponentName, Vec<NodeName>> {
        let mut all: BTreeMap<_, Vec<NodeName>> = BTreeMap::new();
        for turn in order.iter().filter_map(|node| turns.get(node)) {
            for own in self.targets(&turn.node) {
                let is_new = self.held(&turn.node, &own.name).is_none();
                if !actions::once(own, is_new, &turn.changes).is_empty() {
                    all.entry(&own.name).or_default().push(turn.node.clone());
                }
            }
        }
        all
    }

    /// The last node runs it over the new files. The first goes back last, and runs it over the old ones.
    fn add_once(&self, turn: &mut Turn, name: &ComponentName, nodes: &[NodeName]) {
        let node = turn.node.clone();
        let held = self.held(&node, name);
        let commands = |own: &ReleaseComponent| {
            let due = actions::once(own, held.is_none(), &turn.changes);
            if due.is_empty() || self.is_ready(&node, own) {
                return due.into_iter().map(shell::once).collect();
            }
            let label = format!("after the last turn: what {name} does once");
            vec![shell::later(name, DueMark::Once, label)]
        };
        let target = self.targets(&node).find(|own| own.name == *name);
        let forward = target.filter(|_| nodes.last() == Some(&node)).map(commands);
        let backward = held.filter(|_| nodes.first() == Some(&node)).map(commands);
        turn.forward.extend(forward.into_iter().flatten());
        turn.backward.extend(backward.into_iter().flatten());
    }
}
