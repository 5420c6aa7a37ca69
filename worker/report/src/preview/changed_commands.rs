//! Says in a sentence which commands and gates a merge changes.

use std::collections::BTreeSet;

use windlass_engine::plan::ChangeKind;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::Part;

use super::built_in::is_folded;
use super::words::{MOST, nodes, of_nodes, verb};
use super::{Preview, Verdict};
use crate::report::commands::CommandDiff;
use crate::report::message::Text;

/// "Merging changes the command `reload haproxy`, which vps1 and vps2 run as root"
pub(super) fn merging(preview: &Preview) -> Text {
    let changes = strongest(preview);
    let does = |kind: &str| changes.iter().all(|it| it.verb() == kind);
    let does = match (does("new"), does("removed")) {
        (true, _) => "adds",
        (_, true) => "removes",
        _ => "changes",
    };
    let on: BTreeSet<&NodeName> = changes.iter().flat_map(|it| &it.nodes).collect();
    let (count, on) = (on.len(), nodes(on, of_nodes(preview)));
    let whose = match changes.iter().any(|it| it.runs) {
        true => format!(", which {on} {} as root", verb(count, "run", "runs")),
        false => format!(" of {on}"),
    };
    let (names, _) = named(&changes);
    Text::from(format!("Merging {does} "))
        .join(names)
        .words(whose)
}

/// "the command `reload haproxy` changes"
pub(super) fn going(preview: &Preview) -> Text {
    changing(&strongest(preview))
}

/// "It does not run now, but when files of haproxy change next." `None` where that is not so for all
/// of them.
pub(super) fn due(preview: &Preview) -> Option<Text> {
    let changes = strongest(preview);
    let waits = |change: &&CommandDiff| {
        change.part == Part::Apply && !change.is_task && change.kind != ChangeKind::Remove
    };
    let has_turns = preview.roll.iter().any(|roll| !roll.turns.is_empty());
    if has_turns || !changes.iter().all(waits) {
        return None;
    }
    let components: BTreeSet<&ComponentName> = changes.iter().map(|it| &it.component).collect();
    let component = components.first().filter(|_| components.len() == 1)?;
    let (_, count) = named(&changes);
    let do_not = verb(count, "They do", "It does");
    Some(format!("{do_not} not run now, but when files of {component} change next.").into())
}

/// What a person must read where the first sentence is about something else.
pub(super) fn to_read(preview: &Preview) -> Option<Text> {
    let is_told = matches!(preview.verdict, Verdict::WouldChange { files: 0, .. });
    let is_owners = |it: &&CommandDiff| it.runs && !is_folded(it.note.as_deref());
    let runs: Vec<&CommandDiff> = preview.commands.iter().filter(is_owners).collect();
    if runs.is_empty() || (is_told && preview.effects.is_empty()) {
        return None;
    }
    let on: Vec<&NodeName> = runs.iter().flat_map(|it| &it.nodes).collect();
    let on = nodes(on, of_nodes(preview));
    if runs.iter().all(|it| it.kind == ChangeKind::Remove) {
        let text = Text::from(format!("Removed from {on}: "));
        return Some(text.join(named(&runs).0).words("."));
    }
    let text = Text::from(format!("Review what runs as root on {on}: "));
    Some(text.join(changing(&runs)).words("."))
}

/// The commands, or the gates where no command changes.
fn strongest(preview: &Preview) -> Vec<&CommandDiff> {
    let (runs, gates): (Vec<&CommandDiff>, Vec<_>) =
        preview.commands.iter().partition(|it| it.runs);
    if runs.is_empty() { gates } else { runs }
}

fn changing(changes: &[&CommandDiff]) -> Text {
    let (names, count) = named(changes);
    names.words(verb(count, " change", " changes"))
}

/// "the command `reload haproxy`", "the gates `a` and `b`", and how many names there are.
fn named(changes: &[&CommandDiff]) -> (Text, usize) {
    let mut seen = BTreeSet::new();
    let labels = changes.iter().map(|it| it.label.as_str());
    let labels: Vec<&str> = labels.filter(|label| seen.insert(*label)).collect();
    let count = labels.len();
    let what = match changes.iter().any(|it| it.runs) {
        true => verb(count, "the commands ", "the command "),
        false => verb(count, "the gates ", "the gate "),
    };
    (Text::from(what).join(Text::list(labels, MOST)), count)
}
