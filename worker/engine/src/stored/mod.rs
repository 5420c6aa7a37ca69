//! How plans and the record of releases are stored, where that differs from their fields. See
//! docs/decisions/0014-extensions.md.

mod plan;
mod release_record;
#[cfg(test)]
mod tests;

pub use release_record::{RECORD_NAME, node_releases, record_bytes, stored_record};
