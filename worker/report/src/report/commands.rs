//! Compares the commands and gates of two commits: text that runs as root, and that no file's
//! difference shows. Each difference is listed once, with all its nodes.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::plan::ChangeKind;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::{Bundle, Part, ReleaseMeta, ReleaseStep, ReleaseTask};

use super::escape::clean;
use super::node_list::node_list;
use super::unified_diff::{paint, painted, unified};

/// For all differences together. Those that exceed it are named without their text.
const MOST_BYTES: usize = 256 * 1024;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub struct CommandDiff {
    pub nodes: Vec<NodeName>,
    pub component: ComponentName,
    pub part: Part,
    /// In JSON, only its label shows that.
    #[serde(skip)]
    pub is_task: bool,
    pub label: String,
    /// The nodes run it as root; else it is a condition that the worker looks at from outside.
    pub runs: bool,
    pub kind: ChangeKind,
    /// Added and removed lines.
    pub added: usize,
    pub removed: usize,
    /// A unified diff of the text that runs.
    pub diff: Option<String>,
    /// What else is different: "timeout: 60 s → 5 s".
    pub note: Option<String>,
}

impl Serialize for CommandDiff {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for CommandDiff {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut diff = Self::deserialize(deserializer)?;
        diff.is_task =
            diff.part == Part::Apply && diff.label.starts_with(ReleaseTask::LABEL_PREFIX);
        Ok(diff)
    }
}

impl CommandDiff {
    /// When it is due, in words that follow its name.
    pub fn due(&self) -> String {
        let component = &self.component;
        match self.part {
            Part::Check => format!("a check of {component}"),
            Part::Apply if self.is_task => format!("a task of {component}"),
            Part::Apply => format!("runs when files of {component} change"),
            Part::Drain => format!("runs before files of {component} change"),
            Part::Undrain => format!("runs after files of {component} have changed"),
            Part::Remove => format!("runs when {component} leaves a node"),
            Part::Gate => format!("a gate of {component}"),
            Part::Members => format!("runs between rolls for the members of {component}"),
            Part::Watch => format!("watches {component} between rolls"),
        }
    }

    pub fn verb(&self) -> &'static str {
        match self.kind {
            ChangeKind::Create => "new",
            ChangeKind::Remove => "removed",
            ChangeKind::Replace | ChangeKind::Attributes => "changed",
        }
    }
}

/// The nodes' releases, without the contents of files.
pub type Releases<'a> = BTreeMap<&'a NodeName, &'a ReleaseMeta>;

pub fn of_bundle(bundle: &Bundle) -> Releases<'_> {
    let releases = bundle.releases.iter();
    releases
        .map(|(node, release)| (node, &release.meta))
        .collect_map()
}

/// The releases that the nodes hold, as far as they reported them.
pub fn of_nodes(observed: &Observed) -> Releases<'_> {
    let states = observed.nodes.iter().filter_map(|(node, seen)| match seen {
        NodeObservation::State(state) => Some((node, state.current.as_ref()?)),
        _ => None,
    });
    states.collect_map()
}

/// What differs on the nodes of `new`.
pub fn changes(old: &Releases<'_>, new: &Releases<'_>) -> Vec<CommandDiff> {
    let known = LazyCell::new(|| {
        old.values()
            .flat_map(|release| ReleaseStep::all(release))
            .map(|step| step.digest())
            .collect::<BTreeSet<Digest>>()
    });
    let mut groups: Vec<CommandDiff> = Vec::new();
    let mut of_label: BTreeMap<(Part, ComponentName, String), Vec<usize>> = BTreeMap::new();
    let mut room = MOST_BYTES;
    for (node, release) in new {
        let before = old.get(node).copied();
        if before.is_some_and(|before| ReleaseStep::are_equal(before, release)) {
            continue;
        }
        for change in of_node(before, release, &known) {
            let key = (change.part, change.component.clone(), change.label.clone());
            let alike = of_label.entry(key).or_default();
            let same = |index: &&usize| groups.get(**index).is_some_and(|it| is_same(it, &change));
            let same = alike.iter().find(same).copied();
            if let Some(group) = same.and_then(|index| groups.get_mut(index)) {
                group.nodes.push((*node).clone());
                continue;
            }
            alike.push(groups.len());
            let nodes = vec![(*node).clone()];
            groups.push(CommandDiff { nodes, ..change });
        }
    }
    for group in &mut groups {
        let length = group.diff.as_ref().map_or(0, String::len);
        match room.checked_sub(length) {
            Some(left) => room = left,
            None => {
                group.diff = None;
                group.note = Some("its diff is too long to be shown".to_owned());
            }
        }
    }
    groups
}

fn is_same(one: &CommandDiff, other: &CommandDiff) -> bool {
    (one.kind, &one.diff, &one.note) == (other.kind, &other.diff, &other.note)
}

/// The steps of one release, each with its digest.
struct Steps(Vec<(Digest, ReleaseStep)>);

impl Steps {
    fn of(release: Option<&ReleaseMeta>) -> Self {
        let steps = release
            .map(ReleaseStep::all)
            .unwrap_or_default()
            .into_iter();
        Self(steps.map(|step| (step.digest(), step)).collect())
    }

    fn digests(&self) -> BTreeSet<Digest> {
        self.0.iter().map(|(digest, _)| *digest).collect()
    }

    /// Those that the other side does not have.
    fn without<'a>(&'a self, others: &BTreeSet<Digest>) -> Vec<(Digest, &'a ReleaseStep)> {
        let own = self.0.iter().filter(|(digest, _)| !others.contains(digest));
        own.map(|(digest, step)| (*digest, step)).collect()
    }

    /// The commands that both sides have, in the order of this one.
    fn in_order(&self, others: &BTreeSet<Digest>) -> BTreeMap<(&ComponentName, Part), Vec<Digest>> {
        let mut parts: BTreeMap<_, Vec<Digest>> = BTreeMap::new();
        for (digest, step) in &self.0 {
            if others.contains(digest) && !matches!(step.part, Part::Check | Part::Gate) {
                let list = parts.entry((&step.component, step.part)).or_default();
                list.push(*digest);
            }
        }
        parts
    }
}

fn of_node(
    old: Option<&ReleaseMeta>,
    new: &ReleaseMeta,
    known: &BTreeSet<Digest>,
) -> Vec<CommandDiff> {
    let has = |release: &ReleaseMeta, step: &ReleaseStep| {
        let mut components = release.components.iter();
        components.any(|own| own.name == step.component)
    };
    let takes_a_turn = old.is_none_or(|old| old.digest != new.digest);
    let (before, after) = (Steps::of(old), Steps::of(Some(new)));
    let (held, wanted) = (before.digests(), after.digests());
    let mut gone = before.without(&wanted);
    // A component that leaves the node takes its steps along; the roll reports that.
    gone.retain(|(_, step)| has(new, step));
    let mut changes = Vec::new();
    for (digest, step) in after.without(&held) {
        let is_new_here = old.is_none_or(|old| !has(old, step));
        if is_new_here && known.contains(&digest) {
            // Another node runs the very same already.
            continue;
        }
        let like = |old: &ReleaseStep| {
            (old.part, &old.component, old.runs) == (step.part, &step.component, step.runs)
        };
        let named = |(_, old): &(Digest, &ReleaseStep)| like(old) && old.label == step.label;
        let place = gone.iter().position(named);
        let place = place.or_else(|| gone.iter().position(|(_, old)| like(old) && step.runs));
        match place.map(|place| gone.remove(place)) {
            Some((_, old)) => changes.push(replaced(new, old, step)),
            // The roll names its gates, so a new one is not listed here.
            None if !step.runs && takes_a_turn => {}
            None => changes.push(alone(new, step, ChangeKind::Create)),
        }
    }
    let gone = gone.into_iter();
    changes.extend(gone.map(|(_, step)| alone(new, step, ChangeKind::Remove)));
    changes.extend(varied(new, &before, &after));
    let (old_order, new_order) = (before.in_order(&wanted), after.in_order(&held));
    for (part, order) in &new_order {
        if old_order.get(part) != Some(order)
            && let Some((_, first)) = after.0.iter().find(|(digest, _)| order.contains(digest))
        {
            let note = Some("in a different order".to_owned());
            let change = named(new, first, ChangeKind::Replace);
            changes.push(CommandDiff { note, ..change });
        }
    }
    changes
}

/// Gates with the same digest that differ in what follows from certificates, and that no person
/// set.
fn varied(release: &ReleaseMeta, before: &Steps, after: &Steps) -> Vec<CommandDiff> {
    let varying = |steps: &&(Digest, ReleaseStep)| !steps.1.varying.is_empty();
    let old: BTreeMap<(Digest, &str), &ReleaseStep> = before
        .0
        .iter()
        .filter(varying)
        .map(|(digest, step)| ((*digest, step.label.as_str()), step))
        .collect_map();
    let new = after.0.iter().filter(varying);
    let pairs = new.filter_map(|(digest, step)| {
        let old = old.get(&(*digest, step.label.as_str()))?;
        (old.varying != step.varying).then(|| replaced(release, old, step))
    });
    pairs.collect()
}

/// The change without its text. The node's name is cut from the label, so that all nodes have the
/// same.
fn named(release: &ReleaseMeta, step: &ReleaseStep, kind: ChangeKind) -> CommandDiff {
    let of_node = format!(" on {}", release.node);
    let label = step.label.strip_suffix(&of_node).unwrap_or(&step.label);
    CommandDiff {
        nodes: Vec::new(),
        component: step.component.clone(),
        part: step.part,
        is_task: step.is_task,
        label: label.to_owned(),
        runs: step.runs,
        kind,
        added: 0,
        removed: 0,
        diff: None,
        note: None,
    }
}

/// A new or removed step. A gate needs no text: its label says what it probes.
fn alone(release: &ReleaseMeta, step: &ReleaseStep, kind: ChangeKind) -> CommandDiff {
    let change = named(release, step, kind);
    if !step.runs {
        return change;
    }
    let text = text(step);
    let (added, removed, diff) = match kind {
        ChangeKind::Remove => unified(&text, ""),
        _ => unified("", &text),
    };
    CommandDiff {
        added,
        removed,
        diff: Some(diff),
        ..change
    }
}

fn replaced(release: &ReleaseMeta, old: &ReleaseStep, new: &ReleaseStep) -> CommandDiff {
    let change = named(release, new, ChangeKind::Replace);
    let note = settings(old, new);
    let (old, new) = (text(old), text(new));
    if old == new {
        return CommandDiff { note, ..change };
    }
    let (added, removed, diff) = unified(&old, &new);
    CommandDiff {
        added,
        removed,
        diff: Some(diff),
        note,
        ..change
    }
}

/// What runs, with the files that it may run.
fn text(step: &ReleaseStep) -> String {
    let whole_lines = |text: &str| {
        let end = if text.is_empty() || text.ends_with('\n') {
            ""
        } else {
            "\n"
        };
        format!("{text}{end}")
    };
    let mut text = whole_lines(&step.text);
    for (name, script) in &step.scripts {
        _ = write!(text, "\n# {name}\n{}", whole_lines(script));
    }
    text
}

/// "timeout: 60 s → 5 s"
fn settings(old: &ReleaseStep, new: &ReleaseStep) -> Option<String> {
    let all = |step: &ReleaseStep| -> BTreeMap<&'static str, String> {
        let settings = step.settings.iter().chain(&step.varying);
        settings.cloned().collect_map()
    };
    let (old, new) = (all(old), all(new));
    let names: BTreeSet<&str> = old.keys().chain(new.keys()).copied().collect();
    let value = |side: &BTreeMap<&'static str, String>, name: &str| match side.get(name) {
        Some(value) if !value.is_empty() => value.clone(),
        _ => "none".to_owned(),
    };
    let differing = names
        .into_iter()
        .filter(|name| old.get(name) != new.get(name));
    let notes: Vec<String> = differing
        .map(|name| format!("{name}: {} → {}", value(&old, name), value(&new, name)))
        .collect();
    (!notes.is_empty()).then(|| notes.join("; "))
}

/// All of them as text, for a terminal.
pub fn text_of(changes: &[CommandDiff], colour: bool) -> String {
    let mut text = String::new();
    for change in changes {
        let (label, due) = (clean(&change.label), change.due());
        let nodes = node_list(&change.nodes);
        let title = format!("{label} on {nodes} ({due}): {}", change.verb());
        _ = writeln!(text, "{}", paint(&title, "1", colour));
        if let Some(note) = &change.note {
            _ = writeln!(text, "  {}", clean(note));
        }
        for line in change.diff.iter().flat_map(|diff| diff.lines()) {
            _ = writeln!(text, "{}", painted(line, colour));
        }
        text.push('\n');
    }
    text
}

#[cfg(test)]
#[path = "commands_tests.rs"]
mod tests;
