//! What earlier releases offered still works: commands, keys of definitions and worker.yaml, fields
//! of JSON, and copies of their components. `tests/compat` has a folder for each release;
//! CONTRIBUTING.md says how to add one.

#[cfg(test)]
mod commands;
#[cfg(test)]
mod key_reference;
#[cfg(test)]
mod links;
#[cfg(test)]
pub(crate) mod record;
#[cfg(test)]
mod reference;
#[cfg(test)]
mod schemas;
#[cfg(test)]
mod starter;
#[cfg(test)]
mod wording;
#[cfg(test)]
mod workspace;
