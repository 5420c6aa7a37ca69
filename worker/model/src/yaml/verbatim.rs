//! A document of another program's format, for a reader of its own. Every single value is the text
//! that was written, so `0440` and `1.10` stay as they are. Aliases and merge keys are resolved, and
//! a place is where the value is written, since that is where it must be edited.

use std::fmt;

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_yaml::{NonFiniteFloatPolicy, Spanned};

use super::at::{At, small};
use super::read::{options, text};
use super::spaces::between_values;
use super::traps;
use super::tree::range;
use crate::finding::Finding;
use crate::snapshot::as_text;

pub(crate) type Written = At<YamlContent>;

#[derive(Debug, Clone)]
pub(crate) enum YamlContent {
    Map(Vec<(At<String>, Written)>),
    List(Vec<Written>),
    Text(String),
    Null,
}

impl YamlContent {
    /// Empty unless it is a map.
    pub(crate) fn entries(&self) -> &[(At<String>, Written)] {
        match self {
            Self::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The value of a key; an empty one counts as absent.
    pub(crate) fn get(&self, key: &str) -> Option<&Written> {
        let (_, value) = self.entries().iter().find(|(name, _)| name.value == key)?;
        (!matches!(value.value, Self::Null)).then_some(value)
    }

    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn is_map(&self) -> bool {
        matches!(self, Self::Map(_))
    }
}

impl Written {
    /// One value is a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match &self.value {
            YamlContent::List(items) => items,
            YamlContent::Null => &[],
            _ => std::slice::from_ref(self),
        }
    }
}

pub(crate) fn as_tree(file: &str, bytes: &[u8]) -> Result<Written, Box<Finding>> {
    let bytes = as_text(bytes);
    let text = between_values(text(file, &bytes)?);
    let mut options = options();
    options.leading_zero_numbers_as_strings = true;
    options.underscored_numbers_as_strings = true;
    options.non_finite_float_policy = NonFiniteFloatPolicy::PassThrough;
    match serde_yaml::from_str_with_options(&text, options) {
        Ok(parsed) => Ok(convert(parsed, &text)),
        Err(error) => Err(Box::new(traps::finding(file, &text, &error))),
    }
}

fn placed<T>(value: T, at: &serde_yaml::Location) -> At<T> {
    At {
        value,
        line: small(at.line()),
        column: small(at.column()),
    }
}

fn convert(parsed: Spanned<Parsed>, text: &str) -> Written {
    let content = match parsed.value {
        Parsed::Map(entries) => {
            let entries = entries.into_iter();
            let entries =
                entries.map(|(key, value)| (placed(key.value, &key.defined), convert(value, text)));
            YamlContent::Map(entries.collect())
        }
        Parsed::List(items) => {
            YamlContent::List(items.into_iter().map(|item| convert(item, text)).collect())
        }
        Parsed::Number(understood) => {
            let written = range(&parsed.defined).and_then(|range| text.get(range));
            let word = written.and_then(|written| written.split_whitespace().next());
            let word = word.filter(|word| !word.starts_with(['"', '\'', '!', '&', '*']));
            YamlContent::Text(word.map_or(understood, str::to_owned))
        }
        Parsed::Text(text) => YamlContent::Text(text),
        Parsed::Null => YamlContent::Null,
    };
    placed(content, &parsed.defined)
}

enum Parsed {
    Map(Vec<(Spanned<String>, Spanned<Self>)>),
    List(Vec<Spanned<Self>>),
    Number(String),
    Text(String),
    Null,
}

impl<'de> Deserialize<'de> for Parsed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Anything)
    }
}

struct Anything;

impl<'de> Visitor<'de> for Anything {
    type Value = Parsed;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("anything")
    }
    fn visit_bool<E>(self, value: bool) -> Result<Parsed, E> {
        Ok(Parsed::Text(value.to_string()))
    }
    fn visit_i64<E>(self, value: i64) -> Result<Parsed, E> {
        Ok(Parsed::Number(value.to_string()))
    }
    fn visit_u64<E>(self, value: u64) -> Result<Parsed, E> {
        Ok(Parsed::Number(value.to_string()))
    }
    fn visit_f64<E>(self, value: f64) -> Result<Parsed, E> {
        Ok(Parsed::Number(value.to_string()))
    }
    fn visit_str<E>(self, value: &str) -> Result<Parsed, E> {
        Ok(Parsed::Text(value.to_owned()))
    }
    fn visit_unit<E>(self) -> Result<Parsed, E> {
        Ok(Parsed::Null)
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Parsed, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element()? {
            items.push(item);
        }
        Ok(Parsed::List(items))
    }
    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Parsed, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(Parsed::Map(entries))
    }
}
