//! Shows what changes in a stack, with one line for each value, and without passwords.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::model::stack::Stack;
use windlass_report::report::escape::clean;

use crate::app::compose::document::{flow, pairs};
use crate::app::compose::secrets::shown;

/// What grants access to the node is never hidden, however it is named.
const ALWAYS_SHOWN: [&str; 8] = [
    "cap_add", "device", "file", "name", "ports", "secrets", "source", "volumes",
];

/// The Compose file with the variables of its normal form `stack`, which include those of env files.
pub(super) fn resolved(file: &Value, stack: &Stack) -> Value {
    let mut file = file.clone();
    let services = file.get_mut("services").and_then(Value::as_object_mut);
    for (name, service) in services.into_iter().flatten() {
        let variables = stack.services.get(name).map(|it| &it.environment);
        if let Some((keys, variables)) = service
            .as_object_mut()
            .zip(variables.filter(|it| !it.is_empty()))
        {
            let variables = variables
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_str()));
            keys.insert("environment".to_owned(), variables.collect());
        }
    }
    file
}

pub(super) fn text(before: &Value, after: &Value) -> String {
    let [old, new] = [before, after].map(|document| {
        let mut all = BTreeSet::new();
        for (key, value) in pairs(document) {
            // An anchor shows in the services that use it.
            if !key.starts_with("x-") || !value.is_object() {
                collect(&key, &value, &mut all);
            }
        }
        all
    });
    let mut changed = Vec::from_iter(old.symmetric_difference(&new));
    changed.sort_by_key(|entry| (entry.0.clone(), new.contains(*entry)));
    let lines = changed.into_iter().map(|entry| {
        let (path, value) = entry;
        let sign = if new.contains(entry) { '+' } else { '-' };
        let value = match path.rsplit('.').next().unwrap_or(path) {
            key if ALWAYS_SHOWN.contains(&key) => value.clone(),
            key => shown(key, value),
        };
        clean(&format!("{sign} {path}: {value}")) + "\n"
    });
    lines.collect()
}

fn collect(path: &str, value: &Value, all: &mut BTreeSet<(String, String)>) {
    let has_pairs = value.is_object()
        || [".environment", ".args", ".labels"]
            .iter()
            .any(|end| path.ends_with(end));
    let entries = pairs(value);
    if has_pairs && !entries.is_empty() {
        for (key, value) in entries {
            collect(&format!("{path}.{key}"), &value, all);
        }
    } else {
        all.insert((
            path.to_owned(),
            value.as_str().map_or_else(|| flow(value), str::to_owned),
        ));
    }
}
