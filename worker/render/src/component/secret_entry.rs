//! The secrets that a component declares, and the names under which the repository has them.

use std::borrow::Cow;
use std::fmt;
use std::ops::Deref;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use windlass_model::ids::NodeName;
use windlass_model::yaml::At;

/// An entry of `secrets`: a name, or a map with `name`, `make` and `each`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretEntry {
    pub name: At<String>,
    pub make: Option<KeyKind>,
    pub each: Option<SecretHolder>,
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
}

impl KeyKind {
    pub const fn has_public_half(self) -> bool {
        !matches!(self, Self::Random | Self::Tsig)
    }
}

/// Who has a secret of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SecretHolder {
    /// Each node gets only its own.
    Node,
}

/// A generated secret, or one that differs between nodes.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SecretMap")]
struct SecretMap<K> {
    /// Templates read the secret as `secrets.<name>`, and its public key as `keys.<name>`.
    name: At<String>,
    /// What `windlass secret make` generates if the secret is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    make: Option<K>,
    /// Keeps separate secrets. Default: one for all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    each: Option<SecretHolder>,
    /// Lets `windlass revoke` renew the generated secret. Without this key, it only lists the secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    renew: Option<SecretRenewal>,
}

/// How `windlass revoke` renews the secrets of one entry, in a commit and a roll of their own.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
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

/// The kind of secret that `windlass secret make` generates.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "KeyKind")]
enum WrittenKind {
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

impl WrittenKind {
    const fn kind(self) -> KeyKind {
        match self {
            Self::Random | Self::Password => KeyKind::Random,
            Self::Tsig => KeyKind::Tsig,
            Self::Wireguard => KeyKind::Wireguard,
            Self::Ssh => KeyKind::Ssh,
            Self::Rsa => KeyKind::Rsa,
            Self::X509 => KeyKind::X509,
        }
    }
}

#[derive(Debug)]
pub(super) struct WrittenSecret {
    pub(super) entry: SecretEntry,
    /// `make: password`, for which `KeyKind` has only `Random`.
    pub(super) is_password: bool,
    pub(super) renew: Option<SecretRenewal>,
}

impl SecretEntry {
    /// Its name in `secrets/` and `keys/`, as this node has it: `mesh.vps1` or `gossip`.
    pub fn stored_name(&self, node: &NodeName) -> String {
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
    Map(SecretMap<WrittenKind>),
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
                SecretMap::deserialize(MapAccessDeserializer::new(map)).map(Written::Map)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

impl<'de> Deserialize<'de> for SecretEntry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(WrittenSecret::deserialize(deserializer)?.entry)
    }
}

impl<'de> Deserialize<'de> for WrittenSecret {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let written = At::<Written>::deserialize(deserializer)?;
        let place = written.with(());
        let (name, make, each, renew) = match written.value {
            Written::Name(name) => (place.with(name), None, None, None),
            Written::Map(map) => (map.name, map.make, map.each, map.renew),
        };
        let is_password = matches!(make, Some(WrittenKind::Password));
        let make = make.map(WrittenKind::kind);
        let entry = SecretEntry { name, make, each };
        Ok(Self {
            entry,
            is_password,
            renew,
        })
    }
}

impl Serialize for SecretEntry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { name, make, each } = self.clone();
        match self.is_plain() {
            true => name.serialize(serializer),
            false => SecretMap {
                name,
                make,
                each,
                renew: None,
            }
            .serialize(serializer),
        }
    }
}

impl JsonSchema for SecretEntry {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "SecretEntry".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "string" }, generator.subschema_for::<SecretMap<WrittenKind>>()] })
    }
}
