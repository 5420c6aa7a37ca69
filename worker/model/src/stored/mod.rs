//! How releases, gates and scripts are stored, where that differs from their fields. The bytes are
//! part of digests, and are read by the agent and by the previous release's workers, so they never
//! change. See docs/decisions/0014-extensions.md.
//!
//! `#[serde(remote = "Self")]` turns a type's derived code into inherent functions, which leave out
//! the fields marked `skip`. The implementations here call them, and convert those fields.

mod digest;
mod gate;
mod release;
mod script;
mod source_entries;
mod tasks;
#[cfg(test)]
mod tests;
mod watch;

pub use digest::release_digest;
pub use source_entries::SourceEntries;
pub use tasks::is_reserved_for_tasks;
