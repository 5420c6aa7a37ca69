//! What people and programs can read from the worker over HTTP.

pub(crate) mod api;
pub(crate) mod certificates;
pub(crate) mod metrics;
pub mod previews;
pub(crate) mod reader;
pub(crate) mod release_builds;
pub mod summary;
pub(crate) mod ui;
