//! Keeps a second stack of the same application, such as a staging copy, from acting as the first:
//! it gets neither its servers outside the stack, nor its keys, nor its host names.

pub(crate) mod like;
pub(super) mod original;
mod own_servers;
mod secret_names;
mod settings;
mod sites;
mod verdict;
pub(crate) mod withhold;
