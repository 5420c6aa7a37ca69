//! Recognises the closing lines of programs that only say that there were errors. As findings they
//! would count as more errors, and come before the one that helps.

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// "Fatal errors found in configuration.", "Error(s) found in configuration file : x", "2 warnings
/// were found", "Some warnings were found and …", "Failed to initialize server(s) addr."
static SUMMARY: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let words = r"(?i)^(?:(?:config|total|some|fatal|there were|\d+)\s*:?\s+)*(?:errors?|warnings?)(?:\(s\))?\s+(?:(?:was|were)\s+)?found(?:[.!]?$|\s+in\s+(?:the\s+)?config|\s+and\s)|^failed to initialize server\(s\) addr";
    Regex::new(words).ok()
});

/// Whether a match names no file and only sums up other matches.
pub(super) fn is_summary(captures: &Captures<'_>) -> bool {
    let placed = captures.name("file").is_some();
    let words = message(captures);
    !placed
        && SUMMARY
            .as_ref()
            .is_some_and(|summary| summary.is_match(words))
}

/// A match's message: the group `message`, else the whole match.
pub(super) fn message<'t>(captures: &Captures<'t>) -> &'t str {
    let message = captures.name("message").or_else(|| captures.get(0));
    message.map_or("", |message| message.as_str().trim())
}
