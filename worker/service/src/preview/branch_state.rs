//! Adds to a preview what only the worker's reports know of the branch: that it was rewound or is on
//! hold, or that it contains a change that failed.

use std::sync::Arc;

use windlass_adapters::store::{Store, StoreError};
use windlass_engine::roll::history::ChangeFate;
use windlass_model::codes::plan::QUARANTINED;
use windlass_model::finding::{Finding, Severity};
use windlass_model::ids::short_commit;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{Blocked, Preview, RenderedFinding, Verdict, unresolved};

use super::baseline::Baseline;
use super::setup::PreviewRunner;
use crate::deploy::failed_releases::FailedReleases;
use crate::deploy::hold;
use crate::deploy::unresolved::{UnresolvedRolls, culprit};

impl<R> PreviewRunner<R> {
    async fn failed_releases(&self) -> Option<Arc<FailedReleases>> {
        Box::pin(FailedReleases::current(
            &self.history,
            self.store()?,
            &self.cluster,
        ))
        .await
        .ok()
    }

    /// What the worker would roll after the merge.
    pub(super) async fn without_failed_releases(&self, merged: Snapshot) -> Snapshot {
        match self.failed_releases().await {
            Some(failed) => failed.leave_out_of(&self.history, merged).await,
            None => merged,
        }
    }

    /// `live` is what was rolled out last, and `merged` the merge's result.
    pub(super) async fn add_branch_state(
        &self,
        preview: &mut Preview,
        (live, base): (&Baseline, &Baseline),
        merged: &Snapshot,
    ) -> Result<(), StoreError> {
        if preview.broken.is_some() {
            return Ok(());
        }
        let changes = preview.verdict != Verdict::NoChange;
        let mut findings = Vec::new();
        if let Some(store) = self.store() {
            let rolls = UnresolvedRolls::read(store, &self.cluster, None).await?;
            findings.extend(hold::examine(store, &self.cluster, &merged.commit).await?);
            findings.extend(rolls.obstacle(&base.snapshot.commit).cloned());
            if changes {
                findings.extend(
                    self.failed_changes(store, &rolls, &live.snapshot, merged)
                        .await?,
                );
            }
        }
        let failed = self.failed_releases().await.unwrap_or_default();
        for release in failed
            .releases
            .iter()
            .filter(|release| release.is_absent(&live.snapshot, merged))
        {
            let (stacks, commit) = (
                Vec::from_iter(release.stacks()).join(", "),
                short_commit(&release.report.commit),
            );
            let message =
                format!("the failed release {commit} of {stacks} is no part of this roll");
            findings.push(Finding::warning(QUARANTINED, message));
        }
        let digest = |commit: &Baseline| commit.bundle.as_ref().map(|bundle| bundle.digest);
        if findings.is_empty() && changes && digest(live) != digest(base) {
            findings.push(unresolved::pending());
        }
        for mut finding in findings {
            if finding.severity == Severity::Error && preview.blocked.is_none() {
                preview.blocked = Some(Blocked {
                    why: finding.message.clone(),
                    since: None,
                    finding: Some(Box::new(finding)),
                });
            } else if preview
                .blocked
                .as_ref()
                .is_none_or(|blocked| blocked.why != finding.message)
            {
                finding.severity = Severity::Warning;
                preview
                    .findings
                    .insert(0, RenderedFinding::from_finding(&finding, merged));
            }
        }
        Ok(())
    }

    /// A finding for each failed change that the merge does not revert.
    async fn failed_changes(
        &self,
        store: &Store,
        rolls: &UnresolvedRolls,
        live: &Snapshot,
        merged: &Snapshot,
    ) -> Result<Vec<Finding>, StoreError> {
        let mut findings = Vec::new();
        let rejections = Vec::from_iter(rolls.rejections());
        for report in rejections {
            let failed = match self.history.snapshot(&report.commit).await {
                Ok(failed) if failed.entries != live.entries => failed,
                _ => continue,
            };
            let describe = match ChangeFate::of(live, &failed, merged) {
                ChangeFate::Kept => unresolved::kept,
                ChangeFate::Edited => unresolved::edited,
                ChangeFate::Reverted => continue,
            };
            findings.push(describe(&culprit(store, report).await?, &report.outcome));
        }
        Ok(findings)
    }
}
