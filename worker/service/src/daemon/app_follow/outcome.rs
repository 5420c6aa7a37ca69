//! Reads what became of a release commit.

use anyhow::Result;
use windlass_adapters::git::mirror::BranchMove;

use super::context::FollowContext;
use crate::daemon::follow::fate::{self, CommitFate};

const REPORTS: u32 = 200;

/// With the id of the roll's report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReleaseOutcome {
    Pending,
    Live(Option<i64>),
    Failed(i64),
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
