//! What people and programs can read from the worker over HTTP.

pub(crate) mod api;
pub(crate) mod application_releases;
pub(crate) mod certificates;
pub(crate) mod metrics;
pub mod previews;
pub(crate) mod reader;
pub mod summary;
pub(crate) mod ui;
