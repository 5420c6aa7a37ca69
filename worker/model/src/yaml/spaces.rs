//! Replaces spaces that only look like spaces. Text copied from a web page or typed with the Alt
//! key still down has them, and YAML takes them for letters.

const LOOKALIKES: [char; 5] = ['\u{a0}', '\u{2007}', '\u{2009}', '\u{202f}', '\u{3000}'];

/// The text with more and more of them replaced: one within a sentence is probably meant. Every
/// character keeps its line and column.
pub(super) fn plainer(text: &str) -> Vec<String> {
    if text.is_ascii() || !text.contains(LOOKALIKES) {
        return Vec::new();
    }
    let mut texts = vec![between_values(text), text.replace(LOOKALIKES, " ")];
    texts.dedup();
    texts
}

/// Replaces those that indent, end a line, or are next to YAML's punctuation.
pub(super) fn between_values(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(LOOKALIKES) {
        let (before, from) = rest.split_at(start);
        rest = from.trim_start_matches(LOOKALIKES);
        plain.push_str(before);
        let run = &from[..from.len() - rest.len()];
        let is_between = plain.is_empty()
            || plain.ends_with(['\n', ' ', ':', ',', '-', '[', '{'])
            || rest.is_empty()
            || rest.starts_with(['\n', ' ', '#', ']', '}']);
        match is_between {
            true => plain.extend(run.chars().map(|_| ' ')),
            false => plain.push_str(run),
        }
    }
    plain + rest
}
