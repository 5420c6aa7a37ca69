//! Reads values from untrusted bytes, within limits.

use serde::de::DeserializeOwned;
use serde_yaml::{DuplicateKeyPolicy, Options};

use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::snapshot::not_text;

pub(super) const MAX_DEPTH: usize = 32;
pub(super) const MAX_NODES: usize = 200_000;
pub(super) const MAX_ALIASES: usize = 100;

pub(super) fn read<T: DeserializeOwned>(text: &str) -> Result<T, serde_yaml::Error> {
    serde_yaml::from_str_with_options(text, options())
}

pub(super) fn text<'a>(file: &str, bytes: &'a [u8]) -> Result<&'a str, Box<Finding>> {
    let refused = |message: &str, at: Location, hint: &str| {
        Box::new(Finding::error(codes::NOT_TEXT, message).at(at).hint(hint))
    };
    if let Some(cause) = not_text(file, bytes) {
        return Err(refused(&cause.message, cause.at, cause.hint));
    }
    let text = str::from_utf8(bytes).unwrap_or_default();
    let empty = |line: &str| {
        let line = line.trim();
        line.is_empty() || line.starts_with('#') || line == "---"
    };
    if text.lines().all(empty) {
        let hint = "write the definition, or delete the file";
        return Err(refused(
            "the file has no content",
            Location::file(file),
            hint,
        ));
    }
    Ok(text)
}

/// Large enough for a zone of several thousand records (about eight nodes each), small enough for a
/// hostile file.
pub(super) fn options() -> Options {
    serde_yaml::options! {
        strict_booleans: true,
        duplicate_keys: DuplicateKeyPolicy::Error,
        // `port: "80"` is a number where the type asks for one.
        coerce_quoted_scalars: true,
        // `0XFF` is a text, as in YAML 1.2.
        lowercase_radix_prefixes_only: true,
        budget: serde_yaml::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_NODES,
            max_events: 500_000,
            max_aliases: MAX_ALIASES,
            max_anchors: MAX_ALIASES,
            max_documents: 2,
        },
    }
}
