//! Stores the outcomes of rolls by hand beside their journal, so that `status` shows the same as
//! `roll` did. If the worker has its state in the same directory, its rolls count as well: the
//! latest is shown, whichever of the two rolled.

use std::path::Path;

use anyhow::Context as _;
use jiff::Timestamp;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_model::ids::{ClusterName, Digest};
use windlass_operations::console::Console as _;
use windlass_service::app_history::MANUAL_DATABASE;
use windlass_service::daemon::operator_requests::DATABASE;
use windlass_service::json_output::Unfinished;
use windlass_service::pipeline::prepare::RenderedCommit;
use windlass_service::roll::{Journal as _, StoreJournal};

use super::session::Session;

/// The last roll of a cluster and an unfinished one, as far as a state directory has them.
#[derive(Debug, Default)]
pub(super) struct History {
    pub(super) latest: Option<Report>,
    pub(super) unfinished: Option<Unfinished>,
}

/// What an outcome belongs to.
pub(super) struct ReportSubject {
    pub(super) cluster: ClusterName,
    pub(super) commit: String,
    pub(super) subject: String,
    pub(super) bundle: Option<Digest>,
    pub(super) reviewed: Option<Digest>,
    /// The command.
    pub(super) trigger: &'static str,
    pub(super) started: Timestamp,
}

impl ReportSubject {
    pub(super) fn plan(plan: &Plan, trigger: &'static str, started: Timestamp) -> Self {
        Self {
            cluster: plan.cluster.clone(),
            commit: plan.commit.clone(),
            subject: plan.subject.clone(),
            bundle: Some(plan.bundle),
            reviewed: plan.reviewed,
            trigger,
            started,
        }
    }
}

pub(super) fn open(state: &Path) -> anyhow::Result<Store> {
    Store::open(&state.join(MANUAL_DATABASE)).context("cannot open the journal of rolls")
}

/// The roll has ended in any case, so an error is only printed.
pub(super) async fn store_report(
    session: &Session<'_>,
    store: &Store,
    of: ReportSubject,
    outcome: Outcome,
) {
    let report = Report {
        id: 0,
        roll: None,
        cluster: of.cluster,
        commit: of.commit,
        subject: of.subject,
        bundle: of.bundle,
        reviewed: of.reviewed,
        trigger: of.trigger.to_owned(),
        by: None,
        started: of.started,
        ended: Timestamp::now(),
        outcome,
    };
    if let Err(error) = store.add_report(report).await {
        let message = format!("`windlass status` will not show this: {error}");
        session.output.error(&message);
    }
}

/// Whether the last roll brought these very releases to all nodes. They have passed their checks
/// then, and most likely no node will have a turn.
pub(super) async fn was_rolled_last(store: &Store, rendered: &RenderedCommit) -> bool {
    let (cluster, bundle) = (&rendered.model.cluster.name, &rendered.bundle);
    let reports = store.reports(Some(cluster), 1).await.unwrap_or_default();
    reports.first().is_some_and(|last| match &last.outcome {
        Outcome::RolledOut { skipped, .. } | Outcome::Unchanged { skipped } => {
            skipped.is_empty() && last.commit == bundle.commit && last.bundle == Some(bundle.digest)
        }
        _ => false,
    })
}

/// The commit of the last manual roll that was not refused or rolled back, if it changed no node.
pub(super) async fn last_unchanged(session: &Session<'_>, cluster: &ClusterName) -> Option<String> {
    const RECENT: u32 = 50;
    let state = session
        .existing_state()
        .filter(|it| it.join(MANUAL_DATABASE).is_file())?;
    let store = open(&state).ok()?;
    let mut reports = store.reports(Some(cluster), RECENT).await.ok()?.into_iter();
    let last = reports.find(|it| {
        !matches!(
            it.outcome,
            Outcome::Refused { .. } | Outcome::RolledBack { .. }
        )
    })?;
    matches!(last.outcome, Outcome::Unchanged { .. }).then_some(last.commit)
}

/// An unreadable history is only printed as an error, so that `status` still shows the nodes.
pub(super) async fn read(session: &Session<'_>, cluster: &ClusterName) -> History {
    let history = match session.existing_state() {
        Some(state) => read_history(&state, cluster).await,
        None => return History::default(),
    };
    history.unwrap_or_else(|error| {
        let message = format!("Cannot read the result of the last roll: {error:#}");
        session.output.error(&message);
        History::default()
    })
}

async fn read_history(state: &Path, cluster: &ClusterName) -> anyhow::Result<History> {
    let mut history = History::default();
    for name in [MANUAL_DATABASE, DATABASE] {
        let file = state.join(name);
        if !file.is_file() {
            continue;
        }
        let store = Store::open(&file)?;
        let latest = store.reports(Some(cluster), 1).await?.pop();
        history.latest = history
            .latest
            .into_iter()
            .chain(latest)
            .max_by_key(|report| report.ended);
        if let Some(open) = StoreJournal::new(store).unfinished(cluster).await? {
            history.unfinished = Some(Unfinished {
                commit: open.plan.commit,
                subject: open.plan.subject,
            });
        }
    }
    Ok(history)
}
