//! Reads and stores what the edges have answered to visitors. `windlass_engine::traffic` draws the
//! conclusions, and `roll/traffic_soak` does the reading during a roll.

mod edges;
mod period;
mod releases;
mod versions;
mod view;

pub(crate) use edges::{CountingEdge, count};
pub(crate) use period::stored_traffic;
pub use period::{NoRequestCounter, TrafficPeriod, sites_named, summary};
pub(crate) use releases::{SEARCHED_REPORTS, site_history, site_versions};
pub use versions::SiteVersions;
pub use view::stored_alerts;
pub(crate) use view::{StoredWatch, TrafficView};
