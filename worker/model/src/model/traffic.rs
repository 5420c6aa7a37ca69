//! `traffic` of a site: what follows when its visitors' requests fail.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

use super::names::PathPrefix;
use super::scalars::{Percent, Seconds};

/// Leaves a turn time to judge what follows, within the default `healthy_deadline`.
const LONGEST_WARM_UP: Seconds = Seconds::new(60);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Traffic", deny_unknown_fields, default)]
pub struct TrafficPolicy {
    /// Whether failed requests fail a roll that changes the site or its stack.
    pub gate: bool,
    /// Whether a rise in failed requests raises an alert.
    pub alert: bool,
    /// Whether the worker rolls a release back if such an alert began with it. Needs `alert`.
    pub roll_back: bool,
    /// The share of a route's requests that may fail without a rollback. By default `20%` in a trial
    /// beside the old container, and otherwise `50%`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tolerance: Option<Percent>,
    /// For how long a new release's failures are excused in each turn, up to `1m`.
    #[serde(deserialize_with = "warm_up")]
    pub warm_up: Seconds,
    /// Failures at and below these paths fail no roll and raise no alert.
    pub ignore: Vec<PathPrefix>,
}

impl TrafficPolicy {
    /// Where a release is compared with the past.
    pub fn tolerance(&self) -> Percent {
        self.tolerance.unwrap_or(Percent::new(50))
    }

    /// The old container shows what fails anyway, so a smaller share proves a fault.
    pub fn trial_tolerance(&self) -> Percent {
        self.tolerance.unwrap_or(Percent::new(20))
    }
}

impl Default for TrafficPolicy {
    fn default() -> Self {
        Self {
            gate: true,
            alert: true,
            roll_back: false,
            tolerance: None,
            warm_up: Seconds::new(10),
            ignore: Vec::new(),
        }
    }
}

fn warm_up<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Seconds, D::Error> {
    match Seconds::deserialize(deserializer)? {
        time if time > LONGEST_WARM_UP => Err(de::Error::custom(format!(
            "{time} is longer than {LONGEST_WARM_UP}: let the health check fail until the application is ready"
        ))),
        time => Ok(time),
    }
}
