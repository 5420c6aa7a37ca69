//! Wraps the parser for a second reading: it leaves values out, takes one value for a list of one,
//! and records where reading fails. The parser still reads the file as it is written, so every
//! value keeps its line and column.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Deserialize;
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, IgnoredAny, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};
use serde_yaml::Options;

use super::erased::{self, ErasedSlot};
use super::tree::{Placed, Steps, Tree};

/// How the parser asks for a value with its place: a map of its own around the value.
const SPANNED: &str = "__yaml_spanned";
/// The entry of that map that holds the value.
const SPANNED_VALUE: usize = 1;

/// What is read otherwise than it is written.
#[derive(Default)]
pub(super) struct Changes {
    pub(super) left_out: BTreeSet<Steps>,
    /// Numbers that stand for their text.
    pub(super) texts: BTreeSet<Steps>,
    /// Texts that stand for a number.
    pub(super) numbers: BTreeMap<Steps, u64>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct ReadFailure {
    pub(super) steps: Steps,
    /// What to leave out to get past it: a variant goes as a whole.
    pub(super) whole: Steps,
}

/// One attempt to read the file.
pub(super) struct Pass<'s> {
    tree: &'s Placed,
    changes: &'s Changes,
    failure: RefCell<Option<ReadFailure>>,
}

impl<'s> Pass<'s> {
    pub(super) fn new(tree: &'s Placed, changes: &'s Changes) -> Self {
        Self {
            tree,
            changes,
            failure: RefCell::default(),
        }
    }

    pub(super) fn failure(&self) -> Option<ReadFailure> {
        self.failure.borrow().clone()
    }
}

/// Without a pass, nothing is changed or recorded. Every type is read through this function, which
/// is not generic, so that the parser is compiled in no other crate.
pub(super) fn read_into(
    slot: &mut dyn ErasedSlot,
    text: &str,
    options: Options,
    pass: Option<&Pass<'_>>,
) -> Result<(), serde_yaml::Error> {
    let place = Place {
        pass,
        written: pass.map(|pass| pass.tree),
        ..Place::default()
    };
    serde_yaml::with_deserializer_from_str_with_options(text, options, |parser| {
        erased::fill(slot, place.around(parser))
    })
}

#[derive(Clone, Default)]
struct Place<'p> {
    pass: Option<&'p Pass<'p>>,
    steps: Steps,
    written: Option<&'p Placed>,
    /// Within the parser's own map around a value, whose entries are not levels of the document.
    spanned: bool,
    /// The only entry of a map that names a variant.
    in_variant: bool,
}

impl<'p> Place<'p> {
    fn around<I>(self, inner: I) -> Reread<'p, I> {
        Reread { inner, place: self }
    }

    fn below(&self, index: usize) -> Self {
        let mut below = self.clone();
        below.spanned = false;
        if !self.spanned && self.pass.is_some() {
            below.steps.push(index);
            below.written = self.written.and_then(|written| written.entry(index));
            below.in_variant = false;
        }
        below
    }

    /// Of the variant's name and value. A variant may also be a word, or be named by a tag.
    fn of_variant(&self) -> Self {
        match self.tree() {
            Some(Tree::Map(_)) => Self {
                in_variant: true,
                ..self.below(0)
            },
            _ => self.clone(),
        }
    }

    fn tree(&self) -> Option<&'p Tree> {
        self.written.map(|written| &**written)
    }

    fn changes(&self) -> Option<&'p Changes> {
        self.pass.filter(|_| !self.spanned).map(|pass| pass.changes)
    }

    fn is_left_out(&self, index: usize) -> bool {
        self.changes().is_some_and(|Changes { left_out, .. }| {
            !left_out.is_empty() && left_out.contains(&self.below(index).steps)
        })
    }

    /// The innermost place fails first, and only that one is kept.
    fn failed(&self) {
        let Some(pass) = self.pass else { return };
        pass.failure.borrow_mut().get_or_insert_with(|| {
            let mut whole = self.steps.clone();
            if self.in_variant {
                whole.pop();
            }
            let steps = self.steps.clone();
            ReadFailure { steps, whole }
        });
    }
}

/// A deserializer, visitor or seed at its place.
struct Reread<'p, I> {
    inner: I,
    place: Place<'p>,
}

/// The entries of a map or list, counted.
struct Entries<'p, A> {
    inner: A,
    place: Place<'p>,
    next: usize,
}

/// One value as a list.
struct OnlyItem<D>(Option<D>);

impl<'de, D: Deserializer<'de>> SeqAccess<'de> for OnlyItem<D> {
    type Error = D::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, D::Error> {
        let item = self.0.take();
        item.map(|item| seed.deserialize(item)).transpose()
    }
}

/// JSON has no such whole number, so a decimal one is read as a float, and any other as its text.
fn exceeds_64_bits(digits: &str) -> bool {
    let is_whole = digits.parse::<i128>().is_ok() || digits.parse::<u128>().is_ok();
    is_whole && digits.parse::<i64>().is_err() && digits.parse::<u64>().is_err()
}

macro_rules! pass_on {
    ($($name:ident)*) => {$(
        fn $name<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
            self.inner.$name(self.place.around(visitor))
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Reread<'_, D> {
    type Error = D::Error;

    pass_on! {
        deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_i128 deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
        deserialize_f32 deserialize_f64 deserialize_char deserialize_str deserialize_string
        deserialize_bytes deserialize_byte_buf deserialize_option deserialize_unit
        deserialize_map deserialize_identifier deserialize_ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        if let Some(changes) = self.place.changes() {
            if changes.texts.contains(&self.place.steps) {
                return self.inner.deserialize_string(visitor);
            }
            if let Some(number) = changes.numbers.get(&self.place.steps) {
                IgnoredAny::deserialize(self.inner)?;
                return visitor.visit_u64(*number);
            }
            if matches!(self.place.tree(), Some(Tree::Plain(digits)) if exceeds_64_bits(digits)) {
                let written = String::deserialize(self.inner)?;
                return match written.parse::<f64>() {
                    Ok(decimal) => visitor.visit_f64(decimal),
                    Err(_) => visitor.visit_str(&written),
                };
            }
        }
        self.inner.deserialize_any(self.place.around(visitor))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        match self.place.tree() {
            Some(Tree::Text(_) | Tree::Plain(_) | Tree::Map(_)) => {
                visitor.visit_seq(OnlyItem(Some(self)))
            }
            _ => self.inner.deserialize_seq(self.place.around(visitor)),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = self.place.around(visitor);
        self.inner.deserialize_unit_struct(name, visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let spanned = name == SPANNED;
        let visitor = Place {
            spanned,
            ..self.place
        }
        .around(visitor);
        self.inner.deserialize_newtype_struct(name, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.inner
            .deserialize_tuple(len, self.place.around(visitor))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = self.place.around(visitor);
        self.inner.deserialize_tuple_struct(name, len, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = self.place.around(visitor);
        self.inner.deserialize_struct(name, fields, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = self.place.around(visitor);
        self.inner.deserialize_enum(name, variants, visitor)
    }

    fn is_human_readable(&self) -> bool {
        self.inner.is_human_readable()
    }
}

macro_rules! hand_over {
    ($($name:ident($type:ty))*) => {$(
        fn $name<E: Error>(self, value: $type) -> Result<V::Value, E> {
            self.inner.$name(value)
        }
    )*};
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Reread<'_, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.expecting(f)
    }

    hand_over! {
        visit_bool(bool) visit_i8(i8) visit_i16(i16) visit_i32(i32) visit_i64(i64) visit_i128(i128) visit_u8(u8)
        visit_u16(u16) visit_u32(u32) visit_u64(u64) visit_u128(u128) visit_f32(f32) visit_f64(f64)
        visit_char(char) visit_str(&str) visit_borrowed_str(&'de str) visit_string(String) visit_bytes(&[u8])
        visit_borrowed_bytes(&'de [u8]) visit_byte_buf(Vec<u8>)
    }

    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.inner.visit_none()
    }

    fn visit_unit<E: Error>(self) -> Result<V::Value, E> {
        self.inner.visit_unit()
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.inner.visit_some(self.place.around(inner))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.inner.visit_newtype_struct(self.place.around(inner))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let (place, next) = (self.place, 0);
        self.inner.visit_seq(Entries { inner, place, next })
    }

    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let (place, next) = (self.place, 0);
        self.inner.visit_map(Entries { inner, place, next })
    }

    fn visit_enum<A: EnumAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        self.inner.visit_enum(self.place.of_variant().around(inner))
    }
}

impl<'de, 'p, A: EnumAccess<'de>> EnumAccess<'de> for Reread<'p, A> {
    type Error = A::Error;
    type Variant = Reread<'p, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<(S::Value, Self::Variant), A::Error> {
        let read = self.inner.variant_seed(seed);
        let (name, variant) = read.inspect_err(|_| self.place.failed())?;
        Ok((name, self.place.around(variant)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Reread<'_, A> {
    type Error = A::Error;

    fn unit_variant(self) -> Result<(), A::Error> {
        self.inner.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.newtype_variant_seed(self.place.around(seed))
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, A::Error> {
        self.inner.tuple_variant(len, self.place.around(visitor))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        self.inner
            .struct_variant(fields, self.place.around(visitor))
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Reread<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, inner: D) -> Result<S::Value, D::Error> {
        let place = self.place.clone();
        let read = self.inner.deserialize(self.place.around(inner));
        read.inspect_err(|_| place.failed())
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Entries<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while self.place.is_left_out(self.next) && self.inner.next_key::<IgnoredAny>()?.is_some() {
            self.inner.next_value::<IgnoredAny>()?;
            self.next += 1;
        }
        let key = self.inner.next_key_seed(seed);
        key.inspect_err(|_| self.place.below(self.next).failed())
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        let index = self.next;
        self.next += 1;
        if self.place.spanned && index != SPANNED_VALUE {
            return self.inner.next_value_seed(seed);
        }
        let place = self.place.below(index);
        self.inner.next_value_seed(place.around(seed))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Entries<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        while self.place.is_left_out(self.next)
            && self.inner.next_element::<IgnoredAny>()?.is_some()
        {
            self.next += 1;
        }
        let place = self.place.below(self.next);
        self.next += 1;
        self.inner.next_element_seed(place.around(seed))
    }
}
