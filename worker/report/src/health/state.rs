//! The four states of anything that is monitored.

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::gate::ProbeResult;

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum HealthState {
    Down,
    Degraded,
    Unknown,
    Up,
}

pub(super) fn state_of(result: Option<&ProbeResult>) -> HealthState {
    match result {
        Some(result) if result.ok => HealthState::Up,
        Some(_) => HealthState::Down,
        None => HealthState::Unknown,
    }
}

impl HealthState {
    pub(crate) fn is_failing(self) -> bool {
        self < Self::Unknown
    }

    pub fn word(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Degraded => "degraded",
            Self::Unknown => "unknown",
            Self::Up => "up",
        }
    }
}
