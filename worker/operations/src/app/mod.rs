//! `windlass app`: writes an application's definitions, and changes its version.

pub mod add;
mod compose_file;
mod copy;
mod dockerfile;
mod draft;
mod env_file;
mod folder;
mod follow;
mod git_source;
mod image;
mod import;
mod locate;
mod names;
mod options;
mod paths;
pub(crate) mod placement;
mod ports;
mod proposal;
pub mod release;
mod sealing;
mod site;
mod source;
mod stored;
mod summary;
mod wiring;
mod words;

pub use options::{AppAddition, AppDatabase, AppFollow, AppRelease};
