//! Words for what visitors get: a soak that their requests fail, an alert, and a period's summary.

mod incident;
mod route;
mod soak;
mod summary;

pub use incident::{TrafficAlert, Undo, uncounted};
pub(crate) use soak::unjudged;
pub use soak::{awaited, soak_failure};
pub use summary::{GapSummary, RouteSummary, SiteSummary, TrafficFigures, TrafficSummary};

use windlass_engine::traffic::Tally;

/// "1,234".
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// "3 of 240".
fn failed_of(tally: Tally) -> String {
    format!("{} of {}", grouped(tally.failed), grouped(tally.total()))
}
