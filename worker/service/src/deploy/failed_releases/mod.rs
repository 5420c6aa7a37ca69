//! Leaves an application's failed release out of later rolls, so that it blocks no other change.
//!
//! Each worker derives the list from the reports, which all share, and keeps it with its mirror.

mod release;

use std::sync::Arc;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use windlass_adapters::git::earlier_files::EarlierFiles;
use windlass_adapters::git::source::{GitSource, GitSourceExt as _};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::{Outcome, OutcomeExt as _};
use windlass_model::ids::ClusterName;
use windlass_model::model;
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;

use super::unresolved::is_good;
use crate::pipeline::branch::Pipeline;
pub(crate) use release::FailedRelease;
use release::Retried;

const NOTE: &str = "failed-releases";
/// How many reports a worker catches up with.
const REPORTS: u32 = 200;

static UPDATING: Mutex<()> = Mutex::const_new(());

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FailedReleases {
    /// The id of the last report that counts here.
    pub(crate) seen: Option<i64>,
    /// The commit that was rolled out last.
    pub(crate) rolled: Option<String>,
    pub(crate) releases: Vec<FailedRelease>,
}

impl FailedReleases {
    /// The list after all of the cluster's reports.
    pub(crate) async fn current(
        source: &GitSource,
        store: &Store,
        cluster: &ClusterName,
    ) -> Result<Arc<Self>> {
        let _alone = UPDATING.lock().await;
        let mut list: Self = source.note(NOTE);
        let last = store.report_stored_last(cluster).await?;
        if list.seen == last {
            return Ok(Arc::new(list));
        }
        // A database that was lost counts from the start.
        let seen = list.seen.filter(|_| list.seen < last);
        let mut reports = store.reports(Some(cluster), REPORTS).await?;
        // Earlier versions left nothing out, so their older failures may be live by now.
        if list.seen.is_none()
            && let Some(good) = reports.iter().position(|report| is_good(&report.outcome))
        {
            reports.truncate(good + 1);
        }
        for report in reports
            .into_iter()
            .rev()
            .filter(|report| seen < Some(report.id) && Some(report.id) <= last)
        {
            list.count(source, report).await?;
        }
        list.seen = last;
        if let Err(error) = source.write_note(NOTE, &list) {
            tracing::debug!(%cluster, %error, "cannot keep the list of failed releases");
        }
        Ok(Arc::new(list))
    }

    async fn count(&mut self, source: &GitSource, report: Report) -> Result<()> {
        let (outcome, commit) = (&report.outcome, &report.commit);
        let is_undone = matches!(outcome, Outcome::RolledBack { kept, .. } if kept.is_empty());
        let has_failed = is_undone && (outcome.quarantines() || outcome.waits_for_action());
        if matches!(outcome, Outcome::TakenBack { .. }) {
            self.rolled = None;
        }
        // A certificate's roll leaves out the same as before.
        if self.rolled.as_ref() == Some(commit) && report.trigger == EventKind::Certificate.word() {
            return Ok(());
        }
        if is_good(outcome) && self.releases.is_empty() {
            self.rolled = Some(commit.clone());
            return Ok(());
        }
        if !is_good(outcome) && !has_failed {
            return Ok(());
        }
        let mut written = source.written_snapshot(commit).await;
        if written.is_err() {
            source.fetch_once().await?;
            written = source.written_snapshot(commit).await;
        }
        // The branch was rewound.
        let Ok(written) = written else { return Ok(()) };
        let retried = Retried::of(&report.trigger, self.rolled.as_ref() == Some(commit));
        let (tried, left_out) = self.leave_out(source, written, retried).await;
        if !has_failed {
            source.write_note(commit, &files_of(&left_out))?;
            self.rolled = Some(commit.clone());
            self.releases = left_out;
        } else if self.rolled.as_ref() == Some(commit) {
            for release in self
                .releases
                .iter_mut()
                .filter(|it| retried.includes(it) && it.report.outcome.waits_for_action())
            {
                release.report.outcome = outcome.clone();
            }
        } else if let Some(rolled) = &self.rolled
            && let Ok(live) = source.snapshot(rolled).await
        {
            let earlier: EarlierFiles = source.note(rolled);
            let paths = release::changed(&live, &tried).into_iter();
            let files =
                paths.map(|path| (path.clone(), earlier.get(path).unwrap_or(rolled).clone()));
            let release = FailedRelease {
                files: files.collect(),
                report,
            };
            if !release.stacks().is_empty() {
                self.releases = [left_out, vec![release]].concat();
            }
        }
        Ok(())
    }

    /// The files that a roll of this snapshot takes, and the releases that they lack.
    async fn leave_out(
        &self,
        source: &GitSource,
        written: Snapshot,
        retried: Retried,
    ) -> (Snapshot, Vec<FailedRelease>) {
        let mut left_out = Vec::new();
        for release in self
            .releases
            .iter()
            .filter(|release| !retried.includes(release))
        {
            if release.report.commit != written.commit
                && let Ok(failed) = source.written_snapshot(&release.report.commit).await
                && !release.is_changed(&failed, &written)
            {
                left_out.push(release.clone());
            }
        }
        if !left_out.is_empty()
            && let Ok(rest) = source
                .with_earlier(written.clone(), files_of(&left_out))
                .await
        {
            // A later change may need what the release brought, such as a role.
            let loading =
                tokio::task::spawn_blocking(move || model::load(&rest).model.map(|_| rest));
            if let Ok(Some(rest)) = loading.await {
                return (rest, left_out);
            }
        }
        (written, Vec::new())
    }

    /// The files that a pull request's merge would roll.
    pub(crate) async fn leave_out_of(&self, source: &GitSource, merged: Snapshot) -> Snapshot {
        self.leave_out(source, merged, Retried::None).await.0
    }

    /// The files that this event rolls. Whoever reads the commit later gets the same.
    pub(super) async fn to_roll(
        &self,
        source: &GitSource,
        written: Snapshot,
        kind: EventKind,
    ) -> Result<Snapshot> {
        let is_rolled_out = self.rolled.as_ref() == Some(&written.commit);
        if is_rolled_out && kind == EventKind::Certificate {
            return Ok(source.snapshot(&written.commit).await?);
        }
        let (snapshot, left_out) = self
            .leave_out(source, written, Retried::of(kind.word(), is_rolled_out))
            .await;
        if !is_rolled_out && !left_out.is_empty() {
            source.write_note(&snapshot.commit, &files_of(&left_out))?;
        }
        Ok(snapshot)
    }

    /// Forgets the releases whose stacks a manual roll or another worker has changed, because leaving
    /// them out could downgrade an application. Returns whether there were any. `next` is about to roll.
    pub(super) async fn forget_overtaken(
        &self,
        pipeline: &Pipeline,
        next: &Bundle,
        observed: &Observed,
    ) -> Result<bool> {
        let mut overtaken = Vec::from_iter(
            self.releases
                .iter()
                .filter(|it| !it.are_stacks_as_in(next, observed)),
        );
        let Some(rolled) = self.rolled.as_ref().filter(|_| !overtaken.is_empty()) else {
            return Ok(false);
        };
        if let Some(live) = pipeline.bundle_of(rolled).await {
            overtaken.retain(|it| !it.are_stacks_as_in(&live, observed));
        }
        if overtaken.is_empty() {
            return Ok(false);
        }
        let _alone = UPDATING.lock().await;
        let mut list: Self = pipeline.source.note(NOTE);
        list.releases.retain(|it| !overtaken.contains(&it));
        let mut files: EarlierFiles = pipeline.source.note(&next.commit);
        files.retain(|path, _| !overtaken.iter().any(|it| it.files.contains_key(path)));
        pipeline.source.write_note(&next.commit, &files)?;
        pipeline.source.write_note(NOTE, &list)?;
        Ok(true)
    }

    pub(crate) fn contains(&self, commit: &str) -> bool {
        self.releases
            .iter()
            .any(|release| release.report.commit == commit)
    }
}

fn files_of(releases: &[FailedRelease]) -> EarlierFiles {
    releases
        .iter()
        .flat_map(|release| release.files.clone())
        .collect()
}
