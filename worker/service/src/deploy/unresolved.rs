//! The reports since the branch was last rolled out: what stops it, and which commit failed first.

use std::collections::BTreeSet;

use jiff::Timestamp;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::outcome::Outcome;
use windlass_engine::roll::edited_lines::blame_edited_lines;
use windlass_engine::roll::history::{ChangeFate, fails_alike, is_rejection};
use windlass_model::codes::git::REWOUND;
use windlass_model::codes::plan::{DIVERGED, HELD};
use windlass_model::finding::{Finding, Severity};
use windlass_model::ids::{ClusterName, short_commit};
use windlass_report::preview::Culprit;

/// How many reports are searched.
const REPORTS: u32 = 50;

pub(crate) struct UnresolvedRolls {
    /// The newest first.
    reports: Vec<Report>,
    /// The commit that was rolled out before them.
    pub(crate) rolled: Option<String>,
}

impl UnresolvedRolls {
    /// `before`: as it was when the report with this id was added.
    pub(crate) async fn read(
        store: &Store,
        cluster: &ClusterName,
        before: Option<i64>,
    ) -> Result<Self, StoreError> {
        let mut reports = store.reports_before(cluster, before, REPORTS).await?;
        let good = reports.iter().position(|report| is_good(&report.outcome));
        let rolled = good.and_then(|index| reports.drain(index..).next());
        Ok(Self {
            reports,
            rolled: rolled.map(|report| report.commit),
        })
    }

    /// With the one that was rolled out.
    pub(crate) fn commits(&self) -> BTreeSet<String> {
        let failed = self.reports.iter().map(|report| &report.commit);
        failed.chain(&self.rolled).cloned().collect()
    }

    /// The oldest report with the same failure. A failed renewal or repair of the commit that is
    /// rolled out is no fault of a change.
    pub(crate) fn first_like(&self, outcome: &Outcome) -> Option<&Report> {
        self.reports.iter().rfind(|report| {
            self.rolled.as_ref() != Some(&report.commit) && fails_alike(&report.outcome, outcome)
        })
    }

    /// The reports that speak against their commits, the oldest first, and one for each failure.
    pub(crate) fn rejections(&self) -> impl Iterator<Item = &Report> {
        self.reports.iter().rev().filter(|report| {
            is_rejection(&report.outcome)
                && self
                    .first_like(&report.outcome)
                    .is_none_or(|first| first.id == report.id)
        })
    }

    /// Why this commit waits for a person, whatever is merged into it.
    pub(crate) fn obstacle(&self, commit: &str) -> Option<&Finding> {
        let latest = self
            .reports
            .first()
            .filter(|latest| latest.commit == commit)?;
        obstacle(&latest.outcome)
    }

    /// Puts the edited lines first. Where this commit keeps the change of an earlier one that failed
    /// in the same way, puts the causes first that both have, and names that commit.
    pub(super) async fn trace_causes(
        &self,
        source: &GitSource,
        commit: &str,
        outcome: &mut Outcome,
    ) {
        let mut first = self
            .first_like(outcome)
            .filter(|first| first.commit != commit);
        if let Some(rolled) = &self.rolled
            && let Ok(live) = source.rolled_snapshot(rolled).await
            && let Ok(now) = source.rolled_snapshot(commit).await
        {
            blame_edited_lines(outcome, &live, &now);
            if let Some(report) = first
                && let Ok(failed) = source.rolled_snapshot(&report.commit).await
                && ChangeFate::of(&live, &failed, &now) != ChangeFate::Kept
            {
                first = None;
            }
        }
        let (Some(first), Outcome::RolledBack { failure, .. }) = (first, outcome) else {
            return;
        };
        let known = first
            .outcome
            .failure()
            .map_or(&[][..], |earlier| &earlier.causes);
        let is_known = |file: &str| known.iter().any(|cause| cause.at.file == file);
        failure
            .causes
            .sort_by_key(|cause| !is_known(&cause.at.file));
        if let Some(cause) = failure
            .causes
            .first_mut()
            .filter(|cause| is_known(&cause.at.file))
        {
            cause.why = format!(
                "{} (commit {} failed in the same way)",
                cause.why,
                short_commit(&first.commit)
            );
        }
    }
}

pub(crate) async fn culprit(store: &Store, report: &Report) -> Result<Culprit, StoreError> {
    let known = store.pull_requests(&report.cluster).await?;
    let merged = known
        .iter()
        .find(|known| known.merged.as_ref() == Some(&report.commit));
    Ok(Culprit {
        commit: report.commit.clone(),
        pull_request: merged.map(|known| known.number),
    })
}

/// When the state that previews land on began: a roll changed the nodes, or the branch was stopped.
/// A preview is outdated when this value changes.
pub(crate) async fn settled(
    store: &Store,
    cluster: &ClusterName,
) -> Result<Option<Timestamp>, StoreError> {
    let latest = store.reports(Some(cluster), 1).await?.pop();
    let stops =
        |report: &Report| is_rejection(&report.outcome) || obstacle(&report.outcome).is_some();
    let stopped = latest
        .filter(stops)
        .and_then(|report| Timestamp::from_millisecond(report.ended.as_millisecond()).ok());
    let held = store.hold(cluster).await?.map(|hold| hold.since);
    Ok(store.settled(cluster).await?.max(stopped).max(held))
}

pub(crate) fn is_good(outcome: &Outcome) -> bool {
    matches!(
        outcome,
        Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
    )
}

fn obstacle(outcome: &Outcome) -> Option<&Finding> {
    let Outcome::Refused { findings } = outcome else {
        return None;
    };
    findings.iter().find(|found| {
        found.severity == Severity::Error && [REWOUND, HELD, DIVERGED].contains(&found.code)
    })
}
