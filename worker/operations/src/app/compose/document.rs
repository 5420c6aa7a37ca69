//! A Compose file as plain data, with its anchors resolved, and the way from changed data back to
//! the owner's text.

use anyhow::{Context as _, Result, bail};
use serde_json::{Map, Value};
use windlass_model::yaml::{Written, YamlContent, as_tree};

use super::file::{ComposeFile, list, map};
use crate::setup::yaml_edit;
use crate::setup::yaml_edit::scalar;

const MOST_EDITS: usize = 1000;
const LONGEST_FLOW: usize = 60;

/// Every single value is a text, as for the loader.
pub(crate) fn data(node: &Written) -> Value {
    match &node.value {
        YamlContent::Map(entries) => Value::from_iter(
            entries
                .iter()
                .map(|(key, value)| (key.as_str(), data(value))),
        ),
        YamlContent::List(items) => Value::from_iter(items.iter().map(data)),
        YamlContent::Text(text) => text.as_str().into(),
        YamlContent::Null => Value::Null,
    }
}

/// A map, or a list of `NAME=value`, as a map.
pub(crate) fn pairs(value: &Value) -> Map<String, Value> {
    let mut all = value.as_object().cloned().unwrap_or_default();
    for item in value
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
    {
        let mut parts = item.splitn(2, '=');
        all.insert(parts.next().unwrap_or(item).to_owned(), parts.next().into());
    }
    all
}

/// Edits the text until it means `desired`. An anchor precedes its aliases, so it changes first,
/// and an alias is written out only if it must differ.
pub(crate) fn rewrite(compose: &mut ComposeFile, desired: &Value) -> Result<()> {
    for _ in 0..MOST_EDITS {
        let present = data(&compose.tree);
        let Some(path) = first_difference(&present, desired) else {
            return Ok(());
        };
        let mut places = (1..=path.len()).rev().map(|length| &path[..length]);
        compose.edit(|text| {
            let edited = places.find_map(|place| edited(text, place, at(desired, place)));
            edited.with_context(|| {
                format!(
                    "`{}` cannot be edited safely: change it manually",
                    path.join(".")
                )
            })
        })?;
    }
    bail!(
        "{} cannot be edited safely: change it manually",
        compose.path
    )
}

fn at<'v>(document: &'v Value, path: &[&str]) -> Option<&'v Value> {
    path.iter().try_fold(document, |map, key| map.get(*key))
}

fn first_difference<'v>(old: &'v Value, new: &'v Value) -> Option<Vec<&'v str>> {
    let (old, new) = (old.as_object()?, new.as_object()?);
    // Removals come last, so that no map is empty in between.
    let key = new
        .keys()
        .chain(old.keys())
        .find(|key| old.get(*key) != new.get(*key))?;
    let both = old.get(key).zip(new.get(key));
    let mut path = both
        .and_then(|(old, new)| first_difference(old, new))
        .unwrap_or_default();
    path.insert(0, key);
    Some(path)
}

fn edited(text: &str, path: &[&str], value: Option<&Value>) -> Option<String> {
    let forms = [value.map(block), value.map(flow)];
    let mut results = forms
        .iter()
        .filter_map(|form| yaml_edit::unverified(text, path, form.as_deref()));
    results.find(|text| {
        as_tree("edited.yaml", text.as_bytes()).is_ok_and(|tree| at(&data(&tree), path) == value)
    })
}

/// Writes the value as one line of YAML.
pub(crate) fn flow(value: &Value) -> String {
    match value {
        Value::Object(entries) => map(entries
            .iter()
            .map(|(key, value)| (key.as_str(), flow(value)))),
        Value::Array(items) => list(items.iter().map(flow)),
        Value::String(text) => scalar(text),
        other => other.to_string(),
    }
}

/// A long map or list gets a line for each entry.
fn block(value: &Value) -> String {
    let line = flow(value);
    let entries = match value {
        _ if line.len() <= LONGEST_FLOW => return line,
        Value::Object(entries) => Vec::from_iter(
            entries
                .iter()
                .map(|(key, value)| format!("{}: {}", scalar(key), block(value))),
        ),
        Value::Array(items) => Vec::from_iter(items.iter().map(|item| format!("- {}", flow(item)))),
        _ => return line,
    };
    format!("\n{}", entries.join("\n"))
        .replace(": \n", ":\n")
        .replace('\n', "\n  ")
}
