//! What `roll`, `adopt` and `rollback` share: the driver, the recovery of an unfinished roll, and
//! the ways to end before any node is touched.

use std::sync::Arc;

use jiff::Timestamp;
use windlass_adapters::node::Nodes;
use windlass_adapters::probe::NetProber;
use windlass_adapters::store::Store;
use windlass_model::codes::plan::CANCELLED;
use windlass_model::finding::Finding;
use windlass_operations::console::Console as _;
use windlass_operations::shell_word::quoted;
use windlass_report::report;
use windlass_report::report::roll::RollSubject;
use windlass_service::roll::{Driver, Journal as _, RollPermit, RollSignals, StoreJournal};

use super::candidate::HEAD;
use super::history::{self, ReportSubject};
use super::progress::LiveProgress;
use super::session::Session;
use super::{Exit, stop};

/// "windlass roll", with the revision where it is not the newest commit.
pub(super) fn typed(verb: &str, rev: &str, retry: bool) -> String {
    let rev = match rev {
        HEAD => String::new(),
        rev => format!(" {}", quoted(rev)),
    };
    let retry = if retry { " --retry" } else { "" };
    format!("windlass {verb}{rev}{retry}")
}

/// The operator said no, or could not be asked.
pub(super) fn not_wanted(session: &Session<'_>) -> anyhow::Result<Exit> {
    if session.cancel.is_cancelled() {
        return stopped(session);
    }
    session.output.error("No node was touched.");
    let finding = Finding::error(CANCELLED, "it was not confirmed")
        .hint("give --yes to skip the confirmation");
    session.refuse(&[finding].into_iter().collect())
}

/// Ctrl-C before a node was touched.
pub(super) fn stopped(session: &Session<'_>) -> anyhow::Result<Exit> {
    session.output.error("Stopped: no node was touched.");
    let finding = Finding::error(CANCELLED, "it was stopped before any node was touched");
    session.refuse(&[finding].into_iter().collect())
}

pub(super) type CliDriver = Driver<Nodes, NetProber, StoreJournal>;

pub(super) fn driver(
    session: &Session<'_>,
    nodes: &Arc<Nodes>,
    store: &Store,
) -> anyhow::Result<CliDriver> {
    stop::on_signals(session.cancel.clone(), session.output.clone());
    Ok(Driver {
        signals: RollSignals {
            call_off: session.cancel.clone(),
            ..RollSignals::default()
        },
        ..Driver::new(
            Arc::clone(nodes),
            Arc::new(session.prober()?),
            StoreJournal::new(store.clone()),
            Arc::new(LiveProgress::new(session.output)),
        )
    })
}

/// Finishes a roll that a crashed command left behind, or takes it back, before anything else
/// happens.
pub(super) async fn finish_unfinished(
    session: &Session<'_>,
    driver: &CliDriver,
    store: &Store,
    permit: &RollPermit,
) -> anyhow::Result<()> {
    let Some(open) = driver.journal.unfinished(permit.cluster()).await? else {
        return Ok(());
    };
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let of = ReportSubject::plan(&open.plan, "resumed", Timestamp::now());
    let driver = driver_of_commit(session, driver, &open.plan.commit)?;
    if let Some(outcome) = driver.resume(permit, permit.cluster()).await? {
        let [again, retry] = [false, true].map(|retry| typed("roll", HEAD, retry));
        let subject = RollSubject {
            commit: &of.commit,
            subject: &of.subject,
            roll: Some(&again),
            retry: &retry,
            ..RollSubject::default()
        };
        let message = report::roll::message(&outcome, &subject);
        let text = session.output.layout_of_errors().message(&message);
        let note = format!("An unfinished roll was ended first:\n{text}");
        match Exit::from(&outcome) {
            Exit::Done => session.output.note(&note),
            _ => session.output.error(&note),
        }
        history::store_report(session, store, of, outcome).await;
    }
    Ok(())
}

/// The driver for an unfinished roll, with the nodes of its own commit: in the new one a machine
/// may have another name or address.
fn driver_of_commit(
    session: &Session<'_>,
    driver: &CliDriver,
    commit: &str,
) -> anyhow::Result<CliDriver> {
    let nodes = match session.defined(commit) {
        Some(model) => session.nodes(&model)?,
        None => Arc::clone(&driver.nodes),
    };
    Ok(Driver {
        signals: driver.signals.clone(),
        ..Driver::new(
            nodes,
            Arc::clone(&driver.prober),
            driver.journal.clone(),
            Arc::clone(&driver.observer),
        )
    })
}

/// Names this run. The nodes store the name beside the fence.
pub(super) fn holder() -> String {
    format!("cli-{}", uuid::Uuid::new_v4())
}
