//! Takes the latest roll back because a person asked for it in the web UI, as `windlass rollback`
//! does. The nodes report which turns are still in place, so a redelivered event continues with the
//! rest, at any worker. They also remember what went back, which keeps a sweep from rolling it again.

use std::collections::BTreeSet;

use jiff::Timestamp;
use windlass_adapters::ports::Fence;
use windlass_adapters::queue::{Event, OperatorRequest, RollbackRequest};
use windlass_adapters::store::latest_roll::{LatestRoll, ROLLBACK};
use windlass_engine::observed::{Observed, TurnRecordPhase};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{TakingBack, taken_back_by_majority};
use windlass_model::codes::plan::CANCELLED;
use windlass_model::fence::next_generation;
use windlass_model::finding::Finding;
use windlass_model::ids::{ClusterName, NodeName, short_commit};

use super::active_roll::SharedRolls;
use super::fleet::Fleet;
use super::report::Reports;
use super::results::{EventResult, ReportDraft};
use super::roller::Roller;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::roll::cluster_observation::ObservationCache;
use crate::roll::observation_details::RollbackTurn;
use crate::roll::take_back::{self, TakeBack};
use crate::roll::{RollPermit, observe};

pub(super) struct Rollback<'a, F> {
    pub(super) roller: &'a Roller<F>,
    pub(super) pipeline: &'a Pipeline,
    pub(super) sharing: &'a SharedRolls,
    pub(super) reports: Reports<'a>,
}

/// Shows a rollback until it is dropped, however that ends.
struct ShownRollback<'a> {
    observations: &'a ObservationCache,
    cluster: &'a ClusterName,
}

impl ShownRollback<'_> {
    fn show(&self, turn: Option<RollbackTurn>) {
        self.observations
            .change(self.cluster, |observation| observation.rollback = turn);
    }
}

impl Drop for ShownRollback<'_> {
    fn drop(&mut self) {
        self.show(None);
    }
}

pub(super) fn requested(event: &Event) -> Option<RollbackRequest> {
    match serde_json::from_value(event.data.clone()?) {
        Ok(OperatorRequest::RollBack(request)) => Some(request),
        _ => None,
    }
}

impl<F: Fleet> Rollback<'_, F> {
    pub(super) async fn run(
        &self,
        _: &RollPermit,
        event: &Event,
        request: &RollbackRequest,
    ) -> Result<EventResult, EventError> {
        let (name, started) = (format!("{ROLLBACK}-{}", event.id), Timestamp::now());
        if self.reports.store.report_of(&name).await?.is_some() {
            return Ok(EventResult::default());
        }
        let shown = ShownRollback {
            observations: self.roller.live.observations(),
            cluster: self.reports.cluster,
        };
        let ended = ReportDraft {
            roll: Some(name),
            number: None,
            commit: request.commit.clone(),
            subject: request.subject.clone(),
            bundle: None,
            reviewed: None,
            by: Some(request.by.clone()),
            outcome: self.take_back(request, &shown).await?,
        };
        let report = self.reports.remember(ended, (ROLLBACK, true), started);
        Ok(EventResult {
            report: Some(report.await?),
            then: None,
        })
    }

    async fn take_back(
        &self,
        request: &RollbackRequest,
        shown: &ShownRollback<'_>,
    ) -> Result<Outcome, EventError> {
        let Reports { cluster, store, .. } = self.reports;
        let latest = store.latest_roll(cluster).await?;
        let latest = latest.filter(|it| it.report.roll.as_ref() == Some(&request.roll));
        // A worker that does not know the roll yet goes by the nodes alone.
        if latest.is_none() && store.report_of(&request.roll).await?.is_some() {
            return Ok(too_late(request));
        }
        let model = self.pipeline.model_of(&request.commit).await?;
        let nodes = self.roller.nodes(&model)?;
        let mut order: Vec<NodeName> = model.in_order().map(|(name, _)| name.clone()).collect();
        order.reverse();
        let observed = observe::all(&nodes, order.iter().cloned()).await;
        // Waits for a roll that other workers carry out.
        self.sharing.forsaken(&observed)?;
        let wanted: BTreeSet<NodeName> = request.node.iter().cloned().collect();
        let is_overlaid = |taking: &TakingBack| {
            let mut states = taking
                .turns
                .iter()
                .filter_map(|(node, _)| observed.state(node));
            states.any(|state| latest.as_ref().is_some_and(|it| it.is_overlaid(state)))
        };
        let taking = match taken_back_by_majority(&observed, &order, &wanted, &request.commit) {
            Ok(taking) if is_of(&request.commit, &taking, &observed) && !is_overlaid(&taking) => {
                taking
            }
            Ok(_) => return Ok(too_late(request)),
            Err(findings) => return Ok(Outcome::Refused { findings }),
        };
        self.unsettle(request, latest.as_ref()).await?;
        let mut back = TakeBack {
            nodes: &*nodes,
            fence: Fence {
                cluster: cluster.clone(),
                number: next_generation(observed.highest_fence()),
                holder: self.roller.holder.clone(),
            },
            members: take_back::members(&observed, &wanted),
            done: taking.back,
            stuck: Vec::new(),
        };
        for (node, turn) in &taking.turns {
            if self.roller.stop.is_cancelled() {
                let why = "the worker stopped before all nodes rolled back";
                return Err(EventError::Retry(why.to_owned()));
            }
            shown.show(Some(RollbackTurn {
                commit: request.commit.clone(),
                node: node.clone(),
                back: back.done.clone(),
            }));
            if back.turn(node, turn).await {
                tracing::info!(%cluster, %node, by = request.by, "the node rolled back");
            }
        }
        Ok(back.outcome().await)
    }

    /// The commit counts as rolled out no longer: such a one passes holds and reviews. Stored before
    /// a node goes back, so that a crash cannot lose it.
    async fn unsettle(
        &self,
        request: &RollbackRequest,
        latest: Option<&LatestRoll>,
    ) -> Result<(), EventError> {
        let Reports { cluster, store, .. } = self.reports;
        let before = latest.and_then(|latest| latest.before.as_ref());
        let before = before.map(|before| before.commit.as_str());
        store.taken_back_to(cluster, before).await?;
        if let Some(bundle) = latest.and_then(|latest| latest.report.bundle)
            && store.tried(cluster, bundle).await?.is_none()
        {
            let reason = format!("rolled back by {}", request.by);
            store.quarantine(cluster, bundle, &reason).await?;
        }
        Ok(())
    }
}

/// Whether no node has confirmed another commit in the turn that would go back, as after a roll by
/// hand or by a worker whose report is still on its way.
fn is_of(commit: &str, taking: &TakingBack, observed: &Observed) -> bool {
    taking.turns.iter().all(|(node, turn)| {
        let current = observed.state(node).and_then(|it| it.current.as_ref());
        let is_stuck = turn.phase != TurnRecordPhase::Confirmed;
        is_stuck || current.is_none_or(|current| current.commit == commit)
    })
}

fn too_late(request: &RollbackRequest) -> Outcome {
    let commit = short_commit(&request.commit);
    let message = format!("{commit} was not rolled back: another roll came after it");
    let hint = "check the latest roll, and roll that one back if it is wrong too";
    let finding = Finding::error(CANCELLED, message).hint(hint);
    Outcome::Refused {
        findings: [finding].into_iter().collect(),
    }
}
