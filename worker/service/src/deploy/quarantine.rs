//! The worker's own record of bundles that were rolled back. It serves where the nodes cannot
//! answer that themselves (`plan::held`).

use std::collections::BTreeSet;

use windlass_adapters::store::{Store, StoreError};
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{ClusterName, Digest};

use super::results::ReportDraft;

/// How many reports are searched for a commit's failure. They suffice, because a commit that keeps
/// waiting in quarantine adds no reports.
const RECENT: u32 = 50;

/// The bundles in quarantine, if this very commit was rolled back. A bundle alone proves nothing: a
/// commit with another gate or policy has the same one. This counts where the nodes cannot answer:
/// they are unreachable, or were rolled by a version that stored no combination on them.
pub(super) async fn of_commit(
    store: &Store,
    cluster: &ClusterName,
    commit: &str,
) -> Result<BTreeSet<Digest>, StoreError> {
    let reports = store.reports(Some(cluster), RECENT).await?;
    let mut of_commit = reports.iter().filter(|report| report.commit == commit);
    if of_commit.any(|report| report.outcome.quarantines()) {
        store.quarantined_bundles(cluster).await
    } else {
        Ok(BTreeSet::new())
    }
}

/// Ends the cluster's quarantines once a bundle was rolled out, or found on all nodes. A bundle
/// that was found while nodes were skipped stays in quarantine itself: it may have failed on just
/// those.
pub(super) async fn settle(
    store: &Store,
    cluster: &ClusterName,
    ended: &ReportDraft,
) -> Result<(), StoreError> {
    let still_held = match &ended.outcome {
        Outcome::RolledOut { .. } => None,
        Outcome::Unchanged { skipped } if skipped.is_empty() => None,
        Outcome::Unchanged { .. } => ended.bundle,
        _ => return Ok(()),
    };
    store.settle(cluster, still_held).await
}
