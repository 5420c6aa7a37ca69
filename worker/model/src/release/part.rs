//! The parts of a component that a release's steps belong to.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// When a step is due.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Part {
    Check,
    Apply,
    Drain,
    Undrain,
    Remove,
    Gate,
    Members,
    Watch,
}
