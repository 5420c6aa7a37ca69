//! Shows where a file cannot be merged: the lines of the branch beside those of the pull request.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use similar::{DiffTag, TextDiff};

use super::message::Text;
use super::terminal::Layout;
use super::unified_diff::LONGEST;

/// Of one file.
const MOST_LINES: usize = 12;
/// Of one side, at one place.
const MOST_OF_SIDE: usize = 5;
/// Characters of a line.
const LONGEST_LINE: usize = 200;
/// Stands for what is left out.
const MORE: &str = "…";

/// The lines of a file that branch and pull request changed in different ways.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConflictDiff {
    pub file: String,
    /// Where the first of them stands once the rest is merged.
    pub line: usize,
    /// `-` is the branch, `+` the pull request; `@@` stands between two places.
    pub lines: Vec<String>,
}

impl ConflictDiff {
    /// Compares two versions that differ only where they are in conflict. `None` if they are equal.
    pub fn between(file: String, branch: &str, pull_request: &str) -> Option<Self> {
        let diff = TextDiff::configure()
            .timeout(LONGEST)
            .diff_lines(branch, pull_request);
        let places = || diff.ops().iter().filter(|op| op.tag() != DiffTag::Equal);
        let line = places().next()?.old_range().start + 1;
        let mut lines: Vec<String> = Vec::new();
        for place in places() {
            let old = place.old_range().filter_map(|line| diff.old_slice(line));
            let new = place.new_range().filter_map(|line| diff.new_slice(line));
            let changed = [side('-', old), side('+', new)].concat();
            if !lines.is_empty() {
                if lines.len() + changed.len() >= MOST_LINES {
                    lines.push(MORE.to_owned());
                    break;
                }
                lines.push("@@".to_owned());
            }
            lines.extend(changed);
        }
        Some(Self { file, line, lines })
    }

    pub fn title(&self) -> Text {
        Text::fill("{}, line ", [&self.file]).words(format!("{}:", self.line))
    }
}

fn side<'t>(sign: char, lines: impl Iterator<Item = &'t str>) -> Vec<String> {
    let lines = lines.take(MOST_OF_SIDE + 1);
    let mut shown: Vec<String> = lines.map(|line| signed(sign, line)).collect();
    if let Some(last) = shown.get_mut(MOST_OF_SIDE) {
        *last = MORE.to_owned();
    }
    shown
}

fn signed(sign: char, line: &str) -> String {
    let line = line.trim_end_matches(['\r', '\n']);
    match line.char_indices().nth(LONGEST_LINE) {
        Some((end, _)) => format!("{sign}{}{MORE}", &line[..end]),
        None => format!("{sign}{line}"),
    }
}

/// Says which lines are whose.
pub fn legend(branch: &str) -> Text {
    Text::fill("{} is {}, {} is this pull request.", ["-", branch, "+"])
}

/// For a terminal; empty where there is nothing to show.
pub fn text(conflicts: &[ConflictDiff], branch: &str, layout: &Layout) -> String {
    if conflicts.is_empty() {
        return String::new();
    }
    let mut text = layout.paragraph(&legend(branch));
    for conflict in conflicts {
        text.push('\n');
        text.push_str(&layout.paragraph(&conflict.title()));
        text.push_str(&layout.changes(&conflict.lines));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn between(branch: &str, pull_request: &str) -> Option<ConflictDiff> {
        ConflictDiff::between("sites/blog.yaml".to_owned(), branch, pull_request)
    }

    #[test]
    fn both_sides_are_shown_with_their_line() {
        let found = between("a: 1\nport: 8085\nb: 2\nc: 3\n", "a: 1\nport: 8086\nb: 2\n");
        let found = found.unwrap();
        assert_eq!(found.line, 2);
        assert_eq!(found.lines, ["-port: 8085", "+port: 8086", "@@", "-c: 3"]);
        assert_eq!(
            text(&[found], "main", &Layout::default()),
            "- is main, + is this pull request.\n\nsites/blog.yaml, line 2:\n\
             -port: 8085\n+port: 8086\n@@\n-c: 3\n"
        );
        assert_eq!(between("a: 1\n", "a: 1\n"), None);
        assert_eq!(text(&[], "main", &Layout::default()), "");
    }

    #[test]
    fn of_many_and_long_lines_the_beginning_is_shown() {
        let many: String = (0..100).map(|line| format!("{line}\n")).collect();
        let found = between(&many, &"x".repeat(1000)).unwrap();
        let long = format!("+{}…", "x".repeat(200));
        assert_eq!(
            found.lines,
            ["-0", "-1", "-2", "-3", "-4", "…", long.as_str()]
        );
        let places = |sign: &str| -> String {
            let places = (0..50).map(|place| format!("{sign}{place}\nsame {place}\n"));
            places.collect()
        };
        let found = between(&places("a"), &places("b")).unwrap();
        assert!(found.lines.len() <= MOST_LINES, "{found:?}");
        assert_eq!(found.lines.last().unwrap(), MORE);
    }
}
