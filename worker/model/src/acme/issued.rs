//! A certificate as an authority issued it.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::Digest;

/// From when until when a certificate is in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Lifetime {
    #[schemars(with = "String")]
    pub from: Timestamp,
    #[schemars(with = "String")]
    pub until: Timestamp,
}

impl Lifetime {
    pub fn length(self) -> SignedDuration {
        self.until
            .duration_since(self.from)
            .max(SignedDuration::ZERO)
    }
}

/// The certificate that we have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Issued {
    /// In hexadecimal digits.
    pub serial: String,
    #[serde(flatten)]
    pub lifetime: Lifetime,
    /// What was ordered (`Wanted::terms`).
    pub terms: Digest,
    /// The directory of the authority that it comes from.
    pub directory: String,
}
