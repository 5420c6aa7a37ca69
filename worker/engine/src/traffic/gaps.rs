//! The periods in which an edge's counts are too low, because its log lacks requests.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::loss::CountLoss;
use super::slots::Resolution;

/// Seconds between two losses that belong to one gap. A busy edge loses lines in bursts.
const LONGEST_PAUSE: i64 = 2 * 60;
const MOST_GAPS: usize = 500;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountGap {
    pub edge: NodeName,
    pub loss: CountLoss,
    pub period: Range<i64>,
}

/// The gap that was extended last comes last.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CountGaps(Vec<CountGap>);

impl CountGaps {
    /// An edge's periods must come in order.
    pub fn add(&mut self, edge: &NodeName, losses: &BTreeSet<CountLoss>, period: &Range<i64>) {
        for &loss in losses {
            let continued = self.0.iter().position(|gap| {
                gap.edge == *edge
                    && gap.loss == loss
                    && period.start - gap.period.end <= LONGEST_PAUSE
            });
            let start = continued.map_or(period.start, |index| self.0.remove(index).period.start);
            self.0.push(CountGap {
                edge: edge.clone(),
                loss,
                period: start..period.end,
            });
        }
    }

    /// Forgets the gaps whose counts are no longer kept.
    pub fn prune(&mut self, now: i64) {
        let oldest = now - Resolution::Hour.retention();
        self.0.retain(|gap| gap.period.end > oldest);
        self.0.drain(..self.0.len().saturating_sub(MOST_GAPS));
    }

    /// The parts of the gaps that lie in this period.
    pub fn within(&self, period: Range<i64>) -> impl Iterator<Item = CountGap> {
        let parts = self.0.iter().map(move |gap| CountGap {
            period: gap.period.start.max(period.start)..gap.period.end.min(period.end),
            ..gap.clone()
        });
        parts.filter(|part| !part.period.is_empty())
    }

    /// The gaps that have lasted for so many seconds, and still grow.
    pub fn lasting(&self, seconds: i64, now: i64) -> impl Iterator<Item = &CountGap> {
        self.0.iter().filter(move |gap| {
            let Range { start, end } = gap.period;
            gap.loss != CountLoss::Expired && end - start >= seconds && now - end <= LONGEST_PAUSE
        })
    }
}
