//! Finds keys with nothing below them whose absence opens or switches something. YAML reads `tls:`
//! as no `tls` at all, so the site would be served unencrypted without a word.

use super::phrasebook;
use super::tree::{Placed, Steps, Tree};
use crate::codes::definitions as codes;
use crate::finding::Finding;

/// Looks at the text only, so that a file without such a key is not parsed twice.
pub(super) fn may_have(kind: &str, text: &str) -> bool {
    phrasebook::switches(kind).any(|phrase| {
        let key = phrase.last_key();
        let mut found = text.match_indices(key);
        // Each look reads to the next line; a file with many is parsed instead.
        let mut first = found.by_ref().take(32);
        first.any(|(at, _)| may_be_empty(text, at, key.len())) || found.next().is_some()
    })
}

fn may_be_empty(text: &str, start: usize, length: usize) -> bool {
    let after = text[start + length..].trim_start_matches(['"', '\'', ' ']);
    let Some(after) = after.strip_prefix(':') else {
        return after.starts_with([',', '}']);
    };
    let mut lines = after.lines();
    let own = lines.next().unwrap_or_default().trim();
    if !own.is_empty() && !own.starts_with('#') {
        return own.starts_with([',', '}']);
    }
    let column = text[..start].rsplit('\n').next().map_or(0, str::len);
    let is_blank = |line: &&str| line.trim().is_empty() || line.trim().starts_with('#');
    let next = lines.find(|line| !is_blank(line)).unwrap_or_default();
    next.len() - next.trim_start_matches(' ').len() <= column
}

pub(super) fn findings(kind: &str, file: &str, text: &str, tree: &Placed) -> Vec<(Steps, Finding)> {
    let empty = phrasebook::switches(kind).filter_map(|phrase| {
        let (mut steps, mut value, mut place) = (Steps::new(), tree, None);
        for name in phrase.key.split('.') {
            let mut entries = value.entries().iter().enumerate();
            let (index, (key, below)) = entries.find(|(_, (key, _))| key.value == name)?;
            steps.push(index);
            (value, place) = (below, Some(key.location(file)));
        }
        let is_null = matches!(**value, Tree::Null) && phrase.when == phrasebook::NULL;
        let place = place.filter(|_| is_null || value.is_blank(text))?;
        let message = format!("`{}:` is empty", phrase.last_key());
        let finding = Finding::error(codes::WRONG_VALUE, message).at(place);
        Some((steps, finding.hint(phrase.note)))
    });
    empty.collect()
}
