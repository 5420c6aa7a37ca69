//! What was changed by hand on the nodes: as lines where both texts can be read, else in words.

use std::fmt::Write as _;
use std::time::Duration;

use similar::{ChangeTag, TextDiff};
use windlass_engine::observed::DriftKind;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::Drift;
use windlass_model::release::SERIAL_TOKEN;

use super::escape::clean;
use super::message::{Level, Message, Step, Text};
use super::node_list::{node_list, part, with_verb};
use super::unified_diff::painted;

/// Further lines of a file are counted, not shown.
const MOST_LINES: usize = 40;
/// After this time the difference is longer than necessary, and still right.
const LONGEST: Duration = Duration::from_millis(500);
/// What the agent puts in the place of lines that may hold a password.
const NOT_SHOWN: &str = "(not shown: it may hold a password)";
/// The words by which it knows them.
const CONFIDENTIAL: [&str; 11] = [
    "passw",
    "secret",
    "token",
    "credential",
    "private",
    "stats auth",
    "apikey",
    "api key",
    "api-key",
    "api_key",
    "api.key",
];

/// A file that differs from what Windlass wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HandChange {
    pub node: NodeName,
    pub path: NodePath,
    pub kind: DriftKind,
    /// Those that were removed and added, each after `-` or `+`; none where the texts cannot be shown.
    pub lines: Vec<String>,
    /// "mode 0600 instead of 0644", where that is known.
    pub attributes: Option<String>,
}

/// Lines that were removed and added. `theirs` is what the node has; `None` if one is not a text.
pub fn changed_lines(ours: &[u8], theirs: &[u8]) -> Option<Vec<String>> {
    let (ours, theirs) = (
        std::str::from_utf8(ours).ok()?,
        std::str::from_utf8(theirs).ok()?,
    );
    let ours = ours.lines().map(|line| comparable(line, theirs) + "\n");
    let theirs = theirs.lines().map(|line| format!("{line}\n"));
    let (ours, theirs): (String, String) = (ours.collect(), theirs.collect());
    let (ours, theirs) = (ours.as_str(), theirs.as_str());
    let diff = TextDiff::configure()
        .timeout(LONGEST)
        .diff_lines(ours, theirs);
    let lines = diff.iter_all_changes().filter_map(|change| {
        let sign = match change.tag() {
            ChangeTag::Delete => '-',
            ChangeTag::Insert => '+',
            ChangeTag::Equal => return None,
        };
        Some(format!("{sign}{}", change.value().trim_end_matches('\n')))
    });
    Some(lines.collect())
}

/// A line of ours as the node shows it: with the serial that it gave a zone, and without what it
/// conceals.
fn comparable(line: &str, theirs: &str) -> String {
    let lower = line.to_lowercase();
    if CONFIDENTIAL.iter().any(|word| lower.contains(word)) {
        return NOT_SHOWN.to_owned();
    }
    let Some((before, after)) = line.split_once(SERIAL_TOKEN) else {
        return line.to_owned();
    };
    let is_bound = |own: &&str| {
        let serial = own.strip_prefix(before);
        let serial = serial.and_then(|rest| rest.strip_suffix(after));
        serial.is_some_and(|serial| serial.bytes().all(|byte| byte.is_ascii_digit()))
    };
    theirs.lines().find(is_bound).unwrap_or(line).to_owned()
}

/// What a person does about files that were changed by hand on these nodes.
pub(super) fn settled<'a>(nodes: impl IntoIterator<Item = &'a NodeName>) -> [Step; 2] {
    let names: Vec<&str> = nodes.into_iter().map(NodeName::as_str).collect();
    let adopt = format!("windlass adopt {}", names.join(" "));
    [
        Step::new("See what was changed:").command("windlass drift"),
        Step::new("Overwrite the edits (a copy is kept):").command(adopt),
    ]
}

/// `silent`: nodes that could not be asked; `all`: how many there are.
pub fn message(changes: &[HandChange], silent: &[&NodeName], all: usize, policy: Drift) -> Message {
    let mut nodes: Vec<&NodeName> = changes.iter().map(|change| &change.node).collect();
    nodes.dedup();
    let asked = all.saturating_sub(silent.len());
    let away = || with_verb(silent.iter().copied(), "does not answer", "do not answer");
    let away = (!silent.is_empty()).then(away);
    if changes.is_empty() {
        let text = match asked {
            0 => "Whether a file was changed by hand is not known".to_owned(),
            _ => format!("No file was changed by hand on {}", part(asked, all)),
        };
        return match away {
            Some(away) => Message::new(Level::Attention, format!("{text}; {away}.")),
            None => Message::new(Level::Fine, format!("{text}.")),
        };
    }
    let files = match changes.len() {
        1 => "1 file".to_owned(),
        many => format!("{many} files"),
    };
    let was = if changes.len() == 1 { "was" } else { "were" };
    let on = node_list(nodes.iter().copied());
    let headline = format!("{files} on {on} {was} changed by hand.");
    let message = Message::new(Level::Attention, headline);
    let message = match policy {
        Drift::Refuse => {
            message.about("Rolls are blocked. To keep an edit, add it to the repository first.")
        }
        Drift::Overwrite => {
            let them = if changes.len() == 1 { "it" } else { "them" };
            let kept = "a copy is kept on the node.";
            message.about(format!("The next roll overwrites {them}; {kept}"))
        }
    };
    let message = match away {
        Some(away) => message.about(format!("{away}.")),
        None => message,
    };
    // The changes follow.
    let [_, settle] = settled(nodes);
    message.option(settle)
}

/// Each file with what was changed; what several nodes have in common is shown once.
pub fn files(changes: &[HandChange], colour: bool) -> String {
    let mut groups: Vec<(&HandChange, Vec<&NodeName>)> = Vec::new();
    for change in changes {
        let is_same = |(first, _): &&mut (&HandChange, Vec<&NodeName>)| {
            let of = |it: &HandChange| (it.path.clone(), it.kind, it.attributes.clone());
            of(first) == of(change) && first.lines == change.lines
        };
        match groups.iter_mut().find(is_same) {
            Some((_, nodes)) => nodes.push(&change.node),
            None => groups.push((change, vec![&change.node])),
        }
    }
    let first = changes.first().map(|change| &change.node);
    let is_of_one = changes.iter().all(|change| Some(&change.node) == first);
    let mut text = String::new();
    for (change, nodes) in groups {
        text.push_str(change.path.as_str());
        if !is_of_one {
            let names = Text::list(nodes.iter().map(|node| node.as_str()), usize::MAX);
            _ = write!(text, " on {}", names.plain());
        }
        _ = writeln!(text, "{}", in_words(change));
        for line in change.lines.iter().take(MOST_LINES) {
            _ = writeln!(text, "  {}", painted(line, colour));
        }
        if let Some(more @ 1..) = change.lines.len().checked_sub(MOST_LINES) {
            _ = writeln!(text, "  and {more} more lines");
        }
    }
    text
}

/// What follows the path, where no lines do.
fn in_words(change: &HandChange) -> String {
    match (change.kind, &change.attributes) {
        (DriftKind::Missing, _) => "   was removed".to_owned(),
        (DriftKind::Attributes, Some(now)) => format!("   {}", clean(now)),
        (DriftKind::Attributes, None) => "   has another mode or owner".to_owned(),
        (DriftKind::Modified, _) if change.lines.is_empty() => {
            "   was edited (its lines are not shown)".to_owned()
        }
        (DriftKind::Modified, _) => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::fixtures::{node, path};

    use super::*;

    fn change(name: &str, file: &str, kind: DriftKind, lines: &[&str]) -> HandChange {
        HandChange {
            node: node(name),
            path: path(file),
            kind,
            lines: lines.iter().map(|line| (*line).to_owned()).collect(),
            attributes: None,
        }
    }

    fn told(changes: &[HandChange], silent: &[&str], policy: Drift) -> String {
        let silent: Vec<NodeName> = silent.iter().map(|name| node(name)).collect();
        let message = message(changes, &silent.iter().collect::<Vec<_>>(), 4, policy);
        let layout = crate::report::terminal::Layout::default();
        format!("{}---\n{}", layout.message(&message), files(changes, false))
    }

    #[test]
    fn what_was_changed_by_hand_is_shown_as_lines_or_in_words() {
        let cfg = |name| {
            change(
                name,
                "/etc/haproxy/haproxy.cfg",
                DriftKind::Modified,
                &["+# by hand"],
            )
        };
        let mode = HandChange {
            attributes: Some("mode 0600 instead of 0644".to_owned()),
            ..change("vps1", "/etc/windlass/users", DriftKind::Attributes, &[])
        };
        let gone = change("vps2", "/etc/x", DriftKind::Missing, &[]);
        let other = change("vps2", "/etc/y", DriftKind::Modified, &[]);
        let told = [
            told(&[], &[], Drift::Refuse),
            told(&[], &["vps1"], Drift::Refuse),
            told(&[], &["homelab", "vps1", "vps2", "vps3"], Drift::Refuse),
            told(&[cfg("vps1"), mode], &[], Drift::Refuse),
            told(
                &[cfg("vps1"), cfg("vps2"), gone, other],
                &["vps3"],
                Drift::Overwrite,
            ),
        ];
        insta::assert_snapshot!(told.join("\n"));
    }

    #[test]
    fn serials_and_what_the_node_conceals_are_no_changes() {
        let ours =
            "@ SOA ns1 root ( @WINDLASS_SERIAL@ 3600 )\nstats auth admin:x\nwww A 192.0.2.1\n";
        let theirs = format!("@ SOA ns1 root ( 2026121801 3600 )\n{NOT_SHOWN}\nwww A 192.0.2.2");
        let lines = changed_lines(ours.as_bytes(), theirs.as_bytes()).unwrap();
        assert_eq!(lines, ["-www A 192.0.2.1", "+www A 192.0.2.2"]);
        assert_eq!(changed_lines(b"\xff", b"a"), None);
    }
}
