//! Plans, the steps of a roll, membership, regressions and visitors' failures.
//!
//! Internal to Windlass: only what `windlass-core` re-exports is stable.

pub mod acceptance;
pub mod effects;
pub mod failover;
pub mod follower;
pub mod members;
pub mod observed;
pub mod outcome;
pub mod plan;
pub mod probe;
pub mod regression;
pub mod releases;
pub mod roll;
pub mod stored;
pub mod traffic;
