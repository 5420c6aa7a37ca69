//! The lines of a diff: with their numbers, with the findings about them, and with the words in
//! which a line differs from the one that it replaces.

use std::collections::BTreeMap;

use windlass_model::finding::Severity;
use windlass_report::preview::{RenderedFinding, counted};
use windlass_report::report::word_diff::word_diff;

/// The most lines of one file: a browser must stay usable.
const MOST_LINES: usize = 5000;

#[derive(Debug)]
pub(super) struct Line {
    pub(super) class: &'static str,
    pub(super) old: String,
    pub(super) new: String,
    pub(super) parts: Vec<LinePart>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct LinePart {
    /// Whether this part differs from the other line.
    pub(super) strong: bool,
    pub(super) text: String,
}

impl LinePart {
    fn new(strong: bool, text: &str) -> Self {
        Self {
            strong,
            text: text.replace('\t', "    "),
        }
    }
}

/// The findings about this rendered file, by line.
pub(super) fn beside<'a>(
    path: &str,
    findings: &'a [RenderedFinding],
) -> BTreeMap<u32, Vec<&'a RenderedFinding>> {
    let mut beside: BTreeMap<u32, Vec<&RenderedFinding>> = BTreeMap::new();
    for shown in findings {
        if let Some(excerpt) = shown.finding.excerpt.as_ref().filter(|e| e.path == path) {
            beside.entry(excerpt.line).or_default().push(shown);
        }
    }
    beside
}

pub(super) fn lines(diff: &str, mut beside: BTreeMap<u32, Vec<&RenderedFinding>>) -> Vec<Line> {
    let mut lines = Vec::new();
    let (mut old, mut new) = (0_u32, 0_u32);
    let texts: Vec<&str> = diff.lines().take(MOST_LINES).collect();
    for (text, parts) in texts.iter().zip(parts(&texts)) {
        let (class, numbers) = match text.as_bytes().first() {
            Some(b'@') => {
                (old, new) = begins(text);
                ("hunk", (None, None))
            }
            Some(b'+') => ("new", (None, Some(&mut new))),
            Some(b'-') => ("old", (Some(&mut old), None)),
            Some(b' ') => ("same", (Some(&mut old), Some(&mut new))),
            _ => ("hunk", (None, None)),
        };
        let number = |count: Option<&mut u32>| {
            let count = count?;
            let now = *count;
            *count = now.saturating_add(1);
            Some(now)
        };
        let (before, after) = (number(numbers.0), number(numbers.1));
        let word = |number: Option<u32>| number.map(|n| n.to_string()).unwrap_or_default();
        lines.push(Line {
            class,
            old: word(before),
            new: word(after),
            parts,
        });
        let found = after.and_then(|after| beside.remove(&after));
        lines.extend(found.into_iter().flatten().map(note));
    }
    let rest = diff.lines().skip(MOST_LINES).count();
    if rest > 0 {
        let words = format!("and {}, not shown", counted(rest, "more line"));
        lines.push(remark("note", &words));
    }
    // Findings about lines that do not change.
    lines.extend(beside.into_values().flatten().map(note));
    lines
}

/// Pairs removed lines with the added ones that follow: the first replaces the first, and so on.
fn parts(texts: &[&str]) -> Vec<Vec<LinePart>> {
    let plain = |text: &&str| vec![LinePart::new(false, text)];
    let mut parts: Vec<Vec<LinePart>> = texts.iter().map(plain).collect();
    let mut at = 0;
    while at < texts.len() {
        let count = |from: usize, sign: char| {
            let rest = texts.get(from..).unwrap_or_default().iter();
            rest.take_while(|text| text.starts_with(sign)).count()
        };
        let gone = count(at, '-');
        let come = count(at + gone, '+');
        for index in at..at + gone.min(come) {
            pair(texts, &mut parts, index, index + gone);
        }
        at += (gone + come).max(1);
    }
    parts
}

fn pair(texts: &[&str], parts: &mut [Vec<LinePart>], old: usize, new: usize) {
    let text = |index: usize| texts.get(index).and_then(|text| text.get(1..));
    let (Some(before), Some(after)) = (text(old), text(new)) else {
        return;
    };
    let Some((before, after)) = word_diff(before, after) else {
        return;
    };
    for (index, sign, words) in [(old, "-", before), (new, "+", after)] {
        if let Some(place) = parts.get_mut(index) {
            *place = vec![LinePart::new(false, sign)];
            place.extend(
                words
                    .iter()
                    .map(|word| LinePart::new(word.changed, &word.text)),
            );
        }
    }
}

fn note(shown: &RenderedFinding) -> Line {
    let finding = &shown.finding;
    let (class, word) = match finding.severity {
        Severity::Error => ("note error", "error"),
        Severity::Warning => ("note warning", "warning"),
    };
    let words = format!("{word}[{}]: {}", finding.code, finding.message);
    remark(class, &words)
}

fn remark(class: &'static str, words: &str) -> Line {
    Line {
        class,
        old: String::new(),
        new: String::new(),
        parts: vec![LinePart::new(false, words)],
    }
}

/// The first line numbers of `@@ -3,4 +5,6 @@`.
fn begins(hunk: &str) -> (u32, u32) {
    let mut numbers = hunk.split([' ', ',']).filter_map(|part| {
        let number = part.strip_prefix(['-', '+'])?;
        number.parse().ok()
    });
    (numbers.next().unwrap_or(1), numbers.next().unwrap_or(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_differ_stand_out() {
        let diff = "@@ -1,3 +1,3 @@\n-maxconn 1000\n-x\n+maxconn 2000\n+entirely another\n same\n-only gone\n";
        let lines = lines(diff, BTreeMap::new());
        let strong = lines.iter().flat_map(|line| &line.parts);
        let strong: Vec<&str> = strong
            .filter(|part| part.strong)
            .map(|part| part.text.as_str())
            .collect();
        assert_eq!(strong, ["1000", "2000"]);
        let texts: Vec<String> = lines
            .iter()
            .map(|line| line.parts.iter().map(|part| part.text.as_str()).collect())
            .collect();
        let expected: Vec<&str> = diff.lines().collect();
        assert_eq!(texts, expected);
    }

    #[test]
    fn a_long_difference_says_where_it_is_cut() {
        let diff = format!("@@ -0,0 +4294967295 @@\n{}", "+x\n".repeat(MOST_LINES + 1));
        let lines = lines(&diff, BTreeMap::new());
        assert_eq!(lines.len(), MOST_LINES + 1);
        assert_eq!(
            lines[MOST_LINES].parts[0].text,
            "and 2 more lines, not shown"
        );
    }

    #[test]
    fn lines_have_their_numbers() {
        let diff =
            "@@ -3,3 +3,3 @@\n same\n-gone\n+come\n same\n@@ -20 +21 @@\n-x\n\\ No newline\n";
        let lines = lines(diff, BTreeMap::new());
        let shown: Vec<String> = lines
            .iter()
            .map(|line| format!("{}:{}:{}", line.class, line.old, line.new))
            .collect();
        let expected = [
            "hunk::", "same:3:3", "old:4:", "new::4", "same:5:5", "hunk::", "old:20:", "hunk::",
        ];
        assert_eq!(shown, expected);
    }
}
