//! Releases the new commits of an application's branch, and the new digests of an image's tag.
//! Each becomes a commit in the cluster's repository, whose history is the only lasting state.

pub(super) mod awaited;
pub(super) mod context;
mod follower;
mod forge;
mod history;
pub(super) mod obstacles;
pub mod order;
mod outcome;
mod peers;
mod platforms;
mod problem;
mod release;
mod servers;
mod settings;
pub(super) mod task;
mod upstream;
mod waiting;
