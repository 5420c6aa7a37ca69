//! Previews what merging a pull request would do. A request may come from a stranger, so its
//! templates are rendered in a sandboxed process without secrets (`sandbox_child`), whose output is
//! treated as data (`sandbox_parent`). Nodes are only read.

pub mod added_findings;
pub mod assemble;
pub(crate) mod baseline;
mod branch_state;
pub(crate) mod load_baseline;
pub mod outside;
pub(crate) mod owner_line;
pub mod read_only_fleet;
pub mod runner;
pub mod sandbox_child;
pub mod sandbox_parent;
pub(crate) mod sandbox_protocol;
pub mod setup;
pub mod slots;
pub(crate) mod stand_ins;
pub(crate) mod unchanged_secrets;
