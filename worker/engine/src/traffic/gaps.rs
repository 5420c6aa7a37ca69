//! The periods in which an edge's counts are too low, because its log lacks requests.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::slots::Resolution;

/// Seconds between two losses that belong to one gap. A busy edge loses lines in bursts.
const LONGEST_PAUSE: i64 = 2 * 60;
const MOST_GAPS: usize = 500;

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
            Self::Expired => "the journal does not go back that far",
        })
    }
}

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
