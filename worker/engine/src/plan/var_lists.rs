//! Reads variables that are lists.

use serde_json::Value;

/// Older components have no types, so a list may be written as its only item.
pub(crate) fn items(value: Option<&Value>) -> &[Value] {
    match value {
        None | Some(Value::Null) => &[],
        Some(Value::Array(items)) => items,
        Some(item) => std::slice::from_ref(item),
    }
}

pub(crate) fn texts(value: Option<&Value>) -> Vec<String> {
    let text = |item: &Value| {
        item.as_str()
            .map_or_else(|| item.to_string(), str::to_owned)
    };
    items(value).iter().map(text).collect()
}
