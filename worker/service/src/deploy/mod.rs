//! One event of a cluster, from a commit to a report: plan and roll.

pub(crate) mod abandoned_roll;
pub mod acceptance;
pub(crate) mod active_roll;
pub(crate) mod branch_monitor;
pub(crate) mod distributed_roll;
pub(crate) mod drift;
pub(crate) mod fleet;
pub(crate) mod hold;
pub mod moved_nodes;
pub(crate) mod newer_commit;
mod planning;
pub(crate) mod quarantine;
mod readmission;
pub(crate) mod reconciler;
pub(crate) mod releases;
pub mod renamed_cluster;
pub(crate) mod report;
pub(crate) mod restore_certificates;
pub(crate) mod results;
pub(crate) mod resume;
pub mod review_gate;
pub(crate) mod rewound;
mod roll_connections;
pub mod roll_log;
mod rollback;
pub(crate) mod roller;
pub mod sources;
pub(crate) mod unresolved;
pub mod zone_serials;

#[cfg(test)]
mod tests;
