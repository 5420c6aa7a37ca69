//! Applies the changes between two versions of an application's Compose file to its stack, key by key.

use serde_json::{Map, Value, json};
use windlass_model::model::compose_syntax::is_backend;

use super::document::pairs;

/// Lists whose items are independent of each other.
const SETS: [&str; 8] = [
    "cap_add",
    "configs",
    "env_file",
    "networks",
    "ports",
    "secrets",
    "volumes",
    "x-secrets",
];

/// The keys that services with the same image usually have in common.
const SHARED: [&str; 4] = ["build", "image", "environment", "env_file"];

/// Returns the new stack, and the keys that keep its value although the application changed them.
pub(crate) fn stack(base: &Value, theirs: &Value, ours: &Value) -> (Value, Vec<String>) {
    let mut conflicts = Vec::new();
    let mut result =
        merged(&[], [base, theirs, ours].map(Some), &mut conflicts).unwrap_or_default();
    let [base, theirs, ours] = [base, theirs, ours].map(|file| pairs(&file["services"]));
    for (name, new) in theirs.iter().filter(|(name, _)| !ours.contains_key(*name)) {
        let Some(service) = result["services"]
            .get_mut(name)
            .and_then(Value::as_object_mut)
        else {
            continue;
        };
        if new["image"].as_str().is_some_and(is_backend) {
            service.shift_remove("ports");
            continue;
        }
        // A new worker needs the database and the keys that the application was given.
        let alike = theirs
            .iter()
            .filter(|(_, other)| ["build", "image"].iter().all(|key| other[key] == new[key]));
        let mut known = alike.filter_map(|(other, _)| base.get(other).zip(ours.get(other)));
        if let Some((old, adapted)) = known.next() {
            for key in SHARED {
                let value = merged(
                    &["services", name, key],
                    [old, new, adapted].map(|it| it.get(key)),
                    &mut conflicts,
                );
                service.extend(value.map(|value| (key.to_owned(), value)));
            }
        }
    }
    // A service that only the stack has, such as a migration, follows the one that it was copied from.
    let is_own = |name: &str| !base.contains_key(name) && !theirs.contains_key(name);
    for (name, own) in ours.iter().filter(|(name, _)| is_own(name)) {
        let original = ours.iter().find(|(other, keys)| {
            theirs.contains_key(*other)
                && ["build", "image"].iter().all(|key| keys[key] == own[key])
        });
        for key in SHARED {
            if let Some((other, _)) = original.filter(|(_, keys)| keys[key] == own[key])
                && let Some(value) = result["services"][other].get(key).cloned()
            {
                result["services"][name][key] = value;
            }
        }
    }
    (result, conflicts)
}

fn merged(path: &[&str], sides: [Option<&Value>; 3], conflicts: &mut Vec<String>) -> Option<Value> {
    let [base, theirs, ours] = sides;
    let key = path.last().copied().unwrap_or_default();
    // The stack's text may still refer to an anchor that the application has dropped.
    let is_anchor = path.len() == 1 && key.starts_with("x-") && theirs.is_none();
    if base == theirs || ours == theirs || is_anchor || matches!(path, ["x-source" | "x-follow"]) {
        return ours.cloned();
    }
    let is_dropped = theirs.is_none()
        && (path.len() == 2
            || key == "build"
            || path.contains(&"environment") && key != "environment");
    if base == ours || is_dropped || path.ends_with(&["build", "context"]) {
        return theirs.cloned();
    }
    if ours.is_some()
        && let [Some(base), Some(theirs), Some(ours)] = sides.map(|side| as_map(key, side))
    {
        let keys = ours
            .keys()
            .chain(theirs.keys().filter(|key| !ours.contains_key(*key)));
        return Some(Value::from_iter(keys.filter_map(|key| {
            let sides = [&base, &theirs, &ours].map(|side| side.get(key));
            Some((
                key.as_str(),
                merged(&[path, &[key.as_str()]].concat(), sides, conflicts)?,
            ))
        })));
    }
    if SETS.contains(&key)
        && let [Some(base), Some(theirs), Some(ours)] = sides.map(as_list)
        && base
            .iter()
            .all(|item| theirs.contains(item) || ours.contains(item))
    {
        // The stack's own items stay last, because the last env file wins.
        let added = theirs
            .iter()
            .filter(|item| !base.contains(item) && !ours.contains(item));
        let staying = ours
            .iter()
            .filter(|item| theirs.contains(item) || !base.contains(item));
        let (shared, own): (Vec<_>, Vec<_>) = staying.partition(|item| theirs.contains(item));
        return Some(
            shared
                .into_iter()
                .chain(added)
                .chain(own)
                .cloned()
                .collect(),
        );
    }
    conflicts.push(path.join("."));
    ours.cloned()
}

/// The long form of a key that has one.
fn as_map(key: &str, value: Option<&Value>) -> Option<Map<String, Value>> {
    let value = value.unwrap_or(&Value::Null);
    match (key, value) {
        (_, Value::Null | Value::Object(_)) | ("environment" | "args" | "labels", _) => {
            Some(pairs(value))
        }
        ("build", _) => Some(pairs(&json!({ "context": value }))),
        ("depends_on", _) => {
            let names = pairs(value).into_iter();
            Some(
                names
                    .map(|(name, _)| (name, json!({ "condition": "service_started" })))
                    .collect(),
            )
        }
        _ => None,
    }
}

fn as_list(value: Option<&Value>) -> Option<&[Value]> {
    match value {
        None | Some(Value::Null) => Some(&[]),
        Some(Value::Array(items)) => Some(items),
        Some(Value::Object(_)) => None,
        Some(single) => Some(std::slice::from_ref(single)),
    }
}
