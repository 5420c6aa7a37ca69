//! Words for what visitors get: a soak that their requests fail, an alert, and a period's summary.

mod incident;
mod soak;
mod summary;

pub use incident::{TrafficAlert, Undo, uncounted};
pub use soak::{awaited, soak_failure};
pub use summary::{RouteSummary, SiteSummary, TrafficFigures, TrafficSummary};

use windlass_engine::traffic::{RequestRoute, RouteScope, Tally};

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

/// The route that stands for the scope, and the words that follow it.
fn named<'a>(scope: &'a RouteScope, worst: &'a RequestRoute) -> Option<(&'a str, &'static str)> {
    match scope.route() {
        Some(route) => Some((route.as_str(), "")),
        None => (!worst.is_other()).then(|| (worst.as_str(), " and other routes")),
    }
}
