//! The owner's copies of the components that the program contains: where each came from, and how it
//! takes our changes without losing the owner's. Rendering never uses any of this, so a new program
//! alone changes no node.

pub(crate) mod advice;
pub(crate) mod ancestor;
pub(crate) mod catalog;
pub(crate) mod files;
pub(crate) mod installed;
pub(crate) mod merge;
pub(crate) mod origin;
pub(crate) mod update;
pub(crate) mod write;
