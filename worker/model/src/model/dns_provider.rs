//! `acme.dns`: the worker writes challenge records to the cluster's name servers, or to a provider.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::names::{DomainName, Label};
use crate::yaml::At;

const CLOUDFLARE_SECRET: &str = "cloudflare_token";

/// Where the worker writes the records for DNS challenges.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Dynamic", deny_unknown_fields, default)]
pub struct ChallengeZone {
    /// The challenge zone, which only the worker writes to. Unless it has a file in `zones/`, it is
    /// served like its parent zone. Default: `acme` below `domain`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<At<DomainName>>,
    /// The network in which the worker queries the name servers. Default: the edge network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// The DNS provider whose API receives the records, instead of the cluster's own name servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) provider: Option<At<BuiltInProvider>>,
    /// For other providers: the program `windlass-dns-<hook>` on the worker's machine writes the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) hook: Option<At<Label>>,
    /// The name of the secret with the provider's API token. Default: `cloudflare_token` for
    /// Cloudflare.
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

impl ChallengeZone {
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
