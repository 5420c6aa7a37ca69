//! `windlass app`: writes an application's definitions, and changes its version.

pub mod add;
mod compose_file;
mod draft;
mod env_file;
mod folder;
mod git_source;
mod image;
mod import;
mod options;
mod paths;
pub(crate) mod placement;
mod ports;
pub mod release;
mod sealing;
mod site;
mod source;
mod wiring;

pub use options::{AppAddition, AppDatabase, AppRelease};
