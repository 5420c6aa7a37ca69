//! Writes reports for people and CI servers, one module for each kind. Nothing here prints: the
//! caller decides where the text goes.

pub mod alert;
pub mod alike;
pub mod applications;
pub mod check;
pub mod commands;
pub mod conflict;
pub mod diff;
pub mod doctor;
pub mod drift;
pub mod effects;
pub mod escape;
pub mod failure;
mod file_diff;
pub mod findings;
pub mod log_excerpt;
pub mod machine;
pub mod members;
pub mod message;
mod node_addresses;
pub mod node_list;
pub mod plan;
pub mod progress;
pub mod public;
pub mod refusal;
pub mod retry;
pub mod roll;
pub mod rollback;
pub mod site_health;
pub mod status;
pub mod terminal;
pub mod times;
pub mod traffic;
mod unified_diff;
pub mod word_diff;

pub use unified_diff::file_patch;

#[cfg(test)]
mod mutation_tests;
#[cfg(test)]
mod tests;
