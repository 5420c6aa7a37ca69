//! Places a component's `once: first`: before its other actions in the first turn that runs them, and
//! again over the old files on every node that rolls back and is not behind.

use std::collections::BTreeMap;

use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::OnFailure;
use windlass_model::release::{Command, ReleaseMeta};

use super::input::Input;
use super::members::System;
use super::once::Holders;
use super::{Turn, actions};
use crate::members::shell;
use crate::observed::DueMark;

pub(super) struct OnceFirst<'a> {
    input: &'a Input<'a>,
    component: &'a ComponentName,
    holders: Holders<'a>,
    /// The nodes in whose turns it is due, in the order of the turns.
    due: Vec<NodeName>,
    /// Those of them on which the component's actions are not deferred.
    ready: Vec<NodeName>,
}

/// One for each component in which it is due. Moves turns forward in `waves` where that is needed.
pub(super) fn place<'a>(
    input: &'a Input<'a>,
    systems: &[System<'_>],
    turns: &BTreeMap<NodeName, Turn>,
    waves: &mut Vec<Vec<NodeName>>,
) -> Vec<OnceFirst<'a>> {
    let mut placed: BTreeMap<&ComponentName, OnceFirst<'a>> = BTreeMap::new();
    for turn in waves.iter().flatten().filter_map(|node| turns.get(node)) {
        let (node, state) = (&turn.node, input.observed.state(&turn.node));
        let release = input.bundle.releases.get(node).into_iter();
        for target in release.flat_map(|release| &release.meta.components) {
            let is_new = state.is_none_or(|state| state.component(&target.name).is_none());
            if actions::first(target, is_new, &turn.changes).is_empty() {
                continue;
            }
            let first = placed.entry(&target.name).or_insert_with(|| OnceFirst {
                input,
                component: &target.name,
                holders: Holders::new(input, &target.name),
                due: Vec::new(),
                ready: Vec::new(),
            });
            first.due.push(node.clone());
            if System::are_in(systems, node, target) {
                first.ready.push(node.clone());
            }
        }
    }
    for first in placed.values() {
        first.begin_with_newest(waves);
    }
    let order = waves.concat();
    for first in placed.values_mut() {
        let position = |node: &NodeName| order.iter().position(|other| other == node);
        first.ready.sort_by_cached_key(position);
    }
    placed.into_values().collect()
}

impl OnceFirst<'_> {
    /// The node that runs it over the new files. No other turn may run beside this one.
    pub(super) fn runner(&self) -> Option<&NodeName> {
        self.ready.first()
    }

    /// A node that is behind cannot undo it. If its turn came first and failed, no other node would
    /// roll back, and the cluster would keep the new state.
    fn begin_with_newest(&self, waves: &mut Vec<Vec<NodeName>>) {
        let is_ready = |node: &&NodeName| self.ready.contains(node);
        let earliest = waves.iter().flatten().find(is_ready).cloned();
        let Some(earliest) = earliest.filter(|node| self.holders.is_behind(node)) else {
            return;
        };
        let Some(newest) = self.holders.newest(&self.ready) else {
            return;
        };
        let index = waves.iter().position(|wave| wave.contains(&earliest));
        for wave in waves.iter_mut() {
            wave.retain(|node| node != newest);
        }
        waves.insert(index.unwrap_or_default(), vec![newest.clone()]);
        waves.retain(|wave| !wave.is_empty());
    }

    pub(super) fn fit(&self, turn: &mut Turn) {
        let (node, name) = (turn.node.clone(), self.component);
        let Some(release) = self.input.bundle.releases.get(&node) else {
            return;
        };
        let Some(target) = release.meta.component(name) else {
            return;
        };
        let state = self.input.observed.state(&node);
        let held = state.and_then(|state| state.component(name));
        let later = |words: &str| {
            let label = format!("after the last turn: cluster-wide actions of {name}{words}");
            shell::later(name, DueMark::Once, label)
        };
        if self.runner() == Some(&node) {
            let due = actions::first(target, held.is_none(), &turn.changes);
            let due = due.into_iter().cloned().collect();
            insert(&mut turn.forward, &release.meta, name, due);
            // A later node may undo it while this one keeps the new release.
            if self.input.outline.policy.on_failure == OnFailure::Stop && self.ready.len() > 1 {
                turn.forward.push(later(", again"));
            }
        } else if self.ready.is_empty()
            && self.due.last() == Some(&node)
            && (target.members.is_some() || !shell::defers(&turn.forward, name))
        {
            turn.forward.push(later(""));
        }
        if self.ready.contains(&node) {
            self.undo(turn);
        }
    }

    fn undo(&self, turn: &mut Turn) {
        let (name, state) = (self.component, self.input.observed.state(&turn.node));
        let Some((state, base)) = state.and_then(|state| Some((state, state.current.as_ref()?)))
        else {
            return;
        };
        let Some(held) = base.component(name) else {
            return;
        };
        let marks = state.components.get(name);
        if held.members.is_none() && marks.is_some_and(|it| it.due.contains(&DueMark::Apply)) {
            // The old files were never applied, perhaps because they cannot be yet.
            let label = format!("after the rollback: {name} is applied");
            turn.backward.retain(|step| step.component != *name);
            turn.backward
                .push(shell::later(name, DueMark::Apply, label));
        } else if !self.holders.is_behind(&turn.node) {
            let wrap = if self.runner() == Some(&turn.node) {
                shell::once
            } else {
                // The runner rolls back later, and has the last word.
                shell::once_or_later
            };
            let due = actions::first(held, false, &turn.changes).into_iter();
            insert(&mut turn.backward, base, name, due.map(wrap).collect());
        }
    }
}

/// Before the commands of this component and of those that come after it.
fn insert(
    commands: &mut Vec<Command>,
    release: &ReleaseMeta,
    name: &ComponentName,
    first: Vec<Command>,
) {
    let names = release.components.iter().map(|component| &component.name);
    let later: Vec<&ComponentName> = names.skip_while(|other| *other != name).collect();
    let index = commands
        .iter()
        .position(|command| later.contains(&&command.component))
        .unwrap_or(commands.len());
    commands.splice(index..index, first);
}
