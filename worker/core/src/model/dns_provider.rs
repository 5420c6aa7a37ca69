//! `acme.dns` for zones that stay at a provider: the worker writes the challenge records there.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::names::{DomainName, Label};
use crate::yaml::At;

const CLOUDFLARE_SECRET: &str = "cloudflare_token";

/// Where records for authorities stand.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Dynamic", deny_unknown_fields, default)]
#[schemars(inline)]
pub(crate) struct WrittenChallengeZone {
    /// A zone that the worker writes to and nothing else; absent: `acme` below the cluster's domain. Where no file of
    /// `zones/` describes it, it is served like the zone that it lies in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) zone: Option<At<DomainName>>,
    /// The network in which the worker asks the zones' servers; absent: where sites are published.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) network: Option<At<Label>>,
    /// The DNS provider whose API takes the records, instead of the cluster's own name servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) provider: Option<At<BuiltInProvider>>,
    /// For other providers: the program `windlass-dns-<hook>` on the worker's machine writes the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) hook: Option<At<Label>>,
    /// Name of the secret with the provider's API token. Default for Cloudflare: `cloudflare_token`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) secret: Option<At<String>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum BuiltInProvider {
    Cloudflare,
}

/// What writes the challenge records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChallengeProvider {
    Cloudflare {
        secret: String,
    },
    /// A name and not a command, so that a push cannot run arbitrary code on the worker's machine.
    Hook {
        name: Label,
        secret: Option<String>,
    },
}

impl ChallengeProvider {
    pub fn secret(&self) -> Option<&str> {
        match self {
            Self::Cloudflare { secret } => Some(secret),
            Self::Hook { secret, .. } => secret.as_deref(),
        }
    }
}

impl WrittenChallengeZone {
    pub(super) fn provider(&self) -> Option<ChallengeProvider> {
        let secret = self.secret.as_deref().cloned();
        match self.provider.as_deref() {
            Some(BuiltInProvider::Cloudflare) => Some(ChallengeProvider::Cloudflare {
                secret: secret.unwrap_or_else(|| CLOUDFLARE_SECRET.to_owned()),
            }),
            None => Some(ChallengeProvider::Hook {
                name: self.hook.as_deref()?.clone(),
                secret,
            }),
        }
    }
}
