//! Folds what an update of Windlass' own components changes in programs and commands, so that a
//! review can go to restarts, configuration and the owner's edits. The update is rendered alone, and
//! whatever differs from that result stays in view.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::plan::ChangeKind;
use windlass_model::ids::{ComponentName, Digest, NodeName, NodePath};
use windlass_model::reason::BuiltInChange;
use windlass_model::release::{Bundle, FileMeta, Part};
use windlass_model::snapshot::Snapshot;

use super::words::{nodes, of_nodes};
use super::{Preview, Roll, counted};
use crate::report::commands::{self, CommandDiff};
use crate::report::diff::FileDiff;
use crate::report::message::{Step, Text};

/// Files elsewhere count as configuration.
const PROGRAM_FOLDERS: [&str; 3] = ["/usr/local/bin/", "/usr/local/lib/", "/usr/local/sbin/"];
const MOST_ACTIONS: usize = 20;
const MOST_NODE_GROUPS: usize = 8;

/// The built-in components that a change adds, removes or moves to another release.
#[derive(Debug)]
pub struct BuiltInUpdate {
    /// The old snapshot with only that change.
    pub alone: Snapshot,
    /// By component, as `BuiltInChange` has them.
    pub titles: BTreeMap<String, String>,
    /// The components that now equal a release.
    pub unmodified: BTreeSet<String>,
}

/// What is rendered before a change, with its `BuiltInUpdate` alone, and with all of it.
#[derive(Clone, Copy)]
pub struct UpdateBundles<'a> {
    pub old: &'a Bundle,
    pub alone: &'a Bundle,
    pub new: &'a Bundle,
}

impl BuiltInUpdate {
    /// Marks the differences that come from the update alone.
    pub fn fold(&self, preview: &mut Preview, bundles: UpdateBundles<'_>) {
        for shared in &mut preview.diffs {
            let on_each = shared.nodes.iter();
            let on_each = on_each.map(|node| self.of_file(&shared.file, node, bundles));
            let changes: Option<Vec<_>> = on_each.collect();
            if let Some(change) = changes.and_then(|mut changes| changes.pop()) {
                change.add_to(&mut shared.file.note);
            }
        }
        let by_update = changed_commands(bundles.old, bundles.alone);
        let by_owner = changed_commands(bundles.alone, bundles.new);
        for command in &mut preview.commands {
            let keys = command_keys(command);
            if keys.is_subset(&by_update)
                && keys.is_disjoint(&by_owner)
                && let Some(change) = self.change_of(&command.component)
            {
                change.add_to(&mut command.note);
            }
        }
    }

    fn change_of(&self, component: &ComponentName) -> Option<BuiltInChange<'_>> {
        Some(BuiltInChange(self.titles.get(component.as_str())?))
    }

    fn of_file(
        &self,
        file: &FileDiff,
        node: &NodeName,
        bundles: UpdateBundles<'_>,
    ) -> Option<BuiltInChange<'_>> {
        let path = file.path.as_str();
        PROGRAM_FOLDERS
            .iter()
            .find(|folder| path.starts_with(**folder))?;
        let [old, alone, new] =
            [bundles.old, bundles.alone, bundles.new].map(|bundle| meta(bundle, node, &file.path));
        let is_update = is_same(alone, new) && !is_same(old, new);
        // The nodes may get their roles in the same commit as the component.
        let is_installed =
            file.kind == ChangeKind::Create && new.is_some_and(|new| self.is_verbatim(new));
        let change = self.change_of(&new.or(old)?.component);
        change.filter(|_| is_update || is_installed)
    }

    /// Whether an unmodified component installs the file as Windlass ships it.
    fn is_verbatim(&self, file: &FileMeta) -> bool {
        let source = file.inputs.first().and_then(|path| self.alone.file(path));
        self.unmodified.contains(file.component.as_str())
            && source.map(Digest::of) == Some(file.digest)
    }
}

fn meta<'b>(bundle: &'b Bundle, node: &NodeName, path: &NodePath) -> Option<&'b FileMeta> {
    bundle.releases.get(node)?.meta.files.get(path)
}

fn is_same<'m>(one: Option<&'m FileMeta>, other: Option<&'m FileMeta>) -> bool {
    let facts = |file: &'m FileMeta| (file.digest, &file.mode, &file.owner);
    one.map(facts) == other.map(facts)
}

type CommandKey = (NodeName, ComponentName, Part, String);

fn command_keys(command: &CommandDiff) -> BTreeSet<CommandKey> {
    let CommandDiff {
        component,
        part,
        label,
        ..
    } = command;
    let key = |node: &NodeName| (node.clone(), component.clone(), *part, label.clone());
    command.nodes.iter().map(key).collect()
}

fn changed_commands(old: &Bundle, new: &Bundle) -> BTreeSet<CommandKey> {
    let changes = commands::changes(&commands::of_bundle(old), &commands::of_bundle(new));
    changes.iter().flat_map(command_keys).collect()
}

/// Whether the difference with this note is folded.
pub fn is_folded(note: Option<&str>) -> bool {
    BuiltInChange::parse(note).is_some()
}

/// One line for each folded component: "stacks 0.4.0 → 0.5.0: 80 program files, 3 commands".
pub fn lines(preview: &Preview) -> Vec<String> {
    let mut folded: BTreeMap<_, [BTreeSet<&str>; 2]> = BTreeMap::new();
    for file in preview.diffs.iter().map(|shared| &shared.file) {
        if let Some(change) = BuiltInChange::parse(file.note.as_deref()) {
            let [files, _] = folded.entry(change).or_default();
            files.insert(file.path.as_str());
        }
    }
    for command in &preview.commands {
        if let Some(change) = BuiltInChange::parse(command.note.as_deref()) {
            let [_, commands] = folded.entry(change).or_default();
            commands.insert(&command.label);
        }
    }
    let lines = folded.into_iter().map(|(change, names)| {
        let counts = names.iter().zip(["program file", "command"]);
        let counts = counts.filter(|(names, _)| !names.is_empty());
        let counts: Vec<String> = counts
            .map(|(names, what)| counted(names.len(), what))
            .collect();
        format!("{change}: {}", counts.join(", "))
    });
    lines.collect()
}

/// Introduces `lines`.
pub fn heading() -> Text {
    Text::told("Changed only by Windlass; `windlass diff --full` shows the lines:")
}

/// The restarts of an update, which its folded differences would hide.
pub(super) fn leading_steps(preview: &Preview) -> Vec<Step> {
    let roll = preview.roll.as_ref().filter(|_| !lines(preview).is_empty());
    let sentences = roll.map(|roll| restarts(roll, of_nodes(preview)));
    sentences.into_iter().flatten().map(Step::new).collect()
}

/// The actions of a roll, in one sentence for each set of nodes that run the same.
pub fn restarts(roll: &Roll, node_count: usize) -> Vec<Text> {
    let mut by_action: BTreeMap<&str, BTreeSet<&NodeName>> = BTreeMap::new();
    for turn in &roll.turns {
        for action in &turn.actions {
            by_action.entry(action).or_default().insert(&turn.node);
        }
    }
    let mut by_nodes: BTreeMap<BTreeSet<&NodeName>, Vec<&str>> = BTreeMap::new();
    for (action, on) in by_action {
        by_nodes.entry(on).or_default().push(action);
    }
    let sentence = |on: &str, actions: Vec<&str>| {
        let text = Text::from(format!("The roll runs on {on}: "));
        text.join(Text::list(actions, MOST_ACTIONS)).ended()
    };
    let mut groups = by_nodes.into_iter();
    let named = groups.by_ref().take(MOST_NODE_GROUPS);
    let mut sentences: Vec<Text> = named
        .map(|(on, actions)| sentence(&nodes(on, node_count), actions))
        .collect();
    let further: Vec<&str> = groups.flat_map(|(_, actions)| actions).collect();
    sentences.extend((!further.is_empty()).then(|| sentence("some nodes", further)));
    sentences
}
