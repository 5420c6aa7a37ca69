//! Refuses new commits while a person holds the branch. As under a hold at the forge, the commit
//! that is rolled out still gets renewed certificates and repairs, for as long as it is the newest.

use windlass_core::codes::plan::HELD;
use windlass_core::finding::Finding;
use windlass_core::ids::ClusterName;

use crate::store::{Store, StoreError};

pub(super) async fn examine(
    store: &Store,
    cluster: &ClusterName,
    commit: &str,
) -> Result<Option<Finding>, StoreError> {
    if store.cluster(cluster).await?.rolled.as_deref() == Some(commit) {
        return Ok(None);
    }
    Ok(store.hold(cluster).await?.map(|hold| {
        let message = format!("the branch is on hold by {}: {}", hold.by, hold.reason);
        Finding::error(HELD, message).hint("release it in the web UI, under Waiting")
    }))
}
