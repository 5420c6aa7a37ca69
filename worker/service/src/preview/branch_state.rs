//! Adds to a preview what only the worker's reports know of the branch: that it was rewound or is on
//! hold, or that it contains a change that failed.

use windlass_adapters::store::{Store, StoreError};
use windlass_engine::releases::{AppChange, ReleaseBacklog};
use windlass_engine::roll::history::ChangeFate;
use windlass_model::codes::plan::QUARANTINED;
use windlass_model::finding::{Finding, Severity};
use windlass_model::ids::short_commit;
use windlass_model::model;
use windlass_model::release::area_of;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{Blocked, Preview, RenderedFinding, Verdict, unresolved};

use super::baseline::Baseline;
use super::setup::PreviewRunner;
use crate::deploy::hold;
use crate::deploy::releases::SeenReleases;
use crate::deploy::unresolved::{UnresolvedRolls, culprit};

impl<R> PreviewRunner<R> {
    /// What the worker would roll after the merge.
    pub(super) async fn without_failed_releases(&self, merged: Snapshot) -> Snapshot {
        const MERGE: &str = "merge";
        let state = SeenReleases::load(&self.history).state;
        if state.left_out.is_empty() {
            return merged;
        }
        let whole = merged.clone();
        let rest = self.history.with_history(move |history| {
            history.add(MERGE, whole.clone());
            let files =
                ReleaseBacklog::of(&state.live?, &state.left_out, history, MERGE)?.without_kept();
            let read = |commit: &str| history.snapshot(commit).as_deref().cloned().ok_or(());
            files.compose(whole, read).ok()
        });
        let Ok(Some(rest)) = rest.await else {
            return merged;
        };
        // The pull request may need what a release has brought, such as a role.
        let valid = tokio::task::spawn_blocking(move || model::load(&rest).model.map(|_| rest));
        valid.await.ok().flatten().unwrap_or(merged)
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
        let mut left_out = SeenReleases::load(&self.history).state.left_out;
        left_out.retain(|change| is_absent(change, &live.snapshot, merged));
        for change in left_out {
            let subjects = change.subjects().join(", ");
            let commit = short_commit(change.commit());
            let message =
                format!("the failed release {commit} of {subjects} is no part of this roll");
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
            let failed = match self.history.rolled_snapshot(&report.commit).await {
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

/// Whether `next` has all files of the change as they are live.
fn is_absent(change: &AppChange, live: &Snapshot, next: &Snapshot) -> bool {
    let paths = live.entries.keys().chain(next.entries.keys());
    let mut own = paths.filter(|path| change.areas.contains(area_of(path)));
    own.all(|path| live.entries.get(path) == next.entries.get(path))
}
