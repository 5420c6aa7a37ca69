//! The queue for an operator, beside the running worker: lists events, wakes a cluster, and replays
//! or discards dead letters.

use anyhow::Context as _;
use uuid::Uuid;
use windlass_adapters::queue::{
    BulkResult, Event, EventKind, EventQueue as _, QueueBackend, QueueEntry, Selection,
};
use windlass_model::ids::ClusterName;

use super::operator_requests::open_store;
use super::queues;
use crate::config::Config;

/// At most this many dead letters of each kind are listed.
const MAX_DEAD_LETTERS: u32 = 1000;

/// The queue of a worker's configuration.
#[derive(Debug)]
pub struct QueueAdmin {
    queue: QueueBackend,
}

impl QueueAdmin {
    pub fn open(config: &Config) -> anyhow::Result<Self> {
        let store = open_store(config)?;
        Ok(Self {
            queue: queues::open(config, &store)?,
        })
    }

    pub async fn list(&self, limit: u32) -> anyhow::Result<Vec<QueueEntry>> {
        Ok(self.queue.list(limit).await?)
    }

    pub async fn show(&self, id: &str) -> anyhow::Result<QueueEntry> {
        let found = self.queue.show(id).await?;
        found.with_context(|| format!("the queue has no event {id}"))
    }

    pub async fn dead(&self) -> anyhow::Result<Vec<QueueEntry>> {
        Ok(self.queue.dead_letters(MAX_DEAD_LETTERS).await?)
    }

    pub async fn replay(&self, which: &Selection) -> anyhow::Result<BulkResult> {
        Ok(self.queue.replay(which).await?)
    }

    pub async fn discard(&self, which: &Selection) -> anyhow::Result<BulkResult> {
        Ok(self.queue.discard(which).await?)
    }

    pub async fn close(&self) {
        self.queue.close().await;
    }
}

/// Queues an event for the cluster's worker, which may be stopped; returns the event's id.
pub async fn send(
    config: &Config,
    cluster: &ClusterName,
    kind: EventKind,
) -> anyhow::Result<String> {
    config.cluster(cluster.as_str())?;
    let id = Uuid::new_v4().to_string();
    let event = Event::new(kind, "/cli", cluster, id.clone());
    queues::publish_for_worker(config, open_store(config)?, &event).await?;
    Ok(id)
}
