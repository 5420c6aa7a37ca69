//! Plans a roll by comparing a bundle with what the nodes hold. The plan decides everything (files,
//! actions, gates, order, skipped nodes), so that a roll only carries it out. It is a value:
//! serialisable, never changed.

mod actions;
#[cfg(test)]
mod again_tests;
mod application_roll;
mod cautions;
mod changes;
mod cluster_wide;
mod departing_nodes;
#[cfg(test)]
mod first_roll_tests;
mod guards;
pub mod harm;
mod held_addresses;
#[cfg(test)]
mod held_tests;
mod input;
mod instance_checks;
mod instance_probe;
mod limits;
mod member_gates;
mod members;
#[cfg(test)]
mod members_tests;
mod moved_defaults;
mod once;
mod once_first;
#[cfg(test)]
mod once_tests;
mod outline;
mod planner;
mod port_probe;
mod quarantine;
mod remote_gates;
mod renaming;
mod retry;
mod review;
mod rollback;
pub mod rolling_task;
mod shared_ports;
mod silenced_addresses;
mod site_gates;
pub mod site_rules;
mod soaks;
mod stray_names;
mod takeover;
mod traffic_gate;
mod value;
pub(crate) mod var_lists;
mod waves;

#[cfg(any(test, feature = "fixtures"))]
pub mod fixtures;
#[cfg(test)]
mod goes_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod turn_tests;

pub use changes::BY_HAND;
pub use input::{Adopt, Input, RollbackCount, base_commit};
pub use instance_checks::InstanceChecks;
pub use instance_probe::InstanceBatch;
pub use outline::{Inventory, Outline};
pub use planner::make;
pub use port_probe::PortProbe;
pub use quarantine::{RETRIED, settled_by};
pub use renaming::{claimed, refuse};
pub use review::{Merge, ReviewState};
pub use rollback::{TakingBack, taken_back, taken_back_by_majority};
pub use traffic_gate::{GatedSite, SharedPart, TrafficGate};
pub use value::{ChangeKind, FileChange, KnownGates, Plan, PostponedSoaks, Skipped, Timing, Turn};
