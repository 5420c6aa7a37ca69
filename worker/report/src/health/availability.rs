//! For how long each site was up, degraded and down in the last day. Time without a check counts as
//! none of these.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::state::HealthState;

const SLOT_SECONDS: i64 = 30 * 60;
const SLOTS: i64 = 48;
/// A check stands for the time since the one before, up to this.
const LONGEST_GAP: i64 = 90;

/// Seconds in each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AvailabilitySlot {
    pub up: u32,
    pub degraded: u32,
    pub down: u32,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Availability {
    #[serde(skip)]
    checked: Option<i64>,
    /// By site, then by the slot's number since 1970.
    sites: BTreeMap<String, BTreeMap<i64, AvailabilitySlot>>,
}

impl AvailabilitySlot {
    pub fn worst(self) -> HealthState {
        match self {
            Self { down: 1.., .. } => HealthState::Down,
            Self { degraded: 1.., .. } => HealthState::Degraded,
            Self { up: 1.., .. } => HealthState::Up,
            _ => HealthState::Unknown,
        }
    }
}

impl Availability {
    pub fn record<'a>(
        &mut self,
        sites: impl IntoIterator<Item = (&'a str, HealthState)>,
        now: Timestamp,
    ) {
        let now = now.as_second();
        let gap = now - self.checked.replace(now).unwrap_or(now);
        let seconds = u32::try_from(gap.clamp(1, LONGEST_GAP)).unwrap_or(1);
        let current = now / SLOT_SECONDS;
        for (name, state) in sites {
            let slot = self
                .sites
                .entry(name.to_owned())
                .or_default()
                .entry(current)
                .or_default();
            let counter = match state {
                HealthState::Up => &mut slot.up,
                HealthState::Degraded => &mut slot.degraded,
                HealthState::Down => &mut slot.down,
                HealthState::Unknown => continue,
            };
            *counter = counter.saturating_add(seconds);
        }
        self.sites.retain(|_, slots| {
            slots.retain(|number, _| (current - SLOTS + 1..=current).contains(number));
            !slots.is_empty()
        });
    }

    /// Each slot with its start, the oldest first.
    pub fn strip(&self, site: &str, now: Timestamp) -> Vec<(Timestamp, AvailabilitySlot)> {
        let current = now.as_second() / SLOT_SECONDS;
        let slots = (current - SLOTS + 1..=current).map(|number| {
            let slot = self.sites.get(site).and_then(|slots| slots.get(&number));
            let start = Timestamp::from_second(number * SLOT_SECONDS).unwrap_or(now);
            (start, slot.copied().unwrap_or_default())
        });
        slots.collect()
    }

    pub fn has_been_up(&self, site: &str) -> bool {
        let slots = self.sites.get(site);
        slots.is_some_and(|slots| slots.values().any(|slot| slot.up > 0))
    }

    /// The percentage of the checked time in which it was up, rounded down.
    pub fn percent_up(&self, site: &str) -> Option<f64> {
        let slots = self.sites.get(site)?;
        let up: f64 = slots.values().map(|slot| f64::from(slot.up)).sum();
        let other: f64 = slots
            .values()
            .map(|it| f64::from(it.degraded) + f64::from(it.down))
            .sum();
        (up + other > 0.0).then(|| (1000.0 * up / (up + other)).floor() / 10.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_without_a_check_is_unknown_and_a_day_is_kept() {
        use HealthState::{Down, Unknown, Up};
        let at = |seconds: i64| Timestamp::from_second(1_800_000_000 + seconds).unwrap();
        let mut history = Availability::default();
        for (second, state) in [(0, Up), (59, Up), (109, Down), (3600, Up)] {
            history.record([("www", state)], at(second));
        }
        let strip = history.strip("www", at(3600));
        let last = Vec::from_iter(strip[44..].iter().map(|(_, slot)| slot.worst()));
        assert_eq!(last, [Unknown, Down, Unknown, Up]);
        assert_eq!(history.percent_up("www"), Some(75.0));
        history.record([], at(100_000));
        assert_eq!(history.percent_up("www"), None);
    }
}
