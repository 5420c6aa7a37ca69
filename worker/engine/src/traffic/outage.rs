//! The events in a cluster that fail visitors' requests, whatever release serves.

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::rise::Rise;

/// Seconds by which failures can precede an outage's time: a node stops its services before it
/// boots, and a health check notices a fault late.
const LEAD: i64 = 90;
/// Seconds within which services are expected back.
const SETTLING: i64 = 2 * 60;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterOutage {
    pub cause: OutageCause,
    /// When the node booted, or the fault was first seen.
    pub at: i64,
}

/// A reboot comes first, because it explains the others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutageCause {
    Reboot(NodeName),
    LostNode(NodeName),
    /// Of the clustered service with this name.
    Failover(String),
}

impl ClusterOutage {
    /// Whether the failures began at its time. A node that has long been down explains no new ones.
    pub(super) fn explains(&self, rise: &Rise) -> bool {
        self.at - LEAD < rise.first_end && rise.since <= self.at + SETTLING
    }

    /// Whether requests have failed for longer than such an outage takes to heal.
    pub(super) fn is_outlasted_by(&self, rise: &Rise) -> bool {
        rise.last_failure >= self.at + SETTLING
    }
}
