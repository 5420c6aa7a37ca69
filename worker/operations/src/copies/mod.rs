//! The owner's copies of the components that the program contains: where each came from, and how it
//! takes our changes without losing the owner's. A pinned component counts as an unmodified copy.

pub mod advice;
pub mod ancestor;
pub mod builds;
pub mod catalog;
pub mod files;
pub mod installed;
pub mod merge;
pub(crate) mod origin;
mod renames;
pub mod set;
pub mod update;
pub(crate) mod write;
