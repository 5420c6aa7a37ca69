//! Reads the values of the repository's own kinds: by the type where the schema gives one, and
//! otherwise as they are written.

use std::collections::BTreeSet;

use jsonschema::Validator;
use serde_json::Value;

use crate::yaml::WrittenValues;

/// Where the schema gives no type, `0440` stays that text. Returns the pointers of the empty values
/// that have no type.
pub(super) fn keep_untyped(
    validator: &Validator,
    value: &mut Value,
    written: &WrittenValues<'_>,
) -> BTreeSet<String> {
    let mut doubtful = BTreeSet::new();
    find_doubtful(value, "", &mut doubtful);
    if doubtful.is_empty() {
        return doubtful;
    }
    let evaluation = validator.evaluate(value);
    let mut open = vec![evaluation.root()];
    while let Some(unit) = open.pop() {
        let keyword = unit.evaluation_path().as_str().rsplit('/').next();
        let count = open.len();
        open.extend(unit.children());
        // A property that is called `type` has units below it, or says nothing.
        let is_property = unit
            .evaluation_path()
            .as_str()
            .ends_with("/properties/type");
        if matches!(keyword, Some("type" | "enum" | "const")) && open.len() == count && !is_property
        {
            doubtful.remove(unit.instance_location().as_str());
        }
    }
    for pointer in &doubtful {
        if let Some(number) = value.pointer_mut(pointer).filter(|it| it.is_number())
            && let Some(text) = written.text(pointer).filter(|text| has_leading_zero(text))
        {
            *number = Value::from(text);
        }
    }
    doubtful
}

/// Empty values, and numbers that the parser takes for fractions, as it does with `0440`.
fn find_doubtful(value: &Value, pointer: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                find_doubtful(item, &format!("{pointer}/{index}"), found);
            }
        }
        Value::Object(entries) => {
            for (key, below) in entries {
                find_doubtful(below, &WrittenValues::below(pointer, key), found);
            }
        }
        single if single.is_null() || single.is_f64() => {
            found.insert(pointer.to_owned());
        }
        _ => {}
    }
}

fn has_leading_zero(number: &str) -> bool {
    let digits = number.trim_start_matches(['+', '-']).strip_prefix('0');
    digits.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// An empty key with a type counts as not written, so that `default` applies in templates.
pub(super) fn drop_empty_keys(value: &mut Value, kept: &BTreeSet<String>) {
    let mut empty = BTreeSet::new();
    find_doubtful(value, "", &mut empty);
    for pointer in empty.difference(kept) {
        if value.pointer(pointer).is_some_and(Value::is_null) {
            remove_key(value, pointer);
        }
    }
}

fn remove_key(root: &mut Value, pointer: &str) -> Option<Value> {
    let (above, key) = pointer.rsplit_once('/')?;
    let key = key.replace("~1", "/").replace("~0", "~");
    root.pointer_mut(above)?.as_object_mut()?.shift_remove(&key)
}

/// As for the built-in kinds: one value is a list of one, a number may stand for a text, and a list
/// or map with nothing below its key is left out.
pub(super) fn read_kindly(
    validator: &Validator,
    schema: &Value,
    value: &mut Value,
    written: &WrittenValues<'_>,
) {
    // The item of a new list may need a change itself.
    for _ in 0..3 {
        let wrong_types = validator.iter_errors(value).filter_map(|error| {
            let rule = error.schema_path().as_str();
            let types = schema.pointer(rule).filter(|_| rule.ends_with("/type"))?;
            Some((error.instance_path().as_str().to_owned(), types))
        });
        let wrong_types: Vec<(String, &Value)> = wrong_types.collect();
        for (pointer, types) in wrong_types {
            adapt(value, &pointer, types, written);
        }
    }
}

fn adapt(
    root: &mut Value,
    pointer: &str,
    types: &Value,
    written: &WrittenValues<'_>,
) -> Option<()> {
    let takes = |kind: &str| {
        let mut listed = types.as_array().into_iter().flatten();
        types == kind || listed.any(|name| name == kind)
    };
    let value = root.pointer_mut(pointer)?;
    match value {
        Value::Null if takes("array") || takes("object") => {
            remove_key(root, pointer);
        }
        Value::Number(number) if takes("string") && !number.is_f64() => {
            *value = Value::from(number.to_string());
        }
        // `1.10` is not the text `1.1`. An item of a new list is written where the list is.
        Value::Number(_) if takes("string") => {
            let single = || written.text(pointer.strip_suffix("/0")?);
            *value = Value::from(written.text(pointer).or_else(single)?);
        }
        Value::Null | Value::Array(_) => {}
        _ if takes("array") => *value = Value::Array(vec![value.take()]),
        _ => {}
    }
    Some(())
}
