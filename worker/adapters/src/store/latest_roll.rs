//! Finds in the history the roll that a rollback would take back. The nodes have the last word;
//! this is what a person is shown before.

use windlass_engine::observed::{NodeState, TurnRecordPhase};
use windlass_engine::outcome::Outcome;
use windlass_model::codes::git::BRANCH_MISSING;
use windlass_model::ids::{ClusterName, NodeName};

use super::reports::Report;
use super::{Store, StoreError};

/// The trigger of a rollback's own report.
pub const ROLLBACK: &str = "rollback";
/// How many reports are searched.
const RECENT: u32 = 200;

/// The latest roll that gave a node a turn.
#[derive(Debug, Clone)]
pub struct LatestRoll {
    pub report: Report,
    /// Nodes that did not go back since, in the order of their turns.
    pub standing: Vec<NodeName>,
    /// The last report before it after which the nodes held what they should.
    pub before: Option<Report>,
}

impl Report {
    /// The rollback was refused, and not its commit, which the nodes still hold.
    pub fn is_refused_rollback(&self) -> bool {
        self.trigger == ROLLBACK && matches!(self.outcome, Outcome::Refused { .. })
    }

    /// The branch does not exist, and this worker has never seen it.
    pub fn awaits_first_push(&self) -> bool {
        let Outcome::Refused { findings } = &self.outcome else {
            return false;
        };
        self.commit.is_empty()
            && findings
                .iter()
                .any(|finding| finding.code == BRANCH_MISSING)
    }
}

impl LatestRoll {
    /// Whether the node is amid a turn that began from what this roll left: that of a later roll,
    /// which has no report here.
    pub fn is_overlaid(&self, state: &NodeState) -> bool {
        use TurnRecordPhase::{Activated, Activating, RollingBack, Stuck};
        let Some((turn, current)) = state.latest_turn.as_ref().zip(state.current.as_ref()) else {
            return false;
        };
        !matches!(self.report.outcome, Outcome::Stuck { .. })
            && matches!(turn.phase, Activating | Activated | RollingBack | Stuck)
            && current.commit == self.report.commit
            && turn.base == Some(current.digest)
    }
}

impl Store {
    pub async fn latest_roll(
        &self,
        cluster: &ClusterName,
    ) -> Result<Option<LatestRoll>, StoreError> {
        let reports = self.reports(Some(cluster), RECENT).await?;
        Ok(latest(&reports))
    }
}

/// `reports`: the newest first.
fn latest(reports: &[Report]) -> Option<LatestRoll> {
    let mut numbered = reports.iter().enumerate();
    let (at, report, mut standing) =
        numbered.find_map(|(at, report)| Some((at, report, left_on(report)?)))?;
    for later in reports.iter().take(at) {
        if let Outcome::TakenBack { nodes, .. } = &later.outcome {
            standing.retain(|node| !nodes.contains(node));
        }
    }
    Some(LatestRoll {
        report: report.clone(),
        standing,
        before: held_before(reports.iter().skip(at + 1)).cloned(),
    })
}

/// The nodes that a roll left changed; `None` for a report of something else.
fn left_on(report: &Report) -> Option<Vec<NodeName>> {
    match &report.outcome {
        _ if report.trigger == ROLLBACK => None,
        Outcome::RolledOut { nodes, .. } | Outcome::Overtaken { nodes, .. } => {
            (!nodes.is_empty()).then(|| nodes.clone())
        }
        Outcome::RolledBack { nodes, kept, .. } => {
            (!nodes.is_empty() || !kept.is_empty()).then(|| kept.clone())
        }
        Outcome::Stuck { nodes, .. } => Some(nodes.iter().map(|it| it.node.clone()).collect()),
        Outcome::Unchanged { .. } | Outcome::TakenBack { .. } | Outcome::Refused { .. } => None,
    }
}

/// Skips what an earlier rollback took back.
fn held_before<'a>(mut earlier: impl Iterator<Item = &'a Report>) -> Option<&'a Report> {
    let mut is_taken_back = false;
    earlier.find(|report| match &report.outcome {
        Outcome::RolledOut { .. } | Outcome::Unchanged { .. } if !is_taken_back => true,
        Outcome::TakenBack { .. } | Outcome::Stuck { .. } if report.trigger == ROLLBACK => {
            is_taken_back = true;
            false
        }
        _ => {
            is_taken_back &= left_on(report).is_none();
            false
        }
    })
}
