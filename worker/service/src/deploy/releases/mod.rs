//! Reads and writes the nodes' record of the applications' releases. `engine/releases` decides.

mod changed;
mod notes;
mod reading;
mod secret_values;
mod seen;
mod summaries;
mod tracker;
mod upcoming;

pub(crate) use changed::changed_applications;
pub(super) use reading::ReleaseReading;
pub(super) use secret_values::DecryptedHistory;
pub(crate) use seen::SeenReleases;
pub(crate) use summaries::summarize;
pub(crate) use tracker::{ReleaseTracker, cause_of, report_of};
pub(crate) use upcoming::UpcomingRoll;
