//! The definitions that an import would write. Each piece of text knows the input that it came
//! from, so that a piece which `windlass check` refuses can be left out and listed.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Findings, Severity};
use windlass_model::model::names::DomainName;

use super::notes::ImportNote;
use super::sources::InputLine;

/// What is imported whole or not at all: a record, a forward, or all paths of some hosts.
#[derive(Default)]
pub(super) struct DraftItem {
    /// Path, and whole lines to append there.
    pub(super) texts: Vec<(String, String)>,
    /// Where a refusal is reported. Without any, the item cannot be left out.
    pub(super) origins: Vec<InputLine>,
    /// The input that it accounts for.
    pub(super) lines: BTreeSet<InputLine>,
    pub(super) notes: BTreeSet<ImportNote>,
    /// The records that the rendered zone must have.
    pub(super) records: Vec<(DomainName, String)>,
    pub(super) hosts: Vec<String>,
}

#[derive(Default)]
pub struct ImportDraft {
    pub(super) items: Vec<DraftItem>,
    pub(super) notes: BTreeSet<ImportNote>,
    /// Lines that get a note unless an item accounts for them.
    pub(super) lines: Vec<InputLine>,
}

impl ImportDraft {
    pub fn files(&self) -> BTreeMap<String, String> {
        let mut files: BTreeMap<String, String> = BTreeMap::new();
        for (path, text) in self.items.iter().flat_map(|item| &item.texts) {
            files.entry(path.clone()).or_default().push_str(text);
        }
        files
    }

    /// Leaves out the items that these errors point at. Returns whether there were any.
    pub fn leave_out(&mut self, findings: &Findings) -> bool {
        let mut item_by_line: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, item) in self.items.iter().enumerate() {
            for (path, text) in &item.texts {
                item_by_line
                    .entry(path.as_str())
                    .or_default()
                    .extend(text.lines().map(|_| index));
            }
        }
        let mut reasons = BTreeMap::new();
        for finding in findings
            .iter()
            .filter(|finding| finding.severity == Severity::Error)
        {
            let related = finding.related.iter().map(|(at, _)| at);
            let index = finding.at.iter().chain(related).find_map(|at| {
                let line = at.line.saturating_sub(1) as usize;
                item_by_line.get(at.file.as_str())?.get(line).copied()
            });
            if let Some(index) = index.filter(|index| !self.items[*index].origins.is_empty()) {
                let hint = finding
                    .hint
                    .as_ref()
                    .map(|hint| format!(": {hint}"))
                    .unwrap_or_default();
                reasons.insert(
                    index,
                    format!("{} ({}){hint}", finding.message, finding.code.as_str()),
                );
            }
        }
        let hosts = self.remove(|index, _| reasons.get(&index).cloned());
        self.leave_out_wildcards(hosts);
        !reasons.is_empty()
    }

    /// A wildcard would serve a host that was left out, without that host's access rules.
    pub(super) fn leave_out_wildcards(&mut self, mut hosts: Vec<String>) {
        while !hosts.is_empty() {
            let covered: BTreeMap<String, String> = hosts
                .iter()
                .filter_map(|host| Some((format!("*.{}", host.split_once('.')?.1), host.clone())))
                .collect_map();
            hosts = self.remove(|_, item| {
                let (wildcard, host) = item
                    .hosts
                    .iter()
                    .find_map(|name| covered.get_key_value(name))?;
                Some(format!(
                    "{wildcard} would also serve what is not imported of {host}"
                ))
            });
        }
    }

    /// Returns the hosts of the removed items.
    fn remove(&mut self, reason: impl Fn(usize, &DraftItem) -> Option<String>) -> Vec<String> {
        let mut hosts = Vec::new();
        for (index, item) in std::mem::take(&mut self.items).into_iter().enumerate() {
            if let Some(reason) = reason(index, &item) {
                self.notes.extend(
                    item.origins
                        .iter()
                        .map(|line| line.not_imported(reason.as_str())),
                );
                hosts.extend(item.hosts);
            } else {
                self.items.push(item);
            }
        }
        hosts
    }

    pub fn notes(&self) -> Vec<ImportNote> {
        let of_items = self.items.iter().flat_map(|item| &item.notes);
        let mut notes: BTreeSet<ImportNote> = self.notes.iter().chain(of_items).cloned().collect();
        let used = self.items.iter().flat_map(|item| &item.lines);
        let accounted: BTreeSet<(&str, usize)> = used
            .map(|line| (&*line.file, line.number))
            .chain(notes.iter().map(|note| (note.file.as_str(), note.line)))
            .collect();
        let unused: Vec<ImportNote> = self
            .lines
            .iter()
            .filter(|line| !accounted.contains(&(&*line.file, line.number)))
            .map(|line| line.not_imported("no imported site or forward uses this line"))
            .collect();
        notes.extend(unused);
        notes.into_iter().collect()
    }
}

/// A text as YAML, also within `{ }` and `[ ]`.
pub(super) fn scalar(text: &str) -> String {
    const KEYWORDS: [&str; 12] = [
        "true", "false", "null", "yes", "no", "on", "off", "y", "n", "nan", "inf", "infinity",
    ];
    let is_word = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !KEYWORDS.iter().any(|word| text.eq_ignore_ascii_case(word));
    if is_word || text.parse::<std::net::Ipv4Addr>().is_ok() {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', "''"))
    }
}

pub(super) fn sequence<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<String> = items
        .into_iter()
        .map(|item| scalar(&item.to_string()))
        .collect();
    format!("[{}]", items.join(", "))
}
