//! Which lines of a record concern an outside program. A `pub` type of an internal crate does only
//! if a released path, signature or field leads to it. This works on the text, because the records
//! of earlier releases list unreachable types too.

use std::collections::BTreeSet;

use crate::surface::record::Lines;

/// The record of 0.3.0 lists these provided methods, although they were `#[doc(hidden)]`.
const NEVER_OFFERED: [&str; 6] = [
    "Journal::update_plan:",
    "NodeWriter::disconnect:",
    "NodeWriter::log_in:",
    "Observer::compared:",
    "Prober::observe:",
    "Prober::vantage:",
];

pub(super) fn reachable(lines: &Lines) -> Lines {
    let declarations = lines.iter().filter(|line| line.ends_with(" is declared"));
    let mut unreached: BTreeSet<&str> = declarations.flat_map(|line| subjects(line)).collect();
    let mut waiting: Vec<(&String, Vec<&str>)> = lines
        .iter()
        .filter(|line| !NEVER_OFFERED.iter().any(|method| line.starts_with(method)))
        .map(|line| (line, subjects(line)))
        .collect();
    let mut reached = Lines::new();
    loop {
        let before = reached.len();
        waiting.retain(|(line, subjects)| {
            if subjects.iter().any(|name| unreached.contains(name)) {
                return true;
            }
            for name in names(line) {
                unreached.remove(name);
            }
            reached.insert((*line).clone());
            false
        });
        if reached.len() == before {
            return reached;
        }
    }
}

/// What a program must reach before the line is of use to it.
fn subjects(line: &str) -> Vec<&str> {
    if line.starts_with("impl") {
        // The trait and the type, but not the value of an associated type.
        let header = line.split_once(" = ").map(|(left, _)| left);
        let header = header.and_then(|left| left.rsplit_once(": "));
        // A bound such as `I: Iterator<Item = u8>` is part of the header.
        let header = header.filter(|(_, associated)| !associated.contains(is_separator));
        return names(header.map_or(line, |(header, _)| header));
    }
    names(without_generics(line)).into_iter().take(1).collect()
}

/// `Driver<N>::run: …` of `<N> where N: Send Driver<N>::run: …`.
fn without_generics(line: &str) -> &str {
    if !line.starts_with('<') {
        return line;
    }
    let (mut depth, mut start) = (0, 0);
    for (index, character) in line.char_indices() {
        match character {
            '<' => depth += 1,
            '>' if !line[..index].ends_with('-') => depth -= 1,
            ' ' if depth == 0 => start = index + 1,
            _ => {}
        }
        if depth == 0 && line[index..].starts_with(">::") {
            return &line[start..];
        }
    }
    panic!("cannot tell whose member this is: {line}");
}

/// The words that may be our types: not `Error` in `io::Error`, nor `Output` in `Output = u8`.
fn names(text: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let mut start = 0;
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let is_qualified = text[..start].ends_with("::");
        let is_associated = text[start + word.len()..].starts_with(" = ");
        if !word.is_empty() && !is_qualified && !is_associated {
            names.push(word);
        }
        start += piece.len();
    }
    names
}

pub(super) fn is_separator(character: char) -> bool {
    !character.is_alphanumeric() && character != '_'
}
