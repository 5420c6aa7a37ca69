//! The owner's copies of the components that the program contains: where each came from, and how it
//! takes our changes without losing the owner's. Rendering never uses any of this, so a new program
//! alone changes no node.

pub mod advice;
pub mod ancestor;
pub mod catalog;
pub mod files;
pub mod installed;
pub mod merge;
pub mod origin;
pub mod update;
pub(crate) mod write;
