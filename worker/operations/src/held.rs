//! Finds the newest commit that the nodes hold. Where they name several, it is rendered here, to see
//! which nodes have what it gives.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::ZonedDateTime;
use windlass_adapters::git::checkout;
use windlass_adapters::secrets::Directories;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{NodeName, is_full_commit};
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::commands::of_nodes;
use windlass_report::report::status::{HeldCommit, holders};
use windlass_report::report::times::moment;
use windlass_service::pipeline::prepare::{self, PipelineCache};

use super::checkout::Checkout;

/// `None` where the checkout does not have what it takes.
pub async fn held_commit(
    session: &Checkout,
    observed: &Observed,
    latest: Option<&Report>,
) -> Option<HeldCommit> {
    let held = of_nodes(observed);
    let named: BTreeSet<&str> = held.values().map(|own| own.commit.as_str()).collect();
    let commit = match named.len() {
        1 => named.first().copied()?,
        _ => checkout::newest(session.repo(), &named)?,
    };
    if !is_full_commit(commit) {
        return None;
    }
    let latest = latest.filter(|report| report.commit == commit);
    let snapshot = session.snapshot(Some(commit)).ok();
    let subject = snapshot.as_ref().map(|snapshot| &snapshot.subject);
    let subject = subject.or_else(|| latest.map(|report| &report.subject));
    let subject = subject.cloned().unwrap_or_default();
    let nodes = match named.len() {
        1 => held.keys().map(|node| (*node).clone()).collect(),
        _ => rendered_holders(snapshot?, session.directories(), observed).await?,
    };
    let rolled = latest.filter(|own| matches!(own.outcome, Outcome::RolledOut { .. }));
    let since = rolled.map(|report| moment(report.ended, &ZonedDateTime::now()));
    Some(HeldCommit {
        commit: commit.to_owned(),
        subject,
        nodes,
        since,
    })
}

/// The definitions of the newest commit that the nodes name. The checkout may be ahead or behind.
pub fn rolled_model(session: &Checkout, observed: &Observed) -> Option<Arc<Model>> {
    session.defined(&rolled_commit(session, observed)?)
}

/// The newest commit that a node runs.
pub fn rolled_commit(session: &Checkout, observed: &Observed) -> Option<String> {
    let held = of_nodes(observed);
    let named: BTreeSet<&str> = held.values().map(|it| it.commit.as_str()).collect();
    let newest = checkout::newest(session.repo(), &named);
    newest.filter(|it| is_full_commit(it)).map(str::to_owned)
}

/// After a rollback: the checkout's commit, if it is newer than what the nodes name and needs no
/// change on any of them. A roll of such a commit leaves no trace there.
pub fn correction(
    session: &Checkout,
    observed: &Observed,
    latest: Option<&Report>,
) -> Option<HeldCommit> {
    let (head, held) = (session.snapshot(Some("HEAD")).ok()?, of_nodes(observed));
    let named: BTreeSet<&str> = held
        .values()
        .map(|release| release.commit.as_str())
        .collect();
    let newest = checkout::newest(session.repo(), &named)?;
    let outcome = latest
        .filter(|report| report.commit == head.commit)
        .map(|report| &report.outcome);
    if checkout::newest(session.repo(), &[newest, head.commit.as_str()].into())? == newest {
        return None;
    }
    let is_unchanged = match outcome {
        Some(outcome) => matches!(outcome, Outcome::Unchanged { .. }),
        // A plain revert is recognised also without the secrets that rendering takes.
        None if session.snapshot(Some(newest)).ok()?.entries == head.entries => true,
        None => {
            let bundle = session
                .render_snapshot(Arc::clone(&head))
                .ok()?
                .rendered?
                .bundle;
            bundle.releases.iter().all(|(node, release)| {
                let state = observed.state(node);
                state.is_none_or(|it| {
                    it.current
                        .iter()
                        .any(|held| held.digest == release.meta.digest)
                })
            })
        }
    };
    is_unchanged.then(|| HeldCommit {
        commit: head.commit.clone(),
        subject: head.subject.clone(),
        nodes: held.keys().map(|node| (*node).clone()).collect(),
        since: None,
    })
}

/// No trial with limits, as for a new commit: this one was rendered when it was rolled.
async fn rendered_holders(
    snapshot: Arc<Snapshot>,
    directories: Directories,
    observed: &Observed,
) -> Option<BTreeSet<NodeName>> {
    let render = move || prepare::render(snapshot, &directories, &PipelineCache::default());
    let prepared = tokio::task::spawn_blocking(render).await.ok()?.ok()?;
    holders(&prepared.rendered?.bundle, observed)
}
