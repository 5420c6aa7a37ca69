//! Differences as HTML, for `| safe` in a template: one `<details class="diff">` a file. Everything
//! that is passed in is escaped here.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use windlass_engine::plan::ChangeKind;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{NodeName, NodePath};
use windlass_report::preview::{RenderedFinding, counted};
use windlass_report::report::diff::{FileDiff, SharedDiff};
use windlass_report::report::message::Text;

use super::diff_lines::{Line, beside, lines};
use super::html::escaped;

/// A file's or a command's difference.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DiffBlock<'a> {
    /// A path, or a command's label.
    pub name: &'a str,
    /// Follows the name: "on vps1, +3 −0".
    pub about: &'a str,
    /// What the lines cannot show: "binary".
    pub note: Option<&'a str>,
    /// A unified diff from its first `@@` on.
    pub diff: &'a str,
    /// Those about this path stand below their lines.
    pub findings: &'a [RenderedFinding],
    /// For links to it.
    pub id: Option<&'a str>,
}

impl DiffBlock<'_> {
    pub(crate) fn html(&self) -> String {
        let id = self.id.map(|id| format!(" id=\"{}\"", escaped(id)));
        let mut html = format!(
            "<details class=\"diff\" open{}>\n<summary><code>{}</code> <small>{}</small></summary>\n",
            id.unwrap_or_default(),
            escaped(self.name),
            escaped(self.about)
        );
        html.extend(self.note.map(note));
        let lines = lines(self.diff, beside(self.name, self.findings));
        if !lines.is_empty() {
            html.push_str("<table>\n");
            html.extend(lines.iter().map(row));
            html.push_str("</table>\n");
        }
        html + "</details>\n"
    }
}

/// All differences, each with the id `file-INDEX`. Of those that `alike` puts into one group (see
/// `alike::groups`) the first is open and the others are folded below it, but never another path.
pub(crate) fn folded(
    diffs: &[SharedDiff],
    alike: &[Vec<usize>],
    findings: &[RenderedFinding],
) -> String {
    let block = |(index, shared): &Numbered<'_>| {
        let id = format!("file-{index}");
        file_block(&shared.file, &shared.nodes, findings, Some(&id))
    };
    let mut html = String::new();
    for group in groups(diffs, alike) {
        let Some((first, others)) = group.split_first() else {
            continue;
        };
        html.push_str(&block(first));
        if !others.is_empty() {
            let words = escaped(&but_for(first.1, others));
            _ = writeln!(html, "<details class=\"alike\"><summary>{words}</summary>");
            html.extend(others.iter().map(block));
            html.push_str("</details>\n");
        }
    }
    html
}

/// "changed, +1 −1".
pub(crate) fn extent(file: &FileDiff) -> String {
    let verb = match file.kind {
        ChangeKind::Create => "new",
        ChangeKind::Replace => "changed",
        ChangeKind::Attributes => "other mode or owner",
        ChangeKind::Remove => "removed",
    };
    match (file.added, file.removed) {
        (0, 0) => verb.to_owned(),
        (added, removed) => format!("{verb}, +{added} −{removed}"),
    }
}

/// "vps1, vps2 and vps3": all of them, because nothing else names them.
pub(crate) fn named<'a>(nodes: impl IntoIterator<Item = &'a NodeName>) -> String {
    Text::list(nodes.into_iter().map(NodeName::as_str), usize::MAX).plain()
}

type Numbered<'a> = (usize, &'a SharedDiff);

/// Has every difference once, also where `alike` lacks some or names those that were not kept.
fn groups<'a>(diffs: &'a [SharedDiff], alike: &[Vec<usize>]) -> Vec<Vec<Numbered<'a>>> {
    let of_group = alike.iter().enumerate();
    let group_of: BTreeMap<usize, usize> = of_group
        .flat_map(|(group, indexes)| indexes.iter().map(move |index| (*index, group)))
        .collect_map();
    let mut groups: BTreeMap<usize, Vec<Numbered<'a>>> = BTreeMap::new();
    let mut firsts: BTreeMap<(usize, &NodePath), usize> = BTreeMap::new();
    for (index, shared) in diffs.iter().enumerate() {
        let first = group_of.get(&index).map_or(index, |group| {
            *firsts.entry((*group, &shared.file.path)).or_insert(index)
        });
        groups.entry(first).or_default().push((index, shared));
    }
    groups.into_values().collect()
}

fn but_for(first: &SharedDiff, others: &[Numbered<'_>]) -> String {
    let differing = others.iter().map(|(_, other)| {
        let pairs = changed_lines(first).zip(changed_lines(other));
        pairs.filter(|(one, other)| one != other).count()
    });
    let counts: BTreeSet<usize> = differing.collect();
    let nodes = named(others.iter().flat_map(|(_, other)| &other.nodes));
    let most = if counts.len() > 1 { "up to " } else { "" };
    match counts.last() {
        None | Some(0) => format!("On {nodes} the same lines change"),
        Some(count) => format!(
            "On {nodes} the same but for {most}{} with names or addresses of nodes",
            counted(*count, "line")
        ),
    }
}

fn changed_lines(shared: &SharedDiff) -> impl Iterator<Item = &str> {
    let lines = shared.file.diff.iter().flat_map(|diff| diff.lines());
    lines.filter(|line| line.starts_with(['+', '-']))
}

fn file_block(
    file: &FileDiff,
    nodes: &[NodeName],
    findings: &[RenderedFinding],
    id: Option<&str>,
) -> String {
    let about = match nodes {
        [] => extent(file),
        nodes => format!("on {}: {}", named(nodes), extent(file)),
    };
    let block = DiffBlock {
        name: file.path.as_str(),
        about: &about,
        note: file.note.as_deref(),
        diff: file.diff.as_deref().unwrap_or_default(),
        findings,
        id,
    };
    block.html()
}

fn note(note: &str) -> String {
    let fingerprints = note.strip_prefix("changed (fingerprint ");
    match fingerprints.and_then(|rest| rest.strip_suffix(')')?.split_once(" → ")) {
        Some((before, after)) => format!(
            "<p>A secret: fingerprint <code>{}</code> becomes <code>{}</code></p>\n",
            escaped(before),
            escaped(after)
        ),
        None => format!("<p><code>{}</code></p>\n", escaped(note)),
    }
}

fn row(line: &Line) -> String {
    let parts = line.parts.iter().map(|part| match part.strong {
        true => format!("<em>{}</em>", escaped(&part.text)),
        false => escaped(&part.text),
    });
    let text: String = parts.collect();
    let class = match line.class {
        "same" => String::new(),
        class => format!(" class=\"{class}\""),
    };
    let (old, new) = (&line.old, &line.new);
    format!("<tr{class}><td>{old}</td><td>{new}</td><td>{text}</td></tr>\n")
}

#[cfg(test)]
mod tests {
    use windlass_report::report::alike;
    use windlass_report::report::diff::shared;

    use super::*;

    fn file(path: &str, line: &str) -> FileDiff {
        FileDiff {
            path: path.parse().unwrap(),
            kind: ChangeKind::Replace,
            added: 2,
            removed: 0,
            diff: Some(format!("@@ -1 +1,3 @@\n top\n+check\n+{line}\n")),
            note: None,
        }
    }

    #[test]
    fn what_differs_only_by_its_node_is_folded_but_never_another_file() {
        let (mut files, mut addresses) = (BTreeMap::new(), alike::NodeAddresses::new());
        for number in 1..=4 {
            let node: NodeName = format!("vps{number}").parse().unwrap();
            let address = format!("192.0.2.{number}");
            let port = if number == 4 { 81 } else { 80 };
            let own = file("/etc/a", &format!("bind {address}:{port}"));
            let equal = [file("/etc/b", "equal"), file("/etc/c", "equal")];
            files.insert(node.clone(), [&[own][..], &equal].concat());
            addresses.insert(node, vec![address.parse().unwrap()]);
        }
        let diffs = shared(&files);
        let html = folded(&diffs, &alike::groups(&diffs, &addresses), &[]);
        let summaries = html.lines().filter(|line| line.contains("<summary>"));
        let summaries: Vec<&str> = summaries.collect();
        let of = |path: &str, nodes: &str| {
            format!(
                "<summary><code>{path}</code> <small>on {nodes}: changed, +2 −0</small></summary>"
            )
        };
        let fold = "<details class=\"alike\"><summary>On vps2 and vps3 the same but for 1 line with names or addresses of nodes</summary>";
        let expected = [
            of("/etc/a", "vps1"),
            fold.to_owned(),
            of("/etc/a", "vps2"),
            of("/etc/a", "vps3"),
            of("/etc/b", "vps1, vps2, vps3 and vps4"),
            of("/etc/c", "vps1, vps2, vps3 and vps4"),
            of("/etc/a", "vps4"),
        ];
        assert_eq!(summaries, expected);
        // Earlier versions stored no groups, and a long preview loses differences.
        for alike in [vec![], vec![vec![0, 99], vec![100]]] {
            let html = folded(&diffs, &alike, &[]);
            assert_eq!(html.matches("class=\"diff\"").count(), diffs.len());
            assert!(!html.contains("alike"), "{html}");
        }
    }

    #[test]
    fn a_secret_is_shown_by_its_fingerprints() {
        let secret = FileDiff {
            added: 0,
            diff: None,
            note: Some("changed (fingerprint fa1ad87c → 25b0084b)".to_owned()),
            ..file("/etc/key", "")
        };
        let expected = "<details class=\"diff\" open>\n<summary><code>/etc/key</code> <small>changed</small></summary>\n<p>A secret: fingerprint <code>fa1ad87c</code> becomes <code>25b0084b</code></p>\n</details>\n";
        assert_eq!(file_block(&secret, &[], &[], None), expected);
    }

    #[test]
    fn no_argument_becomes_a_tag() {
        let of_text = |name: &str, about: &str, diff: &str| {
            let block = DiffBlock {
                name,
                about,
                diff,
                ..DiffBlock::default()
            };
            block.html()
        };
        let html = of_text("<b>", "<i>\u{202e}", "@@ <u>\n+<s>\u{1b}\n");
        let plain = of_text("b", "i", "@@ u\n+s\n");
        assert_eq!(html.matches('<').count(), plain.matches('<').count());
        assert!(!html.contains(['\u{202e}', '\u{1b}']), "{html}");
    }
}
