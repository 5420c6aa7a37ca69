//! The agent keeps the record of the applications' releases as it keeps a component's record, under
//! a name of its own.

use std::collections::BTreeMap;

use windlass_model::fence::generation;
use windlass_model::ids::NodeName;
use windlass_model::reason::RollbackReason;
use windlass_model::release::RolledFiles;

use crate::observed::{NodeState, Observed, TurnRecordPhase};
use crate::releases::{NodeReleases, ReleaseRecord};

pub const RECORD_NAME: &str = "windlass-releases";

pub fn stored_record(state: &NodeState) -> Option<&[u8]> {
    state.components.get(RECORD_NAME)?.record.as_deref()
}

/// The agent takes a text as complete if its last line is `}`.
pub fn record_bytes(record: &ReleaseRecord) -> serde_json::Result<Vec<u8>> {
    let mut bytes = serde_json::to_vec(record)?;
    bytes.pop();
    bytes.extend(b"\n}\n");
    Ok(bytes)
}

/// `fences` may have the fences of releases whose turns the nodes no longer report.
pub fn node_releases(observed: &Observed, fences: &BTreeMap<NodeName, u64>) -> Vec<NodeReleases> {
    let nodes = observed.nodes.keys().filter_map(|name| {
        let state = observed.state(name)?;
        let release = state.current.as_ref()?;
        let mut turns = state.latest_turn.iter().chain(&state.standing);
        let rejected = turns.find(|turn| {
            turn.phase == TurnRecordPhase::RolledBack && !RollbackReason::is_cancelled(&turn.reason)
        });
        let fence = state.confirmed_fence().max(fences.get(name).copied());
        Some(NodeReleases {
            name: name.clone(),
            release: release.digest,
            files: RolledFiles::of_release(release),
            generation: fence.map_or(0, generation),
            rejected: rejected.map(|turn| (generation(turn.fence), turn.target)),
            record: stored_record(state).and_then(|bytes| serde_json::from_slice(bytes).ok()),
        })
    });
    nodes.collect()
}
