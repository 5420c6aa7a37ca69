//! Decides what became of a release. The nodes tell whether it runs, and the reports only why not.

use windlass_model::ids::Digest;

use super::state::{AppChange, VersionStatus};
use crate::follower::ReleaseOutcome;
use crate::outcome::Outcome;

/// The part of a roll's report that bears on a release.
#[derive(Debug, Clone)]
pub struct ReportSummary {
    pub id: i64,
    pub commit: String,
    /// `None` if the commit gave no bundle.
    pub bundle: Option<Digest>,
    pub result: ReportedResult,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReportedResult {
    Succeeded,
    /// The roll has failed on a node.
    Failed,
    /// The roll has ended otherwise, for example in a refusal.
    Other,
}

/// What the nodes and the reports say about one release.
#[derive(Debug, Clone, Copy)]
pub struct ReleaseEvidence<'a> {
    pub status: VersionStatus<'a>,
    /// The commit that has written the version.
    pub commit: &'a str,
    /// The commit that was rolled out last.
    pub live: Option<&'a str>,
    /// The reports, the newest first.
    pub reports: &'a [ReportSummary],
    /// The id of the report that has stopped `commit`, or the newer commit that was to bring it.
    pub obstacle: Option<i64>,
}

impl ReportedResult {
    pub fn of(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::RolledOut { .. } | Outcome::Unchanged { .. } => Self::Succeeded,
            _ if outcome.failure().is_some() => Self::Failed,
            _ => Self::Other,
        }
    }
}

impl ReleaseEvidence<'_> {
    /// The release's outcome, with the report that explains it.
    pub fn outcome(&self) -> ReleaseOutcome {
        match self.status {
            VersionStatus::Live => {
                let own = self.first_success(self.commit);
                ReleaseOutcome::Live(own.or_else(|| self.first_success(self.live?)))
            }
            VersionStatus::LeftOut(change) if !change.is_untried() => {
                let index = failure_index(change, self.reports);
                ReleaseOutcome::Failed(index.map(|index| self.reports[index].id))
            }
            // A refused commit never reaches the nodes.
            VersionStatus::Open | VersionStatus::Replaced if self.obstacle.is_some() => {
                ReleaseOutcome::Failed(self.obstacle)
            }
            status => status.outcome(),
        }
    }

    fn first_success(&self, commit: &str) -> Option<i64> {
        let mut reports = self.reports.iter();
        let first =
            reports.rfind(|it| it.result == ReportedResult::Succeeded && it.commit == commit);
        first.map(|report| report.id)
    }
}

/// The position of the report of the roll that a change has failed in. `reports`: the newest first.
pub fn failure_index(change: &AppChange, reports: &[ReportSummary]) -> Option<usize> {
    let has_failed = |report: &ReportSummary| report.result == ReportedResult::Failed;
    let by_bundle = |report: &ReportSummary| has_failed(report) && report.bundle == change.bundle;
    let by_commit = |report: &ReportSummary| has_failed(report) && report.commit == change.commit();
    let own = reports.iter().position(by_bundle);
    own.or_else(|| reports.iter().position(by_commit))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::follower::ReleaseOutcome::{Failed, Live, Pending, Replaced};
    use crate::releases::LeftOutReason;

    /// Parses "ID:COMMIT:RESULT". The bundle is the digest of the commit's name.
    fn report(text: &str) -> ReportSummary {
        let parts = Vec::from_iter(text.split(':'));
        ReportSummary {
            id: parts[0].parse().unwrap(),
            commit: parts[1].to_owned(),
            bundle: Some(Digest::of(parts[1].as_bytes())),
            result: match parts[2] {
                "ok" => ReportedResult::Succeeded,
                "failed" => ReportedResult::Failed,
                _ => ReportedResult::Other,
            },
        }
    }

    #[test]
    fn the_outcome_of_b_names_its_report_while_c_is_live() {
        let change = |reason| AppChange {
            commits: vec!["b".to_owned()],
            reason,
            bundle: Some(Digest::of(b"d")),
            ..AppChange::default()
        };
        let (bad, new) = (
            change(LeftOutReason::Failed),
            change(LeftOutReason::Untried),
        );
        let (failed, untried) = (VersionStatus::LeftOut(&bad), VersionStatus::LeftOut(&new));
        let (live, open) = (VersionStatus::Live, VersionStatus::Open);
        for (status, reports, obstacle, expected) in [
            (live, "3:c:ok 2:b:ok 1:b:ok", None, Live(Some(1))),
            (live, "2:c:ok 1:b:failed", Some(1), Live(Some(2))),
            (live, "1:a:ok", None, Live(None)),
            (failed, "2:b:failed 1:d:failed", None, Failed(Some(1))),
            (failed, "2:b:failed 1:b:failed", None, Failed(Some(2))),
            (failed, "2:d:refused 1:a:failed", Some(2), Failed(None)),
            (untried, "1:d:failed", Some(1), Pending),
            (open, "1:b:refused", Some(1), Failed(Some(1))),
            (open, "1:b:refused", None, Pending),
            (
                VersionStatus::Replaced,
                "1:b:refused",
                Some(1),
                Failed(Some(1)),
            ),
            (VersionStatus::Replaced, "1:c:ok", None, Replaced),
        ] {
            let summaries = Vec::from_iter(reports.split(' ').map(report));
            let evidence = ReleaseEvidence {
                status,
                commit: "b",
                live: Some("c"),
                reports: &summaries,
                obstacle,
            };
            assert_eq!(evidence.outcome(), expected, "{status:?} after {reports}");
        }
    }
}
