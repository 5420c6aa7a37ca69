//! Health between rolls: from what the probes found to one alert for each root cause. `windlass
//! status` and the worker both use it, so they agree. What was not probed is unknown, never healthy.

mod advice;
#[cfg(test)]
mod advice_tests;
mod availability;
pub mod backup_layout;
mod causes;
#[cfg(test)]
mod database_tests;
mod databases;
mod diagnosis;
pub mod drill;
mod facts;
mod grid;
mod impact;
#[cfg(test)]
mod impact_tests;
mod item;
mod sentences;
mod serving;
mod sites;
mod state;
mod summary;
mod tables;
mod topology;
mod tracker;
mod vitals;
mod watch;
mod zones;

pub use availability::{Availability, AvailabilitySlot};
pub use diagnosis::HealthReport;
pub use facts::{HealthFacts, site_health};
pub use grid::{GridCell, HealthGrid};
pub use sentences::reachable_again;
pub use serving::{DeployScope, NotServing, site_addresses};
pub use sites::{HostAnswer, HostAnswers, SiteStatus, VisitorResults, split_url};
pub use state::HealthState;
pub use summary::value_summaries;
pub use tables::StatusTables;
pub use topology::{HealthTopology, PublishedHosts, published_hosts};
pub use tracker::{AlertTracker, TrackedAlert};
pub use vitals::NodeVitals;
pub use watch::{WatchReading, rounded_duration};
pub use zones::{NameServer, ZoneStatus};
