//! What people and programs can read from the worker over HTTP.

pub mod api;
pub(crate) mod application_releases;
pub mod certificates;
pub mod metrics;
pub mod previews;
pub mod reader;
pub mod summary;
pub mod ui;
