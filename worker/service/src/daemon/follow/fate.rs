//! Decides from the reports what became of a commit.

use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::{Outcome, OutcomeExt as _};
use windlass_report::preview::repeats;

use crate::overview::of_reports::is_inconclusive;

#[derive(Debug, PartialEq, Eq)]
pub(in crate::daemon) enum CommitFate<'a> {
    Pending,
    OnNodes,
    /// The report is the commit's own, or that of the newer commit which was to bring it.
    Failed(&'a Report),
}

/// `head` is the branch's newest commit, which contains `commit`. `is_rolled`: so does the commit
/// that was rolled out last, which is still on the branch. `reports`: the newest first.
pub(in crate::daemon) fn of_commit<'a>(
    commit: &str,
    head: &str,
    is_rolled: bool,
    reports: &'a [Report],
) -> CommitFate<'a> {
    let mut history = Vec::from_iter(reports.iter().filter(|report| report.commit == commit));
    history.retain(|report| !is_inconclusive(report));
    if is_rolled && history.iter().any(|report| has_succeeded(report)) {
        // A refused drift check leaves the commit where it is.
        history.retain(|report| {
            !matches!(report.outcome, Outcome::Refused { .. }) || repeats(&report.outcome)
        });
    }
    let latest = reports.iter().find(|report| !report.is_refused_rollback());
    let latest = latest.filter(|report| report.commit == head && !is_inconclusive(report));
    if let Some(&last) = history.first().filter(|report| !has_succeeded(report)) {
        // The newer commit may be its revert, so that one's success does not count.
        let stands = match commit == head {
            true => latest.is_some(),
            false => is_at_fault(last),
        };
        if stands {
            return CommitFate::Failed(last);
        }
    }
    match latest {
        _ if is_rolled => CommitFate::OnNodes,
        Some(report) if !has_succeeded(report) => CommitFate::Failed(report),
        _ => CommitFate::Pending,
    }
}

pub(in crate::daemon) fn has_succeeded(report: &Report) -> bool {
    matches!(
        report.outcome,
        Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
    )
}

/// As opposed to a hold or an unreachable node.
fn is_at_fault(report: &Report) -> bool {
    match &report.outcome {
        Outcome::Refused { .. } => report.bundle.is_none() || repeats(&report.outcome),
        Outcome::TakenBack { .. } => true,
        outcome => outcome.quarantines() || outcome.waits_for_action(),
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use windlass_engine::outcome::{RollFailure, RollFailureExt as _};
    use windlass_model::codes::plan::{CANCELLED, DRIFT, HELD, QUARANTINED};
    use windlass_model::finding::{Finding, Findings};
    use windlass_model::ids::Digest;

    use super::*;

    /// From "COMMIT:OUTCOME".
    fn report(text: &str) -> Report {
        let (commit, word) = text.split_once(':').unwrap();
        let node = "vps1".parse().unwrap();
        let refused = |code| Outcome::Refused {
            findings: Findings::from_iter([Finding::error(code, "")]),
        };
        let back = |failure| Outcome::RolledBack {
            failure,
            nodes: vec![],
            kept: vec![],
        };
        Report {
            id: 0,
            roll: None,
            cluster: "example".parse().unwrap(),
            commit: commit.to_owned(),
            subject: text.to_owned(),
            bundle: (word != "invalid").then(|| Digest::of(b"")),
            reviewed: None,
            trigger: "push".to_owned(),
            started: Timestamp::UNIX_EPOCH,
            ended: Timestamp::UNIX_EPOCH,
            outcome: match word {
                "ok" => Outcome::Unchanged { skipped: vec![] },
                "failed" => back(RollFailure::new(&node, "gates", "", "")),
                "waits" => back(RollFailure::waiting(&node, "")),
                "undone" => Outcome::TakenBack { nodes: vec![] },
                "cancelled" => refused(CANCELLED),
                "held" => refused(HELD),
                "quarantined" => refused(QUARANTINED),
                _ => refused(DRIFT),
            },
        }
    }

    #[test]
    fn the_fate_of_b_on_a_branch_a_b_c() {
        for (head, is_rolled, reports, expected) in [
            ("b", false, "", "pending"),
            ("b", false, "a:failed", "pending"),
            ("b", false, "b:cancelled b:failed", "pending"),
            ("b", false, "b:waits", "b:waits"),
            ("b", false, "b:held", "b:held"),
            ("b", false, "b:undone b:ok", "b:undone"),
            ("b", true, "b:ok b:failed", "on nodes"),
            ("b", true, "b:refused b:ok", "on nodes"),
            ("b", true, "b:quarantined b:ok", "b:quarantined"),
            // The branch was rewound.
            ("b", false, "c:ok b:ok", "pending"),
            ("b", false, "c:ok b:failed", "pending"),
            ("b", false, "b:refused c:ok b:ok", "b:refused"),
            ("b", true, "c:invalid b:ok", "on nodes"),
            // It was superseded.
            ("c", false, "b:cancelled", "pending"),
            ("c", false, "b:held", "pending"),
            ("c", false, "c:failed b:cancelled", "c:failed"),
            ("c", true, "c:ok", "on nodes"),
            ("c", true, "c:ok b:held", "on nodes"),
            ("c", true, "c:failed b:ok", "on nodes"),
            ("c", true, "c:ok b:failed", "b:failed"),
            ("c", true, "c:ok b:waits", "b:waits"),
            ("c", true, "c:ok b:invalid", "b:invalid"),
        ] {
            let history = Vec::from_iter(reports.split_whitespace().map(report));
            let found = match of_commit("b", head, is_rolled, &history) {
                CommitFate::Pending => "pending",
                CommitFate::OnNodes => "on nodes",
                CommitFate::Failed(report) => &report.subject,
            };
            assert_eq!(found, expected, "at {head} after {reports}");
        }
    }
}
