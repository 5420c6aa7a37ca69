//! A cluster's definitions, parsed and cross-checked, and the form of a release.

pub mod acme;
pub mod backoff;
pub mod codes;
pub mod collect;
pub mod encrypted_secrets;
pub mod fence;
pub mod finding;
pub mod gate;
pub mod ids;
pub mod model;
pub mod percent;
pub mod pin;
pub mod reason;
pub mod release;
pub mod secrets;
pub mod shell;
pub mod snapshot;
pub mod stored;
pub mod yaml;
