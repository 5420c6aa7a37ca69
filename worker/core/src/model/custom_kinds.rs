//! Kinds that the repository defines: `definitions/<kind>/*.yaml`, validated against the
//! `schema.json` in the same folder.

use std::collections::BTreeMap;
use std::sync::Arc;

use jsonschema::{PatternOptions, Validator};
use serde_json::Value;

use super::names::Label;
use super::{Defined, ModelCache};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::snapshot::{Snapshot, SnapshotEntry};
use crate::yaml;

pub(super) type CustomKinds = BTreeMap<Label, BTreeMap<Label, Defined<Value>>>;

const FOLDER: &str = "definitions/";
/// A schema that refuses everything must not fill the report.
const MOST_VIOLATIONS: usize = 20;

/// A file in the folder of a kind.
struct OwnFile<'a> {
    path: &'a str,
    name: &'a str,
    bytes: &'a [u8],
}

pub(super) fn load(
    snapshot: &Snapshot,
    cache: &ModelCache,
    findings: &mut Findings,
) -> CustomKinds {
    let mut kinds: BTreeMap<&str, Vec<OwnFile<'_>>> = BTreeMap::new();
    let entries = snapshot.entries.range(FOLDER.to_owned()..);
    for (path, entry) in entries.take_while(|(path, _)| path.starts_with(FOLDER)) {
        let (SnapshotEntry::File(bytes), Some((kind, file))) =
            (entry, path[FOLDER.len()..].split_once('/'))
        else {
            continue;
        };
        kinds.entry(kind).or_default().push(OwnFile {
            path,
            name: file,
            bytes,
        });
    }
    let mut own = CustomKinds::new();
    for (kind, files) in kinds {
        match kind.parse::<Label>() {
            Ok(label) => {
                own.insert(label, definitions(snapshot, kind, &files, cache, findings));
            }
            Err(why) => findings.push(
                Finding::error(codes::BAD_FILE_NAME, why)
                    .at(Location::file(format!("{FOLDER}{kind}"))),
            ),
        }
    }
    own
}

fn definitions(
    snapshot: &Snapshot,
    kind: &str,
    files: &[OwnFile<'_>],
    cache: &ModelCache,
    findings: &mut Findings,
) -> BTreeMap<Label, Defined<Value>> {
    let validator = validator(snapshot, kind)
        .map_err(|finding| findings.push(*finding))
        .ok();
    let mut definitions = BTreeMap::new();
    for OwnFile { path, name, bytes } in files {
        let Some(stem) = name.strip_suffix(".yaml") else {
            continue;
        };
        let name = match stem.parse::<Label>() {
            Ok(name) => name,
            Err(why) => {
                findings.push(Finding::error(codes::BAD_FILE_NAME, why).at(Location::file(*path)));
                continue;
            }
        };
        match cache.own.parse(path, bytes) {
            Ok(mut value) => {
                if let Some((validator, schema)) = &validator
                    && !validator.is_valid(&value)
                {
                    value = Arc::new(read_kindly(validator, schema, Value::clone(&value)));
                    findings.extend(violations(validator, path, bytes, &value));
                }
                definitions.insert(
                    name,
                    Defined {
                        file: Arc::from(*path),
                        value,
                    },
                );
            }
            Err(errors) => findings.extend(errors),
        }
    }
    definitions
}

/// The schema may be hostile: patterns run in time linear to their input, and nothing outside the
/// schema is fetched.
fn validator(snapshot: &Snapshot, kind: &str) -> Result<(Validator, Value), Box<Finding>> {
    let path = format!("{FOLDER}{kind}/schema.json");
    let broken = |message: String, line: usize, column: usize| {
        let at = Location::new(&path, number(line), number(column));
        Box::new(
            Finding::error(codes::BROKEN_SCHEMA, message)
                .at(at)
                .hint("begin with `{ \"type\": \"object\" }`"),
        )
    };
    let bytes = snapshot
        .file(&path)
        .ok_or_else(|| broken(format!("the kind `{kind}` has no schema.json"), 0, 0))?;
    let schema: Value = serde_json::from_slice(bytes).map_err(|error| {
        let message = format!("the schema is not JSON: {error}");
        broken(message, error.line(), error.column())
    })?;
    let validator = jsonschema::options()
        .with_pattern_options(PatternOptions::regex())
        .build(&schema)
        .map_err(|error| broken(format!("the schema cannot be used: {error}"), 0, 0))?;
    Ok((validator, schema))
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

fn violations(validator: &Validator, path: &str, bytes: &[u8], value: &Value) -> Vec<Finding> {
    validator
        .iter_errors(value)
        .take(MOST_VIOLATIONS)
        .map(|error| {
            let message: String = error.to_string().chars().take(300).collect();
            Finding::error(codes::SCHEMA_VIOLATION, message).at(yaml::locate(
                path,
                bytes,
                error.instance_path().as_str(),
            ))
        })
        .collect()
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_kind_of_ones_own_is_read_as_kindly_as_the_others() {
        let schema = r##"{ "$defs": { "texts": { "type": "array", "items": { "type": "string" } } },
            "properties": { "on": { "$ref": "#/$defs/texts" }, "tags": { "type": "array" } } }"##;
        let files = [
            ("definitions/volume/schema.json", schema),
            ("definitions/volume/data.yaml", "on: 7\ntags:\n"),
        ];
        let mut findings = Findings::default();
        let snapshot = Snapshot::of_texts("c", files);
        let kinds = load(&snapshot, &ModelCache::default(), &mut findings);
        assert_eq!(findings, Findings::default());
        assert_eq!(*kinds["volume"]["data"].value, json!({ "on": ["7"] }));
    }
}
