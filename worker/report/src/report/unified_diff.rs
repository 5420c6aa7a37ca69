//! Compares two texts line by line, and colours the result for a terminal.

use std::fmt::Write as _;
use std::time::Duration;

use similar::{ChangeTag, DiffOp, DiffTag, TextDiff};
use windlass_render::check::section_head;

use super::escape::is_hidden;

/// Lines of unchanged text around a change.
const CONTEXT: usize = 3;
/// Two long texts that have nothing in common would take minutes. After this time the difference is
/// still correct, but longer than necessary.
pub(super) const LONGEST: Duration = Duration::from_millis(500);
/// Characters of a section's head.
const LONGEST_HEAD: usize = 80;

/// How many lines were added and removed, and the unified diff. As Git does, it adds the head of the
/// changed section to `@@`, but only where the lines below do not show it.
pub(super) fn unified(old: &str, new: &str) -> (usize, usize, String) {
    let diff = TextDiff::configure().timeout(LONGEST).diff_lines(old, new);
    let (mut added, mut removed) = (0, 0);
    for change in diff.iter_all_changes() {
        match change.tag() {
            ChangeTag::Insert => added += 1,
            ChangeTag::Delete => removed += 1,
            ChangeTag::Equal => {}
        }
    }
    let old: Vec<&str> = diff.iter_old_slices().collect();
    let new: Vec<&str> = diff.iter_new_slices().collect();
    let mut text = String::new();
    for hunk in diff.unified_diff().context_radius(CONTEXT).iter_hunks() {
        let lines = hunk.to_string();
        let (place, lines) = lines.split_once('\n').unwrap_or((&lines, ""));
        text.push_str(place);
        if let Some(head) = hidden_head(hunk.ops(), &old, &new) {
            let head: String = head.trim_end().chars().take(LONGEST_HEAD).collect();
            _ = write!(text, " {head}");
        }
        text.push('\n');
        text.push_str(lines);
    }
    (added, removed, text)
}

/// The difference of one file as `git diff` prints it. `None`: that side has no such file.
pub fn file_patch(path: &str, old: Option<&[u8]>, new: Option<&[u8]>, colour: bool) -> String {
    let path = super::escape::clean(path);
    if [old, new].iter().flatten().any(|bytes| bytes.contains(&0)) {
        return format!("Binary file {path} differs\n");
    }
    let [from, to] = [("a", old), ("b", new)].map(|(side, bytes)| {
        bytes.map_or_else(|| "/dev/null".to_owned(), |_| format!("{side}/{path}"))
    });
    let [old, new] = [old, new].map(|bytes| String::from_utf8_lossy(bytes.unwrap_or_default()));
    let (_, _, hunks) = unified(&old, &new);
    let lines = hunks.lines().map(|line| painted(line, colour) + "\n");
    format!("--- {from}\n+++ {to}\n{}", lines.collect::<String>())
}

/// The head of the section that the first changed line is in, if it stands above the hunk.
fn hidden_head<'t>(ops: &[DiffOp], old: &[&'t str], new: &[&'t str]) -> Option<&'t str> {
    let begin = ops.first()?;
    let change = ops.iter().find(|op| op.tag() != DiffTag::Equal)?;
    let (lines, begin, changed) = match change.tag() {
        DiffTag::Insert => (new, begin.new_range(), change.new_range()),
        _ => (old, begin.old_range(), change.old_range()),
    };
    let head = section_head(lines, changed.start + 1)?;
    lines.get(head).copied().filter(|_| head < begin.start)
}

/// The section that a `@@` line names; empty if it names none.
pub(super) fn section_of(hunk: &str) -> &str {
    let numbers = hunk.trim_start_matches('@');
    let section = numbers.split_once("@@").map(|(_, section)| section);
    section.unwrap_or_default().trim()
}

/// A unified diff as people read it: a `@@` line has no numbers, and stands only where it tells
/// sections or distant lines apart.
pub fn readable(diff: &str) -> String {
    let mut text = String::with_capacity(diff.len());
    for line in diff.split_inclusive('\n') {
        if !line.starts_with('@') {
            text.push_str(line);
            continue;
        }
        let section = section_of(line);
        if !section.is_empty() {
            _ = writeln!(text, "@@ {section} @@");
        } else if !text.is_empty() {
            let new = line.split_once('+').map_or("", |(_, new)| new);
            let number = new.split([',', ' ']).next().unwrap_or_default();
            _ = writeln!(text, "@@ line {number} @@");
        }
    }
    text
}

/// A line of a difference. Text from a template must not move a terminal's cursor or reverse the
/// line.
pub(super) fn painted(line: &str, colour: bool) -> String {
    let code = match line.as_bytes().first() {
        Some(b'+') => "32",
        Some(b'-') => "31",
        Some(b'@') => "36",
        _ => "0",
    };
    let mut shown = String::with_capacity(line.len());
    for c in line.chars() {
        match c {
            '\t' => shown.push(c),
            c if c.is_control() => shown.push('·'),
            c if is_hidden(c) => shown.extend(c.escape_unicode()),
            c => shown.push(c),
        }
    }
    paint(&shown, code, colour)
}

pub(super) fn paint(text: &str, code: &str, colour: bool) -> String {
    if colour && code != "0" {
        format!("\x1b[{code}m{text}\x1b[0m")
    } else {
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file with two sections of nine lines each.
    fn sections(first: &str, second: &str) -> String {
        let section = |name: &str, last: &str| {
            let lines: String = (1..9).map(|line| format!("    option {line}\n")).collect();
            format!("backend {name}\n{lines}    timeout {last}\n")
        };
        section("blog", first) + &section("shop", second)
    }

    #[test]
    fn a_section_is_named_where_its_head_is_out_of_sight() {
        let (_, _, diff) = unified(&sections("1s", "1s"), &sections("2s", "2s"));
        let places: Vec<&str> = diff.lines().filter(|line| line.starts_with('@')).collect();
        assert_eq!(
            places,
            [
                "@@ -7,7 +7,7 @@ backend blog",
                "@@ -17,4 +17,4 @@ backend shop"
            ]
        );
        assert_eq!(section_of(places[0]), "backend blog");
        let shown = readable(&diff);
        assert!(
            shown.starts_with("@@ backend blog @@\n     option 6\n"),
            "{shown}"
        );
        let (_, _, visible) = unified("backend blog\n    a\n", "backend blog\n    b\n");
        assert!(visible.starts_with("@@ -1,2 +1,2 @@\n"), "{visible}");
    }

    #[test]
    fn only_distant_lines_are_kept_apart_by_their_numbers() {
        let lines = |changed: &str| -> String {
            let line = |number: usize| match number {
                3 | 20 => format!("{changed}\n"),
                _ => format!("line {number}\n"),
            };
            (1..=20).map(line).collect()
        };
        let (added, removed, diff) = unified(&lines("old"), &lines("new"));
        assert_eq!((added, removed), (2, 2));
        let shown = readable(&diff);
        assert!(
            shown.starts_with(" line 1\n line 2\n-old\n+new\n"),
            "{shown}"
        );
        assert_eq!(shown.matches("@@ line 17 @@\n").count(), 1, "{shown}");
        assert_eq!(shown.matches("@@").count(), 2, "{shown}");
    }
}
