//! Findings for what the schema of one of the repository's own kinds refuses.

use std::collections::BTreeSet;

use jsonschema::error::ValidationErrorKind;
use jsonschema::{ValidationError, Validator};
use serde_json::Value;

use crate::codes::definitions as codes;
use crate::finding::Finding;
use crate::yaml::{self, WrittenValues};

/// The keyword that says of which kind a text names a definition.
pub(super) const REFERS_TO: &str = "refers_to";

/// A schema that refuses everything must not fill the report.
const MOST_VIOLATIONS: usize = 20;
const LONGEST_TEXT: usize = 300;

/// `copy`: the component that brings the schema, if it is a copy of one of ours.
pub(super) fn violations(
    validator: &Validator,
    schema: &Value,
    value: &Value,
    written: &WrittenValues<'_>,
    copy: Option<&str>,
) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    validator
        .iter_errors(value)
        .map(|error| finding(schema, &error, written, copy))
        .filter(|finding| seen.insert((finding.at.clone(), finding.message.clone())))
        .take(MOST_VIOLATIONS)
        .collect()
}

fn finding(
    schema: &Value,
    error: &ValidationError<'_>,
    written: &WrittenValues<'_>,
    copy: Option<&str>,
) -> Finding {
    let mut pointer = error.instance_path().as_str().to_owned();
    let (above, _) = error
        .schema_path()
        .as_str()
        .rsplit_once('/')
        .unwrap_or_default();
    let rules = schema.pointer(above).unwrap_or(&Value::Null);
    let mut hint = description(rules);
    let message = match error.kind() {
        ValidationErrorKind::Enum { .. } if rules[REFERS_TO].is_string() => {
            let (message, advice) = unknown_name(rules, error.instance());
            // With `const`, another name is no remedy.
            hint = hint.filter(|_| !rules["const"].is_null()).or(Some(advice));
            message
        }
        ValidationErrorKind::FalseSchema => forbidden(&pointer),
        ValidationErrorKind::Not { schema } if refuses_all(schema) => forbidden(&pointer),
        ValidationErrorKind::Not { .. } if hint.is_some() && error.instance().is_string() => {
            format!("{} is not allowed here", error.instance())
        }
        ValidationErrorKind::Pattern { .. } if hint.is_some() => {
            format!("{} does not have the right form", error.instance())
        }
        ValidationErrorKind::Required { property } => {
            hint = description(&rules["properties"][property.as_str().unwrap_or_default()]);
            error.to_string()
        }
        ValidationErrorKind::AdditionalProperties { unexpected } => {
            let key = unexpected.first().map_or("", String::as_str);
            let known = rules["properties"].as_object().into_iter().flatten();
            let known: Vec<&str> = known.map(|(key, _)| key.as_str()).collect();
            hint = (!known.is_empty()).then(|| unknown_key_hint(key, &known, copy));
            pointer = WrittenValues::below(&pointer, key);
            error.to_string()
        }
        _ => error.to_string(),
    };
    let finding = Finding::error(codes::SCHEMA_VIOLATION, short(&message));
    Finding {
        hint,
        ..finding.at(written.place(&pointer))
    }
}

fn unknown_key_hint(key: &str, known: &[&str], copy: Option<&str>) -> String {
    let hint = yaml::did_you_mean(key, known);
    match copy.filter(|_| yaml::nearest(key, known.iter().copied()).is_none()) {
        Some(name) => format!("{hint}. For a newer key, run `windlass component update {name}`"),
        None => hint,
    }
}

fn description(rules: &Value) -> Option<String> {
    rules["description"].as_str().map(short)
}

fn short(text: &str) -> String {
    text.chars().take(LONGEST_TEXT).collect()
}

fn refuses_all(negated: &Value) -> bool {
    *negated == true || negated.as_object().is_some_and(serde_json::Map::is_empty)
}

fn forbidden(pointer: &str) -> String {
    match pointer.rsplit_once('/') {
        Some((_, key)) if key.parse::<usize>().is_err() => format!("`{key}` is not allowed here"),
        _ => "this value is not allowed here".to_owned(),
    }
}

/// Message and hint for a name that `refers_to` does not find.
fn unknown_name(rules: &Value, named: &Value) -> (String, String) {
    let kind = rules[REFERS_TO].as_str().unwrap_or_default();
    let known = rules["enum"].as_array().into_iter().flatten();
    let known: Vec<&str> = known.filter_map(Value::as_str).collect();
    let name = named
        .as_str()
        .map_or_else(|| named.to_string(), str::to_owned);
    let name: String = name.chars().take(80).collect();
    let hint = if known.is_empty() {
        format!("the repository has no {kind} yet: define `{name}` first")
    } else {
        yaml::did_you_mean(&name, &known)
    };
    (format!("there is no `{name}` among the {kind}"), hint)
}
