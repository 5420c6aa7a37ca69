//! The verdict of a drill, and its report.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::ids::NodeName;

use super::plan::SinglePoint;
use super::subject::DrillSubject;
use super::timeline::{DrillMeasurement, DrillTimeline, seconds};
use crate::health::state::HealthState;
use crate::report::escape::clean;
use crate::report::message::Text;
use crate::report::terminal::Layout;

/// In the headline; the table has all.
const MOST_NAMED: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrillOutcome {
    /// The node was not isolated.
    Refused,
    /// Everything that was probed served without the node, at least after a failover.
    Survived,
    /// Something was still down at the end of the isolation.
    Outage,
    /// Something could not be probed.
    Inconclusive,
    /// The isolation or the command ended early.
    Interrupted,
    /// The cluster was not healthy again within `policy.progress_deadline`.
    NotRecovered,
}

/// The result of `windlass drill NODE`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct DrillReport {
    node: NodeName,
    pub outcome: DrillOutcome,
    /// Why it was refused or interrupted, or what has not recovered.
    pub problems: Vec<String>,
    single_points: Vec<SinglePoint>,
    isolated_seconds: u64,
    /// From the end of the isolation until a health check passed.
    recovery_seconds: Option<u64>,
    measurements: Vec<DrillMeasurement>,
}

impl DrillReport {
    /// Refused, until it is concluded.
    pub fn new(node: NodeName, single_points: Vec<SinglePoint>) -> Self {
        Self {
            node,
            outcome: DrillOutcome::Refused,
            problems: Vec::new(),
            single_points,
            isolated_seconds: 0,
            recovery_seconds: None,
            measurements: Vec::new(),
        }
    }

    /// `failure`: `None` after a complete isolation and a recovery at `end`.
    pub fn conclude(
        &mut self,
        timeline: &DrillTimeline,
        isolation: Duration,
        end: Duration,
        failure: Option<DrillOutcome>,
    ) {
        self.measurements = timeline.measure(isolation, end);
        self.isolated_seconds = seconds(isolation);
        self.recovery_seconds = failure
            .is_none()
            .then(|| seconds(end.saturating_sub(isolation)));
        self.outcome = match failure {
            Some(outcome) => outcome,
            None if !self.left(HealthState::Down).is_empty() => DrillOutcome::Outage,
            None if !self.unprobed().is_empty() => DrillOutcome::Inconclusive,
            None => DrillOutcome::Survived,
        };
    }

    /// What the isolation left in this state. Clients do not notice a node that lacks only SSH.
    fn left(&self, state: HealthState) -> Vec<String> {
        self.measurements
            .iter()
            .filter(|it| it.without_node == state && !matches!(it.subject, DrillSubject::Node(_)))
            .map(|it| it.subject.to_string())
            .collect()
    }

    /// Includes single points that have no probe, such as forwards.
    fn unprobed(&self) -> Vec<String> {
        let mut names = self.left(HealthState::Unknown);
        for point in &self.single_points {
            if !self
                .measurements
                .iter()
                .any(|it| it.subject == point.subject)
            {
                names.push(point.subject.to_string());
            }
        }
        names
    }

    /// What was down at any time, the longest first: "site shop for 83 s".
    fn downtime(&self) -> Text {
        let mut down = Vec::from_iter(
            self.measurements
                .iter()
                .filter(|it| it.down_seconds > 0 && !matches!(it.subject, DrillSubject::Node(_))),
        );
        down.sort_by_key(|it| Reverse(it.down_seconds));
        Text::list(
            down.iter()
                .map(|it| format!("{} for {} s", it.subject, it.down_seconds)),
            MOST_NAMED,
        )
    }

    fn headline(&self) -> String {
        let (node, time) = (&self.node, self.isolated_seconds);
        let downtime = self.downtime().plain();
        match self.outcome {
            DrillOutcome::Survived if !downtime.is_empty() => {
                format!("The cluster survived {time} s without {node}, with downtime: {downtime}.")
            }
            DrillOutcome::Inconclusive if !downtime.is_empty() => format!(
                "Down without {node}: {downtime}. These were not probed and may have failed: {}.",
                self.unprobed().join(", ")
            ),
            DrillOutcome::Refused => format!("{node} was not isolated."),
            DrillOutcome::Survived => format!("The cluster survived {time} s without {node}."),
            DrillOutcome::Outage => {
                format!(
                    "Still down after {time} s without {node}: {}.",
                    self.left(HealthState::Down).join(", ")
                )
            }
            DrillOutcome::Inconclusive => {
                format!(
                    "No outage was measured without {node}, but these were not probed and may have failed: {}.",
                    self.unprobed().join(", ")
                )
            }
            DrillOutcome::Interrupted => format!("The drill of {node} was interrupted."),
            DrillOutcome::NotRecovered => {
                format!(
                    "The cluster has not recovered from the drill of {node}: run `windlass status`."
                )
            }
        }
    }

    pub fn text(&self, layout: &Layout) -> String {
        let mut text = clean(&self.headline()) + "\n";
        for problem in &self.problems {
            let _ = writeln!(text, "- {}", clean(problem));
        }
        if let Some(time) = self.recovery_seconds {
            let _ = writeln!(
                text,
                "Everything was healthy {time} s after the isolation ended."
            );
        }
        let cell = |time: u64| match time {
            0 => "-".to_owned(),
            _ => format!("{time} s"),
        };
        let rows = Vec::from_iter(self.measurements.iter().map(|it| {
            [
                it.subject.to_string(),
                it.without_node.word().to_owned(),
                cell(it.down_seconds),
                cell(it.degraded_seconds),
                cell(it.unknown_seconds),
                cell(it.resolution_seconds),
            ]
        }));
        if !rows.is_empty() {
            let without = format!("WITHOUT {}", self.node);
            let head = [
                "SUBJECT",
                without.as_str(),
                "DOWN",
                "DEGRADED",
                "UNKNOWN",
                "RESOLUTION",
            ];
            let _ = write!(text, "\n{}", layout.table(head, &rows));
        }
        text
    }
}
