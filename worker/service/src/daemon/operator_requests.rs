//! What an operator requests of a worker: to retry a quarantined bundle, or to accept a rewound
//! branch. The request is stored in the worker's database before the event, so that a stopped
//! worker finds it.

use anyhow::{Context as _, bail};
use serde_json::json;
use uuid::Uuid;
use windlass_adapters::queue::{Event, EventKind, OperatorRequest};
use windlass_adapters::store::replication_export::ReplicatedRow;
use windlass_adapters::store::{Store, StoreError};
use windlass_model::ids::{ClusterName, is_full_commit};
use windlass_report::report::message::Message;
use windlass_report::report::retry::{accepted, retried, rewind_accepted};

use super::queues;
use crate::config::Config;
use crate::deploy::acceptance;

pub const DATABASE: &str = "windlass.db";

/// Applies a request that an operator made at any worker. The worker that stored it applies it a
/// second time, which is harmless.
pub(super) async fn apply(store: &Store, event: &Event) -> Result<(), StoreError> {
    if let Some(acceptance) = acceptance::requested(event) {
        acceptance.save(store, &event.subject).await?;
        return store.lift_quarantine(&event.subject).await.map(drop);
    }
    let data = event.data.clone();
    let request = data.and_then(|data| serde_json::from_value(data).ok());
    match request {
        Some(OperatorRequest::Release(bundle)) => store.release(&event.subject, bundle).await,
        Some(OperatorRequest::Hold(change)) => {
            let row = ReplicatedRow::Hold(change);
            store.import_row(&event.subject, row).await
        }
        _ if event.kind != EventKind::Asked => Ok(()),
        Some(OperatorRequest::Retry) => store.lift_quarantine(&event.subject).await.map(drop),
        Some(OperatorRequest::AcceptRewind(commit)) => store.accept(&event.subject, &commit).await,
        Some(OperatorRequest::RollBack(_)) | None => Ok(()),
    }
}

/// Lifts the quarantine of all the cluster's bundles.
pub async fn retry(config: &Config, cluster: &ClusterName) -> anyhow::Result<Message> {
    config.cluster(cluster.as_str())?;
    let store = open_store(config)?;
    let last = store.reports(Some(cluster), 1).await?.pop();
    let last = last.filter(|report| report.outcome.quarantines());
    let freed = store.lift_quarantine(cluster).await?;
    publish_request(config, store, cluster, &OperatorRequest::Retry).await?;
    let last = last.as_ref();
    let last = last.map(|report| (report.commit.as_str(), report.subject.as_str()));
    Ok(retried(cluster.as_str(), freed, last))
}

/// Accepts what was reported of a cluster's latest commit, whose id begins with `commit`.
pub async fn accept(config: &Config, commit: &str) -> anyhow::Result<Message> {
    if commit.is_empty() && config.clusters.len() > 1 {
        bail!("this worker has several clusters: name the commit, as its report does");
    }
    let store = open_store(config)?;
    for cluster in config.clusters.iter() {
        let id = Uuid::new_v4().to_string();
        if let Some(event) = acceptance::event(&store, &cluster.name, commit, "/cli", id).await?
            && let Some(acceptance) = acceptance::requested(&event)
        {
            queues::publish_for_worker(config, store, &event).await?;
            let message = accepted(&acceptance.commit, &acceptance.accepted);
            return Ok(message.about("The worker now rolls it out."));
        }
    }
    bail!(
        "nothing to accept: only the latest commit can be accepted, after a regression or WL433 stopped it; see `windlass status`"
    )
}

/// Allows the roll of this one commit although the branch was rewound to it.
pub async fn accept_rewind(
    config: &Config,
    cluster: &ClusterName,
    commit: &str,
) -> anyhow::Result<Message> {
    if !is_full_commit(commit) {
        bail!(
            "give the full commit id, as `git rev-parse` prints it: an abbreviation may come to mean another commit"
        );
    }
    let commit = commit.to_ascii_lowercase();
    config.cluster(cluster.as_str())?;
    let store = open_store(config)?;
    store.accept(cluster, &commit).await?;
    publish_request(
        config,
        store,
        cluster,
        &OperatorRequest::AcceptRewind(commit.clone()),
    )
    .await?;
    Ok(rewind_accepted(cluster.as_str(), &commit))
}

/// For a command beside the worker, which has created the database: a new one would be of no use.
pub fn open_store(config: &Config) -> anyhow::Result<Store> {
    let path = config.state.join(DATABASE);
    if !path.exists() {
        bail!("there is no {}; has the worker ever run?", path.display());
    }
    Store::open(&path).with_context(|| format!("cannot open {}", path.display()))
}

/// The event carries the request, because with a broker another worker may receive it.
async fn publish_request(
    config: &Config,
    store: Store,
    cluster: &ClusterName,
    request: &OperatorRequest,
) -> anyhow::Result<()> {
    let id = Uuid::new_v4().to_string();
    let event = Event::new(EventKind::Asked, "/cli", cluster, id).with(json!(request));
    queues::publish_for_worker(config, store, &event).await
}
