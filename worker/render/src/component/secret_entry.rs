//! The secrets that a component declares, and the names under which the repository has them.

use std::fmt;
use std::ops::Deref;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::yaml::At;

/// A generated secret, or one that differs between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "SecretMap")]
pub struct SecretEntry {
    /// Templates read the secret as `secrets.<name>`, and its public key as `keys.<name>`.
    pub name: At<String>,
    /// What `windlass secret make` generates if the secret is missing.
    pub make: Option<KeyKind>,
    /// Keeps separate secrets. Default: one for all nodes.
    pub each: Option<SecretHolder>,
    /// Lets `windlass revoke` renew the generated secret. Without this key, it only lists the secret.
    pub renew: Option<SecretRenewal>,
}

/// The kind of secret that `windlass secret make` generates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum KeyKind {
    /// 32 random bytes in base64.
    Random,
    /// An hmac-sha256 key in base64.
    Tsig,
    /// A Curve25519 key pair in base64.
    Wireguard,
    /// An Ed25519 key pair in OpenSSH format.
    Ssh,
    /// A 3072-bit RSA key pair as PEM.
    Rsa,
    /// A private key and its public, self-signed certificate as PEM.
    X509,
    /// 32 letters and digits.
    Password,
}

impl KeyKind {
    pub const fn has_public_half(self) -> bool {
        !matches!(self, Self::Random | Self::Tsig | Self::Password)
    }
}

/// Who has a secret of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SecretHolder {
    /// Each node gets only its own.
    Node,
}

/// How `windlass revoke` renews the secrets of one entry, in a commit and a roll of their own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SecretRenewal {
    /// Leaves the renewal to the owner; `note` says how to do it.
    pub manual: bool,
    /// What the owner must know or do. It is shown in the plan, and after the renewal has succeeded.
    pub note: String,
    /// Lower numbers are renewed first.
    pub order: i8,
    /// Renews it in two rolls, for a service that also trusts the previous secret.
    pub twice: bool,
    /// A task of the component that runs before the commit. Without `each`, it gets the new value on standard input. If it fails, the secret stays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<At<String>>,
    /// A task of the component that runs after the roll. It must be safe to repeat, also without a new secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<At<String>>,
    /// A file of the repository that is outdated by the new secret, and is deleted in the same commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletes: Option<String>,
}

impl SecretEntry {
    /// Its name in `secrets/` and `keys/`, as this node has it: `mesh.vps1` or `gossip`.
    pub(crate) fn stored_name(&self, node: &NodeName) -> String {
        match self.each {
            Some(SecretHolder::Node) => format!("{}.{node}", self.name),
            None => self.name.value.clone(),
        }
    }

    /// Whether a secret that is stored under this name is one of the entry.
    pub fn is_stored_as(&self, stored: &str) -> bool {
        let (name, node) = stored.split_once('.').unzip();
        name.unwrap_or(stored) == self.name.as_str() && node.is_some() == self.each.is_some()
    }

    /// Whether it is only a name.
    pub const fn is_plain(&self) -> bool {
        self.make.is_none() && self.each.is_none()
    }

    /// Its kind, if that has a public half.
    pub fn pair(&self) -> Option<KeyKind> {
        self.make.filter(|kind| kind.has_public_half())
    }
}

impl Deref for SecretEntry {
    type Target = At<String>;
    fn deref(&self) -> &At<String> {
        &self.name
    }
}

enum Written {
    Name(String),
    Map(Box<SecretEntry>),
}

impl<'de> Deserialize<'de> for Written {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Written;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a name, or a map with `name`, `make` and `each`")
            }
            fn visit_str<E: de::Error>(self, name: &str) -> Result<Written, E> {
                Ok(Written::Name(name.to_owned()))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Written, A::Error> {
                let entry = SecretEntry::deserialize(MapAccessDeserializer::new(map))?;
                Ok(Written::Map(Box::new(entry)))
            }
        }
        deserializer.deserialize_any(Either)
    }
}

/// Reads `secrets`, where an entry that has only a name may be that name.
pub(super) fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<SecretEntry>, D::Error> {
    let entries = Vec::<At<Written>>::deserialize(from)?;
    let entries = entries.into_iter().map(|written| {
        let place = written.with(());
        match written.value {
            Written::Map(entry) => *entry,
            Written::Name(name) => SecretEntry {
                name: place.with(name),
                make: None,
                each: None,
                renew: None,
            },
        }
    });
    Ok(entries.collect())
}

pub(super) fn schema(generator: &mut SchemaGenerator) -> Schema {
    let map = generator.subschema_for::<SecretEntry>();
    json_schema!({ "type": "array", "items": { "anyOf": [{ "type": "string" }, map] } })
}
