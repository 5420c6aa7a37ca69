//! A whole component.yaml. `Component` has only public fields, so it cannot get another one without
//! breaking its users: `var_types` is taken out while the other keys pass through to it.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, Visitor};
use serde_json::Value;
use windlass_model::yaml::nearest;

use super::format::Component;

const VAR_TYPES: &str = "var_types";

pub(super) struct ComponentFile {
    pub(super) definition: Component,
    /// As it is written; null without the key.
    pub(super) var_types: Value,
}

impl<'de> Deserialize<'de> for ComponentFile {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_struct("Component", &[], FileVisitor)
    }
}

impl JsonSchema for ComponentFile {
    fn schema_name() -> Cow<'static, str> {
        Component::schema_name()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = Component::json_schema(generator);
        if let Some(Value::Object(keys)) = schema.get_mut("properties") {
            keys.insert(VAR_TYPES.to_owned(), Value::Bool(true));
        }
        schema
    }
}

struct FileVisitor;

impl<'de> Visitor<'de> for FileVisitor {
    type Value = ComponentFile;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("struct Component")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<ComponentFile, A::Error> {
        let mut others = OtherKeys {
            map,
            var_types: Value::Null,
        };
        let definition = Component::deserialize(MapAccessDeserializer::new(&mut others))?;
        Ok(ComponentFile {
            definition,
            var_types: others.var_types,
        })
    }
}

struct OtherKeys<A> {
    map: A,
    var_types: Value,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for OtherKeys<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        mut seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        loop {
            match self.map.next_key_seed(KeySeed(seed))? {
                None => return Ok(None),
                Some(ReadKey::Other(key)) => return Ok(Some(key)),
                Some(ReadKey::VarTypes(unused)) => seed = unused,
            }
            self.var_types = self.map.next_value()?;
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Judges a key while the parser is at it, so that an unknown one is reported with its place.
struct KeySeed<K>(K);

enum ReadKey<K, V> {
    VarTypes(K),
    Other(V),
}

impl<'de, K: DeserializeSeed<'de>> DeserializeSeed<'de> for KeySeed<K> {
    type Value = ReadKey<K, K::Value>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<'de, K: DeserializeSeed<'de>> Visitor<'de> for KeySeed<K> {
    type Value = ReadKey<K, K::Value>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<Self::Value, E> {
        match nearest(key, [VAR_TYPES]) {
            Some(known) if known == key => Ok(ReadKey::VarTypes(self.0)),
            Some(_) => Err(E::unknown_field(key, &[VAR_TYPES])),
            None => self
                .0
                .deserialize(StrDeserializer::new(key))
                .map(ReadKey::Other),
        }
    }
}
