//! What the commands that write definitions share: logging in to a machine, inspecting it, and
//! changing the checkout as a whole or not at all.

pub(super) mod addresses;
pub mod change;
pub mod dns_records;
pub(super) mod enrol;
pub(super) mod git;
pub mod host_key;
pub(super) mod inspection;
pub mod interruption;
pub mod login;
pub(crate) mod memory;
pub mod owner_keys;
pub(crate) mod placement;
pub(super) mod platform;
pub(crate) mod risks;
mod shared_connection;
pub(crate) mod source_branch;
pub mod suitability;
pub mod wanted_secrets;
pub(super) mod worker_program;
pub(super) mod yaml_edit;
mod yaml_outline;
