//! What the commands know of an application's releases, and what they do after a failed one.

pub(crate) mod records;
pub(crate) mod revert;
pub(crate) mod setback;
