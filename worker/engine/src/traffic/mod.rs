//! Judges releases by the answers that visitors get. The edges count them (`counter`). During a
//! roll, `trial` compares a new container with the old one beside it, and `soak` compares any other
//! change with the past. Afterwards, `watch` looks for a rise.
//!
//! Times are in seconds since 1970, as the edges count them.

mod counter;
mod gaps;
mod gate;
mod loss;
mod outage;
mod rise;
mod route;
#[cfg(test)]
mod simulation;
mod site_release;
mod slots;
mod soak;
mod sums;
mod tally;
#[cfg(test)]
mod tests;
mod trial;
mod trial_order;
mod verdict;
mod watch;

pub use counter::{CountQuery, EdgeCount};
pub use gaps::{CountGap, CountGaps};
pub use gate::is_return;
pub use loss::CountLoss;
pub use outage::{ClusterOutage, OutageCause};
pub use route::{RequestRoute, RouteScope};
pub use site_release::{ReleaseResult, ReleaseTenure, SiteRelease, latest_versions};
pub use slots::{Resolution, TrafficSlot, next_page};
pub use soak::{SoakReading, SoakStep, Suspicion, TrafficSoak, TurnNodes};
pub use sums::{DURATION_BOUNDS, RequestSums, SiteTraffic};
pub use tally::Tally;
pub use trial::{Steering, TrialReport, TrialStep, Trials};
pub use trial_order::{followed_programs, order_trials};
pub use verdict::{Control, FailingRoute};
pub use watch::{BlamedRelease, SiteWatch, TrafficIncident, WatchInput};
