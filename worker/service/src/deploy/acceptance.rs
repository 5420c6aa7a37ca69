//! Accepts what the reports of one commit name. The event carries the entries, so that nothing which
//! is reported later is accepted unseen.

use std::collections::BTreeSet;

use serde_json::json;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::accepted::Acceptance;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::acceptance;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_model::ids::ClusterName;
use windlass_model::model;

use super::moved_nodes::newest_held;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::pipeline::plan::object_to_harm;
use crate::pipeline::prepare::PreparedCommit;

const RECENT: u32 = 50;

/// What was reported of the latest commit, if its id begins with `commit`. A commit that renders the
/// same as one that was rolled back shares its quarantine, and so its reports.
pub async fn pending(
    store: &Store,
    cluster: &ClusterName,
    commit: &str,
) -> Result<Option<Acceptance>, StoreError> {
    let reports = store.reports(Some(cluster), RECENT).await?;
    let Some(latest) = reports
        .first()
        .filter(|report| report.commit.starts_with(commit))
    else {
        return Ok(None);
    };
    let entries: BTreeSet<_> = reports
        .iter()
        .take_while(|report| {
            !matches!(
                report.outcome,
                Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
            )
        })
        .filter(|report| {
            report.commit == latest.commit
                || report.bundle.is_some() && report.bundle == latest.bundle
        })
        .flat_map(|report| acceptance::reported(&report.outcome))
        .collect();
    Ok((!entries.is_empty()).then(|| Acceptance {
        commit: latest.commit.clone(),
        accepted: entries.into_iter().collect(),
    }))
}

/// The event that accepts and retries. `None` if there is nothing to accept.
pub async fn event(
    store: &Store,
    cluster: &ClusterName,
    commit: &str,
    source: &str,
    id: String,
) -> Result<Option<Event>, StoreError> {
    let pending = pending(store, cluster, commit).await?;
    Ok(pending.map(|data| Event::new(EventKind::Asked, source, cluster, id).with(json!(data))))
}

pub(crate) fn requested(event: &Event) -> Option<Acceptance> {
    let data = event
        .data
        .as_ref()
        .filter(|_| event.kind == EventKind::Asked)?;
    serde_json::from_value(data.clone()).ok()
}

/// Adds the harm that waits for acceptance to the plan.
pub(super) async fn examine(
    store: &Store,
    pipeline: &Pipeline,
    prepared: &PreparedCommit,
    observed: &Observed,
    plan: &mut Plan,
) -> Result<(), EventError> {
    // Renewals and repairs of a commit that is rolled out never wait.
    let rolled = store.cluster(&plan.cluster).await?.rolled;
    if plan.turns.is_empty() || rolled.as_ref() == Some(&plan.commit) {
        return Ok(());
    }
    if let Some(held) = last_rolled(&pipeline.source, observed, rolled).await
        && let Ok(snapshot) = pipeline.source.rolled_snapshot(&held).await
    {
        let before = tokio::task::spawn_blocking(move || model::load(&snapshot)).await?;
        let accepted = Acceptance::load(store, &plan.cluster, &plan.commit).await?;
        object_to_harm(plan, &before, prepared, &accepted);
    }
    Ok(())
}

/// No node names a commit that changed no file, such as `retired: soon` with DNS at a provider.
async fn last_rolled(
    source: &GitSource,
    observed: &Observed,
    rolled: Option<String>,
) -> Option<String> {
    let held = newest_held(source, observed).await?;
    if let Some(rolled) = rolled
        && matches!(source.step(&held, &rolled).await, Ok(BranchMove::Forward))
    {
        return Some(rolled);
    }
    Some(held)
}
