//! The reasons that an edge's counter gives for requests that its log lacks.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why requests are missing from an edge's log.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum CountLoss {
    OwnLog,
    RateLimit,
    Overload,
    NotLogged,
    Expired,
}

impl CountLoss {
    /// Reads the counter's word.
    pub(super) fn parse(word: &str) -> Option<Self> {
        match word {
            "own-log" => Some(Self::OwnLog),
            "rate-limit" => Some(Self::RateLimit),
            "overload" => Some(Self::Overload),
            "not-logged" => Some(Self::NotLogged),
            "expired" => Some(Self::Expired),
            _ => None,
        }
    }
}

impl fmt::Display for CountLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OwnLog => "a site's frontend line turns HAProxy's log off, or changes its format",
            Self::RateLimit => "HAProxy's log exceeded journald's rate limit",
            Self::Overload => "journald was too slow for HAProxy's log",
            Self::NotLogged => "HAProxy's log did not reach the journal",
            Self::Expired => "the journal no longer has these lines",
        })
    }
}
