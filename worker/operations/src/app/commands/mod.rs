//! One file or folder for each command, and what they share.

pub mod add;
mod debug_mode;
pub(super) mod delivery;
pub mod env;
mod former_secrets;
mod former_servers;
pub mod instances;
pub mod list;
pub mod maintenance;
pub mod own_checkout;
pub mod release;
pub mod releases;
pub mod remove;
pub mod rollback;
pub mod set;
mod summary;
pub mod sync;
