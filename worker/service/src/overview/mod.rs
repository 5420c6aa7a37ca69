//! What the worker knows of a cluster, for people: the web UI, the summary, notifications and
//! metrics read it here, so that they agree. Nothing is decided by it.

pub(crate) mod alert_class;
pub mod dead_events;
pub(crate) mod deployment;
mod gather;
pub(crate) mod headline;
pub(crate) mod known;
pub mod latest;
mod of_nodes;
pub(crate) mod of_reports;
pub(crate) mod of_services;
mod of_traffic;
pub(crate) mod paths;
pub mod pushed_keys;
pub mod short_status;

pub(crate) use gather::ClusterOverview;

#[cfg(test)]
mod tests;
