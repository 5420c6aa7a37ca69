//! What did not carry over as it was written.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_report::report::escape::clean;

use super::sources::InputLine;

/// Further lines with the same reason are listed by number.
const MAX_QUOTED: usize = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ImportNoteKind {
    /// The line, or a part of it, is in no definition.
    NotImported,
    /// Imported with a difference or an assumption.
    Review,
    /// A setting that Windlass writes itself.
    Replaced,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct ImportNote {
    pub kind: ImportNoteKind,
    pub file: String,
    /// Where the record or directive begins; 0 for the whole file.
    pub line: usize,
    /// The beginning of the line.
    pub text: String,
    pub reason: String,
}

impl InputLine {
    pub(super) fn not_imported(&self, reason: impl Into<String>) -> ImportNote {
        self.note(ImportNoteKind::NotImported, reason.into())
    }

    pub(super) fn review(&self, reason: impl Into<String>) -> ImportNote {
        self.note(ImportNoteKind::Review, reason.into())
    }

    pub(super) fn replaced(&self) -> ImportNote {
        let reason = "the haproxy component has its own settings: see `windlass help variables`";
        self.note(ImportNoteKind::Replaced, reason.to_owned())
    }

    fn note(&self, kind: ImportNoteKind, reason: String) -> ImportNote {
        ImportNote {
            kind,
            file: self.file.to_string(),
            line: self.number,
            text: self.excerpt.to_string(),
            reason,
        }
    }
}

/// The notes grouped by reason, the most serious first.
pub fn listing(notes: &[ImportNote]) -> String {
    let mut by_reason: BTreeMap<_, Vec<&ImportNote>> = BTreeMap::new();
    for note in notes {
        by_reason
            .entry((note.kind, &note.reason, &note.file))
            .or_default()
            .push(note);
    }
    let mut groups = Vec::from_iter(by_reason);
    groups.sort_by(|a, b| a.1.cmp(&b.1));
    let mut text = String::new();
    for ((kind, reason, file), group) in groups {
        let (label, quoted) = match kind {
            ImportNoteKind::NotImported => ("not imported", MAX_QUOTED),
            ImportNoteKind::Review => ("review", MAX_QUOTED),
            ImportNoteKind::Replaced => ("replaced", 0),
        };
        let file = clean(file);
        _ = writeln!(text, "{label}: {}", clean(reason));
        for note in group.iter().take(quoted) {
            _ = match note.line {
                0 => writeln!(text, "  {file}"),
                line => writeln!(text, "  {file}:{line}  {}", clean(&note.text)),
            };
        }
        let rest: Vec<String> = group
            .iter()
            .skip(quoted)
            .map(|note| note.line.to_string())
            .collect();
        for numbers in rest.chunks(15) {
            _ = writeln!(text, "  {file}:{}", numbers.join(", "));
        }
    }
    text
}
