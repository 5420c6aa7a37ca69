//! Searches names and texts of an application.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use regex::bytes::{Regex, RegexBuilder};

/// Whether a run of letters and digits in the text is one of the words, which spaces separate.
pub(crate) fn has_word(words: &str, text: &str) -> bool {
    let mut runs = text.split(|c: char| !c.is_ascii_alphanumeric());
    runs.any(|run| {
        words
            .split_whitespace()
            .any(|word| word.eq_ignore_ascii_case(run))
    })
}

/// Whether it has a long run of characters that is no word.
pub(crate) fn has_token(value: &str) -> bool {
    let mut runs = value.split(|c: char| !c.is_ascii_alphanumeric());
    runs.any(|run| run.len() >= 24 || run.len() >= 12 && run.contains(char::is_numeric))
}

/// `^` and `$` match at each line, and classes such as `\w` have only ASCII.
fn compiled(pattern: &str) -> Option<Arc<Regex>> {
    static KNOWN: Mutex<BTreeMap<String, Arc<Regex>>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock();
    if !known.contains_key(pattern) {
        let built = RegexBuilder::new(pattern)
            .multi_line(true)
            .unicode(false)
            .build();
        debug_assert!(built.is_ok(), "{built:?}");
        known.insert(pattern.to_owned(), Arc::new(built.ok()?));
    }
    known.get(pattern).cloned()
}

pub(crate) fn is_match(pattern: &str, text: &str) -> bool {
    compiled(pattern).is_some_and(|regex| regex.is_match(text.as_bytes()))
}

/// Fills `$1` and so on into the template, once for each match.
pub(crate) fn find_all(pattern: &str, text: &str, template: &str) -> Vec<String> {
    let regex = compiled(pattern);
    let matches = regex
        .iter()
        .flat_map(|regex| regex.captures_iter(text.as_bytes()));
    let filled = matches.map(|groups| {
        let mut bytes = Vec::new();
        groups.expand(template.as_bytes(), &mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    });
    filled.collect()
}

/// The first group of the first match.
pub(crate) fn find(pattern: &str, text: &str) -> Option<String> {
    find_all(pattern, text, "$1").into_iter().next()
}

/// The place of the first group of each match.
pub(crate) fn ranges(pattern: &str, text: &str) -> Vec<Range<usize>> {
    let regex = compiled(pattern);
    let matches = regex
        .iter()
        .flat_map(|regex| regex.captures_iter(text.as_bytes()));
    let places = matches.filter_map(|groups| Some(groups.get(1)?.range()));
    places.filter(|it| text.get(it.clone()).is_some()).collect()
}
