//! Reads further keys beside those of a struct whose public fields are fixed.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, Visitor};
use serde_json::Value;

pub(crate) trait ExtraKeys: Default {
    /// The struct's name in error messages.
    const NAME: &'static str;
    /// The struct never sees these.
    const KEYS: &'static [&'static str];

    fn read<'de, A: MapAccess<'de>>(
        &mut self,
        key: &'static str,
        map: &mut A,
    ) -> Result<(), A::Error>;
}

#[derive(Debug)]
pub struct Extended<T, X> {
    pub(super) base: T,
    pub(super) extra: X,
}

impl<'de, T: Deserialize<'de>, X: ExtraKeys> Deserialize<'de> for Extended<T, X> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_struct(X::NAME, &[], ExtendedVisitor(PhantomData))
    }
}

impl<T: JsonSchema, X: JsonSchema> JsonSchema for Extended<T, X> {
    fn schema_name() -> Cow<'static, str> {
        X::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (mut schema, extra) = (T::json_schema(generator), X::json_schema(generator));
        if let Some(Value::Object(keys)) = schema.get_mut("properties")
            && let Some(Value::Object(extra)) = extra.get("properties")
        {
            keys.extend(extra.clone());
        }
        schema
    }
}

struct ExtendedVisitor<T, X>(PhantomData<(T, X)>);

impl<'de, T: Deserialize<'de>, X: ExtraKeys> Visitor<'de> for ExtendedVisitor<T, X> {
    type Value = Extended<T, X>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "struct {}", X::NAME)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        let extra = X::default();
        let mut rest = RemainingKeys { map, extra };
        let base = T::deserialize(MapAccessDeserializer::new(&mut rest))?;
        let extra = rest.extra;
        Ok(Extended { base, extra })
    }
}

struct RemainingKeys<A, X> {
    map: A,
    extra: X,
}

impl<'de, A: MapAccess<'de>, X: ExtraKeys> MapAccess<'de> for RemainingKeys<A, X> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        mut seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        loop {
            match self.map.next_key_seed(KeySorter(seed, X::KEYS))? {
                None => return Ok(None),
                Some(SortedKey::Base(key)) => return Ok(Some(key)),
                Some(SortedKey::Extra(key, unused)) => {
                    self.extra.read(key, &mut self.map)?;
                    seed = unused;
                }
            }
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Judges a key while the parser is at it, so that an unknown one is reported with its place.
struct KeySorter<K>(K, &'static [&'static str]);

enum SortedKey<K, V> {
    Extra(&'static str, K),
    Base(V),
}

impl<'de, K: DeserializeSeed<'de>> DeserializeSeed<'de> for KeySorter<K> {
    type Value = SortedKey<K, K::Value>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<'de, K: DeserializeSeed<'de>> Visitor<'de> for KeySorter<K> {
    type Value = SortedKey<K, K::Value>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<Self::Value, E> {
        let Self(seed, extra) = self;
        if let Some(known) = extra.iter().find(|known| **known == key) {
            return Ok(SortedKey::Extra(known, seed));
        }
        let misspelt = windlass_model::yaml::nearest(key, extra.iter().copied()).is_some();
        match seed.deserialize(StrDeserializer::<E>::new(key)) {
            Err(_) if misspelt => Err(E::unknown_field(key, extra)),
            read => read.map(SortedKey::Base),
        }
    }
}
