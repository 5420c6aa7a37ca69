//! Shows how files differ, each difference once, however many nodes get it.

use std::collections::BTreeSet;

use windlass_engine::plan::ChangeKind;
use windlass_model::ids::{NodeName, NodePath};

use super::built_in::is_folded;
use super::markdown::{code, fence, text};
use super::part::CommentPart;
use super::words::{nodes, of_nodes, share};
use super::{Against, Preview, Verdict, counted};
use crate::report::{alike, conflict};

/// A single difference of so many lines needs no fold.
const SHORT: usize = 10;
/// With the unchanged lines around them.
const SHORT_WHOLE: usize = 30;

/// Differences that are the same, as indexes into those of the preview.
type Groups = Vec<Vec<usize>>;

/// All of them folded. `title` stands before their number.
pub(super) fn folded<'a>(preview: &'a Preview, title: &str) -> Option<CommentPart<'a>> {
    part(preview, title, groups(preview), preview.left_out)
}

/// The only difference, if it is short.
pub(super) fn open(preview: &Preview) -> Option<String> {
    let groups = groups(preview);
    let [group] = &groups[..] else { return None };
    let file = &preview.diffs.get(*group.first()?)?.file;
    let whole = file.diff.as_deref()?.lines().count();
    let is_short = file.added + file.removed <= SHORT && whole <= SHORT_WHOLE;
    (is_short && preview.left_out == 0).then(|| item(preview, group))
}

/// The lines that cannot be merged, file by file.
pub(super) fn in_conflict(preview: &Preview) -> Vec<String> {
    if preview.conflicts.is_empty() {
        return Vec::new();
    }
    let legend = text(&conflict::legend(&preview.pull_request.branch));
    let files = preview.conflicts.iter().map(|file| {
        let lines = file.lines.iter().map(String::as_str);
        format!("{}\n\n{}", text(&file.title()), fence("diff", lines))
    });
    std::iter::once(format!("{legend}\n\n"))
        .chain(files)
        .collect()
}

/// What was planned after the merge, apart from what was reviewed.
pub(super) fn compared<'a>(reviewed: &Preview, planned: &'a Preview) -> Vec<CommentPart<'a>> {
    if reviewed.against != planned.against || reviewed.diffs.is_empty() {
        return folded(planned, "Now: ").into_iter().collect();
    }
    let known = of_each_node(reviewed);
    let is_known = |index: &usize| {
        let shared = planned.diffs.get(*index);
        shared.is_some_and(|shared| {
            let (file, mut nodes) = (&shared.file, shared.nodes.iter());
            nodes.all(|node| known.contains(&(&file.path, node, file.diff.as_deref())))
        })
    };
    let (old, new): (Groups, Groups) = groups(planned)
        .into_iter()
        .partition(|group| group.iter().all(is_known));
    let new = part(
        planned,
        "Not shown before the merge: ",
        new,
        planned.left_out,
    );
    let old = part(planned, "Shown before the merge: ", old, 0);
    new.into_iter().chain(old).collect()
}

fn part<'a>(
    preview: &'a Preview,
    title: &str,
    mut groups: Groups,
    lost: usize,
) -> Option<CommentPart<'a>> {
    let is_shown = |index: &usize| {
        let shared = preview.diffs.get(*index);
        shared.is_some_and(|shared| !is_folded(shared.file.note.as_deref()))
    };
    groups.retain(|group| group.iter().any(is_shown));
    let known = self::groups(preview).len();
    let indexes: usize = preview.alike.iter().map(Vec::len).sum();
    // Earlier versions did not note which of the lost ones were alike.
    let lost_groups = match indexes == preview.diffs.len() + lost {
        true => preview.alike.len().saturating_sub(known),
        false => lost,
    };
    let count = groups.len() + lost_groups;
    let shown = groups
        .iter()
        .flatten()
        .filter_map(|index| preview.diffs.get(*index));
    let nodes_of_each = shown.clone().map(|shared| shared.nodes.len());
    let files = nodes_of_each.sum::<usize>() + lost;
    let names: BTreeSet<&NodeName> = shown.flat_map(|shared| &shared.nodes).collect();
    let on = match &preview.verdict {
        // Those that are not shown may be on other nodes.
        Verdict::WouldChange { nodes, of, .. } if lost > 0 && names.len() != *nodes => {
            share(*nodes, *of)
        }
        _ => nodes(names, of_nodes(preview)),
    };
    let what = match (count, files) {
        (count, files) if count == files => counted(files, "file"),
        _ => format!(
            "{} in {}",
            counted(count, "difference"),
            counted(files, "file")
        ),
    };
    let note = match preview.against {
        Against::Nodes => None,
        Against::Base => {
            Some("Compared with the branch, because not every node could be queried.\n\n")
        }
    };
    let items = groups.into_iter().enumerate();
    let items = items.map(move |(index, group)| {
        let note = note.filter(|_| index == 0).unwrap_or_default();
        format!("{note}{}", item(preview, &group))
    });
    (count > 0).then(|| CommentPart {
        summary: format!("{title}{what} on {on}"),
        items: Box::new(items),
        count,
        what: "difference",
    })
}

/// Earlier versions did not look for what is the same.
fn groups(preview: &Preview) -> Groups {
    let all = 0..preview.diffs.len();
    if preview.alike.is_empty() {
        return all.map(|index| vec![index]).collect();
    }
    let known = |group: &Vec<usize>| {
        let group = group.iter().copied();
        group
            .filter(|index| all.contains(index))
            .collect::<Vec<_>>()
    };
    let groups = preview.alike.iter().map(known);
    groups.filter(|group| !group.is_empty()).collect()
}

fn item(preview: &Preview, group: &[usize]) -> String {
    let first = group.first().and_then(|first| preview.diffs.get(*first));
    let Some(file) = first.map(|shared| &shared.file) else {
        return String::new();
    };
    let title = alike::title(&preview.diffs, group, of_nodes(preview));
    let kind = match file.kind {
        ChangeKind::Create => "New: ",
        ChangeKind::Replace => "",
        ChangeKind::Attributes => "Other mode or owner: ",
        ChangeKind::Remove => "Removed: ",
    };
    let title = format!("{kind}{}", text(&title));
    let note = file.note.as_deref().map(code);
    let lines = file.diff.as_deref().unwrap_or_default();
    match (note, lines) {
        (Some(note), "") => format!("{title}: {note}\n\n"),
        (None, "") => format!("{title}\n\n"),
        _ => format!("{title}\n\n{}", fence("diff", hunks(lines))),
    }
}

/// Without line numbers: a mark stands between two places of a file.
pub(super) fn hunks(diff: &str) -> impl Iterator<Item = &str> {
    let lines = diff.lines().enumerate();
    lines.filter_map(|(index, line)| match line.starts_with("@@ ") {
        true if index == 0 => None,
        true => Some("@@"),
        false => Some(line),
    })
}

type OfNode<'a> = (&'a NodePath, &'a NodeName, Option<&'a str>);

/// Each file's difference on each node.
pub(super) fn of_each_node(preview: &Preview) -> BTreeSet<OfNode<'_>> {
    let diffs = preview.diffs.iter();
    let nodes = diffs.flat_map(|shared| {
        let file = &shared.file;
        let nodes = shared.nodes.iter();
        nodes.map(|node| (&file.path, node, file.diff.as_deref()))
    });
    nodes.collect()
}
