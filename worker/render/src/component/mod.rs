//! Components: how one system (haproxy, bind …) is described as data. Operators change their
//! components, so everything in them is checked when they are loaded, with a finding for each
//! mistake.

pub(crate) mod actions;
pub(crate) mod definition_vars;
mod folder;
pub mod format;
mod gate_templates;
mod load;
pub(crate) mod members;
pub(crate) mod offers;
mod order;
pub(crate) mod placed_value;
pub mod secret_entry;
pub(crate) mod secret_sources;
mod source_folders;
pub(crate) mod task_entry;
mod tasks;
pub mod test_case;
#[cfg(test)]
mod tests;
pub(crate) mod units;
pub(crate) mod validate;
pub mod variables;

pub use folder::Folder;
pub use load::{Components, ORIGIN_FILE, load};
pub use variables::{ArgumentError, argument_help, bind_arguments, task_usage};
