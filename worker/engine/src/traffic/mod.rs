//! Judges releases by the answers that visitors get. The edges count them (`counter`). During a
//! roll, `soak` compares the new release with the former one. Afterwards, `watch` looks for a rise.
//!
//! Times are in seconds since 1970, as the edges count them.

mod counter;
mod gaps;
mod gate;
mod loss;
mod rise;
mod route;
#[cfg(test)]
mod simulation;
mod slots;
mod soak;
mod sums;
mod tally;
#[cfg(test)]
mod tests;
mod verdict;
mod watch;

pub use counter::{CountQuery, EdgeCount};
pub use gaps::{CountGap, CountGaps};
pub use gate::{is_return, lineage};
pub use loss::CountLoss;
pub use route::{RequestRoute, RouteScope};
pub use slots::{Resolution, TrafficSlot, next_page};
pub use soak::{SoakReading, SoakStep, Suspicion, TrafficSoak, TurnNodes};
pub use sums::{DURATION_BOUNDS, RequestSums, SiteTraffic};
pub use tally::Tally;
pub use verdict::FailingRoute;
pub use watch::{
    BlamedRelease, ReleaseResult, SiteRelease, SiteWatch, TrafficIncident, WatchInput,
};
