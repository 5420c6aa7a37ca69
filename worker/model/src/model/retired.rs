//! Retiring a node. It happens in steps, so that no client is sent to a node that has stopped:
//! first its addresses leave the zones, then it loses its roles, and its file is deleted last.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// How far a node is retired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retired {
    /// The same as without the key.
    No,
    /// Its addresses leave the zones, and it still serves clients that have them cached.
    Soon,
    /// It has no roles, and is in no placement.
    Yes,
}

const SOON: &str = "soon";

impl Serialize for Retired {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::No => serializer.serialize_bool(false),
            Self::Soon => serializer.serialize_str(SOON),
            Self::Yes => serializer.serialize_bool(true),
        }
    }
}

impl<'de> Deserialize<'de> for Retired {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Words;
        impl Visitor<'_> for Words {
            type Value = Retired;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`true`, `false` or `soon`")
            }
            fn visit_bool<E: de::Error>(self, value: bool) -> Result<Retired, E> {
                Ok(if value { Retired::Yes } else { Retired::No })
            }
            fn visit_str<E: de::Error>(self, value: &str) -> Result<Retired, E> {
                match value {
                    SOON => Ok(Retired::Soon),
                    other => Err(E::invalid_value(de::Unexpected::Str(other), &self)),
                }
            }
        }
        deserializer.deserialize_any(Words)
    }
}

impl JsonSchema for Retired {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "Retired".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "boolean" }, { "const": SOON }] })
    }
}
