//! Converts definitions to template values. Nulls are left out: Tera prints a null as nothing, but
//! a template fails that needs a missing value.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use serde::Serialize;
use serde_json::Value as Json;
use tera::{Map, Value};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::Digest;
use windlass_model::model::definitions::OwnVars;

/// Repository files that a value was made from.
pub(super) type Files = Arc<[Arc<str>]>;

pub(super) type KindFiles = BTreeMap<String, BTreeMap<String, Files>>;

/// A top-level value of the context, with the repository files that it was made from.
#[derive(Debug)]
pub(super) struct Named {
    pub(super) value: Value,
    pub(super) files: Files,
    /// Where the value is a list: the files of each item.
    pub(super) items: Vec<Files>,
    /// Only of `definitions`: kind → name → file.
    pub(super) kinds: KindFiles,
    /// By `definitions.KIND.NAME`. Many loops walk a definition, which may hold a build's sources.
    pub(super) definition_digests: BTreeMap<String, OnceLock<Digest>>,
    digests: OnceLock<(Digest, Vec<Digest>)>,
}

impl Named {
    pub(super) fn new(value: Value, files: Vec<Arc<str>>) -> Arc<Self> {
        Arc::new(Self {
            value,
            files: Arc::from(files),
            items: Vec::new(),
            kinds: KindFiles::new(),
            definition_digests: BTreeMap::new(),
            digests: OnceLock::new(),
        })
    }

    pub(super) fn of_kinds(value: Value, kinds: KindFiles) -> Arc<Self> {
        let paths = kinds.iter().flat_map(|(kind, files)| {
            files
                .keys()
                .map(move |name| format!("definitions.{kind}.{name}"))
        });
        let definition_digests = paths.map(|path| (path, OnceLock::new())).collect_map();
        Arc::new(Self {
            definition_digests,
            value,
            files: kinds
                .values()
                .flat_map(BTreeMap::values)
                .flat_map(|files| files.iter().cloned())
                .collect(),
            items: Vec::new(),
            kinds,
            digests: OnceLock::new(),
        })
    }

    pub(super) fn list(values: Vec<Value>, items: Vec<Files>) -> Arc<Self> {
        let mut files: Vec<Arc<str>> = items.iter().flat_map(|own| own.iter().cloned()).collect();
        files.sort_unstable();
        files.dedup();
        Arc::new(Self {
            value: Value::from(values),
            files: Arc::from(files),
            items,
            kinds: KindFiles::new(),
            definition_digests: BTreeMap::new(),
            digests: OnceLock::new(),
        })
    }

    /// A list whose maker knows a digest for each item more cheaply than from its whole value.
    pub(super) fn digested(
        values: Vec<Value>,
        items: Vec<Files>,
        digests: Vec<Digest>,
    ) -> Arc<Self> {
        let list = Self::list(values, items);
        list.digests.get_or_init(|| (of_all(&digests), digests));
        list
    }

    pub(super) fn digest(&self) -> Digest {
        self.digests().0
    }

    /// Of each item where the value is a list.
    pub(super) fn item_digests(&self) -> &[Digest] {
        &self.digests().1
    }

    fn digests(&self) -> &(Digest, Vec<Digest>) {
        // Not in parallel: a thread that waits for others takes up new work, which may need this
        // very cell.
        self.digests.get_or_init(|| match self.value.as_array() {
            Some(values) => {
                let digests: Vec<Digest> = values.iter().map(digest).collect();
                (of_all(&digests), digests)
            }
            None => (digest(&self.value), Vec::new()),
        })
    }
}

fn of_all(digests: &[Digest]) -> Digest {
    Digest::of_parts(digests.iter().map(|own| own.as_bytes().as_slice()))
}

pub(super) fn digest(value: &impl Serialize) -> Digest {
    // Values come from JSON-like data, so this cannot fail. The text stands for the value.
    Digest::of(&serde_json::to_vec(value).unwrap_or_default())
}

pub(super) fn object<const N: usize>(entries: [(&'static str, Value); N]) -> Map {
    let mut map = Map::with_capacity(N + 2);
    for (key, value) in entries {
        map.insert(key.into(), value);
    }
    map
}

/// A map with keys from definitions.
pub(super) fn named<K: ToString, V: Into<Value>>(
    entries: impl IntoIterator<Item = (K, V)>,
) -> Value {
    let mut map = Map::new();
    for (key, value) in entries {
        map.insert(key.to_string().into(), value.into());
    }
    Value::from(map)
}

pub(super) fn text(value: impl ToString) -> Value {
    Value::from(value.to_string())
}

pub(super) fn texts<T: ToString>(values: impl IntoIterator<Item = T>) -> Value {
    Value::from(values.into_iter().map(text).collect::<Vec<Value>>())
}

pub(super) fn own_vars(vars: &OwnVars) -> Value {
    named(vars.iter().map(|(component, values)| {
        let set = values.iter().filter(|(_, value)| !value.is_null());
        (
            component,
            named(set.map(|(key, value)| (key, from_json(value)))),
        )
    }))
}

pub(super) fn from_json(value: &Json) -> Value {
    match value {
        Json::Null => Value::none(),
        Json::Bool(value) => Value::from(*value),
        Json::Number(number) => match (number.as_i64(), number.as_u64(), number.as_f64()) {
            (Some(value), _, _) => Value::from(value),
            (_, Some(value), _) => Value::from(value),
            (_, _, value) => Value::from(value.unwrap_or(0.0)),
        },
        Json::String(value) => Value::from(value.as_str()),
        Json::Array(values) => Value::from(values.iter().map(from_json).collect::<Vec<Value>>()),
        Json::Object(values) => named(
            values
                .iter()
                .filter(|(_, value)| !value.is_null())
                .map(|(key, value)| (key, from_json(value))),
        ),
    }
}

/// Keeps the keys that have no value.
pub(super) fn as_written(value: &Json) -> Value {
    match value {
        Json::Array(values) => Value::from(values.iter().map(as_written).collect::<Vec<Value>>()),
        Json::Object(values) => named(values.iter().map(|(key, value)| (key, as_written(value)))),
        single => from_json(single),
    }
}

/// The lines of a text, a number or a list of them; `None` for another value.
pub(super) fn lines_of(value: &Json) -> Option<Vec<String>> {
    match value {
        Json::Null => Some(Vec::new()),
        Json::String(text) => Some(text.split(['\n', '\r']).map(str::to_owned).collect()),
        Json::Number(number) => Some(vec![number.to_string()]),
        Json::Array(all) => {
            let all: Option<Vec<Vec<String>>> = all.iter().map(lines_of).collect();
            Some(all?.concat())
        }
        Json::Bool(_) | Json::Object(_) => None,
    }
}
