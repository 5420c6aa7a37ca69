//! Names the entries of a list or map that the value in its place no longer has.

use std::collections::BTreeMap;

use serde_json::Value;
use windlass_model::collect::CollectMap as _;
use windlass_model::yaml::may_have_password;

use super::reader::identity;
use super::scalar::spelling;
use super::var_type::{ANY, VarType};
use super::wording::{cut, flow};

/// An entry further down is named with the keys above it: `mia.groups: adm`.
pub(super) fn lost(var_type: &VarType, old: &Value, new: &Value) -> Vec<String> {
    let mut names = Vec::new();
    collect(var_type, old, new, "", &mut names);
    names
}

fn collect(var_type: &VarType, old: &Value, new: &Value, path: &str, names: &mut Vec<String>) {
    let var_type = var_type.collection_for(old).unwrap_or(&ANY);
    let below = |key: &str| match path {
        "" => cut(key),
        _ => format!("{path}.{}", cut(key)),
    };
    match old {
        Value::Object(entries) => {
            for (key, value) in entries.iter().filter(|(_, value)| !value.is_null()) {
                let of_key = var_type.of_key(key).unwrap_or(&ANY);
                match new.get(key) {
                    Some(kept) => collect(of_key, value, kept, &below(key), names),
                    None => names.push(below(key)),
                }
            }
        }
        Value::Array(items) => {
            let new = new
                .as_array()
                .map_or_else(|| std::slice::from_ref(new), Vec::as_slice);
            let new: BTreeMap<String, &Value> = new
                .iter()
                .map(|it| (item_key(var_type, it), it))
                .collect_map();
            for item in items {
                match (new.get(&item_key(var_type, item)), identity(var_type, item)) {
                    (Some(kept), Some(name)) => {
                        collect(var_type.of_items().0, item, kept, &below(&name), names);
                    }
                    (Some(_), None) => {}
                    (None, Some(name)) => names.push(below(&name)),
                    (None, None) => names.push(item_name(path, item)),
                }
            }
        }
        _ => {}
    }
}

/// The same for two items that are one entry.
pub(super) fn item_key(list: &VarType, item: &Value) -> String {
    let whole = || {
        let mut sorted = item.clone();
        sorted.sort_all_objects();
        sorted.to_string()
    };
    let name = identity(list, item).or_else(|| spelling(item));
    name.unwrap_or_else(whole)
}

fn item_name(path: &str, item: &Value) -> String {
    let text = spelling(item).unwrap_or_else(|| flow(item));
    let text = if may_have_password(&format!("{path}: {text}")) {
        "…".to_owned()
    } else {
        cut(&text)
    };
    match path {
        "" => text,
        _ => format!("{path}: {text}"),
    }
}
