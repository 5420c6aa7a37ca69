//! Turns the parser's errors into findings that the author of the file can follow.

use serde_yaml::budget::BudgetBreach;
use serde_yaml::{Error, MessageFormatter as _, UserMessageFormatter};

use super::at::small;
use super::nearest::did_you_mean;
use super::read::{MAX_ALIASES, MAX_DEPTH, MAX_NODES};
use super::tree::range;
use super::words::{expected, found};
use crate::codes::{Code, definitions as codes};
use crate::finding::{Finding, Location};

/// A value that is quoted, in characters.
const LONGEST_VALUE: usize = 60;

pub(super) fn finding(file: &str, text: &str, error: &Error) -> Finding {
    let error = innermost(error);
    let (code, message, hint) = explain(text, error);
    let finding = Finding::error(code, message).at(place(file, error));
    match hint {
        Some(hint) => finding.hint(hint),
        None => finding,
    }
}

fn place(file: &str, error: &Error) -> Location {
    innermost(error).location().map_or_else(
        || Location::file(file),
        |at| Location::new(file, small(at.line()), small(at.column())),
    )
}

pub(super) fn missing_key(field: &str) -> Finding {
    Finding::error(codes::MISSING_KEY, format!("the key `{field}` is missing"))
        .hint(format!("add `{field}:`"))
}

pub(super) fn duplicate(key: &str) -> Finding {
    Finding::error(
        codes::DUPLICATE_KEY,
        format!("the key `{key}` is defined twice"),
    )
    .hint("keep one of the two")
}

/// The cause of an error that the parser wrapped for an alias or a snippet.
pub(super) fn innermost(error: &Error) -> &Error {
    let mut error = error.without_snippet();
    while let Error::AliasError { error: inner, .. } = error {
        error = inner.without_snippet();
    }
    error
}

/// Code, message and hint.
type Words = (Code, String, Option<String>);

fn explain(text: &str, error: &Error) -> Words {
    key(error)
        .or_else(|| value(text, error))
        .or_else(|| limit(error))
        .unwrap_or_else(|| {
            let hint = "check the indentation, brackets and quotes here and above";
            (codes::BROKEN_YAML, plain(error), Some(hint.to_owned()))
        })
}

fn key(error: &Error) -> Option<Words> {
    Some(match error {
        Error::SerdeUnknownField {
            field, expected, ..
        } => (
            codes::UNKNOWN_KEY,
            format!("there is no key `{field}` here"),
            Some(did_you_mean(field, expected)),
        ),
        Error::SerdeMissingField { field, .. } => (
            codes::MISSING_KEY,
            format!("the key `{field}` is missing"),
            Some(format!("add `{field}:`")),
        ),
        Error::DuplicateMappingKey { key, .. } => (
            codes::DUPLICATE_KEY,
            match key {
                Some(key) => format!("the key `{key}` is defined twice"),
                None => "a key is defined twice".to_owned(),
            },
            Some("keep one of the two".to_owned()),
        ),
        _ => return None,
    })
}

fn value(text: &str, error: &Error) -> Option<Words> {
    let (message, hint) = match error {
        Error::SerdeUnknownVariant {
            variant, expected, ..
        } => (
            format!("`{variant}` is not one of the values allowed here"),
            Some(did_you_mean(variant, expected)),
        ),
        Error::InvalidBooleanStrict { .. } => (
            "expected `true` or `false`".to_owned(),
            Some("write one of them: yes, no, on and off are plain words in YAML 1.2".to_owned()),
        ),
        Error::SerdeInvalidType {
            unexpected,
            expected: wanted,
            ..
        }
        | Error::SerdeInvalidValue {
            unexpected,
            expected: wanted,
            ..
        } => (
            format!("expected {}, found {}", expected(wanted), found(unexpected)),
            None,
        ),
        Error::InvalidScalar { ty: wanted, .. }
        | Error::Unexpected {
            expected: wanted, ..
        } => (instead(text, error, expected(wanted)), None),
        Error::Message { .. } => (plain(error), None),
        _ => (form(error)?, None),
    };
    Some((codes::WRONG_VALUE, message, hint))
}

fn form(error: &Error) -> Option<String> {
    Some(match error {
        Error::NullIntoString { .. } => "expected a string, found no value".to_owned(),
        Error::SerdeInvalidLength { len, .. } => {
            format!("a list of {len} has the wrong length here")
        }
        Error::ExpectedMappingEndAfterEnumVariantValue { .. } => {
            "only one key is allowed here".to_owned()
        }
        Error::ExternallyTaggedEnumExpectedScalarOrMapping { .. }
        | Error::ExpectedStringKeyForExternallyTaggedEnum { .. } => {
            "expected a word, or a map with one key".to_owned()
        }
        Error::UnexpectedValueForUnitEnumVariant { .. } => {
            "this word has no value of its own".to_owned()
        }
        Error::TaggedEnumMismatch { tagged, .. } => {
            format!("the tag `{tagged}` is not allowed here")
        }
        _ => return None,
    })
}

/// "expected a whole number, found `80a82`"
fn instead(text: &str, error: &Error, wanted: &str) -> String {
    let written = error.location().and_then(|at| text.get(range(&at)?));
    let written = written.and_then(|written| written.lines().next());
    match written.map(str::trim).unwrap_or_default() {
        "" | "-" | "?" => format!("expected {wanted}"),
        "[" => format!("expected {wanted}, found a list"),
        "{" => format!("expected {wanted}, found a map"),
        value => {
            let value: String = value.chars().take(LONGEST_VALUE).collect();
            format!("expected {wanted}, found `{value}`")
        }
    }
}

fn limit(error: &Error) -> Option<Words> {
    Some(match error {
        Error::MultipleDocuments { .. } => (
            codes::NOT_TEXT,
            "the file contains more than one YAML document".to_owned(),
            Some("write one definition per file; remove the `---` in its middle".to_owned()),
        ),
        Error::Budget { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasExpansionLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. } => (
            codes::TOO_MUCH,
            format!("the file exceeds a limit: {}", exceeded(error)),
            Some("split the file, and avoid deep nesting and chains of aliases".to_owned()),
        ),
        _ => return None,
    })
}

fn exceeded(error: &Error) -> String {
    let Error::Budget { breach, .. } = error else {
        return "its aliases expand to too much data".to_owned();
    };
    match breach {
        BudgetBreach::Depth { .. } => format!("more than {MAX_DEPTH} levels of nesting"),
        BudgetBreach::Aliases { .. } => format!("more than {MAX_ALIASES} aliases"),
        BudgetBreach::Anchors { .. } => format!("more than {MAX_ALIASES} anchors"),
        BudgetBreach::Nodes { .. } | BudgetBreach::Events { .. } => {
            format!("more than {MAX_NODES} keys and values")
        }
        BudgetBreach::Documents { .. } => "more than one YAML document".to_owned(),
        _ => "its anchors and aliases repeat too much data".to_owned(),
    }
}

fn plain(error: &Error) -> String {
    UserMessageFormatter.format_message(error).into_owned()
}
