//! Who may use a site or a forward.

use std::borrow::Cow;
use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize};

use crate::model::names::Label;
use crate::yaml::At;

/// An entry of `allow`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Client {
    Addresses(IpNet),
    /// One of `networks` in cluster.yaml.
    Network(Label),
}

impl TryFrom<String> for Client {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let one = text.parse::<IpAddr>().map(IpNet::from);
        if let Ok(addresses) = one.or_else(|_| text.parse::<IpNet>()) {
            return Ok(Self::Addresses(addresses.trunc()));
        }
        text.parse().map(Self::Network).map_err(|_| {
            let shown: String = text.chars().take(80).collect();
            format!(
                "{shown:?} is neither an address nor the name of a network: write `198.51.100.7`, `198.51.100.0/24` or a name of `networks` in cluster.yaml"
            )
        })
    }
}

impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Addresses(addresses) => addresses.fmt(f),
            Self::Network(name) => name.fmt(f),
        }
    }
}

impl From<Client> for String {
    fn from(client: Client) -> Self {
        client.to_string()
    }
}

impl JsonSchema for Client {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "Client".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[0-9A-Za-z.:/-]+$" })
    }
}

/// HTTP basic authentication.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Auth {
    /// The name of a secret with one `name:password` line for each user. Hashed passwords are
    /// refused.
    pub users: At<String>,
}

/// Reads a key that restricts something. With nothing below it, it must not count as left out.
pub(super) fn not_empty<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}
