//! Stores `offers.request_counters` with each release, so that the worker counts an edge's requests
//! only with a command that the node has.

use serde::{Deserialize, Serialize};
use tera::Value;
use windlass_model::release::ReleaseMeta;
use windlass_model::stored::{Extensible as _, Extension};

use super::offer_rules::field;

pub(super) const LIST: &str = "request_counters";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestCounter {
    /// The path of a program.
    pub command: String,
}

impl Extension for RequestCounter {
    const NAME: &'static str = "request-counter";
    const VERSION: u32 = 1;
    const REQUIRED: bool = false;
}

impl RequestCounter {
    pub fn of(release: &ReleaseMeta) -> Option<Self> {
        release.extension().ok().flatten()
    }
}

/// `entries` are those of all nodes.
pub(super) fn store(entries: &[Value], release: &mut ReleaseMeta) {
    let is_own = |entry: &&Value| field(entry, "node").as_deref() == Some(release.node.as_str());
    let mut own = entries.iter().filter(is_own);
    if let Some(command) = own.find_map(|entry| field(entry, "command")) {
        // If it cannot be stored, the node's requests are not counted.
        let _ = release.set_extension(&RequestCounter { command });
    }
}
