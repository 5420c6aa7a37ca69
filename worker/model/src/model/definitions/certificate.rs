//! `certificates/<name>.yaml`: the names of a certificate, and where it comes from.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::acme::Ordered;
use crate::model::names::CertName;
use crate::yaml::At;

/// A certificate. Its private key is never in Git unencrypted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The host names that it covers. `*.` covers exactly one label.
    pub names: Vec<At<CertName>>,
    /// With `{}` or any overrides, the worker orders the certificate. Otherwise you provide it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acme: Option<Ordered>,
    /// The secret with the certificate, chain and private key as PEM. Default: `<name>.pem` in the
    /// worker's `certificates` folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<At<String>>,
}
