//! Decides what became of a commit: by what the nodes run, and otherwise by the reports.

use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::{AppChange, ReleaseState};
use windlass_report::preview::repeats;

use crate::deploy::releases::report_of;
use crate::overview::of_reports::is_inconclusive;

#[derive(Debug, PartialEq, Eq)]
pub(in crate::daemon) enum CommitFate<'a> {
    Pending,
    OnNodes,
    /// The report is the commit's own, or that of the newer commit which was to bring it.
    Failed(&'a Report),
    /// The nodes run without it, and this worker has no report that says why.
    LeftOut(&'a AppChange),
}

/// Corrects what the reports suggest, because a roll can succeed without a commit that it contains,
/// or bring one that has failed before. `runs`: the nodes have all that the commit has changed.
pub(in crate::daemon) fn by_nodes<'a>(
    reported: CommitFate<'a>,
    (commit, head): (&str, &str),
    (state, runs): (&'a ReleaseState, bool),
    reports: &'a [Report],
) -> CommitFate<'a> {
    // The changes of a failed roll are tried alone, unless something refuses that.
    let is_dividing = state.left_out.iter().any(AppChange::is_untried);
    let obstacle = reports.first().filter(|last| {
        matches!(
            last.outcome,
            Outcome::Refused { .. } | Outcome::Stuck { .. }
        ) && !is_inconclusive(last)
    });
    match (state.left_out_with(commit), reported) {
        (None, CommitFate::Failed(_)) if runs && commit != head => CommitFate::OnNodes,
        (None, reported) if !is_dividing || commit != head => reported,
        // The push's other applications have their rolls before its report ends.
        (Some(_), _) if is_dividing && commit == head => {
            obstacle.map_or(CommitFate::Pending, CommitFate::Failed)
        }
        (Some(change), reported) if !change.is_untried() => match reported {
            CommitFate::Failed(report) if commit == head => CommitFate::Failed(report),
            _ => report_of(change, reports).map_or(CommitFate::LeftOut(change), CommitFate::Failed),
        },
        _ => obstacle.map_or(CommitFate::Pending, CommitFate::Failed),
    }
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
    use windlass_engine::outcome::RollFailure;
    use windlass_engine::releases::LeftOutReason::{Failed, Untried};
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
            deferred: Vec::new(),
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
            by: None,
            started: Timestamp::UNIX_EPOCH,
            ended: Timestamp::UNIX_EPOCH,
            outcome: match word {
                "ok" => Outcome::Unchanged { skipped: vec![] },
                "failed" => back(RollFailure::new(&node, "gates", "", "")),
                "waits" => back(RollFailure::waiting(&node, "")),
                "undone" => Outcome::TakenBack {
                    nodes: vec![],
                    deferred: Vec::new(),
                },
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
            let found = word(of_commit("b", head, is_rolled, &history));
            assert_eq!(found, expected, "at {head} after {reports}");
        }
    }

    fn word(fate: CommitFate<'_>) -> &str {
        match fate {
            CommitFate::Pending => "pending",
            CommitFate::OnNodes => "on nodes",
            CommitFate::Failed(report) => &report.subject,
            CommitFate::LeftOut(_) => "left out",
        }
    }

    #[test]
    fn the_nodes_correct_the_fate_of_b() {
        for (head, left_out, runs, reports, expected) in [
            (
                "d",
                Some(("b c", Failed)),
                false,
                "d:ok c:failed b:cancelled",
                "c:failed",
            ),
            ("d", Some(("b", Failed)), false, "d:ok", "left out"),
            ("b", Some(("b", Failed)), false, "a:ok b:failed", "b:failed"),
            ("c", Some(("c", Failed)), true, "c:failed b:ok", "on nodes"),
            ("c", None, true, "c:ok b:failed", "on nodes"),
            ("c", None, false, "c:ok b:failed", "b:failed"),
            ("b", Some(("b", Untried)), false, "b:failed", "pending"),
            ("b", Some(("a", Untried)), false, "b:failed", "pending"),
            (
                "b",
                Some(("b", Untried)),
                false,
                "a:held b:failed",
                "a:held",
            ),
        ] {
            let history = Vec::from_iter(reports.split_whitespace().map(report));
            let change = left_out.map(|(commits, reason)| AppChange {
                commits: commits.split(' ').map(str::to_owned).collect(),
                reason,
                ..AppChange::default()
            });
            let state = ReleaseState {
                left_out: change.into_iter().collect(),
                ..ReleaseState::default()
            };
            let reported = of_commit("b", head, head != "b", &history);
            let found = word(by_nodes(reported, ("b", head), (&state, runs), &history));
            assert_eq!(found, expected, "at {head} after {reports}");
        }
    }

    #[test]
    fn a_push_is_followed_until_each_of_its_applications_has_had_a_roll() {
        let history = [report("b:failed")];
        let change = |commit: &str, reason| AppChange {
            commits: vec![commit.to_owned()],
            reason,
            ..AppChange::default()
        };
        for (other, expected) in [(Untried, "pending"), (Failed, "b:failed")] {
            let state = ReleaseState {
                left_out: vec![change("a", other), change("b", Failed)],
                ..ReleaseState::default()
            };
            let reported = of_commit("b", "b", false, &history);
            let found = by_nodes(reported, ("b", "b"), (&state, false), &history);
            assert_eq!(word(found), expected);
        }
    }
}
