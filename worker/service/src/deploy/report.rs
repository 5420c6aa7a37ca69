//! Stores and logs how an event ended: one report, which the log, the API and `windlass status`
//! share. A sweep that finds the same again adds none.

use jiff::Timestamp;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::reports::Report;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::outcome::{Outcome, RollFailure, StuckNode};
use windlass_engine::plan::Skipped;
use windlass_model::finding::Severity;
use windlass_model::ids::{ClusterName, NodeName, short_commit};
use windlass_report::preview::repeats;
use windlass_report::report::node_list::node_list;
use windlass_report::report::refusal::hinted;
use windlass_report::report::{failure, roll};

use super::quarantine;
use super::results::{EventResult, ReportDraft, RollResult};
use super::unresolved::UnresolvedRolls;
use crate::pipeline::error::EventError;

/// Characters of one value in the log.
const LONGEST_VALUE: usize = 300;

/// The reports of one cluster in this worker's database.
#[derive(Clone, Copy)]
pub(super) struct Reports<'a> {
    pub(super) cluster: &'a ClusterName,
    pub(super) store: &'a Store,
    pub(super) source: &'a GitSource,
}

impl Reports<'_> {
    /// Stores the result, and returns what the event's handler reports and publishes. `begun` is
    /// the roll's trigger and its start.
    pub(super) async fn store_result(
        self,
        result: RollResult,
        event: &Event,
        begun: (&str, Timestamp),
    ) -> Result<EventResult, EventError> {
        let mut answered = EventResult::default();
        match result {
            RollResult::Nothing => {}
            RollResult::Ended(ended) => {
                // An operator's request always gets a report, even if it repeats the latest.
                let is_released = event.kind == EventKind::Moved && event.data.is_some();
                let is_asked = event.kind == EventKind::Asked || is_released;
                let (trigger, started) = begun;
                let report = self.remember(*ended, (trigger, is_asked), started).await?;
                answered.then = self.follows(&report, event);
                answered.report = Some(report);
            }
            RollResult::Next(turn) => answered.then = Some(turn),
        }
        Ok(answered)
    }

    /// After a roll that was called off, wakes the cluster for the newer commit: that commit's own
    /// event may wait in the queue for its next attempt. The id makes it one event, also if the
    /// roll's last turn is redelivered.
    pub(super) fn follows(self, report: &Report, event: &Event) -> Option<Event> {
        if !report.outcome.was_called_off() {
            return None;
        }
        let after = report.roll.as_ref().unwrap_or(&event.id);
        let id = format!("{after}-newer");
        Some(Event::new(EventKind::Moved, "/roll", self.cluster, id))
    }

    /// Stores and logs the report, unless it repeats the latest.
    pub(super) async fn remember(
        self,
        mut ended: ReportDraft,
        (trigger, is_asked): (&str, bool),
        started: Timestamp,
    ) -> Result<Report, EventError> {
        if let Some(roll) = &ended.roll
            && let Some(stored) = self.store.report_of(roll).await?
        {
            return Ok(stored);
        }
        if let Outcome::RolledOut { .. } | Outcome::Unchanged { .. } = &ended.outcome {
            self.store.rolled(self.cluster, &ended.commit).await?;
        }
        if ended.outcome.quarantines() {
            let earlier = UnresolvedRolls::read(self.store, self.cluster, None).await?;
            earlier
                .trace_causes(self.source, &ended.commit, &mut ended.outcome)
                .await;
        }
        quarantine::settle(self.store, self.cluster, &ended).await?;
        if let Some(bundle) = ended.bundle
            && let Some(failed) = ended.outcome.failure()
            && ended.outcome.quarantines()
        {
            let reason = format!("{}: {}", failed.node, failure::reason(failed).plain());
            self.store.quarantine(self.cluster, bundle, &reason).await?;
        }
        let number = ended.number;
        let report = Report {
            id: 0,
            roll: ended.roll,
            cluster: self.cluster.clone(),
            commit: ended.commit,
            subject: ended.subject,
            bundle: ended.bundle,
            reviewed: ended.reviewed,
            trigger: trigger.to_owned(),
            by: ended.by,
            started,
            ended: Timestamp::now(),
            outcome: ended.outcome,
        };
        // Other workers learn from its report that a shared roll is over.
        let is_needed = is_asked || (report.roll.is_some() && report.outcome.waits_for_action());
        if !is_needed && self.is_reported(&report.commit, &report.outcome).await? {
            tracing::debug!(cluster = %self.cluster, outcome = report.outcome.word(), "not reporting an unchanged outcome");
            self.store.mark_reported(self.cluster).await?;
            return Ok(report);
        }
        let report = self.store.add_report(report).await?;
        log(&report, number);
        Ok(report)
    }

    /// Whether the latest report has this outcome already.
    pub(super) async fn is_reported(
        self,
        commit: &str,
        outcome: &Outcome,
    ) -> Result<bool, StoreError> {
        let latest = self.store.reports(Some(self.cluster), 1).await?.pop();
        Ok(latest.is_some_and(|latest| is_repeated(&latest, commit, outcome)))
    }
}

/// Whether a new report would repeat the latest. Every sweep finds the same, so each would add one.
fn is_repeated(latest: &Report, commit: &str, outcome: &Outcome) -> bool {
    if latest.commit != commit {
        return false;
    }
    match (&latest.outcome, outcome) {
        (
            Outcome::RolledOut {
                skipped: before, ..
            }
            | Outcome::Unchanged { skipped: before },
            Outcome::Unchanged { skipped },
        ) => same_nodes(before, skipped),
        (before @ Outcome::Refused { .. }, after) => before == after,
        (before, after) if before.waits_for_action() => waits_for_the_same(before, after),
        // The rollback's report implies that the commit waits in quarantine from then on.
        (Outcome::RolledBack { .. } | Outcome::TakenBack { .. }, after) => repeats(after),
        _ => false,
    }
}

fn waits_for_the_same(before: &Outcome, after: &Outcome) -> bool {
    let [earlier, later] = [before, after].map(|it| it.failure().map(|failure| &failure.message));
    after.waits_for_action() && earlier == later
}

/// Compares the names alone: the reason why a node is unreachable varies between attempts.
fn same_nodes(before: &[Skipped], now: &[Skipped]) -> bool {
    let names = |skipped: &[Skipped]| -> Vec<NodeName> {
        skipped.iter().map(|each| each.node.clone()).collect()
    };
    names(before) == names(now)
}

/// One line for the outcome, an error where a person is needed. `number`: the roll's, in all of its
/// lines.
fn log(report: &Report, number: Option<u64>) {
    let commit = short_commit(&report.commit);
    let (cluster, subject, trigger) = (&report.cluster, &report.subject, &report.trigger);
    let outcome = report.outcome.word();
    // Refusals have reports too, so this number is not the roll's.
    let page = format!("/clusters/{cluster}/reports/{}", report.id);
    match &report.outcome {
        Outcome::Unchanged { skipped } | Outcome::RolledOut { skipped, .. } => {
            let behind = skipped.iter().map(|skipped| &skipped.node);
            let behind = (!skipped.is_empty()).then(|| node_list(behind));
            let roll = number;
            tracing::info!(%cluster, roll, commit, subject, trigger, outcome, page, behind, "{outcome}");
        }
        Outcome::Overtaken { by, .. } => {
            let (roll, by) = (number, short_commit(by));
            tracing::info!(%cluster, roll, commit, subject, trigger, outcome, page, by, "{outcome}");
        }
        Outcome::TakenBack { .. } => {
            tracing::info!(%cluster, commit, subject, trigger, outcome, page, "{outcome}");
        }
        Outcome::Refused { findings } if report.awaits_first_push() => {
            let why = findings.iter().next().map(|found| short(&found.message));
            tracing::info!(%cluster, why, "waiting for the first push");
        }
        Outcome::Refused { findings } => {
            let mut errors = findings.iter();
            let first = errors.find(|found| found.severity == Severity::Error);
            let (code, why) = first
                .map(|found| (found.code.as_str(), short(&found.message)))
                .unzip();
            let next = first.and_then(|found| hinted(found.hint.as_ref()?).command);
            tracing::warn!(%cluster, commit, subject, trigger, outcome, page, code, why, next, "{outcome}");
        }
        Outcome::RolledBack { failure, .. } if report.outcome.waits_for_action() => {
            let (roll, why) = (number, short(&failure.message));
            tracing::warn!(%cluster, roll, commit, subject, trigger, outcome, page, why, "waiting");
        }
        Outcome::RolledBack { failure, .. } if !report.outcome.quarantines() => {
            let (roll, why) = (number, short(&failure.message));
            tracing::info!(%cluster, roll, commit, subject, trigger, outcome, page, why, "{outcome}");
        }
        Outcome::RolledBack { failure, .. } => {
            log_service(cluster, number, failure);
            let (roll, node, next) = (number, &failure.node, format!("windlass retry {cluster}"));
            let why = failure::reason(failure).plain();
            let (why, cause) = (short(&why), failure.causes.first().map(ToString::to_string));
            tracing::error!(%cluster, roll, commit, subject, trigger, outcome, page, %node, why, cause, next, "{outcome}");
        }
        Outcome::Stuck { nodes, failure } => {
            if let Some(failure) = failure {
                log_service(cluster, number, failure);
            }
            for StuckNode { node, why, mend } in nodes {
                let (roll, why, next) = (number, short(why), hinted(mend).command);
                tracing::error!(%cluster, roll, commit, subject, trigger, outcome, page, %node, why, next, "{outcome}");
            }
        }
    }
}

/// The last lines of the failed service, each in its own.
fn log_service(cluster: &ClusterName, roll: Option<u64>, failure: &RollFailure) {
    let node = &failure.node;
    for line in roll::service_log(&failure.log) {
        tracing::warn!(%cluster, roll, %node, line, "the service logged");
    }
}

/// What fits into a line of the log. The log's writer escapes it.
pub(crate) fn short(text: &str) -> &str {
    match text.char_indices().nth(LONGEST_VALUE) {
        Some((end, _)) => &text[..end],
        None => text,
    }
}
