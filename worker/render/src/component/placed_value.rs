//! A YAML value that knows where each of its scalars is written, so that the texts within it can be
//! templates.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use windlass_model::yaml::At;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum PlacedValue {
    Text(At<String>),
    /// A number, a boolean or null.
    Plain(At<Value>),
    List(Vec<Self>),
    Map(BTreeMap<String, Self>),
}

impl PlacedValue {
    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Plain(at) if at.is_null())
    }

    /// Adds every text within the value, under a name that begins with `name`.
    pub(crate) fn add_texts<'a>(&'a self, name: String, texts: &mut Vec<(String, &'a At<String>)>) {
        match self {
            Self::Text(at) => texts.push((name, at)),
            Self::Plain(_) => {}
            Self::List(values) => {
                for (index, value) in values.iter().enumerate() {
                    value.add_texts(format!("{name}[{index}]"), texts);
                }
            }
            Self::Map(values) => {
                for (key, value) in values {
                    value.add_texts(format!("{name}.{key}"), texts);
                }
            }
        }
    }

    /// The value below a key of a map, or at an index of a list.
    pub(crate) fn below(&self, step: &str) -> Option<&Self> {
        match self {
            Self::Map(values) => values.get(step),
            Self::List(values) => values.get(step.parse::<usize>().ok()?),
            Self::Text(_) | Self::Plain(_) => None,
        }
    }

    /// Line and column of its first scalar.
    pub(crate) fn place(&self) -> Option<(u32, u32)> {
        match self {
            Self::Text(at) => Some((at.line, at.column)),
            Self::Plain(at) => Some((at.line, at.column)),
            Self::List(values) => values.iter().find_map(Self::place),
            Self::Map(values) => values.values().filter_map(Self::place).min(),
        }
    }
}

impl<'de> Deserialize<'de> for PlacedValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let read = At::<Unplaced>::deserialize(deserializer)?;
        let (line, column) = (read.line, read.column);
        Ok(match read.value.0 {
            Self::Text(at) => Self::Text(At { line, column, ..at }),
            Self::Plain(at) => Self::Plain(At { line, column, ..at }),
            other => other,
        })
    }
}

/// A value whose own scalar has no place yet.
struct Unplaced(PlacedValue);

impl Unplaced {
    fn plain(value: impl Into<Value>) -> Self {
        Self(PlacedValue::Plain(At::nowhere(value.into())))
    }
}

impl<'de> Deserialize<'de> for Unplaced {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Any;
        impl<'de> Visitor<'de> for Any {
            type Value = Unplaced;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a value")
            }
            fn visit_bool<E>(self, value: bool) -> Result<Unplaced, E> {
                Ok(Unplaced::plain(value))
            }
            fn visit_i64<E>(self, value: i64) -> Result<Unplaced, E> {
                Ok(Unplaced::plain(value))
            }
            fn visit_u64<E>(self, value: u64) -> Result<Unplaced, E> {
                Ok(Unplaced::plain(value))
            }
            fn visit_f64<E>(self, value: f64) -> Result<Unplaced, E> {
                Ok(Unplaced::plain(value))
            }
            fn visit_unit<E>(self) -> Result<Unplaced, E> {
                Ok(Unplaced::plain(()))
            }
            fn visit_str<E>(self, value: &str) -> Result<Unplaced, E> {
                let text = At::nowhere(value.to_owned());
                Ok(Unplaced(PlacedValue::Text(text)))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Unplaced, A::Error> {
                let mut values = Vec::new();
                while let Some(value) = seq.next_element()? {
                    values.push(value);
                }
                Ok(Unplaced(PlacedValue::List(values)))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Unplaced, A::Error> {
                let mut values = BTreeMap::new();
                while let Some((key, value)) = map.next_entry()? {
                    values.insert(key, value);
                }
                Ok(Unplaced(PlacedValue::Map(values)))
            }
        }
        deserializer.deserialize_any(Any)
    }
}

impl JsonSchema for PlacedValue {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        Value::schema_name()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Value::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::yaml;

    use super::*;

    #[test]
    fn every_scalar_knows_its_place() {
        let text = b"a: x\nb:\n  - 7\n  - { c: \"y\", d: ~ }\n";
        let value: PlacedValue = yaml::parse("x.yaml", text).unwrap();
        let place = |steps: &[&str]| {
            let mut steps = steps.iter();
            let found = steps.try_fold(&value, |at, step| at.below(step));
            found.and_then(PlacedValue::place)
        };
        assert_eq!(place(&["a"]), Some((1, 4)));
        assert_eq!(place(&["b", "0"]), Some((3, 5)));
        assert_eq!(place(&["b", "1", "c"]), Some((4, 10)));
        assert_eq!(place(&["b"]), Some((3, 5)));
        assert_eq!(place(&["b", "2"]), None);
        let mut texts = Vec::new();
        value.add_texts("v".to_owned(), &mut texts);
        let names: Vec<&str> = texts.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names, ["v.a", "v.b[1].c"]);
    }
}
