//! Ends a roll that no worker continues, so that another can begin and every roll has an outcome.
//! Its messages may be lost, or a worker that was cut off may still carry it out. So the order
//! matters: first the nodes are claimed for a turn after all that it can have, and so refuse
//! whatever it still does. Then the outcome is stored, and only then are the nodes released. If the
//! worker dies in between, the roll stays active, and the next worker ends it with the same
//! outcome.

use jiff::Timestamp;
use windlass_adapters::ports::{Fence, NodeError, NodeWriter};
use windlass_engine::outcome::Outcome;
use windlass_model::fence::{Claim, TurnId, generation};
use windlass_model::ids::{ClusterName, short_commit};

use super::active_roll::AbandonedRoll;
use super::report::Reports;
use super::results::{PlannedRoll, ReportDraft};
use crate::pipeline::error::EventError;

/// `worker` is this worker's name on the nodes, `trigger` the event that woke it.
pub(super) async fn overtake<N: NodeWriter>(
    abandoned: &AbandonedRoll,
    planned: &PlannedRoll<N>,
    reports: Reports<'_>,
    (worker, trigger): (&str, &str),
) -> Result<(), EventError> {
    let roll = &abandoned.claim.turn.roll;
    let by = planned.plan.commit.clone();
    let (cluster, number) = (reports.cluster, generation(abandoned.fence));
    tracing::warn!(%cluster, roll = number, by = short_commit(&by), "ending an abandoned roll");
    let fence = |after, over| fence(abandoned, reports.cluster, worker, (after, over));
    claim_all(abandoned, &*planned.nodes, &fence(1, false)).await?;
    let left = abandoned.nodes.difference(&abandoned.done);
    let outcome = Outcome::Overtaken {
        by,
        nodes: abandoned.done.iter().cloned().collect(),
        left: left.cloned().collect(),
    };
    let ended = ReportDraft {
        roll: Some(roll.clone()),
        number: Some(generation(abandoned.fence)),
        commit: abandoned.commit.clone(),
        subject: String::new(),
        bundle: None,
        reviewed: None,
        by: None,
        outcome,
    };
    let now = Timestamp::now();
    reports.remember(ended, (trigger, false), now).await?;
    claim_all(abandoned, &*planned.nodes, &fence(2, true)).await
}

fn fence(
    abandoned: &AbandonedRoll,
    cluster: &ClusterName,
    worker: &str,
    (after, over): (u64, bool),
) -> Fence {
    let turn = TurnId {
        roll: abandoned.claim.turn.roll.clone(),
        number: u32::MAX,
        after: abandoned.fence,
    };
    let worker = worker.to_owned();
    Fence {
        cluster: cluster.clone(),
        number: abandoned.fence.saturating_add(after),
        holder: Claim { worker, turn, over }.to_string(),
    }
}

async fn claim_all(
    abandoned: &AbandonedRoll,
    nodes: &impl NodeWriter,
    fence: &Fence,
) -> Result<(), EventError> {
    for node in &abandoned.nodes {
        match nodes.claim(fence, node).await {
            Ok(_) => {}
            Err(error @ NodeError::Fenced { .. }) => {
                return Err(EventError::Retry(error.to_string()));
            }
            Err(error) => {
                tracing::warn!(%node, %error, "cannot claim the node; the next roll's fence will keep the abandoned one out");
            }
        }
    }
    Ok(())
}
