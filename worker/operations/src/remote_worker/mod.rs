//! Workers on other machines: installs them, and reaches them from the owner's checkout over SSH.

mod definitions;
mod git_remote;
pub mod install;
mod link;
mod machine;
mod options;
mod payload;
mod public_keys;
mod rolls;
mod workers;

pub(crate) use git_remote::{connect_to_workers, holds_repository, push, remote};
pub use link::WorkerLink;
pub use options::InstallOptions;
pub(crate) use public_keys::CURRENT as WORKER_KEYS;
pub use rolls::{StepsLeft, WorkerRolls};
pub(crate) use rolls::{is_head_pushed, push_head};
pub(crate) use workers::ROLE;
pub(crate) use workers::deploy_step;
pub use workers::has_worker;
pub(crate) use workers::worker_targets;
