//! Carries out a roll that moves from worker to worker, one turn in each message. A worker keeps
//! nothing of it: it publishes the next turn together with its acknowledgement, so that no turn is
//! lost when a worker dies.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use uuid::Uuid;
use windlass_adapters::ports::Fence;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::regression::RollBaseline;
use windlass_engine::roll::TurnMessage;
use windlass_model::codes::plan as plan_codes;
use windlass_model::fence::{TurnStatus, generation};
use windlass_model::finding::{Finding, Findings};

use super::branch_monitor;
use super::fleet::Fleet;
use super::report::Reports;
use super::results::{EventResult, PlannedRoll, ReportDraft, RollResult};
use super::roll_connections::RollConnections;
use super::roller::Roller;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::roll::turns::{MessageJournal, TurnResult};
use crate::roll::{Driver, RollPermit, RollSignals};

/// How soon to retry storing a roll's outcome. Shorter than the patience of `ActiveRollDetector`,
/// so that no worker takes the roll for abandoned.
const REPORT_RETRY: Duration = Duration::from_secs(20);

/// Carries out turns, and reports how their rolls ended.
pub(super) struct Turns<'a, F> {
    pub(super) roller: &'a Roller<F>,
    pub(super) pipeline: &'a Pipeline,
    pub(super) reports: Reports<'a>,
    pub(super) connections: &'a RollConnections,
    /// In bytes, of a roll's first message.
    pub(super) largest_message: usize,
}

impl<F: Fleet> Turns<'_, F> {
    /// Begins a roll whose turns travel in messages.
    pub(super) async fn open(
        &self,
        permit: &RollPermit,
        planned: &PlannedRoll<F::Nodes>,
        event: &Event,
    ) -> Result<RollResult, EventError> {
        let plan = &planned.plan;
        let roll = Uuid::new_v4().to_string();
        let mut message = TurnMessage {
            roll: roll.clone(),
            turn: 1,
            trigger: event.kind.word().to_owned(),
            started: Timestamp::now(),
            plan: plan.clone().without_secret_digests(),
            entries: Vec::new(),
        };
        // Only warnings are left, and a worker of the previous release may not know their codes.
        message.plan.findings = Findings::default();
        // Checked before any node is touched. What staging adds to the message is small.
        let size = serde_json::to_vec(&self.event(&message)?)?.len();
        if size > self.largest_message {
            let outcome = too_large(size, self.largest_message);
            return Ok(Self::ended(&message, outcome));
        }
        let signals = self.signals();
        let nodes = Arc::clone(&planned.nodes);
        let driver = self
            .roller
            .driver(nodes, MessageJournal::new(usize::MAX), &signals);
        let opening = driver.open(
            permit,
            plan.clone(),
            Arc::clone(&planned.rendered.bundle),
            &self.roller.holder,
            &roll,
        );
        let source = &self.pipeline.source;
        let opening = async { tokio::join!(Box::pin(opening), driver.probe_baseline(plan)) };
        let (opened, baseline) = self
            .roller
            .run_watching_branch(source, plan, &signals, opening)
            .await;
        match opened? {
            TurnResult::Over(outcome, _) => Ok(Self::ended(&message, outcome)),
            TurnResult::Next(entries) => {
                message.entries = entries;
                self.add_baseline(&mut message, baseline)?;
                self.next_turn(&message, &driver.nodes)
            }
            TurnResult::Contested(why) => Err(EventError::Retry(why)),
            TurnResult::Stale(status) => Err(EventError::Retry(format!(
                "cannot begin the roll: its nodes answered {status:?}"
            ))),
        }
    }

    /// If it does not fit, each worker probes for itself before its turn.
    fn add_baseline(
        &self,
        message: &mut TurnMessage,
        baseline: Option<RollBaseline>,
    ) -> Result<(), EventError> {
        if let Some(baseline) = baseline {
            let mut plan = message.plan.clone();
            baseline.store_in(&mut plan);
            if serde_json::to_vec(&plan)?.len() <= self.largest_message {
                message.plan = plan;
            }
        }
        Ok(())
    }

    fn next_turn(
        &self,
        next: &TurnMessage,
        nodes: &Arc<F::Nodes>,
    ) -> Result<RollResult, EventError> {
        self.connections.keep(next, Arc::clone(nodes));
        Ok(RollResult::Next(self.event(next)?))
    }

    async fn nodes(&self, message: &TurnMessage) -> Result<Arc<F::Nodes>, EventError> {
        if let Some(nodes) = self.connections.take(message) {
            return Ok(nodes);
        }
        let model = self.pipeline.model_of(&message.plan.commit).await?;
        self.roller.nodes(&model)
    }

    /// Carries out one turn.
    pub(super) async fn turn(
        &self,
        permit: &RollPermit,
        event: &Event,
    ) -> Result<EventResult, EventError> {
        let data = event.data.clone().context("the turn event has no data")?;
        let message: TurnMessage =
            serde_json::from_value(data).context("cannot parse the turn event's data")?;
        if let Some(report) = self.reports.store.report_of(&message.roll).await? {
            return Ok(self.ignore_redelivered(&message, &report, event).await);
        }
        message.plan.format.check()?;
        for entry in &message.entries {
            self.roller.live.note(&message.plan, entry);
        }
        let nodes = self.nodes(&message).await?;
        let signals = self.signals();
        let planned = serde_json::to_vec(&message.plan)?.len();
        let room = (self.largest_message / 2 * 3).saturating_sub(planned);
        let driver = self
            .roller
            .driver(nodes, MessageJournal::new(room), &signals);
        let source = &self.pipeline.source;
        let turning = async {
            branch_monitor::look_before_turn(source, &self.roller.newer_commit, &message.plan)
                .await;
            driver.turn(permit, &message, &self.roller.holder).await
        };
        let turned = self
            .roller
            .run_watching_branch(source, &message.plan, &signals, turning)
            .await?;
        let flowed = match turned {
            TurnResult::Over(outcome, fence) => {
                let ended = Self::ended(&message, outcome);
                return self
                    .report_and_release(ended, event, &message, &driver, fence)
                    .await;
            }
            TurnResult::Next(entries) => {
                let next = message.followed_by(entries);
                self.next_turn(&next.map_err(anyhow::Error::from)?, &driver.nodes)?
            }
            TurnResult::Stale(TurnStatus::Overtaken) => {
                // The worker that ended this roll, or claimed its nodes for another, has reported
                // its outcome. A second outcome could only be wrong: this turn may be redelivered
                // long after the roll's end.
                tracing::warn!(cluster = %self.reports.cluster, roll = generation(message.plan.fence), turn = message.turn, "ignoring a turn: another roll has claimed its nodes");
                RollResult::Nothing
            }
            TurnResult::Stale(_) => {
                tracing::info!(cluster = %self.reports.cluster, roll = generation(message.plan.fence), turn = message.turn, "ignoring a redelivered turn: its roll has continued");
                RollResult::Nothing
            }
            TurnResult::Contested(why) => return Err(EventError::Retry(why)),
        };
        let begun = (message.trigger.as_str(), message.started);
        self.reports.store_result(flowed, event, begun).await
    }

    /// The worker that stored this roll's report may have died before it released the nodes and
    /// published what follows, so both are done again.
    async fn ignore_redelivered(
        &self,
        message: &TurnMessage,
        report: &Report,
        event: &Event,
    ) -> EventResult {
        tracing::info!(cluster = %self.reports.cluster, roll = generation(message.plan.fence), turn = message.turn, "ignoring a redelivered turn: its roll has ended");
        if let Err(why) = self.release(message).await {
            tracing::warn!(cluster = %self.reports.cluster, roll = generation(message.plan.fence), %why, "cannot release the roll's nodes");
        }
        EventResult {
            report: None,
            then: self.reports.follows(report, event),
        }
    }

    async fn release(&self, message: &TurnMessage) -> Result<(), EventError> {
        let nodes = self.nodes(message).await?;
        let journal = MessageJournal::new(0);
        let driver = self.roller.driver(nodes, journal, &RollSignals::default());
        Ok(driver.release(message, &self.roller.holder).await?)
    }

    /// Stores the report before it releases the nodes. Until then no worker begins another roll,
    /// and the turn is redelivered; a roll that released its nodes first could end without a
    /// report.
    async fn report_and_release(
        &self,
        ended: RollResult,
        event: &Event,
        message: &TurnMessage,
        driver: &Driver<F::Nodes, F::Prober, MessageJournal>,
        fence: Option<Fence>,
    ) -> Result<EventResult, EventError> {
        let begun = (message.trigger.as_str(), message.started);
        let result = self.reports.store_result(ended, event, begun).await;
        let result = result.map_err(|error| {
            let why = format!("cannot store the roll's outcome: {error}");
            EventError::RetryAfter(REPORT_RETRY, why)
        })?;
        if let Some(fence) = fence
            && let Err(why) = driver.release_nodes(&message.plan, &fence).await
        {
            tracing::warn!(cluster = %self.reports.cluster, roll = generation(message.plan.fence), why, "cannot release the roll's nodes: another roll has claimed them");
        }
        Ok(result)
    }

    fn ended(message: &TurnMessage, outcome: Outcome) -> RollResult {
        RollResult::Ended(Box::new(ReportDraft {
            roll: Some(message.roll.clone()),
            ..ReportDraft::of_plan(&message.plan, outcome)
        }))
    }

    fn event(&self, message: &TurnMessage) -> Result<Event, EventError> {
        let id = format!("{}-{}", message.roll, message.turn);
        let event = Event::new(EventKind::Turn, "/roll", self.reports.cluster, id);
        Ok(event.with(serde_json::to_value(message)?))
    }

    /// A worker that is to stop leaves its turn to another.
    fn signals(&self) -> RollSignals {
        RollSignals {
            pause: self.roller.stop.clone(),
            ..RollSignals::default()
        }
    }
}

fn too_large(size: usize, most: usize) -> Outcome {
    let message = format!(
        "the roll's plan takes {size} bytes; the limit of a roll's first message is {most}"
    );
    let finding = Finding::error(plan_codes::TOO_LARGE, message)
        .hint("roll it once with `windlass roll`, or push it in smaller steps");
    Outcome::Refused {
        findings: Findings::from_iter([finding]),
    }
}
