//! The part of `cluster.yaml` that says how certificates are ordered by ACME (RFC 8555).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::dns_provider::WrittenChallengeZone;
use super::names::{DomainName, Label};
use crate::yaml::At;

/// How certificates are ordered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acme {
    /// Certificate authorities. The first is asked; the next one only when those before it fail for long.
    pub authorities: Vec<At<Authority>>,
    /// Mail addresses that the authorities may write to.
    #[serde(default)]
    pub contact: Vec<At<String>>,
    /// Which sites share a certificate.
    #[serde(default)]
    pub group: Group,
    #[serde(default)]
    pub key: KeyType,
    /// The authority's word for a kind of certificate, such as `shortlived`; absent: its usual one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Label>,
    /// A certificate that is in force for fewer days than this is told (WL328); absent: when half of the time in which
    /// it should have been renewed has passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alert_days: Option<u32>,
    /// How names are proven. Wildcards are proven through DNS in any case.
    #[serde(default)]
    pub challenge: Challenge,
    /// Proving through DNS: `{}` sets it up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dns: Option<ChallengeZone>,
}

/// How an authority is shown that a name is ours.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Challenge {
    /// It fetches a token over HTTP from each edge node (HTTP-01).
    #[default]
    Http,
    /// It asks the name servers for a record (DNS-01); the only way for wildcards.
    Dns,
}

/// Where records for authorities stand.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Dynamic", from = "WrittenChallengeZone")]
pub struct ChallengeZone {
    /// A zone that the worker writes to and nothing else; absent: `acme` below the cluster's domain. Where no file of
    /// `zones/` describes it, it is served like the zone that it lies in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<At<DomainName>>,
    /// The network in which the worker asks the zones' servers; absent: where sites are published.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
}

/// `further_keys` reads the provider.
impl From<WrittenChallengeZone> for ChallengeZone {
    fn from(written: WrittenChallengeZone) -> Self {
        Self {
            zone: written.zone,
            network: written.network,
        }
    }
}

/// A certificate authority. Its terms of service are agreed to by writing it here.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Authority {
    pub name: Label,
    /// URL of its ACME directory.
    pub directory: At<String>,
    /// URL of a directory for rehearsals: a certificate's first order is placed there before it is placed for real.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staging: Option<At<String>>,
    /// PEM file of this repository with the roots that the directory's own certificate comes from; absent: the
    /// machine's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<At<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eab: Option<Eab>,
}

/// External account binding: proof of an account that one has with the authority already.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Eab {
    pub key_id: String,
    /// Name of the secret that holds the key, in base64url as authorities give it.
    pub secret: String,
}

/// Which sites share a certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Group {
    /// None: each site has its own, named like the site.
    #[default]
    Site,
    /// Those whose first host lies in the same zone; named like the zone, with `-` for each dot.
    Zone,
    /// Like `zone`, with `*.` for what lies directly below it: a further site needs no further certificate.
    Wildcard,
}

/// The kind of a certificate's private key.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum KeyType {
    #[default]
    EcdsaP256,
    EcdsaP384,
    #[serde(rename = "rsa-2048")]
    Rsa2048,
    #[serde(rename = "rsa-4096")]
    Rsa4096,
}

/// What one certificate has otherwise than the cluster's `acme` says.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Ordered {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyType>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<Label>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge: Option<Challenge>,
    /// Names of authorities, in the order in which they are asked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub authorities: Vec<At<Label>>,
}

impl Ordered {
    /// Whether the certificate may be ordered from this authority of the cluster.
    pub(super) fn asks(&self, authority: &Authority) -> bool {
        let mut named = self.authorities.iter();
        self.authorities.is_empty() || named.any(|name| name.value == authority.name)
    }
}
