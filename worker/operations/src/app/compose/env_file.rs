//! Changes values of an env file, and keeps its other lines. Errors never quote a value.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use windlass_model::model::compose_syntax::{expanded, first_assignment};

/// This limit is enough for a private key with its certificates.
const MOST_LINES_OF_A_VALUE: usize = 500;

#[derive(Default)]
pub(crate) struct EnvFile {
    pub(crate) entries: Vec<EnvEntry>,
}

pub(crate) struct EnvEntry {
    pub(crate) line: usize,
    pub(crate) text: String,
    /// A name and its value, still to be interpolated.
    pub(crate) assignment: Option<(String, String)>,
}

impl EnvFile {
    pub(crate) fn parse(path: &str, text: &str) -> Result<Self> {
        let lines: Vec<&str> = text.lines().collect();
        let (mut entries, mut start) = (Vec::new(), 0);
        while let Some(first) = lines.get(start).map(|line| line.trim()) {
            let is_comment = first.is_empty() || first.starts_with('#');
            let line = start + 1;
            let (end, text) = (line..=lines.len())
                .take(MOST_LINES_OF_A_VALUE)
                .map(|end| (end, lines[start..end].join("\n")))
                .find(|(_, text)| is_comment || first_assignment(text).is_some())
                .with_context(|| {
                    format!("{path}:{line}: write NAME=value, and close each quote")
                })?;
            let assignment =
                first_assignment(&text).and_then(|(name, value)| Some((name.to_owned(), value?)));
            entries.push(EnvEntry {
                line,
                text,
                assignment,
            });
            start = end;
        }
        Ok(Self { entries })
    }

    pub(crate) fn assignments(&self) -> impl DoubleEndedIterator<Item = &(String, String)> {
        self.entries.iter().flat_map(|entry| &entry.assignment)
    }

    /// The variables' values, without those that need a secret.
    pub(crate) fn values(&self) -> BTreeMap<String, String> {
        let mut values = BTreeMap::new();
        for (name, value) in self.assignments() {
            match expanded(value, &values) {
                Some(value) => values.insert(name.clone(), value),
                None => values.remove(name),
            };
        }
        values
    }

    /// A new variable goes to the top, where all others can use it.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        if !self.assignments().any(|(other, _)| other == name) {
            let assignment = Some((name.to_owned(), String::new()));
            let entry = EnvEntry {
                line: 0,
                text: String::new(),
                assignment,
            };
            self.entries.insert(0, entry);
        }
        for entry in &mut self.entries {
            if entry
                .assignment
                .as_ref()
                .is_some_and(|(other, _)| other == name)
            {
                entry.set(name, value);
            }
        }
    }

    pub(crate) fn text(&self) -> String {
        let lines = self.entries.iter();
        lines
            .flat_map(|entry| [entry.text.as_str(), "\n"])
            .collect()
    }
}

impl EnvEntry {
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        let old = self.text.as_str();
        let mut signs = old.match_indices(" #").map(|(at, _)| old.split_at(at));
        let split = signs.find(|(before, _)| first_assignment(before) == first_assignment(old));
        let (_, comment) = split.unwrap_or_default();
        let needs_quotes = value.contains(|c: char| c.is_whitespace() || "\"'\\#".contains(c));
        let quote = if needs_quotes { "\"" } else { "" };
        let escaped = value.replace('\\', r"\\").replace('"', "\\\"");
        let escaped = escaped.replace('\n', r"\n").replace('\r', r"\r");
        self.text = format!("{name}={quote}{escaped}{quote}{comment}");
        self.assignment = Some((name.to_owned(), value.to_owned()));
    }
}
