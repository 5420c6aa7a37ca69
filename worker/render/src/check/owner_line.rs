//! Leads a refused line of a rendered file back to the value in a definition that brought it: where
//! the value is taken back, the line is not rendered. So no program is asked again.
//!
//! A changed value gets its old text back, and a new one another value of its kind. Everything else
//! keeps its bytes. Where several values bring a line, or none does, its finding stays as it is.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::release::{Bundle, Release};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_model::yaml::single_values;

use super::judge::quoted;
use super::origin::fit;
use super::own_lines::own_line;

/// So often it renders at most, for all findings together.
const MOST: usize = 12;
/// So many findings are looked for among the owner's own lines, each with a pass over all files.
const MOST_OWN: usize = 100;
/// Folders of definitions.
const FOLDERS: [&str; 6] = [
    "nodes",
    "sites",
    "zones",
    "forwards",
    "certificates",
    "definitions",
];

/// Leads findings about rendered files to the changed value that brought the rejected line, if one
/// can be found. `base` is an empty snapshot where there is nothing to compare with. `render` gives
/// what a snapshot renders to; it is called at most `MOST` times, and never if no definition changed.
pub fn lead_to_owner(
    findings: Findings,
    base: &Snapshot,
    result: &Snapshot,
    bundle: &Bundle,
    mut render: impl FnMut(&Snapshot) -> Option<Bundle>,
) -> Findings {
    let mut search = OwnerSearch::new(findings, base, result, bundle);
    while let Some((value, snapshot)) = search.wanted() {
        search.answer(value, render(&snapshot).as_ref());
    }
    search.findings()
}

/// The same step by step, for callers that render asynchronously.
pub struct OwnerSearch<'a> {
    findings: Findings,
    result: &'a Snapshot,
    lines: Vec<RefusedLine>,
    values: Vec<ValueTaken>,
    /// Nothing to compare with: only a value that stands in the line can be its owner.
    is_first: bool,
    /// By value: which of the lines are gone without it.
    answers: BTreeMap<usize, Vec<bool>>,
}

/// A rendered line that a program refused.
struct RefusedLine {
    node: NodeName,
    path: NodePath,
    text: String,
    /// The numbers of the values that stand in it.
    named: BTreeSet<usize>,
}

/// A changed value, or a whole new file, with what replaces it.
struct ValueTaken {
    file: String,
    at: Location,
    /// As it is written; empty for a whole file.
    text: String,
    /// `None` removes the file.
    instead: Option<(Range<usize>, String)>,
    in_new_file: bool,
}

/// The value that must be taken back before it is known how the search goes on.
struct Unanswered(usize);

impl<'a> OwnerSearch<'a> {
    pub fn new(findings: Findings, base: &Snapshot, result: &'a Snapshot, bundle: &Bundle) -> Self {
        let mut lines: Vec<RefusedLine> = Vec::new();
        let mut told = BTreeSet::new();
        let findings = findings
            .into_iter()
            .enumerate()
            .filter_map(|(number, finding)| {
                if let Some(own) = (number < MOST_OWN)
                    .then(|| own_line(&finding, result))
                    .flatten()
                {
                    // One option of the owner's may stand in many lines.
                    return told.insert(own.clone()).then(|| led(finding, &own));
                }
                let line = RefusedLine::of(&finding, bundle);
                lines.extend(line.filter(|line| !lines.iter().any(|other| line.is_like(other))));
                Some(finding)
            });
        let findings: Findings = findings.collect();
        // Each may need renderings of its own.
        lines.truncate(MOST);
        let is_first = base.entries.is_empty();
        // Not only what the file was made from: a site's lines have the addresses of nodes.
        let files = result.entries.keys().filter(|file| is_definition(file));
        let mut values: Vec<ValueTaken> = files
            .filter(|_| !lines.is_empty())
            .flat_map(|file| changed_values(file, base, result))
            .collect();
        if is_first {
            values.retain(|value| lines.iter().any(|line| value.stands_in(line)));
        }
        for line in &mut lines {
            let named = values.iter().enumerate();
            let named = named.filter(|(_, value)| value.stands_in(line));
            line.named = named.map(|(number, _)| number).collect();
        }
        Self {
            findings,
            result,
            lines,
            values,
            is_first,
            answers: BTreeMap::new(),
        }
    }

    /// The next snapshot to render, with its number for `answer`; `None` when the search is over.
    pub fn wanted(&self) -> Option<(usize, Snapshot)> {
        let mut owners = (0..self.lines.len()).map(|line| self.owner(line));
        let Unanswered(value) = owners.find_map(Result::err)?;
        let without = self.values.get(value)?.without(self.result);
        Some((value, without))
    }

    /// `bundle` is what the snapshot rendered to, if it could be rendered.
    pub fn answer(&mut self, value: usize, bundle: Option<&Bundle>) {
        let lines = self.lines.iter();
        let gone = lines.map(|line| bundle.is_some_and(|bundle| !line.is_in(bundle)));
        self.answers.insert(value, gone.collect());
    }

    pub fn findings(self) -> Findings {
        let owners = (0..self.lines.len()).map(|line| self.owner(line).ok().flatten());
        let owners = owners.map(|owner| Some(&self.values.get(owner?)?.at));
        let owners: Vec<Option<&Location>> = owners.collect();
        let findings = self.findings.into_iter();
        let led = findings.map(|finding| {
            let line = self.lines.iter().position(|line| line.is_of(&finding));
            match line.and_then(|line| owners.get(line).copied().flatten()) {
                Some(owner) => led(finding, owner),
                None => finding,
            }
        });
        led.collect()
    }

    /// The value that brings the line.
    fn owner(&self, line: usize) -> Result<Option<usize>, Unanswered> {
        let Some(refused) = self.lines.get(line) else {
            return Ok(None);
        };
        let values = self.values.iter().enumerate();
        let (named, others): (Vec<_>, Vec<_>) =
            values.partition(|(number, _)| refused.named.contains(number));
        let number = |(number, _): &(usize, &ValueTaken)| *number;
        match self.bringing(named.iter().map(number), line)?.as_deref() {
            Some([]) if !self.is_first => {}
            Some([owner]) => return Ok(Some(*owner)),
            _ => return Ok(None),
        }
        // A new file is one change. Only if it brings the line, its values are tried.
        let (inside, changes): (Vec<_>, Vec<_>) = others
            .into_iter()
            .partition(|(_, value)| value.in_new_file && value.instead.is_some());
        let owners = self.bringing(changes.iter().map(number), line)?;
        let Some([owner]) = owners.as_deref() else {
            return Ok(None);
        };
        let file = self.values.get(*owner).map(|value| value.file.as_str());
        let inside = inside
            .iter()
            .filter(|(_, value)| Some(value.file.as_str()) == file);
        match self.bringing(inside.map(number), line)?.as_deref() {
            Some([value]) => Ok(Some(*value)),
            _ => Ok(Some(*owner)),
        }
    }

    /// Those of the values without which the line is gone; `None` if there are too many to try.
    fn bringing(
        &self,
        values: impl Iterator<Item = usize>,
        line: usize,
    ) -> Result<Option<Vec<usize>>, Unanswered> {
        let values: Vec<usize> = values.collect();
        let mut left = values
            .iter()
            .filter(|value| !self.answers.contains_key(*value));
        if left.clone().count() + self.answers.len() > MOST {
            return Ok(None);
        }
        if let Some(value) = left.next() {
            return Err(Unanswered(*value));
        }
        let is_gone = |value: &usize| {
            let gone = self.answers.get(value).and_then(|gone| gone.get(line));
            gone.copied().unwrap_or(false)
        };
        Ok(Some(values.into_iter().filter(is_gone).collect()))
    }
}

impl RefusedLine {
    fn of(finding: &Finding, bundle: &Bundle) -> Option<Self> {
        let excerpt = finding.excerpt.as_ref()?;
        let path: NodePath = excerpt.path.parse().ok()?;
        let has = |release: &&Release| has_line(release, &path, &excerpt.text);
        // A finding without a node is about several.
        let release = match &finding.node {
            Some(node) => bundle.releases.get(node).filter(has),
            None => bundle.releases.values().find(has),
        }?;
        Some(Self {
            node: release.meta.node.clone(),
            text: excerpt.text.clone(),
            path,
            named: BTreeSet::new(),
        })
    }

    /// The same line has the same cause on every node.
    fn is_like(&self, other: &Self) -> bool {
        (&self.path, &self.text) == (&other.path, &other.text)
    }

    fn is_of(&self, finding: &Finding) -> bool {
        let excerpt = finding.excerpt.as_ref();
        excerpt.is_some_and(|own| own.path == self.path.as_str() && own.text == self.text)
    }

    fn is_in(&self, bundle: &Bundle) -> bool {
        let release = bundle.releases.get(&self.node);
        release.is_some_and(|release| has_line(release, &self.path, &self.text))
    }
}

/// Whether a release's file has a line that findings quote with this text.
pub fn has_line(release: &Release, path: &NodePath, text: &str) -> bool {
    let content = release.contents.get(path);
    let content = content.map(|content| String::from_utf8_lossy(content));
    content.is_some_and(|content| content.lines().any(|line| is_quoted(line, text)))
}

/// Whether findings quote the line with this text. Most lines are quoted as they are, and a file can
/// have very many.
fn is_quoted(line: &str, text: &str) -> bool {
    let is_plain = |line: &str| line.bytes().all(|byte| matches!(byte, b'\t' | b' '..=b'~'));
    line == text || (text.ends_with('…') || !is_plain(line)) && quoted(line) == text
}

impl ValueTaken {
    /// Whether the line has the value as words of its own.
    fn stands_in(&self, line: &RefusedLine) -> bool {
        let marks = |c: char| c.is_whitespace() || "\"'".contains(c);
        let mut texts = self.text.lines().map(|text| text.trim_matches(marks));
        texts.any(|text| !text.is_empty() && fit(&line.text, text).is_some())
    }

    fn without(&self, result: &Snapshot) -> Snapshot {
        let mut snapshot = result.clone();
        let text = result.file(&self.file).unwrap_or_default();
        if let Some((range, instead)) = &self.instead {
            let before = text.get(..range.start).unwrap_or_default();
            let after = text.get(range.end..).unwrap_or_default();
            let text = [before, instead.as_bytes(), after].concat();
            let entry = SnapshotEntry::File(text.into());
            snapshot.entries.insert(self.file.clone(), entry);
        } else {
            snapshot.entries.remove(&self.file);
        }
        snapshot
    }
}

fn is_definition(file: &str) -> bool {
    match file.split_once('/') {
        None => file == "cluster.yaml",
        Some(("components", rest)) => rest.ends_with("/component.yaml"),
        Some((folder, _)) => FOLDERS.contains(&folder) && file.ends_with(".yaml"),
    }
}

/// The values of a definition that are new or changed. Of a component these are its variables.
fn changed_values(file: &str, base: &Snapshot, result: &Snapshot) -> Vec<ValueTaken> {
    let old = base.file(file);
    let Some(new) = result.file(file).filter(|new| Some(*new) != old) else {
        return Vec::new();
    };
    let text = |bytes| std::str::from_utf8(bytes).unwrap_or_default();
    let (before, after) = (text(old.unwrap_or_default()), text(new));
    let lines = LinesKnown::new(before, after);
    let values = single_values(file, before.as_bytes()).into_iter();
    let values = values.map(|value| (value.path, before.get(value.range).unwrap_or_default()));
    let values: BTreeMap<Vec<String>, &str> = values.collect_map();
    let is_component = file.starts_with("components/");
    let mut changed = Vec::new();
    if old.is_none() && !is_component && !base.entries.is_empty() {
        changed.push(ValueTaken {
            file: file.to_owned(),
            at: Location::file(file),
            text: String::new(),
            instead: None,
            in_new_file: true,
        });
    }
    for value in single_values(file, new) {
        let written = after.get(value.range.clone()).unwrap_or_default();
        let is_variable = value.path.first().is_some_and(|key| key == "vars");
        let instead = match values.get(&value.path) {
            Some(old) if *old == written => None,
            // In a list that grew, an entry that only moved is not changed.
            _ if lines.hold(&value.range) || (is_component && !is_variable) => None,
            Some(old) => Some((*old).to_owned()),
            None => another(written),
        };
        changed.extend(instead.map(|instead| ValueTaken {
            file: file.to_owned(),
            at: value.at,
            text: written.to_owned(),
            instead: Some((value.range, instead)),
            in_new_file: old.is_none(),
        }));
    }
    changed
}

/// Where each line of a text begins, and whether the text had it before.
struct LinesKnown(Vec<(usize, bool)>);

impl LinesKnown {
    fn new(before: &str, after: &str) -> Self {
        let known: BTreeSet<&str> = before.lines().collect();
        let mut next = 0;
        let lines = after.split_inclusive('\n').map(|line| {
            let begin = next;
            next += line.len();
            (begin, line.lines().all(|line| known.contains(line)))
        });
        Self(lines.collect())
    }

    /// Whether all lines of a range were there.
    fn hold(&self, range: &Range<usize>) -> bool {
        let first = self.0.partition_point(|(begin, _)| *begin <= range.start);
        let lines = self.0.iter().skip(first.saturating_sub(1));
        let mut lines = lines.take_while(|(begin, _)| *begin < range.end);
        lines.all(|(_, is_known)| *is_known)
    }
}

/// Another value of the same kind; `None` for one that is no plain text or number.
fn another(value: &str) -> Option<String> {
    let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''));
    let inner = match quote {
        Some(quote) => value.strip_prefix(quote)?.strip_suffix(quote)?,
        None => value,
    };
    let quote = quote.map(String::from).unwrap_or_default();
    let first = inner.chars().next()?;
    let other = match inner {
        "true" => "false".to_owned(),
        "false" => "true".to_owned(),
        _ if first.is_ascii_digit() => with_other_number(inner)?,
        _ if first == '/' => format!("{inner}x"),
        _ if first.is_alphanumeric() => format!("x{inner}"),
        _ => return None,
    };
    Some(format!("{quote}{other}{quote}"))
}

/// The last number replaced by a smaller one: an address stays in its network, and a port a port.
fn with_other_number(text: &str) -> Option<String> {
    let end = text.rfind(|c: char| c.is_ascii_digit())? + 1;
    let (before, after) = text.split_at(end);
    let rest = before.trim_end_matches(|c: char| c.is_ascii_digit());
    let number = before.get(rest.len()..)?;
    let number: u64 = number.parse().ok()?;
    let other = if number < 10 { number + 1 } else { number / 2 };
    Some(format!("{rest}{other}{after}"))
}

/// The finding at the line of its owner. The template is still named.
fn led(mut finding: Finding, owner: &Location) -> Finding {
    let before = finding.at.replace(owner.clone());
    let is_named = |file: &str| finding.related.iter().any(|(at, _)| at.file == file);
    let template = before.filter(|at| {
        at.file.starts_with("components/") && at.file != owner.file && !is_named(&at.file)
    });
    if let (Some(template), Some(excerpt)) = (template, &finding.excerpt) {
        let why = format!("{} is rendered from this", excerpt.path);
        finding.related.insert(0, (template, why));
    }
    finding
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_value_is_of_the_same_kind() {
        for (value, other) in [
            ("60 s", Some("30 s")),
            ("8082", Some("4041")),
            ("1h", Some("2h")),
            ("192.0.2.11", Some("192.0.2.5")),
            ("\"60s\"", Some("\"30s\"")),
            ("blog.example.org", Some("xblog.example.org")),
            ("'/health'", Some("'/healthx'")),
            ("true", Some("false")),
            ("2é3é", Some("2é4é")),
            ("*alias", None),
            ("\"", None),
            ("", None),
        ] {
            assert_eq!(another(value).as_deref(), other, "{value}");
        }
    }

    #[test]
    fn an_entry_that_only_moved_is_not_changed() {
        for end in ["\n", "\r\n"] {
            let of = |entries: &[u8]| {
                let entries = entries.iter().map(|own| format!("  - a: {own}{end}"));
                let text = format!("list:{end}{}", entries.collect::<String>());
                Snapshot::of_texts("x", [("zones/x.yaml", text.as_str())])
            };
            let changed = changed_values("zones/x.yaml", &of(&[1, 2]), &of(&[7, 1, 2]));
            let texts: Vec<&str> = changed.iter().map(|value| value.text.as_str()).collect();
            assert_eq!(texts, ["7"], "{end:?}");
        }
    }

    #[test]
    fn lines_are_compared_as_findings_quote_them() {
        let long = "a".repeat(1000);
        for line in ["bind :80", "a\tb", "a\u{1b}[1mb", "für", long.as_str()] {
            assert!(is_quoted(line, &quoted(line)), "{line}");
            assert!(!is_quoted(line, "bind :8"), "{line}");
        }
    }

    #[test]
    fn only_changed_values_are_taken_back() {
        let base = "name: a\nlist: [1]\nrecords:\n  - { name: x, value: 1 }\n";
        let result = "name: b # new\nlist: [1, 5]\nrecords:\n  - { name: w, value: 7 }\n  - { name: x, value: 1 }\n";
        let base = Snapshot::of_texts("b", [("zones/x.yaml", base)]);
        let result =
            Snapshot::of_texts("r", [("zones/x.yaml", result), ("sites/y.yaml", "a: 1\n")]);
        let taken = |file: &str| {
            let values = changed_values(file, &base, &result);
            let texts = values.iter().map(|value| {
                let snapshot = value.without(&result);
                let text = snapshot.file(file).map(String::from_utf8_lossy);
                let text = text.unwrap_or_default().replace('\n', "|");
                format!("{}:{} {text}", value.at.line, value.at.column)
            });
            texts.collect::<Vec<String>>()
        };
        let records = "records:|  - { name: w, value: 7 }|  - { name: x, value: 1 }|";
        assert_eq!(
            taken("zones/x.yaml"),
            [
                format!("1:7 name: a # new|list: [1, 5]|{records}"),
                format!("2:11 name: b # new|list: [1, 6]|{records}"),
                format!("4:13 name: b # new|list: [1, 5]|{records}").replace("name: w", "name: x"),
                format!("4:23 name: b # new|list: [1, 5]|{records}")
                    .replace("value: 7", "value: 1"),
            ]
        );
        assert_eq!(taken("sites/y.yaml"), ["0:0 ", "1:4 a: 2|"]);
        assert!(taken("sites/none.yaml").is_empty());
    }
}
