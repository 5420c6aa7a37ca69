//! The JSON Schema of a kind that the repository defines.

use std::sync::Arc;

use jsonschema::{PatternOptions, Validator};
use serde_json::Value;

use super::references::References;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::snapshot::Snapshot;
use crate::yaml;

/// A schema that refuses everything must not fill the report.
const MOST_VIOLATIONS: usize = 20;

/// The keyword that says of which kind a text names a definition.
const REFERS_TO: &str = "refers_to";

pub(super) struct KindSchema {
    validator: Validator,
    schema: Value,
}

impl KindSchema {
    /// The schema may be hostile: patterns run in time linear to their input, and nothing outside the
    /// schema is fetched.
    pub(super) fn read(
        snapshot: &Snapshot,
        kind: &str,
        path: &str,
        references: &References,
    ) -> Result<Self, Box<Finding>> {
        let broken = |message: String, line: usize, column: usize| {
            let at = Location::new(path, number(line), number(column));
            Box::new(
                Finding::error(codes::BROKEN_SCHEMA, message)
                    .at(at)
                    .hint("begin with `{ \"type\": \"object\" }`"),
            )
        };
        let bytes = snapshot
            .file(path)
            .ok_or_else(|| broken(format!("the kind `{kind}` has no schema.json"), 0, 0))?;
        let mut schema: Value = serde_json::from_slice(bytes).map_err(|error| {
            let message = format!("the schema is not JSON: {error}");
            broken(message, error.line(), error.column())
        })?;
        spell_out(&mut schema, references)
            .map_err(|finding| Box::new(finding.at(Location::file(path))))?;
        let validator = jsonschema::options()
            .with_pattern_options(PatternOptions::regex())
            .build(&schema)
            .map_err(|error| broken(format!("the schema cannot be used: {error}"), 0, 0))?;
        Ok(Self { validator, schema })
    }

    /// Makes the value of a file fit where it can, and reports where it does not.
    pub(super) fn fit(&self, value: &mut Arc<Value>, path: &str, bytes: &[u8]) -> Vec<Finding> {
        let Self { validator, schema } = self;
        if validator.is_valid(value) {
            return Vec::new();
        }
        *value = Arc::new(read_kindly(validator, schema, Value::clone(value)));
        violations(self, path, bytes, value)
    }
}

/// Gives each `refers_to` the `enum` of the names that exist, so that the validator finds the places.
fn spell_out(schema: &mut Value, references: &References) -> Result<(), Box<Finding>> {
    let mut open = vec![schema];
    while let Some(value) = open.pop() {
        let rules = match value {
            Value::Object(rules) => rules,
            Value::Array(all) => {
                open.extend(all);
                continue;
            }
            _ => continue,
        };
        if let Some(kind) = rules.get(REFERS_TO).and_then(Value::as_str) {
            let Some(names) = references.names.get(kind) else {
                let kinds: Vec<&str> = references.names.keys().map(String::as_str).collect();
                let message = format!("`{REFERS_TO}` names `{kind}`, and there is no such kind");
                let finding = Finding::error(codes::BROKEN_SCHEMA, message);
                return Err(Box::new(finding.hint(yaml::did_you_mean(kind, &kinds))));
            };
            if !references.incomplete {
                let written = rules.get("enum").and_then(Value::as_array);
                let is_allowed =
                    |name: &&str| written.is_none_or(|all| all.iter().any(|own| own == name));
                let names = names.iter().map(String::as_str).filter(is_allowed);
                let names: Value = names.collect();
                rules.insert("enum".to_owned(), names);
            }
        }
        open.extend(rules.values_mut());
    }
    Ok(())
}

/// The finding for a name that does not exist, if this is the rule of a `refers_to`.
fn unknown(schema: &Value, rule: &str, named: &Value) -> Option<Finding> {
    let rules = schema.pointer(rule.strip_suffix("/enum")?)?;
    let (kind, name) = (rules.get(REFERS_TO)?.as_str()?, named.as_str()?);
    let known = rules.get("enum")?.as_array()?.iter();
    let known: Vec<&str> = known.filter_map(Value::as_str).collect();
    let name: String = name.chars().take(80).collect();
    let message = format!("there is no `{name}` among the {kind}");
    let finding = Finding::error(codes::SCHEMA_VIOLATION, message);
    Some(finding.hint(yaml::did_you_mean(&name, &known)))
}

/// As for the built-in kinds: one value is a list of one, a whole number may stand for a text, and
/// a list or map with nothing below its key is left out.
fn read_kindly(validator: &Validator, schema: &Value, mut value: Value) -> Value {
    // The item of a new list may need a change itself.
    for _ in 0..3 {
        let wrong_types = validator.iter_errors(&value).filter_map(|error| {
            let rule = error.schema_path().as_str();
            let types = schema.pointer(rule).filter(|_| rule.ends_with("/type"))?;
            Some((error.instance_path().as_str().to_owned(), types))
        });
        let wrong_types: Vec<(String, &Value)> = wrong_types.collect();
        for (pointer, types) in wrong_types {
            adapt(&mut value, &pointer, types);
        }
    }
    value
}

fn adapt(root: &mut Value, pointer: &str, types: &Value) -> Option<()> {
    let takes = |kind: &str| {
        let mut listed = types.as_array().into_iter().flatten();
        types == kind || listed.any(|own| own == kind)
    };
    let value = root.pointer_mut(pointer)?;
    match value {
        Value::Null if takes("array") || takes("object") => {
            let (above, key) = pointer.rsplit_once('/')?;
            let key = key.replace("~1", "/").replace("~0", "~");
            root.pointer_mut(above)?.as_object_mut()?.shift_remove(&key);
        }
        // `1.10` is not the text `1.1`.
        Value::Number(number) if takes("string") && !number.is_f64() => {
            *value = Value::from(number.to_string());
        }
        Value::Null | Value::Array(_) => {}
        _ if takes("array") => *value = Value::Array(vec![value.take()]),
        _ => {}
    }
    Some(())
}

fn violations(kind: &KindSchema, path: &str, bytes: &[u8], value: &Value) -> Vec<Finding> {
    kind.validator
        .iter_errors(value)
        .take(MOST_VIOLATIONS)
        .map(|error| {
            let named = unknown(&kind.schema, error.schema_path().as_str(), error.instance());
            let finding = named.unwrap_or_else(|| {
                let message: String = error.to_string().chars().take(300).collect();
                Finding::error(codes::SCHEMA_VIOLATION, message)
            });
            finding.at(yaml::locate(path, bytes, error.instance_path().as_str()))
        })
        .collect()
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
