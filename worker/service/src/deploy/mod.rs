//! One event of a cluster, from a commit to a report: plan and roll.

pub mod abandoned_roll;
pub mod acceptance;
pub mod active_roll;
pub mod branch_monitor;
pub mod distributed_roll;
pub mod drift;
pub mod fleet;
pub(crate) mod hold;
pub mod moved_nodes;
pub mod newer_commit;
mod planning;
pub mod quarantine;
mod readmission;
pub mod reconciler;
pub(crate) mod releases;
pub mod renamed_cluster;
pub mod report;
pub mod restore_certificates;
pub mod results;
pub mod resume;
pub mod review_gate;
pub mod rewound;
mod roll_connections;
pub mod roll_log;
mod rollback;
pub mod roller;
pub mod sources;
pub(crate) mod unresolved;
pub mod zone_serials;

#[cfg(test)]
mod tests;
