//! An entry of `units`: a name, or a map that has one with `each` and `when`.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::json;
use windlass_model::model::clauses;
use windlass_model::yaml::At;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnitEntry {
    pub(crate) name: At<String>,
    #[serde(default, deserialize_with = "clauses::read")]
    pub(crate) each: Option<At<String>>,
    #[serde(default)]
    pub(crate) when: Option<At<String>>,
}

enum WrittenUnit {
    Name(String),
    Entry(UnitEntry),
}

impl From<At<WrittenUnit>> for UnitEntry {
    fn from(written: At<WrittenUnit>) -> Self {
        let place = written.with(());
        match written.value {
            WrittenUnit::Entry(entry) => entry,
            WrittenUnit::Name(name) => Self {
                name: place.with(name),
                each: None,
                when: None,
            },
        }
    }
}

impl<'de> Deserialize<'de> for WrittenUnit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = WrittenUnit;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a unit's name, or a map with `name`")
            }
            fn visit_str<E>(self, name: &str) -> Result<WrittenUnit, E> {
                Ok(WrittenUnit::Name(name.to_owned()))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<WrittenUnit, A::Error> {
                UnitEntry::deserialize(MapAccessDeserializer::new(map)).map(WrittenUnit::Entry)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

pub(super) fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<UnitEntry>, D::Error> {
    let written = Vec::<At<WrittenUnit>>::deserialize(from)?;
    Ok(written.into_iter().map(UnitEntry::from).collect())
}

pub(super) fn schema(generator: &mut SchemaGenerator) -> Schema {
    let mut each = clauses::WrittenClauses::json_schema(generator).to_value();
    each["description"] = json!("Lists one unit per item, as in `peer in members`.");
    let entry = json!({ "anyOf": [{ "type": "string" }, {
        "type": "object",
        "properties": {
            "name": { "description": "The unit's name (template).", "type": "string" },
            "each": each,
            "when": { "description": "A condition. The entry is left out where it is false.", "type": "string" },
        },
        "required": ["name"],
        "additionalProperties": false,
    }] });
    json_schema!({ "type": "array", "items": entry })
}
