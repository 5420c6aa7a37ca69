//! Reads one map into two structs, in one pass: a released one, whose fields are fixed, and an
//! internal one, which may grow. `#[serde(flatten)]` would lose the places of the values.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};
use serde_json::Value;

use super::erased_error::Names;
use super::nearest::nearest;

/// If both have a key, `extra` gets it and `base` has its default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extended<T, X> {
    pub base: T,
    pub extra: X,
}

/// Implemented by `extra_keys!`.
pub trait ExtraKeys: Default {
    const KEYS: &'static [&'static str];

    fn read<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<(), A::Error>;
}

/// Declares the `extra` of an `Extended`: each field is an optional key. `=> function` after its
/// type works like `#[serde(deserialize_with)]`.
#[macro_export]
macro_rules! extra_keys {
    (
        $(#[$attribute:meta])*
        $visibility:vis struct $name:ident {
            $($(#[$key_attribute:meta])* $key_visibility:vis $key:ident: $type:ty $(=> $with:path)?,)*
        }
    ) => {
        $(#[$attribute])*
        $visibility struct $name {
            $($(#[$key_attribute])* $key_visibility $key: $type,)*
        }

        impl $crate::yaml::ExtraKeys for $name {
            const KEYS: &'static [&'static str] = &[$(stringify!($key)),*];

            fn read<'de, A>(&mut self, key: &str, map: &mut A) -> Result<(), A::Error>
            where
                A: ::serde::de::MapAccess<'de>,
            {
                $(if key == stringify!($key) {
                    self.$key = $crate::extra_keys!(@value map, $type $(, $with)?);
                })*
                Ok(())
            }
        }
    };
    (@value $map:ident, $type:ty) => {
        $map.next_value()?
    };
    (@value $map:ident, $type:ty, $with:path) => {{
        struct With($type);
        impl<'a> ::serde::Deserialize<'a> for With {
            fn deserialize<D: ::serde::Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
                $with(from).map(Self)
            }
        }
        $map.next_value::<With>()?.0
    }};
}

impl<T: JsonSchema, X: JsonSchema> JsonSchema for Extended<T, X> {
    fn schema_name() -> Cow<'static, str> {
        X::schema_name()
    }

    /// Under the name of its base, it takes the base's place in the whole schema.
    fn schema_id() -> Cow<'static, str> {
        if X::schema_name() == T::schema_name() {
            T::schema_id()
        } else {
            X::schema_id()
        }
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        merged(T::json_schema(generator), X::json_schema, generator)
    }
}

/// A key that both have is described by the base, unless the extra field or its inlined type has a
/// doc comment. `#[schemars(skip)]` always leaves it to the base.
fn merged(
    mut base: Schema,
    extra: fn(&mut SchemaGenerator) -> Schema,
    generator: &mut SchemaGenerator,
) -> Schema {
    // A generator keeps the first definition of a name, but the extended ones must win.
    let mut fresh = generator.settings().clone().into_generator();
    let extra = extra(&mut fresh);
    let definitions = fresh.take_definitions(false);
    generator.definitions_mut().extend(definitions);
    if let Some(Value::Object(keys)) = base.get_mut("properties")
        && let Some(Value::Object(extra_keys)) = extra.get("properties")
    {
        for (key, schema) in extra_keys {
            if schema.get("description").is_some() || !keys.contains_key(key) {
                keys.insert(key.clone(), schema.clone());
            }
        }
    }
    base
}

impl<'de, T: Deserialize<'de>, X: ExtraKeys> Deserialize<'de> for Extended<T, X> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut extra = X::default();
        let base = T::deserialize(Splitter {
            inner: deserializer,
            extra: &mut extra,
            base_keys: &[],
        })?;
        Ok(Self { base, extra })
    }
}

/// The base's deserializer, visitor or map, from which the extra keys are taken out.
struct Splitter<'x, I, X> {
    inner: I,
    extra: &'x mut X,
    base_keys: Names,
}

impl<'de, D: Deserializer<'de>, X: ExtraKeys> Deserializer<'de> for Splitter<'_, D, X> {
    type Error = D::Error;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        base_keys: Names,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = Splitter {
            inner: visitor,
            extra: self.extra,
            base_keys,
        };
        self.inner.deserialize_struct(name, base_keys, visitor)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, D::Error> {
        Err(Error::custom("only a struct can have extra keys"))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

impl<'de, V: Visitor<'de>, X: ExtraKeys> Visitor<'de> for Splitter<'_, V, X> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.expecting(f)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.inner.visit_map(Splitter {
            inner: map,
            extra: self.extra,
            base_keys: self.base_keys,
        })
    }
}

impl<'de, A: MapAccess<'de>, X: ExtraKeys> MapAccess<'de> for Splitter<'_, A, X> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        mut seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        loop {
            let sorter = KeySorter {
                seed,
                base_keys: self.base_keys,
                extra_keys: X::KEYS,
            };
            match self.inner.next_key_seed(sorter)? {
                None => return Ok(None),
                Some(SortedKey::Base(key)) => return Ok(Some(key)),
                Some(SortedKey::Extra(key, unused)) => {
                    self.extra.read(key, &mut self.inner)?;
                    seed = unused;
                }
            }
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.inner.next_value_seed(seed)
    }
}

/// Judges a key while the parser is at it, so that an unknown one is reported with its place.
struct KeySorter<K> {
    seed: K,
    base_keys: Names,
    extra_keys: Names,
}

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
        if let Some(known) = self.extra_keys.iter().find(|known| **known == key) {
            return Ok(SortedKey::Extra(known, self.seed));
        }
        match self.seed.deserialize(StrDeserializer::<E>::new(key)) {
            Err(_) if is_misspelt_extra(key, self.base_keys, self.extra_keys) => {
                Err(E::unknown_field(key, self.extra_keys))
            }
            read => read.map(SortedKey::Base),
        }
    }
}

/// The base's error could not suggest the key that was meant.
fn is_misspelt_extra(key: &str, base_keys: Names, extra_keys: Names) -> bool {
    let meant = nearest(key, base_keys.iter().chain(extra_keys).copied());
    meant.is_some_and(|meant| !base_keys.contains(&meant))
}
