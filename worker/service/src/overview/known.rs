//! What is known of one cluster at one moment, read from the database and the memory.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::StoreError;
use windlass_adapters::store::clusters::ClusterRecord;
use windlass_adapters::store::latest_roll::{LatestRoll, ROLLBACK};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::{AppChange, LeftOutReason};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_report::preview::repeats;
use windlass_report::report::alert::Alert;
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::refusal::hinted;
use windlass_report::report::roll::{self, RollSubject};
use windlass_report::report::rollback::TakenCommit;
use windlass_report::report::status::RolledBy;

use super::latest::went_back;
use super::paths;
use crate::certificates::CertificateStatus;
use crate::roll::cluster_observation::{ClusterObservation, ObservedNodes};
use crate::roll::trace::RollTrace;
use crate::worker_state::Api;

/// How far back the rollback is looked for that a refusal repeats.
const LOOK_BACK: u32 = 20;
const RECENT: SignedDuration = SignedDuration::from_hours(1);

#[derive(Debug, Clone)]
pub(crate) struct KnownCluster {
    pub cluster: ClusterName,
    pub now: ZonedDateTime,
    pub record: ClusterRecord,
    /// The latest report; in the place of one that only repeats a rollback, that rollback's.
    pub latest: Option<Report>,
    /// The latest report, if it is of a rollback that was refused a short time ago.
    pub refused_rollback: Option<Report>,
    /// The id of the report that was stored last.
    pub stored_last: Option<i64>,
    pub observation: ClusterObservation,
    pub rolling: Option<Arc<RollTrace>>,
    pub certificates: Option<CertificateStatus>,
}

impl KnownCluster {
    pub(crate) async fn read(api: &Api, cluster: &ClusterName) -> Result<Self, StoreError> {
        let store = &api.store;
        let rolling = api.live.trace(cluster);
        let mut latest = store.reports(Some(cluster), 1).await?.pop();
        let now = ZonedDateTime::now();
        let refused_rollback = latest.take_if(|own| own.is_refused_rollback());
        if refused_rollback.is_some() {
            let earlier = store.reports(Some(cluster), LOOK_BACK).await?;
            latest = earlier.into_iter().find(|own| !own.is_refused_rollback());
        }
        if let Some(refusal) = latest.as_ref().filter(|own| repeats(&own.outcome)) {
            let earlier = store.reports(Some(cluster), LOOK_BACK).await?;
            let cause = earlier.into_iter().find(|own| {
                let is_back = match own.outcome {
                    Outcome::RolledBack { .. } => own.outcome.quarantines(),
                    Outcome::TakenBack { .. } => true,
                    Outcome::Stuck { .. } => own.trigger == ROLLBACK,
                    _ => false,
                };
                is_back && own.commit == refusal.commit
            });
            latest = cause.or(latest);
        }
        let (record, stored_last) = (
            store.cluster(cluster).await?,
            store.report_stored_last(cluster).await?,
        );
        let observation = api.live.observations().get(cluster);
        Ok(Self {
            cluster: cluster.clone(),
            refused_rollback: refused_rollback
                .filter(|own| now.timestamp().duration_since(own.ended) < RECENT),
            now,
            record,
            latest,
            stored_last,
            observation,
            rolling,
            certificates: api.status_cache.get(cluster),
        })
    }

    /// A rollback that got half way counts as done once a person has taken the rest back.
    pub(super) fn finish_rollback(&mut self) {
        let latest = self.latest.as_ref().filter(|own| own.trigger == ROLLBACK);
        let (Some(Outcome::Stuck { nodes, .. }), Some(observation)) =
            (latest.map(|own| &own.outcome), self.fresh_nodes())
        else {
            return;
        };
        let nodes: Vec<_> = nodes.iter().map(|own| own.node.clone()).collect();
        let is_back = |node| {
            observation
                .facts
                .observed
                .state(node)
                .is_some_and(went_back)
        };
        let has_deferred = |node: &&NodeName| {
            let state = observation.facts.observed.state(node);
            state.is_some_and(|state| state.deferred_components().next().is_some())
        };
        let deferred = nodes.iter().filter(has_deferred).cloned().collect();
        if nodes.iter().all(is_back)
            && let Some(report) = &mut self.latest
        {
            report.outcome = Outcome::TakenBack { nodes, deferred };
        }
    }

    /// The latest report, if its roll was taken back by a person.
    pub(crate) fn taken_back(&self) -> Option<&Report> {
        let latest = self.latest.as_ref();
        latest.filter(|own| matches!(own.outcome, Outcome::TakenBack { .. }))
    }

    /// Whether the last health check may still show the release that a rollback has removed.
    pub(crate) fn has_unchecked_rollback(&self) -> bool {
        self.observation.rollback.is_some()
            || (self.taken_back().is_some() && self.fresh_nodes().is_none())
    }

    /// A roll or a rollback is under way at this worker.
    pub(crate) fn is_busy(&self) -> bool {
        self.rolling.is_some() || self.observation.rollback.is_some()
    }

    pub(crate) fn nodes(&self) -> Option<&ObservedNodes> {
        self.observation.nodes.as_deref()
    }

    /// The observed nodes, if no roll has ended since their health check began.
    pub(crate) fn fresh_nodes(&self) -> Option<&ObservedNodes> {
        self.nodes().filter(|own| own.after == self.stored_last)
    }

    /// The start of the last health check, if a node did not answer it.
    pub(super) fn check_that_missed_nodes(&self) -> Option<Timestamp> {
        let (health, observation) = (self.observation.health.as_ref()?, self.nodes()?);
        health.facts.misses_nodes().then_some(observation.at)
    }

    /// The address of one of the cluster's views.
    pub(crate) fn path(&self, view: &str) -> String {
        paths::of_view(self.cluster.as_str(), view)
    }

    pub(crate) fn roll_path(&self, report: &Report) -> String {
        paths::of_roll(self.cluster.as_str(), report.id)
    }

    pub(crate) fn alert_path(&self, alert: &Alert) -> String {
        paths::of_alert(self.cluster.as_str(), alert)
    }

    /// The pull request's title where the commit merges one.
    pub(crate) fn title<'a>(&'a self, commit: &str, subject: &'a str) -> &'a str {
        let credit = self.observation.credits.get(commit);
        credit
            .and_then(|own| own.title.as_deref())
            .unwrap_or(subject)
    }

    pub(crate) fn author(&self, commit: &str) -> Option<&str> {
        let author = &self.observation.credits.get(commit)?.author;
        Some(author.as_str()).filter(|author| !author.is_empty())
    }

    /// An outcome of this report's commit in the words of the terminal.
    pub(crate) fn told(&self, report: &Report, outcome: &Outcome) -> Message {
        if report.trigger == ROLLBACK {
            return rollback_message(report, outcome);
        }
        let of = RollSubject {
            commit: &report.commit,
            subject: self.title(&report.commit, &report.subject),
            nodes: self.nodes().map_or(0, |own| own.facts.order.len()),
            roll: None,
            retry: &RolledBy::Worker.retry(self.cluster.as_str()),
            sites: None,
        };
        let mut message = roll::message(outcome, &of);
        let mut left_out = self.observation.left_out.iter();
        let own = left_out.find(|(_, it)| it.as_ref().is_some_and(|it| it.id == report.id));
        message
            .about
            .extend(own.and_then(|(change, _)| stays_committed(change)));
        message
    }
}

/// What becomes of an application's failed release. One that waits is tried again automatically.
pub(super) fn stays_committed(change: &AppChange) -> Option<Text> {
    let words = "The change stays committed, and takes effect with the application's next release unless you revert it.";
    (change.reason == LeftOutReason::Failed).then(|| words.into())
}

/// How a rollback ended that was asked for in the web UI.
pub(crate) fn rollback_message(report: &Report, outcome: &Outcome) -> Message {
    // Only a worker refuses one for another reason than a node.
    if let Outcome::Refused { findings } = outcome
        && let Some(finding) = findings.iter().find(|own| own.node.is_none())
    {
        let mut message = Message::new(Level::Attention, Text::sentence(&finding.message));
        message.steps.extend(finding.hint.as_deref().map(hinted));
        return message;
    }
    let taken = TakenCommit {
        commit: Some((report.commit.clone(), report.subject.clone())),
        retry: RolledBy::Worker.retry(report.cluster.as_str()),
        typed: "windlass rollback".to_owned(),
        ..TakenCommit::default()
    };
    let mut message = taken.message(outcome);
    let by = report.by.iter();
    message
        .about
        .extend(by.map(|by| Text::fill("The rollback was requested by {}.", [by])));
    // Only a finished rollback offers to roll the commit again, which is not the first thing to do.
    if matches!(outcome, Outcome::TakenBack { .. }) && !message.options.is_empty() {
        let words = " is still on the branch. Push a fix or a revert.";
        message = message.step(Text::commit(&report.commit, "").words(words));
    }
    message
}

/// Whether a renewed certificate has caused the roll.
pub(crate) fn is_renewal(report: &Report) -> bool {
    report.trigger == EventKind::Certificate.word()
}

/// Such a roll brought no commit, and its rollback would only restore an older certificate.
pub(crate) fn has_only_renewed(latest: &LatestRoll) -> bool {
    let LatestRoll { report, before, .. } = latest;
    is_renewal(report)
        && matches!(report.outcome, Outcome::RolledOut { .. })
        && before.as_ref().is_some_and(|it| it.commit == report.commit)
}
