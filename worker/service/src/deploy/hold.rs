//! Refuses new commits while a person holds the branch. As under a hold at the forge, the commit
//! that is rolled out still gets renewed certificates and repairs, for as long as it is the newest.

use windlass_adapters::store::{Store, StoreError};
use windlass_model::codes::plan::HELD;
use windlass_model::finding::Finding;
use windlass_model::ids::ClusterName;

pub(crate) async fn examine(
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
