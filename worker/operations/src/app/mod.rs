//! `windlass app`: writes an application's definitions, and changes its version.
//!
//! A command turns its options into a `description`, which `proposal` completes from the
//! application's `source`. `derive` then edits the definitions by the difference from the present
//! description. `import` first makes a stack of a new application's own files.

mod buildpack;
mod commands;
mod compose;
mod derive;
mod description;
mod history;
mod image;
mod import;
mod names;
mod options;
mod platform;
mod proposal;
mod source;
#[cfg(test)]
mod tests;
mod words;

pub use commands::delivery::AppEdit;
pub use commands::{
    add, env, instances, list, maintenance, own_checkout, release, releases, remove, rollback, set,
    sync,
};
pub(crate) use compose::conflict as stack_conflict;
pub use options::{
    AddOptions, AppDatabase, AppFollow, AppRedis, AppRelease, AppSettings, AppVolume,
    DatabaseOption, GeneratedVariable, SourceOptions, VariableOptions,
};
