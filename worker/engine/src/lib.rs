//! Plans, the steps of a roll, membership, regressions and visitors' failures.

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
