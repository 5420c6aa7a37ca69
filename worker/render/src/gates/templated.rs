//! Values of a gate that are either written out or the result of a template.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, DeserializeOwned, Deserializer, IntoDeserializer, Visitor};
use serde::{Deserialize, Serialize};
use windlass_model::codes::components::GATE_UNRESOLVED;
use windlass_model::finding::Finding;
use windlass_model::gate::GateScope;
use windlass_model::model::names::Label;
use windlass_model::model::scalars::{Port, Seconds};
use windlass_model::yaml::At;

use super::dns::ZoneExpect;

#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub(super) enum Templated<T> {
    Value(T),
    Template(String),
}

/// A type that a template's result is read as.
pub(super) trait GateValue: DeserializeOwned + Clone {
    /// Completes "… is not".
    const EXPECTED: &'static str;
    /// Takes the place of a template until a node is rendered.
    const PLACEHOLDER: &'static str;
}

macro_rules! gate_values {
    ($($name:ty, $expected:literal, $placeholder:literal;)*) => {$(
        impl GateValue for $name {
            const EXPECTED: &'static str = $expected;
            const PLACEHOLDER: &'static str = $placeholder;
        }
    )*};
}

gate_values! {
    Port, "a port from 1 to 65535", "1";
    Label, "the name of a network", "template";
    Seconds, "a duration such as `90s`", "0";
    GateScope, "`node` or `cluster`", "node";
    ZoneExpect, "`serial` or `authoritative`", "serial";
    bool, "`true` or `false`", "true";
    u16, "an HTTP status", "200";
    u32, "a number of days", "0";
}

/// Gives the result of the template below a key, or `None` while no node is rendered.
pub(crate) type Render<'a> = dyn FnMut(&str, &At<String>) -> Result<Option<String>, Finding> + 'a;

/// Replaces a gate's templates with their results.
pub(super) struct GateFiller<'a> {
    pub(super) file: &'a str,
    pub(super) render: &'a mut Render<'a>,
}

impl GateFiller<'_> {
    pub(super) fn value<T: GateValue>(
        &mut self,
        key: &str,
        written: &At<Templated<T>>,
    ) -> Result<At<T>, Finding> {
        match &written.value {
            Templated::Value(value) => Ok(written.with(value.clone())),
            Templated::Template(template) => {
                let text = (self.render)(key, &written.with(template.clone()))?;
                let text = text.as_deref().unwrap_or(T::PLACEHOLDER);
                Ok(written.with(self.parse(key, &written.with(text))?))
            }
        }
    }

    pub(super) fn optional<T: GateValue>(
        &mut self,
        key: &str,
        written: Option<&At<Templated<T>>>,
    ) -> Result<Option<At<T>>, Finding> {
        written.map(|it| self.value(key, it)).transpose()
    }

    /// An item's template may give a whole list, such as `[200, 302]`.
    pub(super) fn list<T: GateValue>(
        &mut self,
        key: &str,
        written: &[At<Templated<T>>],
    ) -> Result<Vec<T>, Finding> {
        let mut values = Vec::new();
        for (index, item) in written.iter().enumerate() {
            match &item.value {
                Templated::Value(value) => values.push(value.clone()),
                Templated::Template(template) => {
                    let name = format!("{key}[{index}]");
                    let text = (self.render)(&name, &item.with(template.clone()))?;
                    let text = text.as_deref().unwrap_or(T::PLACEHOLDER);
                    for part in text.trim().trim_matches(['[', ']']).split(',') {
                        values.push(self.parse(key, &item.with(part))?);
                    }
                }
            }
        }
        Ok(values)
    }

    pub(super) fn text(&mut self, key: &str, written: &At<String>) -> Result<At<String>, Finding> {
        if !is_template(written) {
            return Ok(written.clone());
        }
        let text = (self.render)(key, written)?;
        Ok(written.with(text.as_deref().unwrap_or(written).trim().to_owned()))
    }

    pub(super) fn optional_text(
        &mut self,
        key: &str,
        written: Option<&At<String>>,
    ) -> Result<Option<At<String>>, Finding> {
        written.map(|it| self.text(key, it)).transpose()
    }

    fn parse<T: GateValue>(&self, key: &str, result: &At<&str>) -> Result<T, Finding> {
        let text = result.trim();
        from_text::<T, de::value::Error>(text).map_err(|_| {
            let shown: String = text.chars().take(60).collect();
            let message = format!("`{key}` is {shown:?} here, which is not {}", T::EXPECTED);
            Finding::error(GATE_UNRESOLVED, message)
                .at(result.location(self.file))
                .hint("correct the template or the value that it reads, or give the gate a `when:`")
        })
    }
}

fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Reads a text as YAML would without quotes, or else as the text that it is.
fn from_text<T: DeserializeOwned, E: de::Error>(text: &str) -> Result<T, E> {
    let as_text = || -> Result<T, E> { T::deserialize(text.into_deserializer()) };
    let typed: Result<T, E> = match (text.parse::<i64>(), text.parse::<bool>()) {
        (Ok(number), _) => T::deserialize(number.into_deserializer()),
        (_, Ok(flag)) => T::deserialize(flag.into_deserializer()),
        _ => return as_text(),
    };
    typed.or_else(|error| as_text().map_err(|_| error))
}

struct TemplatedVisitor<T>(PhantomData<T>);

impl<T: GateValue> Visitor<'_> for TemplatedVisitor<T> {
    type Value = Templated<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, or a template in quotes", T::EXPECTED)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        if is_template(text) {
            return Ok(Templated::Template(text.to_owned()));
        }
        from_text(text).map(Templated::Value)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Self::Value, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Self::Value, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<Self::Value, E> {
        self.visit_str(&flag.to_string())
    }
}

impl<'de, T: GateValue> Deserialize<'de> for Templated<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TemplatedVisitor(PhantomData))
    }
}

impl<T: JsonSchema> JsonSchema for Templated<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        format!("Templated_{}", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let value = generator.subschema_for::<T>();
        json_schema!({ "anyOf": [value, { "type": "string", "pattern": "\\{[{%]" }] })
    }
}
