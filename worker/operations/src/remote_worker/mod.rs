//! Workers on other machines: installs them, and reaches them from the owner's checkout over SSH.

mod definitions;
mod git_remote;
pub mod install;
mod link;
mod machine;
mod options;
mod payload;
mod public_keys;
mod workers;

pub(crate) use git_remote::{push, remote};
pub use link::WorkerLink;
pub use options::InstallOptions;
pub use workers::has_worker;
