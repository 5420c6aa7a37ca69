//! The queue without a broker: one table in the worker's database. A single statement leases an
//! event, so two consumers cannot get the same one, and the lease of a process that died expires.

use std::sync::Arc;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, params};
use tokio::sync::Notify;
use windlass_model::ids::ClusterName;

use super::embedded_sql::{
    EventFilter, LISTED, NextEvent, Queueable, acknowledge, figures, insert, lease_next, millis,
    now, queueable, queued,
};
use super::{
    BulkResult, Event, EventQueue, Lane, Lease, Published, QueueEntry, QueueError, QueueFigures,
    Selection,
};
use crate::store::{Store, StoreError};

/// How often to check for events of another process (the CLI), which cannot notify this one.
const LOOK_AGAIN: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct EmbeddedQueue {
    store: Store,
    patience: Duration,
    published: Arc<Notify>,
}

impl EmbeddedQueue {
    /// `patience`: how long a lease lasts without `extend`.
    pub fn new(store: Store, patience: Duration) -> Self {
        Self {
            store,
            patience,
            published: Arc::new(Notify::new()),
        }
    }

    /// Ends the leases of a worker that died. Only for the one process that owns the state
    /// directory: it would end those of a running worker as well.
    pub async fn reclaim(&self) -> Result<usize, QueueError> {
        self.call(|connection| {
            connection.execute(
                "UPDATE event SET state = 'ready', lease = NULL, leased_until = NULL WHERE state = 'leased'",
                [],
            )
        })
        .await
    }

    async fn call<T, F>(&self, work: F) -> Result<T, QueueError>
    where
        T: Send + 'static,
        F: FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    {
        let done = self.store.call(work).await;
        done.map_err(|error: StoreError| QueueError::Backend(error.to_string()))
    }

    /// Changes the event under this lease; fails if the lease has expired.
    async fn update_leased(
        &self,
        lease: &Lease,
        change: &'static str,
        at: i64,
        why: &str,
    ) -> Result<(), QueueError> {
        let (token, breaks, why) = (lease.token.clone(), lease.breaks, why.to_owned());
        let changed = self
            .call(move |connection| {
                connection.execute(
                    &format!("UPDATE event SET {change} WHERE lease = ?1 AND state = 'leased'"),
                    params![token, at, why, breaks],
                )
            })
            .await?;
        if changed == 1 {
            Ok(())
        } else {
            Err(QueueError::Lost(lease.event.id.clone()))
        }
    }

    async fn wait_for(&self, clusters: &[ClusterName], lane: Lane) -> Result<Lease, QueueError> {
        let filter = EventFilter::for_clusters(clusters, lane)?;
        loop {
            // Registered before the query, so that an event published in between is not missed.
            let published = self.published.notified();
            tokio::pin!(published);
            published.as_mut().enable();
            let (filter, patience) = (filter.clone(), millis(self.patience));
            let next = self
                .call(move |connection| lease_next(connection, &filter, patience))
                .await?;
            match next {
                NextEvent::Event(lease) => return Ok(*lease),
                NextEvent::Unreadable => {}
                NextEvent::Nothing { wait_ms } => {
                    let wait = Duration::from_millis(wait_ms).min(LOOK_AGAIN);
                    // After either, query again.
                    let _ = tokio::time::timeout(wait, published).await;
                }
            }
        }
    }

    /// Changes all selected dead letters, or none.
    async fn update_dead(
        &self,
        which: &Selection,
        sql: &'static str,
    ) -> Result<BulkResult, QueueError> {
        let which = which.clone();
        let changed = self.call(move |connection| {
            let transaction = connection.transaction()?;
            let ids: Vec<String> = match which {
                Selection::These(ids) => ids,
                Selection::All => transaction
                    .prepare("SELECT id FROM event WHERE state = 'dead' ORDER BY seq")?
                    .query_map([], |row| row.get(0))?
                    .collect::<Result<_, _>>()?,
            };
            for id in &ids {
                if transaction.execute(sql, params![id, now()])? == 0 {
                    return Ok(Err(QueueError::Unknown(id.clone())));
                }
            }
            transaction.commit()?;
            Ok(Ok(ids))
        });
        Ok(BulkResult {
            done: changed.await??,
            left: Vec::new(),
        })
    }

    async fn listed(&self, rest: &'static str, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        self.call(move |connection| {
            connection
                .prepare_cached(&format!("{LISTED} {rest} LIMIT ?1"))?
                .query_map([limit], queued)?
                .collect()
        })
        .await
    }
}

impl EventQueue for EmbeddedQueue {
    async fn publish(&self, event: &Event) -> Result<Published, QueueError> {
        let row = queueable(event)?;
        let added = self
            .call(move |connection| insert(connection, &row))
            .await?;
        if added == 0 {
            return Ok(Published::Duplicate);
        }
        self.published.notify_waiters();
        Ok(Published::New)
    }

    async fn next(&self, cluster: &ClusterName) -> Result<Lease, QueueError> {
        self.wait_for(std::slice::from_ref(cluster), Lane::Cluster)
            .await
    }

    async fn next_shared(&self, clusters: &[ClusterName]) -> Result<Lease, QueueError> {
        self.wait_for(clusters, Lane::Shared).await
    }

    async fn wait_for_event(&self, _: &ClusterName) {
        self.published.notified().await;
    }

    fn lease_duration(&self) -> Duration {
        self.patience
    }

    async fn extend(&self, lease: &Lease) -> Result<(), QueueError> {
        let until = now() + millis(self.patience);
        self.update_leased(lease, "leased_until = ?2, why = ?3, breaks = ?4", until, "")
            .await
    }

    async fn ack(&self, lease: Lease, then: &[Event]) -> Result<(), QueueError> {
        let rows: Vec<Queueable> = then.iter().map(queueable).collect::<Result<_, _>>()?;
        let token = lease.token.clone();
        let held = self
            .call(move |connection| acknowledge(connection, &token, &rows))
            .await?;
        if !held {
            return Err(QueueError::Lost(lease.event.id));
        }
        // The cluster's next event can be leased.
        self.published.notify_waiters();
        Ok(())
    }

    async fn retry(&self, lease: Lease, delay: Duration, why: &str) -> Result<(), QueueError> {
        let due = now() + millis(delay);
        self.update_leased(
            &lease,
            "state = 'ready', lease = NULL, due = ?2, why = ?3, breaks = ?4",
            due,
            why,
        )
        .await?;
        self.published.notify_waiters();
        Ok(())
    }

    async fn dead_letter(&self, lease: Lease, why: &str) -> Result<(), QueueError> {
        self.update_leased(
            &lease,
            "state = 'dead', lease = NULL, due = ?2, why = ?3, breaks = ?4",
            now(),
            why,
        )
        .await?;
        self.published.notify_waiters();
        Ok(())
    }

    async fn ready(&self) -> Result<(), QueueError> {
        self.list(1).await.map(drop)
    }

    async fn figures(&self) -> QueueFigures {
        let queues = self.call(|connection| figures(connection)).await;
        QueueFigures {
            connected: None,
            // The other metrics come from the same database, and report what is wrong with it.
            queues: queues.unwrap_or_default(),
        }
    }

    async fn list(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        let order = "ORDER BY state = 'done', state != 'dead', state != 'leased', seq DESC";
        self.listed(order, limit).await
    }

    async fn dead_letters(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        self.listed("WHERE state = 'dead' ORDER BY seq", limit)
            .await
    }

    async fn show(&self, id: &str) -> Result<Option<QueueEntry>, QueueError> {
        let id = id.to_owned();
        self.call(move |connection| {
            connection
                .query_row(&format!("{LISTED} WHERE id = ?1"), [id], queued)
                .optional()
        })
        .await
    }

    async fn replay(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        let replayed = self
            .update_dead(
                which,
                "UPDATE event SET state = 'ready', attempts = 0, breaks = 0, due = ?2 WHERE id = ?1 AND state = 'dead'",
            )
            .await?;
        self.published.notify_waiters();
        Ok(replayed)
    }

    async fn discard(&self, which: &Selection) -> Result<BulkResult, QueueError> {
        self.update_dead(
            which,
            "UPDATE event SET state = 'done', due = ?2 WHERE id = ?1 AND state = 'dead'",
        )
        .await
    }
}

#[cfg(test)]
#[path = "embedded_tests.rs"]
mod tests;
