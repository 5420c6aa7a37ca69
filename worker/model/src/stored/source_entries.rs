//! Some fields of a release and of a plan are stored as keys of their map `sources`. The values
//! under those keys mean nothing.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::release::FormatVersion;

/// No owner can write such a key: the others are paths of files, which have no NUL, or begin with
/// a component's name.
const MARK: &str = "\0extension ";
const FORMAT: &str = "format";
/// The version of every entry but the format's.
const VERSION: u32 = 1;

#[derive(Debug, Serialize, Deserialize)]
struct Entry {
    name: String,
    version: u32,
    /// Makes 0.7.0 refuse the release or plan.
    required: bool,
    data: Value,
}

/// The entries of one release or plan, while it is read or written.
#[derive(Debug)]
pub struct SourceEntries(Vec<Entry>);

impl SourceEntries {
    pub fn new(format: FormatVersion) -> Self {
        let entry = (format != FormatVersion::default()).then(|| Entry {
            name: FORMAT.to_owned(),
            version: format.0,
            required: true,
            data: Value::Null,
        });
        Self(Vec::from_iter(entry))
    }

    pub fn add(&mut self, name: &str, data: Option<&impl Serialize>) {
        self.0.extend(data.map(|data| Entry {
            name: name.to_owned(),
            version: VERSION,
            required: false,
            data: json!(data),
        }));
    }

    pub fn insert_into<V: Clone>(self, sources: &mut BTreeMap<String, V>, value: &V) {
        for entry in self.0 {
            sources.insert(format!("{MARK}{}", json!(entry)), value.clone());
        }
    }

    /// Leaves only the real sources.
    pub fn take_from<V>(sources: &mut BTreeMap<String, V>) -> Self {
        let mut entries = Vec::new();
        sources.retain(|key, _| {
            let json = key.strip_prefix(MARK);
            entries.extend(json.and_then(|json| serde_json::from_str::<Entry>(json).ok()));
            json.is_none()
        });
        Self(entries)
    }

    pub fn format(&self) -> FormatVersion {
        let entry = self.0.iter().find(|entry| entry.name == FORMAT);
        entry.map_or_else(FormatVersion::default, |entry| FormatVersion(entry.version))
    }

    /// An entry that cannot be read counts as absent, because a roll is safe without any of them.
    pub fn get<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let mut entries = self.0.iter();
        let entry = entries.find(|entry| entry.name == name && entry.version == VERSION)?;
        T::deserialize(&entry.data).ok()
    }
}
