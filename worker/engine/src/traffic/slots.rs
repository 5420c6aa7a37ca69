//! How the history of a site's traffic is divided in time, and for how long each part is kept.

use std::collections::BTreeMap;

use windlass_model::model::names::Label;

use super::counter::{CountQuery, EdgeCount};
use super::sums::SiteTraffic;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
/// More periods in one query would leave each too few rows.
const MOST_PERIODS: i64 = 6;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrafficSlot {
    pub start: i64,
    pub end: i64,
    pub traffic: SiteTraffic,
}

impl TrafficSlot {
    /// Of one stored slot, beside "other".
    pub const MOST_ROUTES: usize = 40;

    /// The slots of each site in an edge's answer to a query with absolute times.
    pub fn of_count(query: &CountQuery, count: &EdgeCount) -> Vec<(Label, Self)> {
        let mut slots: BTreeMap<_, Self> = BTreeMap::new();
        for row in &count.rows {
            if let Some(&[start, end]) = query.times.get(row.period..row.period.saturating_add(2)) {
                let slot = slots.entry((&row.site, start)).or_default();
                (slot.start, slot.end) = (start, end.min(count.end));
                slot.traffic.add_route(&row.route, &row.sums);
            }
        }
        let slots = slots.into_iter();
        slots
            .map(|((site, _), slot)| (site.clone(), slot))
            .collect()
    }
}

/// Every request is stored at each resolution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resolution {
    /// The periods as they were counted, each within one minute.
    Minute,
    TenMinutes,
    Hour,
}

impl Resolution {
    pub const ALL: [Self; 3] = [Self::Minute, Self::TenMinutes, Self::Hour];

    pub fn seconds(self) -> i64 {
        match self {
            Self::Minute => 60,
            Self::TenMinutes => 600,
            Self::Hour => HOUR,
        }
    }

    /// How far back it can be read.
    pub fn reach(self) -> i64 {
        match self {
            Self::Minute => 2 * HOUR,
            Self::TenMinutes => 2 * DAY,
            Self::Hour => 30 * DAY,
        }
    }

    /// An hour longer than its reach, so that it is complete where a coarser slot ends.
    pub fn retention(self) -> i64 {
        self.reach() + HOUR
    }

    /// The finest one that reaches so far back.
    pub fn reaching(age: i64) -> Self {
        let mut all = Self::ALL.into_iter();
        all.find(|it| age <= it.reach()).unwrap_or(Self::Hour)
    }

    pub fn floor(self, time: i64) -> i64 {
        time - time.rem_euclid(self.seconds())
    }

    /// The start and end of the stored slot that a counted one belongs to.
    pub fn span_of(self, slot: &TrafficSlot) -> (i64, i64) {
        match self {
            Self::Minute => (slot.start, slot.end),
            _ => (
                self.floor(slot.start),
                self.floor(slot.start) + self.seconds(),
            ),
        }
    }
}

/// The query that continues an edge's count at `from`, or `None` once it has reached `until`. A
/// period also ends at each of the `marks`, so that what came before is not mixed with what followed.
pub fn next_page(from: i64, until: i64, now: i64, marks: &[i64]) -> Option<CountQuery> {
    let mut all = Resolution::ALL.into_iter();
    let resolution = all.find(|it| now - from <= it.retention());
    let resolution = resolution.unwrap_or(Resolution::Hour);
    let (first, step) = (resolution.floor(from), resolution.seconds());
    let end = until.min(first + HOUR.min(MOST_PERIODS * step));
    let steps = (1..=MOST_PERIODS).map(|index| first + index * step);
    let inner = steps.chain(marks.iter().copied());
    let mut times = Vec::from_iter(inner.filter(|time| from < *time && *time < end));
    times.extend([from, end]);
    times.sort_unstable();
    times.dedup();
    (from < until).then(|| CountQuery {
        times,
        ..CountQuery::default()
    })
}
