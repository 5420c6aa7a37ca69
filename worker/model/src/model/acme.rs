//! The part of `cluster.yaml` that says how certificates are ordered by ACME (RFC 8555).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::dns_provider::ChallengeZone;
use super::names::Label;
use crate::yaml::At;

/// How the worker orders certificates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acme {
    /// The certificate authorities (CAs). The worker orders from the first, and uses the next only
    /// while the earlier ones keep failing.
    pub authorities: Vec<At<Authority>>,
    /// Mail addresses that the CAs may write to.
    #[serde(default)]
    pub contact: Vec<At<String>>,
    /// Which sites share a certificate.
    #[serde(default)]
    pub group: Group,
    /// The type of the private keys.
    #[serde(default)]
    pub key: KeyType,
    /// The CA's certificate profile, such as `shortlived`. Some profiles allow fewer names.
    /// Default: the CA's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Label>,
    /// A certificate with fewer days left raises an alert (WL328). Default: halfway through its
    /// renewal period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alert_days: Option<u32>,
    /// How names are validated. Wildcards always use DNS.
    #[serde(default)]
    pub challenge: Challenge,
    /// Enables DNS challenges. `{}` uses the cluster's own name servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dns: Option<ChallengeZone>,
}

/// How a CA validates a name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Challenge {
    /// HTTP-01, through the edge nodes.
    #[default]
    Http,
    /// DNS-01.
    Dns,
}

/// A certificate authority. By listing it, you agree to its terms of service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Authority {
    /// A name of your choice.
    pub name: Label,
    /// The HTTPS URL of its ACME directory.
    pub directory: At<String>,
    /// The URL of a staging directory, where each certificate's first order is tried first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staging: Option<At<String>>,
    /// A PEM file in this repository with the roots for the directory's own TLS certificate.
    /// Default: the worker's trusted roots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<At<String>>,
    /// External account binding, for CAs that require it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eab: Option<Eab>,
}

/// The credentials of an account that you already have with the CA.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Eab {
    /// The key ID that the CA issued.
    pub key_id: String,
    /// The name of the secret with the HMAC key, in base64url.
    pub secret: String,
}

/// Which sites share a certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Group {
    /// Each site has its own, named after the site.
    #[default]
    Site,
    /// Sites whose first host is in the same zone share one, named after the zone with `-` for each
    /// dot.
    Zone,
    /// Like `zone`, but with wildcard names, so a new site needs no new certificate.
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

/// Overrides of the cluster's `acme` settings for one certificate.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Ordered {
    /// The type of the private key. Default: the cluster's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyType>,
    /// The CA's certificate profile. Default: the cluster's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<Label>,
    /// How the names are validated. Default: the cluster's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge: Option<Challenge>,
    /// The names of the CAs to try, in order. Default: the cluster's.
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
