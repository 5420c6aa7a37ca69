//! For how long each subject was in which state. Times count from the start of the isolation, and a
//! state lasts from the round of probes that found it until the next round.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::collect::CollectMap as _;

use super::subject::{DrillSample, DrillSubject};
use crate::health::state::HealthState;

type Rounds = Vec<(Range<Duration>, HealthState)>;

#[derive(Debug)]
pub struct DrillTimeline(BTreeMap<DrillSubject, Rounds>);

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct DrillMeasurement {
    pub(super) subject: DrillSubject,
    /// In the last round of probes that ended during the isolation.
    pub(super) without_node: HealthState,
    pub(super) down_seconds: u64,
    pub(super) degraded_seconds: u64,
    pub(super) unknown_seconds: u64,
    /// The longest time between two probes. A shorter failure can go unnoticed.
    pub(super) resolution_seconds: u64,
}

impl DrillTimeline {
    /// Follows only what was up before, so not a site that is not rolled out.
    pub fn new(before: impl IntoIterator<Item = DrillSample>) -> Self {
        let subjects = before
            .into_iter()
            .flat_map(|sample| sample.0)
            .filter(|(_, state)| *state == HealthState::Up);
        Self(
            subjects
                .map(|(subject, _)| (subject, Vec::new()))
                .collect_map(),
        )
    }

    pub fn record(&mut self, round: Range<Duration>, sample: DrillSample) {
        for (subject, state) in sample.0 {
            if let Some(rounds) = self.0.get_mut(&subject) {
                rounds.push((round.clone(), state));
            }
        }
    }

    pub fn all_are_up(&self) -> bool {
        self.0
            .values()
            .all(|rounds| matches!(rounds.last(), Some((_, HealthState::Up))))
    }

    pub(super) fn measure(&self, isolation: Duration, end: Duration) -> Vec<DrillMeasurement> {
        let mut measurements = Vec::new();
        for (subject, rounds) in &self.0 {
            let ends = rounds
                .iter()
                .skip(1)
                .map(|(round, _)| round.start)
                .chain([end]);
            let spans: Vec<(HealthState, Duration)> = rounds
                .iter()
                .zip(ends)
                .map(|((round, state), end)| (*state, end.saturating_sub(round.start)))
                .collect();
            let total = |state: HealthState| {
                seconds(spans.iter().filter(|it| it.0 == state).map(|it| it.1).sum())
            };
            let last = rounds.iter().rfind(|(round, _)| round.end <= isolation);
            measurements.push(DrillMeasurement {
                subject: subject.clone(),
                without_node: last.map_or(HealthState::Unknown, |it| it.1),
                down_seconds: total(HealthState::Down),
                degraded_seconds: total(HealthState::Degraded),
                unknown_seconds: total(HealthState::Unknown),
                resolution_seconds: seconds(spans.iter().map(|it| it.1).max().unwrap_or(end)),
            });
        }
        measurements
    }
}

/// Rounded up, so that no failure is reported as none.
pub(super) fn seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}
