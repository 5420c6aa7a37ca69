//! What a merge changes, in one clause: for the outside where anything does, else on the nodes.

use std::collections::BTreeSet;

use windlass_engine::effects::PublicChange;
use windlass_model::ids::NodeName;

use super::by_hand::overwrites;
use super::words::{nodes, sentence, share, verb};
use super::{Preview, Roll, Verdict, changed_commands, counted};
use crate::report::effects::{self, Tense};
use crate::report::message::Text;

/// "Merging puts `blog.example.org` online."
pub(super) fn merging(preview: &Preview) -> Text {
    let Verdict::WouldChange { files, .. } = preview.verdict else {
        return "Merging changes no node.".into();
    };
    let effect = effects::describe(&preview.effects, Tense::Merging);
    if let Some(effect) = effect.or_else(|| overwrites(preview)) {
        return sentence(Text::from("Merging ").join(effect));
    }
    let text = match files {
        0 if preview.commands.is_empty() => {
            let text = format!("Merging installs packages on {}", changed_nodes(preview));
            return sentence(text.into());
        }
        0 => return sentence(changed_commands::merging(preview)),
        _ => Text::from("Merging changes ").join(changed_files(preview, files)),
    };
    text.words(format!(" on {}.", changed_nodes(preview)))
}

/// What follows a release or a repair: "`blog.example.org` goes online". `None` where the preview
/// did not find it out.
pub(super) fn going(preview: &Preview) -> Option<Text> {
    let files = match preview.verdict {
        Verdict::WouldChange { files, .. } => files,
        Verdict::NoChange => return Some("no node changes".into()),
        _ => return None,
    };
    let effect = effects::describe(&preview.effects, Tense::Going);
    Some(effect.unwrap_or_else(|| match files {
        0 if preview.commands.is_empty() => {
            format!("packages are installed on {}", changed_nodes(preview)).into()
        }
        0 => changed_commands::going(preview),
        _ => {
            let word = verb(files, "change", "changes");
            let nodes = changed_nodes(preview);
            changed_files(preview, files).words(format!(" {word} on {nodes}"))
        }
    }))
}

/// Whether it was found out what changes for the outside. Earlier versions compared files alone,
/// and a branch that cannot be read gives nothing to compare with.
pub(super) fn knows_outside(preview: &Preview) -> bool {
    let is_read = |roll: &Roll| roll.radius.dns_records.is_some();
    let is_read = preview.roll.as_ref().is_some_and(is_read);
    // An edited template or variable can change ports and records that no definition names.
    let mut paths = preview.diffs.iter().map(|shared| shared.file.path.as_str());
    let is_uncertain = paths
        .any(|path| path.starts_with("/etc/windlass/firewall") || path.starts_with("/etc/bind/"));
    is_read && preview.broken.is_none() && !preview.alike.is_empty() && !is_uncertain
}

/// Whether the merge takes something away, for the outside or from a node.
pub(super) fn takes_away(preview: &Preview) -> bool {
    let removed = preview.roll.as_ref().map(|roll| roll.radius.files_removed);
    removed != Some(0) || effects::takes_away(&preview.effects)
}

/// What changes for the outside after the merge, and did not when it was reviewed.
pub(super) fn unreviewed(reviewed: &Preview, planned: &Preview) -> Vec<PublicChange> {
    let key = |change: &PublicChange| (change.added, change.what.clone(), change.nodes.clone());
    let known: BTreeSet<_> = reviewed.effects.iter().map(key).collect();
    let planned = planned.effects.iter();
    let new = planned.filter(|change| !known.contains(&key(change)));
    new.cloned().collect()
}

/// The one file by its path, several by their number.
fn changed_files(preview: &Preview, files: usize) -> Text {
    let mut paths = preview.diffs.iter().map(|shared| &shared.file.path);
    match paths.next() {
        Some(first) if preview.left_out == 0 && paths.all(|path| path == first) => {
            Text::default().name(first.as_str())
        }
        _ => counted(files, "file").into(),
    }
}

fn changed_nodes(preview: &Preview) -> String {
    let Verdict::WouldChange {
        nodes: count, of, ..
    } = preview.verdict
    else {
        return "no node".to_owned();
    };
    let of_files = preview.diffs.iter().flat_map(|shared| &shared.nodes);
    let of_roll = preview.roll.iter().flat_map(|roll| &roll.turns);
    let of_files: BTreeSet<&NodeName> = of_files.collect();
    let of_roll: BTreeSet<&NodeName> = of_roll.map(|turn| &turn.node).collect();
    let names = [of_files, of_roll]
        .into_iter()
        .find(|names| names.len() == count);
    names.map_or_else(|| share(count, of), |names| nodes(names, of))
}
