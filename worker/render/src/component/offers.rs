//! The key `offers` of component.yaml: what a component has for others on each of its nodes.

use std::borrow::{Borrow, Cow};
use std::collections::BTreeMap;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use windlass_model::codes::definitions as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::clauses::{self, WrittenClauses};
use windlass_model::model::names::Label;
use windlass_model::model::ports::PortRange;
use windlass_model::model::selector::Selector;
use windlass_model::yaml::At;

use super::placed_value::PlacedValue;

/// The list that Windlass itself reads.
pub(crate) const PORTS: &str = "ports";

/// The lists that plans and previews read.
pub(crate) const SHOWS: &str = "shows";
pub(crate) const CAUTIONS: &str = "cautions";

/// `ports`, and lists of the owner's own. Templates of all components read them as `offers.<list>`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Offers {
    pub ports: Vec<PortEntry>,
    pub lists: BTreeMap<OfferKey, Vec<OfferEntry>>,
}

/// Ports that the component listens on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PortEntry {
    /// The ports (templates), such as `8090`, `51820/udp` or `"6000:6010"`.
    pub port: PortTexts,
    /// A network name (template), or `local` for the machine itself. A node without an address
    /// there offers nothing. Default: all networks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<At<String>>,
    /// Who may connect. Default: the component's nodes.
    #[serde(default, rename = "for", skip_serializing_if = "Option::is_none")]
    pub to: Option<AudienceEntry>,
    /// Offers ports for each item, as in `forward in forwards`. A list of clauses nests them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "clauses::read")]
    #[schemars(with = "Option<WrittenClauses>")]
    pub each: Option<At<String>>,
    /// A condition. The entry is left out where it is false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<String>>,
    /// Set `false` if another program listens there, so that another component may offer the same
    /// port.
    #[serde(default = "yes")]
    pub listens: bool,
}

/// Who may connect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AudienceEntry {
    /// Any address.
    Everyone,
    /// Every node.
    All,
    /// Every node with this role.
    Role(At<Label>),
    /// Every node with at least one of these roles.
    Roles(Vec<At<Label>>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
}

/// One port or several, as texts: a number may as well be a template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct PortTexts(Vec<At<String>>);

/// An entry of a list of the owner's own. All texts within it may hold template expressions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<OfferKey, PlacedValue>")]
pub struct OfferEntry {
    pub each: Option<At<String>>,
    pub when: Option<At<String>>,
    pub values: BTreeMap<OfferKey, PlacedValue>,
}

/// The name of a list or of a value in it, as templates can write it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct OfferKey(String);

fn yes() -> bool {
    true
}

/// Reads a port; the finding has no place yet.
pub(crate) fn port_range(text: &str) -> Result<PortRange, Finding> {
    let text = text.trim();
    text.parse().map_err(|hint: String| {
        let shown: String = text.chars().take(80).collect();
        Finding::error(codes::WRONG_VALUE, format!("`{shown}` is not a port")).hint(hint)
    })
}

impl Offers {
    pub fn is_empty(&self) -> bool {
        self.ports.is_empty() && self.lists.is_empty()
    }
}

impl AudienceEntry {
    /// `None` for everyone.
    pub(crate) fn selector(&self) -> Option<Selector> {
        Some(match self {
            Self::Everyone => return None,
            Self::All => Selector::All,
            Self::Role(role) => Selector::Role(role.clone()),
            Self::Roles(roles) => Selector::Roles(roles.clone()),
            Self::Nodes(nodes) => Selector::Nodes(nodes.clone()),
        })
    }
}

impl PortTexts {
    pub fn iter(&self) -> std::slice::Iter<'_, At<String>> {
        self.0.iter()
    }
}

impl OfferKey {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for OfferKey {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for OfferKey {
    type Error = String;
    fn try_from(name: String) -> Result<Self, String> {
        if name == "component" || name == "node" {
            return Err(format!("`{name}` is added to every entry: remove it"));
        }
        let first = |c: char| c.is_ascii_lowercase() || c == '_';
        let is_name =
            name.starts_with(first) && name.chars().all(|c| first(c) || c.is_ascii_digit());
        if is_name {
            return Ok(Self(name));
        }
        Err(format!(
            "{name:?} is not a valid name for templates: write a-z, 0-9 and `_`"
        ))
    }
}

impl TryFrom<BTreeMap<OfferKey, PlacedValue>> for OfferEntry {
    type Error = String;
    fn try_from(mut values: BTreeMap<OfferKey, PlacedValue>) -> Result<Self, String> {
        let text = |key: &str, value| match value {
            PlacedValue::Text(at) => Ok(at),
            _ => Err(format!("expected a string for `{key}`")),
        };
        let each = match values.remove("each") {
            None => Vec::new(),
            Some(PlacedValue::List(nested)) if !nested.is_empty() => nested,
            Some(one) => vec![one],
        };
        let each = each.into_iter().map(|clause| text("each", clause));
        let each = clauses::joined(&each.collect::<Result<Vec<_>, _>>()?);
        let when = values.remove("when");
        let when = when.map(|when| text("when", when)).transpose()?;
        Ok(Self { each, when, values })
    }
}

impl<'de> Deserialize<'de> for PortTexts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let values = match PlacedValue::deserialize(deserializer)? {
            PlacedValue::List(values) => values,
            value => vec![value],
        };
        let texts = values.into_iter().map(|value| match value {
            PlacedValue::Text(at) => Ok(at),
            PlacedValue::Plain(At {
                value: Value::Number(number),
                line,
                column,
            }) => Ok(At {
                value: number.to_string(),
                line,
                column,
            }),
            _ => Err(D::Error::custom(
                "expected a port such as 8090 or 51820/udp, or a list of them",
            )),
        });
        texts.collect::<Result<_, _>>().map(Self)
    }
}

impl<'de> Deserialize<'de> for Offers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Lists;
        impl<'de> Visitor<'de> for Lists {
            type Value = Offers;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("lists such as `ports`")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Offers, A::Error> {
                let mut offers = Offers::default();
                while let Some(name) = map.next_key::<OfferKey>()? {
                    if name.as_str() == PORTS {
                        offers.ports = map.next_value()?;
                    } else {
                        offers.lists.insert(name, map.next_value()?);
                    }
                }
                Ok(offers)
            }
        }
        deserializer.deserialize_map(Lists)
    }
}

impl JsonSchema for PortTexts {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "PortTexts".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let one = json_schema!({
            "anyOf": [{ "type": "integer", "minimum": 1, "maximum": 65535 }, { "type": "string" }]
        });
        json_schema!({ "anyOf": [one, { "type": "array", "items": one }] })
    }
}

impl JsonSchema for Offers {
    fn schema_name() -> Cow<'static, str> {
        "Offers".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let ports = generator.subschema_for::<Vec<PortEntry>>();
        json_schema!({
            "description": "`ports`, and lists of your own, which templates read as `offers.<list>`.",
            "type": "object",
            "properties": { "ports": ports },
            "additionalProperties": { "type": "array", "items": { "type": "object" } },
        })
    }
}
