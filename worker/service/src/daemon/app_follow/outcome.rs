//! Reads what became of a release commit.

use std::time::Duration;

use anyhow::Result;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSourceExt as _;

use super::context::FollowContext;
use crate::daemon::follow::fate::{self, CommitFate};

const REPORTS: u32 = 200;
const LONGEST_WAIT_SECONDS: u32 = 15 * 60;

/// With the id of the roll's report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReleaseOutcome {
    Pending,
    Live(Option<i64>),
    Failed(i64),
}

/// Waits for the roll of the branch's newest commit. Two releases in one roll would fail together.
pub(super) async fn await_head(context: &FollowContext) -> Result<()> {
    let reconciler = &context.deployer.reconciler;
    let (source, cluster) = (&reconciler.pipeline.source, &reconciler.cluster);
    let first = source.fetch_once().await?;
    for _ in 0..LONGEST_WAIT_SECONDS {
        let head = source.last_fetched().await.unwrap_or_else(|| first.clone());
        let is_seen = reconciler.store.cluster(cluster).await?.seen.as_ref() == Some(&head);
        let may_roll = reconciler.sharing.is_shared()
            || reconciler.roller.live.surveys().progress(cluster).has_event;
        if is_seen && !may_roll
            || of_release(context, &head, &head).await? != ReleaseOutcome::Pending
        {
            break;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

pub(super) async fn of_release(
    context: &FollowContext,
    commit: &str,
    head: &str,
) -> Result<ReleaseOutcome> {
    let reconciler = &context.deployer.reconciler;
    let rolled = reconciler
        .store
        .cluster(&reconciler.cluster)
        .await?
        .rolled
        .unwrap_or_default();
    let step = reconciler.pipeline.source.step(commit, &rolled).await;
    let is_rolled = step.is_ok_and(|step| step != BranchMove::Rewound);
    let reports = reconciler
        .store
        .reports(Some(&reconciler.cluster), REPORTS)
        .await?;
    Ok(match fate::of_commit(commit, head, is_rolled, &reports) {
        CommitFate::Pending => ReleaseOutcome::Pending,
        CommitFate::Failed(report) => ReleaseOutcome::Failed(report.id),
        CommitFate::OnNodes => {
            let mut successes = reports.iter().filter(|report| fate::has_succeeded(report));
            let first =
                successes.rfind(|report| report.commit == commit || report.commit == rolled);
            ReleaseOutcome::Live(first.map(|report| report.id))
        }
    })
}
