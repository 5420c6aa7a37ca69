//! Reads, edits and merges Compose files and env files as text. No I/O.

pub(super) mod commands;
pub(crate) mod conflict;
pub(super) mod document;
pub(super) mod env_file;
pub(super) mod file;
pub(super) mod merge;
pub(super) mod mounts;
pub(super) mod passwords;
pub(super) mod ports;
pub(super) mod secrets;
pub(super) mod stack_files;
pub(super) mod variables;
