//! What the commands that write definitions share: logging in to a machine, inspecting it, and
//! changing the checkout as a whole or not at all.

pub(super) mod addresses;
pub(super) mod change;
pub(super) mod dns_records;
pub(super) mod enrol;
pub(super) mod git;
pub(super) mod host_key;
pub(super) mod inspection;
pub(super) mod interruption;
pub(super) mod login;
pub(super) mod owner_keys;
pub(super) mod yaml_edit;
mod yaml_outline;
