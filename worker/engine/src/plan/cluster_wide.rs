//! Fits the turns of a roll to each other, where components are more than their single nodes: members
//! are restarted one at a time, and what is due `once` runs in one turn.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::{Command, ReleaseComponent};

use super::input::Input;
use super::members::{System, defer};
use super::once::Holders;
use super::{Turn, actions, once_first};
use crate::members::shell;
use crate::observed::DueMark;

type Turns = BTreeMap<NodeName, Turn>;

/// Returns the waves, split where that is needed.
pub(super) fn fit(
    input: &Input<'_>,
    systems: &[System<'_>],
    turns: &mut Turns,
    mut waves: Vec<Vec<NodeName>>,
) -> Vec<Vec<NodeName>> {
    let first = once_first::place(input, systems, turns, &mut waves);
    let fitting = Fitting { input, systems };
    let order: Vec<NodeName> = waves.concat();
    let once: Vec<Once<'_>> = fitting
        .once(turns, &order)
        .into_iter()
        .filter_map(|(name, nodes)| Once::new(name, &nodes, &Holders::new(input, name)))
        .collect();
    let restarted = systems.iter().flat_map(|system| system.restarted(turns));
    let mut single: BTreeSet<NodeName> = restarted.collect();
    let ends = once.iter().flat_map(|once| {
        let runs = !fitting.only_marks(once);
        [runs.then_some(&once.last), once.newest.as_ref()]
    });
    single.extend(ends.flatten().cloned());
    single.extend(first.iter().filter_map(|first| first.runner().cloned()));
    for (index, node) in order.iter().enumerate() {
        let Some(turn) = turns.get_mut(node) else {
            continue;
        };
        for system in systems {
            system.fit(turn, &order[..index]);
        }
        fitting.defer_what_needs_members(turn);
        for first in &first {
            first.fit(turn);
        }
        for once in &once {
            fitting.add_once(turn, once);
        }
    }
    let split = |wave: Vec<NodeName>| -> Vec<Vec<NodeName>> {
        let parts = wave.chunk_by(|a, b| !single.contains(a) && !single.contains(b));
        parts.map(<[NodeName]>::to_vec).collect()
    };
    waves.into_iter().flat_map(split).collect()
}

/// Where a component's `once` runs.
struct Once<'a> {
    component: &'a ComponentName,
    /// Runs it over the new files.
    last: NodeName,
    /// The last node may roll back alone, so it undoes it, unless it is behind.
    last_undoes: bool,
    /// Runs it over the old files when it rolls back.
    newest: Option<NodeName>,
}

impl<'a> Once<'a> {
    /// `nodes`: those in whose turns it is due, in order.
    fn new(
        component: &'a ComponentName,
        nodes: &[NodeName],
        holders: &Holders<'_>,
    ) -> Option<Self> {
        let last = nodes.last()?;
        Some(Self {
            component,
            last: last.clone(),
            last_undoes: !holders.is_behind(last),
            newest: holders.newest(nodes).cloned(),
        })
    }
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

    fn is_ready(&self, node: &NodeName, component: &ReleaseComponent) -> bool {
        System::are_in(self.systems, node, component)
    }

    /// Whether the last node only marks it for later, and has nothing to undo either.
    fn only_marks(&self, once: &Once<'_>) -> bool {
        let mut targets = self.targets(&once.last);
        self.held(&once.last, once.component).is_none()
            && targets.any(|it| it.name == *once.component && !self.is_ready(&once.last, it))
    }

    /// It would fail without them, forward and backward, and take back the roll that brings them in.
    fn defer_what_needs_members(&self, turn: &mut Turn) {
        let node = turn.node.clone();
        for own in self.targets(&node).filter(|own| own.members.is_none()) {
            let is_new = self.held(&node, &own.name).is_none();
            let acts = turn.forward.iter().any(|step| step.component == own.name);
            if (is_new || acts || self.is_marked(&node, &own.name)) && !self.is_ready(&node, own) {
                let label = format!("after the last turn: {} is applied", own.name);
                defer(turn, &own.name, is_new, label);
            } else if self
                .held(&node, &own.name)
                .is_some_and(|held| !held.needs.is_empty())
            {
                // The node may be cut off from the members when it rolls back.
                let steps = turn.backward.iter_mut();
                for step in steps.filter(|step| step.component == own.name) {
                    *step = shell::undo_or_later(step);
                }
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

    fn add_once(&self, turn: &mut Turn, once: &Once<'_>) {
        let (node, name) = (turn.node.clone(), once.component);
        let held = self.held(&node, name);
        let commands = |component: &ReleaseComponent, wrap: fn(&Command) -> Command| {
            let due = actions::once(component, held.is_none(), &turn.changes);
            if due.is_empty() || self.is_ready(&node, component) {
                return due.into_iter().map(wrap).collect();
            }
            let label = format!("after the last turn: cluster-wide actions of {name}");
            vec![shell::later(name, DueMark::Once, label)]
        };
        let is_last = once.last == node;
        let target = self.targets(&node).find(|it| is_last && it.name == *name);
        let forward = target.map(|target| commands(target, shell::once));
        let backward = match held {
            // Its old files are applied after the rollback, and only then can this follow.
            Some(held) if shell::defers(&turn.backward, name) && self.is_ready(&node, held) => {
                let label = format!("after the rollback: cluster-wide actions of {name}");
                Vec::from_iter(is_last.then(|| shell::later(name, DueMark::Once, label)))
            }
            Some(held) if once.newest.as_ref() == Some(&node) => commands(held, shell::once),
            // The other nodes still have the new files then, which may make it fail.
            Some(held) if is_last && once.last_undoes => commands(held, shell::once_or_later),
            _ => Vec::new(),
        };
        turn.forward.extend(forward.into_iter().flatten());
        turn.backward.extend(backward);
    }
}
