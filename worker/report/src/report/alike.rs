//! Finds differences that are the same but for their nodes' names and addresses, so that people read
//! them once.
//!
//! Two are the same if exchanging their two nodes turns the changed lines of one into those of the
//! other, and if both have the same outline: the changed lines in their order, the sections that they
//! are in and the nearest unchanged lines, all without nodes. So only differences with the same
//! outline are compared, and of these only the nodes that they name.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::plan::ChangeKind;
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_render::check::begins_section;

use super::file_diff::SharedDiff;
use super::message::Text;
use super::node_addresses::NodesInText;
use super::node_list::MOST_NAMES;
use super::unified_diff::section_of;

pub use super::node_addresses::{NodeAddresses, addresses};

/// A difference is compared with this many others of the same outline. Where even more differ in
/// their nodes, some may be shown twice.
const MOST_COMPARED: usize = 50;

/// Differences that are the same but for their nodes' names and addresses: indexes into `diffs`, the
/// one to show first. Every index is in exactly one group, in the order of `diffs`.
pub fn groups(diffs: &[SharedDiff], nodes: &NodeAddresses) -> Vec<Vec<usize>> {
    let nodes = NodesInText::new(nodes);
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let mut shown: BTreeMap<Digest, Vec<(usize, NamedNodes)>> = BTreeMap::new();
    for (index, diff) in diffs.iter().enumerate() {
        let (outline, named) = outline(diff, index, &nodes);
        let shown = shown.entry(outline).or_default();
        let mut compared = shown.iter().take(MOST_COMPARED);
        let same = compared.find(|(_, first)| first.is_same(&named));
        if let Some((group, _)) = same {
            groups[*group].push(index);
        } else {
            shown.push((groups.len(), named));
            groups.push(vec![index]);
        }
    }
    groups
}

/// The nodes that the changed lines of a difference name.
#[derive(Default)]
struct NamedNodes {
    /// The node that has the difference; `None` where several do.
    own: Option<usize>,
    /// For each line with nodes: which of the outline's lines it is like, and the nodes.
    lines: Vec<(usize, Vec<usize>)>,
}

impl NamedNodes {
    fn is_same(&self, other: &Self) -> bool {
        if self.lines == other.lines {
            return true;
        }
        let (Some(one), Some(two)) = (self.own, other.own) else {
            return false;
        };
        let exchanged = |node: &usize| match *node {
            node if node == one => two,
            node if node == two => one,
            node => node,
        };
        let lines = self.lines.iter();
        let lines = lines.map(|(like, nodes)| (*like, nodes.iter().map(exchanged).collect()));
        let mut lines: Vec<(usize, Vec<usize>)> = lines.collect();
        lines.sort_unstable();
        lines == other.lines
    }
}

/// What must be equal in differences that are the same, and the nodes that are blanked there.
fn outline(diff: &SharedDiff, index: usize, nodes: &NodesInText<'_>) -> (Digest, NamedNodes) {
    let file = &diff.file;
    let kind = format!("{:?}", file.kind);
    let Some(text) = &file.diff else {
        // Of other files than these it is not known how they differ.
        let alone = (file.kind != ChangeKind::Attributes).then_some(index);
        let parts = [kind, format!("{alone:?}"), format!("{:?}", file.note)];
        let outline = Digest::of_parts(parts.iter().map(String::as_bytes));
        return (outline, NamedNodes::default());
    };
    let (text, lines) = Outliner::new(nodes).read(text);
    let own = match diff.nodes.as_slice() {
        [node] => nodes.number(node),
        _ => None,
    };
    let outline = Digest::of_parts([kind.as_bytes(), text.as_bytes()]);
    (outline, NamedNodes { own, lines })
}

struct Outliner<'a> {
    nodes: &'a NodesInText<'a>,
    text: String,
    /// The changed lines that name nodes, without these, numbered.
    alike: BTreeMap<String, usize>,
    lines: Vec<(usize, Vec<usize>)>,
}

impl<'a> Outliner<'a> {
    fn new(nodes: &'a NodesInText<'a>) -> Self {
        Self {
            nodes,
            text: String::new(),
            alike: BTreeMap::new(),
            lines: Vec::new(),
        }
    }

    fn read(mut self, diff: &str) -> (String, Vec<(usize, Vec<usize>)>) {
        let (mut section, mut above) = ("", "");
        // Whether the line before was changed, and whether the changes still lack the line below.
        let (mut amid, mut open) = (false, false);
        for line in diff.split_terminator('\n') {
            let content = line.get(1..).unwrap_or_default();
            match line.as_bytes().first() {
                Some(b'@') => {
                    (section, above) = (section_of(line), "");
                    (amid, open) = (false, false);
                    continue;
                }
                Some(b' ') if content.trim().is_empty() => amid = false,
                Some(b' ') => {
                    if open {
                        self.around('_', content);
                    }
                    above = content;
                    (amid, open) = (false, false);
                }
                _ => {
                    if !amid {
                        let is_inside = content.starts_with([' ', '\t']);
                        self.around('#', if is_inside { section } else { "" });
                        self.around('^', above);
                    }
                    (amid, open) = (true, true);
                    self.changed(line);
                }
            }
            if begins_section(content) {
                section = content;
            }
        }
        self.lines.sort_unstable();
        (self.text, self.lines)
    }

    fn around(&mut self, mark: char, line: &str) {
        self.text.push(mark);
        self.nodes.blank(line, &mut self.text);
        self.text.push('\n');
    }

    fn changed(&mut self, line: &str) {
        let start = self.text.len();
        let nodes = self.nodes.blank(line, &mut self.text);
        if !nodes.is_empty() {
            let next = self.alike.len();
            let line = self.text[start..].to_owned();
            let like = *self.alike.entry(line).or_insert(next);
            self.lines.push((like, nodes));
        }
        self.text.push('\n');
    }
}

/// "`/etc/haproxy/haproxy.cfg` on vps1; on vps2 and vps3 the same with their own names and
/// addresses", "`/etc/windlass/firewall.v4` and `/etc/windlass/firewall.v6` on all 4 nodes". `of`:
/// how many nodes the cluster has.
pub fn title(diffs: &[SharedDiff], group: &[usize], of: usize) -> Text {
    let diffs: Vec<&SharedDiff> = group.iter().filter_map(|index| diffs.get(*index)).collect();
    let Some(shown) = diffs.first().map(|diff| changed_lines(diff)) else {
        return Text::default();
    };
    let diffs = diffs.iter().copied();
    let (equal, others): (Vec<_>, Vec<_>) = diffs.partition(|diff| changed_lines(diff) == shown);
    let (equal, others) = (places(&equal), places(&others));
    let mut text = Text::default();
    for (index, (paths, nodes)) in equal.iter().enumerate() {
        text = text.words(if index > 0 { ", " } else { "" });
        text = text.join(listed(paths)).words(on(nodes, of));
    }
    let shown = equal.first().map(|(paths, _)| paths);
    for (index, (paths, nodes)) in others.iter().enumerate() {
        text = text.words(if index > 0 { ", " } else { "; " });
        text = match shown == Some(paths) {
            true => text.words(on(nodes, of).trim_start()),
            false => text.join(listed(paths)).words(on(nodes, of)),
        };
    }
    let nodes: BTreeSet<&NodeName> = others.into_iter().flat_map(|(_, nodes)| nodes).collect();
    text.words(match nodes.len() {
        0 => "",
        1 => " the same with its own name and addresses",
        _ => " the same with their own names and addresses",
    })
}

fn changed_lines(diff: &SharedDiff) -> Vec<&str> {
    let lines = diff.file.diff.iter().flat_map(|diff| diff.lines());
    lines.filter(|line| line.starts_with(['+', '-'])).collect()
}

/// Paths that are on the same nodes stand together.
type Places<'a> = Vec<(Vec<&'a NodePath>, BTreeSet<&'a NodeName>)>;

fn places<'a>(diffs: &[&'a SharedDiff]) -> Places<'a> {
    let mut nodes: BTreeMap<&NodePath, BTreeSet<&NodeName>> = BTreeMap::new();
    for diff in diffs {
        let of_path = nodes.entry(&diff.file.path).or_default();
        of_path.extend(&diff.nodes);
    }
    let mut places: BTreeMap<BTreeSet<&NodeName>, Vec<&NodePath>> = BTreeMap::new();
    for (path, nodes) in nodes {
        places.entry(nodes).or_default().push(path);
    }
    let places = places.into_iter().map(|(nodes, paths)| (paths, nodes));
    let mut places: Places<'a> = places.collect();
    places.sort();
    places
}

fn listed(paths: &[&NodePath]) -> Text {
    Text::list(paths.iter().map(|path| path.as_str()), MOST_NAMES)
}

fn on(nodes: &BTreeSet<&NodeName>, of: usize) -> String {
    if nodes.len() == of && of > 1 {
        return format!(" on all {of} nodes");
    }
    let names = nodes.iter().map(|node| node.as_str());
    format!(" on {}", Text::list(names, MOST_NAMES).plain())
}

#[cfg(test)]
#[path = "alike_tests.rs"]
mod tests;
