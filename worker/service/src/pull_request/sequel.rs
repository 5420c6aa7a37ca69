//! Relates a merge's roll to the rest of the branch, so that a pull request is neither blamed for
//! another's failure nor credited with a rollout that reverts it.

use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::store::StoreError;
use windlass_adapters::store::pull_requests::PullRequestRecord;
use windlass_adapters::store::reports::Report;
use windlass_engine::roll::history::{ChangeFate, is_rejection};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::Sequel;

use super::handler::PullRequestHandler;
use crate::deploy::unresolved::{UnresolvedRolls, culprit, is_good};

impl<F, P> PullRequestHandler<F, P> {
    pub(super) fn is_deploying(&self, report: &Report) -> bool {
        self.live
            .observations()
            .progress(&self.cluster)
            .is_unsettled(report)
    }

    /// `is_late`: the merge's own roll failed, and this is the report of a later commit.
    pub(super) async fn sequel(
        &self,
        known: &PullRequestRecord,
        report: &Report,
        is_late: bool,
    ) -> Result<Option<Sequel>, StoreError> {
        if self.is_deploying(report) {
            return Ok(Some(Sequel::Deploying));
        }
        let merged = known.merged.as_deref().unwrap_or(&report.commit);
        let is_failure = is_rejection(&report.outcome);
        if !is_failure && (report.commit == merged || !is_good(&report.outcome)) {
            return Ok(None);
        }
        let earlier = UnresolvedRolls::read(&self.store, &self.cluster, Some(report.id)).await?;
        let parent = self.before_merge(known, merged, &earlier).await;
        let versions = self.snapshots([&parent, merged, &report.commit]).await;
        if !is_failure {
            let fate = versions.map_or(ChangeFate::Edited, |[before, after, later]| {
                ChangeFate::of(&before, &after, &later)
            });
            let commit = report.commit.clone();
            return Ok(
                (is_late || fate == ChangeFate::Reverted).then_some(Sequel::Later { commit, fate })
            );
        }
        let rolled = earlier.rolled.as_deref().unwrap_or_default();
        let (Some([before, after, now]), Some([live])) = (versions, self.snapshots([rolled]).await)
        else {
            return Ok(None);
        };
        if let Some(first) = earlier.first_like(&report.outcome)
            && self.precedes(&first.commit, merged).await
            && let Some([failed]) = self.snapshots([&first.commit]).await
            && ChangeFate::of(&live, &failed, &now) == ChangeFate::Kept
        {
            return Ok(Some(Sequel::Inherited(culprit(&self.store, first).await?)));
        }
        let causes = report
            .outcome
            .failure()
            .map_or(&[][..], |failure| &failure.causes);
        let edits_cause = |old: &Snapshot, new: &Snapshot| {
            causes
                .iter()
                .any(|cause| old.file(&cause.at.file) != new.file(&cause.at.file))
        };
        Ok((edits_cause(&live, &now) && !edits_cause(&before, &after)).then_some(Sequel::Shared))
    }

    /// The newest commit that the branch is known to have had before the merge. The merge's parent
    /// would not do, because a rebase adds several commits.
    async fn before_merge(
        &self,
        known: &PullRequestRecord,
        merged: &str,
        earlier: &UnresolvedRolls,
    ) -> String {
        let others = self
            .store
            .pull_requests(&self.cluster)
            .await
            .unwrap_or_default();
        let mut commits = earlier.commits();
        commits.extend(others.into_iter().filter_map(|other| other.merged));
        commits.insert(known.base.clone());
        let mut newest = String::new();
        for commit in commits {
            if self.precedes(&commit, merged).await
                && (newest.is_empty() || self.precedes(&newest, &commit).await)
            {
                newest = commit;
            }
        }
        newest
    }

    async fn precedes(&self, older: &str, newer: &str) -> bool {
        matches!(
            self.source.step(older, newer).await,
            Ok(BranchMove::Forward)
        )
    }

    async fn snapshots<const N: usize>(&self, commits: [&str; N]) -> Option<[Snapshot; N]> {
        let mut snapshots = Vec::new();
        for commit in commits {
            snapshots.push(self.source.rolled_snapshot(commit).await.ok()?);
        }
        snapshots.try_into().ok()
    }
}
