//! The worker's own database: queue, history, quarantine and the roll's journal in one SQLite file.
//! Rows of other workers are imported into the same tables (`replication_import`). It is a cache
//! and a record: the truth is on the nodes and in Git, so a damaged file is moved aside and
//! replaced with a new one.

pub mod accepted;
pub mod clusters;
pub mod counters;
mod error;
pub(crate) mod handle;
pub mod holds;
pub mod latest_roll;
pub mod notifications;
mod open;
mod previews;
pub mod pull_requests;
pub mod replication_export;
mod replication_import;
pub mod reports;
#[cfg(test)]
mod told_tests;
pub mod traffic;

pub use error::StoreError;
pub use handle::Store;
