//! Compares the nodes with the newest commit: all stages up to the plan. It changes nothing itself,
//! because a roll may begin beside it: a difference leads to a sweep in the cluster's own lane,
//! which checks again before it acts.

use windlass_engine::outcome::Outcome;
use windlass_model::codes::{nodes, plan};

use super::report::Reports;
use super::results::{PlanResult, ReportDraft};
use crate::pipeline::error::EventError;

/// What the comparison showed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DriftStatus {
    /// Nothing beyond the latest report. `behind`: a node is still unreachable.
    AsKnown { behind: bool },
    /// There is something to roll or to report.
    Differs(String),
}

/// Compares the result of planning with the latest report, and stores the answer for operators.
pub(super) async fn compare<N>(
    planned: PlanResult<N>,
    reports: Reports<'_>,
) -> Result<DriftStatus, EventError> {
    let ended = match planned {
        PlanResult::Nothing => return Ok(DriftStatus::AsKnown { behind: false }),
        PlanResult::Idle(planned) => {
            let behind = !planned.plan.skipped.is_empty();
            return store(DriftStatus::AsKnown { behind }, reports).await;
        }
        PlanResult::Ended(ended) => *ended,
        PlanResult::Planned(planned) if planned.plan.turns.is_empty() => {
            let skipped = planned.plan.skipped.clone();
            ReportDraft::of_plan(&planned.plan, Outcome::Unchanged { skipped })
        }
        PlanResult::Planned(planned) => {
            let nodes = planned.plan.turns.keys();
            let nodes: Vec<&str> = nodes.map(|node| node.as_str()).collect();
            let words = format!("to be brought up to date: {}", nodes.join(", "));
            return store(DriftStatus::Differs(words), reports).await;
        }
    };
    let outcome = &ended.outcome;
    let compared = if reports.is_reported(&ended.commit, outcome).await? {
        let behind = leaves_behind(outcome);
        DriftStatus::AsKnown { behind }
    } else {
        DriftStatus::Differs(format!(
            "the last report is out of date: {}",
            match outcome {
                Outcome::Unchanged { .. } => "no node needs a change",
                _ => "the commit is refused",
            }
        ))
    };
    store(compared, reports).await
}

/// Whether a node's outage has left work, so that the next comparison is due soon.
pub(crate) fn leaves_behind(outcome: &Outcome) -> bool {
    match outcome {
        Outcome::Unchanged { skipped } | Outcome::RolledOut { skipped, .. } => !skipped.is_empty(),
        // The node went down while it was staged, or has returned in the middle of an old turn.
        Outcome::Refused { findings } => findings
            .iter()
            .any(|it| [nodes::UNREACHABLE, plan::UNFINISHED].contains(&it.code)),
        Outcome::Stuck { .. }
        | Outcome::RolledBack { .. }
        | Outcome::Overtaken { .. }
        | Outcome::TakenBack { .. } => false,
    }
}

async fn store(compared: DriftStatus, reports: Reports<'_>) -> Result<DriftStatus, EventError> {
    let words = match &compared {
        DriftStatus::AsKnown { behind: false } => "as it was told last",
        DriftStatus::AsKnown { behind: true } => "a node is still away",
        DriftStatus::Differs(words) => words,
    };
    reports.store.compared(reports.cluster, words).await?;
    Ok(compared)
}
