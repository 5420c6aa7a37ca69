//! The value of `each`: one clause such as `site in sites`, or a list of nested ones. The public
//! types hold it as one text, so a list is kept with a line for each clause.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::yaml::At;

#[derive(Clone, Copy)]
pub struct Clause<'a> {
    /// The name under which templates see an item.
    pub item: &'a str,
    /// The path or expression that gives the items.
    pub list: &'a str,
}

impl<'a> Clause<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        let (item, list) = text.split_once(" in ")?;
        let (item, list) = (item.trim(), list.trim());
        let is_letter = |c: char| c.is_ascii_lowercase() || c == '_';
        let is_name =
            item.starts_with(is_letter) && item.chars().all(|c| is_letter(c) || c.is_ascii_digit());
        (is_name && !list.is_empty()).then_some(Self { item, list })
    }

    /// The path that the list begins with: `vars.users` of `vars.users | sort`.
    pub fn start(self) -> &'a str {
        let is_path = |c: char| c.is_ascii_alphanumeric() || "_.-".contains(c);
        self.list.split(|c| !is_path(c)).next().unwrap_or_default()
    }

    /// Whether it only names a value. Unlike in an expression, its keys may have dashes.
    pub fn is_path(self) -> bool {
        self.start() == self.list
    }

    pub fn root(self) -> &'a str {
        self.start().split('.').next().unwrap_or_default()
    }
}

/// The outermost first.
pub fn clauses(each: &str) -> impl Iterator<Item = Clause<'_>> {
    each.lines().filter_map(Clause::parse)
}

/// The clause of an `each` that has only one, and no expression.
pub fn single_path(each: &str) -> Option<Clause<'_>> {
    Clause::parse(each).filter(|clause| clause.is_path())
}

pub fn joined(written: &[At<String>]) -> Option<At<String>> {
    let lines: Vec<String> = written.iter().map(|text| one_line(text)).collect();
    Some(written.first()?.with(lines.join("\n")))
}

fn one_line(text: &str) -> String {
    text.trim().replace('\n', " ")
}

pub enum WrittenClauses {
    One(String),
    Nested(At<String>),
}

pub fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Option<At<String>>, D::Error> {
    let written = Option::<At<WrittenClauses>>::deserialize(from)?;
    Ok(written.map(|written| match &written.value {
        WrittenClauses::One(text) => written.with(one_line(text)),
        WrittenClauses::Nested(lines) => lines.clone(),
    }))
}

impl<'de> Deserialize<'de> for WrittenClauses {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = WrittenClauses;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string such as `site in sites`, or a list of them")
            }
            fn visit_str<E>(self, text: &str) -> Result<WrittenClauses, E> {
                Ok(WrittenClauses::One(text.to_owned()))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<WrittenClauses, A::Error> {
                let mut written = Vec::new();
                while let Some(clause) = seq.next_element()? {
                    written.push(clause);
                }
                let lines = joined(&written).map(WrittenClauses::Nested);
                lines.ok_or_else(|| A::Error::invalid_length(0, &self))
            }
        }
        deserializer.deserialize_any(Either)
    }
}

impl JsonSchema for WrittenClauses {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "Clauses".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "array"], "items": { "type": "string" } })
    }
}
