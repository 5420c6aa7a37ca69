//! An extension is stored as a key of `sources`, a map that releases and plans both have, and in
//! which all versions only look things up. The JSON value of a required one has a type that 0.3.0
//! cannot parse, so that version refuses it too.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{DeserializeOwned, IgnoredAny, MapAccess, Visitor};
use serde::ser::SerializeMap as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::gate::Source;
use crate::ids::Digest;

/// No owner can write such a key: the others are paths of files, which have no NUL, or begin with
/// a component's name.
const MARK: &str = "\0extension ";
/// 0.3.0 quotes it in its error.
const REFUSAL: &str = "this needs a newer version of Windlass";
/// So much of a damaged entry stands for its name.
const QUOTED_CHARACTERS: usize = 40;

/// A value of `sources`.
pub trait SourceValue: Serialize + DeserializeOwned {
    /// The value under an extension's key.
    fn filler() -> Self;
}

impl SourceValue for Digest {
    fn filler() -> Self {
        Self::of(b"")
    }
}

impl SourceValue for Vec<Source> {
    fn filler() -> Self {
        Self::new()
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ExtensionEntry {
    pub(super) name: String,
    pub(super) version: u32,
    pub(super) required: bool,
    /// Only the requirement is here. The data is in a release.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) inherited: bool,
    pub(super) data: Value,
    #[serde(skip)]
    pub(super) is_damaged: bool,
}

impl ExtensionEntry {
    /// A damaged entry counts as required, because it may have been.
    pub(super) fn of(key: &str) -> Option<Self> {
        let json = key.strip_prefix(MARK)?;
        Some(serde_json::from_str(json).unwrap_or_else(|_| Self {
            name: json.chars().take(QUOTED_CHARACTERS).collect(),
            required: true,
            is_damaged: true,
            ..Self::default()
        }))
    }

    pub(super) fn all<V>(map: &BTreeMap<String, V>) -> impl Iterator<Item = Self> {
        map.range(MARK.to_owned()..)
            .map_while(|(key, _)| Self::of(key))
    }

    pub(super) fn required<V>(map: &BTreeMap<String, V>) -> impl Iterator<Item = Self> {
        Self::all(map).filter(|entry| entry.required)
    }

    /// Whether it has the data of this extension.
    pub(super) fn holds(&self, name: &str) -> bool {
        self.name == name && !self.inherited
    }

    pub(super) fn key(&self) -> String {
        format!("{MARK}{}", serde_json::to_string(self).unwrap_or_default())
    }

    pub(super) fn insert_into<V: SourceValue>(&self, map: &mut BTreeMap<String, V>) {
        map.insert(self.key(), V::filler());
    }
}

pub fn serialize_sources<V: SourceValue, S: Serializer>(
    sources: &BTreeMap<String, V>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let mut map = serializer.serialize_map(Some(sources.len()))?;
    for (key, value) in sources {
        match ExtensionEntry::of(key) {
            Some(entry) if entry.required => map.serialize_entry(key, REFUSAL)?,
            _ => map.serialize_entry(key, value)?,
        }
    }
    map.end()
}

pub fn deserialize_sources<'de, V: SourceValue, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, V>, D::Error> {
    deserializer.deserialize_map(SourcesVisitor(BTreeMap::new()))
}

struct SourcesVisitor<V>(BTreeMap<String, V>);

impl<'de, V: SourceValue> Visitor<'de> for SourcesVisitor<V> {
    type Value = BTreeMap<String, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self::Value, A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            let value = if key.starts_with(MARK) {
                map.next_value::<IgnoredAny>()?;
                V::filler()
            } else {
                map.next_value()?
            };
            self.0.insert(key, value);
        }
        Ok(self.0)
    }
}
