//! What the stages of a deploy return: planning, rolling, and the event as a whole.

use std::sync::Arc;

use windlass_adapters::queue::Event;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::releases::RollChoice;
use windlass_model::fence::generation;
use windlass_model::finding::Findings;
use windlass_model::ids::Digest;

use super::active_roll::AbandonedRoll;
use super::releases::ReleaseReading;
use crate::pipeline::prepare::RenderedCommit;

/// The result of planning, which changes nothing on a node.
pub(super) enum PlanResult<N> {
    /// The commit is rolled out already.
    Nothing,
    /// A release has failed, and no node needs a turn without it.
    Idle(Box<PlannedRoll<N>>),
    Ended(Box<ReportDraft>),
    Planned(Box<PlannedRoll<N>>),
}

pub(super) struct PlannedRoll<N> {
    pub(super) rendered: RenderedCommit,
    pub(super) plan: Plan,
    pub(super) nodes: Arc<N>,
    /// Another roll that must be ended first.
    pub(super) abandoned: Option<AbandonedRoll>,
    /// `None` in a cluster without applications.
    pub(super) releases: Option<(ReleaseReading, RollChoice)>,
}

/// The result of an event.
pub(super) enum RollResult {
    /// There is nothing to report: the work was done before.
    Nothing,
    Ended(Box<ReportDraft>),
    /// The roll continues with this turn.
    Next(Event),
}

/// A report before it is stored.
pub(super) struct ReportDraft {
    /// The roll's name where several workers may report it, so that it gets one report.
    pub(super) roll: Option<String>,
    /// The generation of the roll's fences, which names it in the log. `None` if no node has
    /// a turn: the next roll then gets the same generation.
    pub(super) number: Option<u64>,
    pub(super) commit: String,
    pub(super) subject: String,
    pub(super) bundle: Option<Digest>,
    /// The digest of what a review can show of the bundle.
    pub(super) reviewed: Option<Digest>,
    /// Who asked for a rollback.
    pub(super) by: Option<String>,
    pub(super) outcome: Outcome,
}

impl ReportDraft {
    /// The report of a plan that was carried out or refused.
    pub(super) fn of_plan(plan: &Plan, outcome: Outcome) -> Self {
        Self {
            roll: None,
            number: (!plan.turns.is_empty()).then(|| generation(plan.fence)),
            commit: plan.commit.clone(),
            subject: plan.subject.clone(),
            bundle: Some(plan.bundle),
            reviewed: plan.reviewed,
            by: None,
            outcome,
        }
    }

    /// The report of a commit that has no plan.
    pub(super) fn refused(commit: String, subject: String, findings: Findings) -> Self {
        Self {
            roll: None,
            number: None,
            commit,
            subject,
            bundle: None,
            reviewed: None,
            by: None,
            outcome: Outcome::Refused { findings },
        }
    }
}

/// What the event's handler reports and publishes.
#[derive(Debug, Default)]
pub(crate) struct EventResult {
    /// `None`: there is nothing to report.
    pub report: Option<Report>,
    /// Published together with the event's acknowledgement, so that a crash cannot lose it.
    pub then: Option<Event>,
}
