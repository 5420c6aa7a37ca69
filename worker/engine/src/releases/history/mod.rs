//! An application's releases, derived from the reports of rolls and from what the nodes run.

mod app_files;
mod derive;
mod entries;
#[cfg(test)]
mod tests;

pub use app_files::{AppFiles, AppVersion};
pub use derive::{AppRoll, RollEnding};
pub use entries::{AppHistory, PastRelease, ReleaseFate, ReleaseRoll, ServedPeriod};
