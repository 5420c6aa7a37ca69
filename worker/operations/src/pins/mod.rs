//! Components that cluster.yaml pins instead of copying them: adding their files to snapshots, and
//! turning copies into pins and back.

pub(crate) mod add;
pub mod convert;
pub mod entry;
pub(crate) mod expand;
pub(crate) mod update_alone;
