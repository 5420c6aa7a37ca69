//! `certificates/<name>.yaml`: the names of a certificate, and where it comes from.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::acme::Ordered;
use crate::model::names::CertName;
use crate::yaml::At;

/// A certificate by its names; chain and key never stand in Git in the clear.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// Host names that it covers; `*.` covers exactly one label.
    pub names: Vec<At<CertName>>,
    /// The worker orders it; absent: chain and key are given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acme: Option<Ordered>,
    /// The secret that holds chain and key, in PEM; absent: a file in the worker's directory of certificates does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<At<String>>,
}
