//! Copies reports, pull requests and previews to every worker that shares the clusters. Each worker
//! has its own database, and without this a merge rolled by another worker than the one that
//! previewed it would find nothing reviewed. A row counts as pending until the broker has confirmed
//! it, and is acknowledged once it is stored. A worker whose queue is new asks the others for all
//! rows.
//!
//! It has a connection of its own: a queue that fails, even another worker's, must not stop the
//! handling of events.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use lapin::options::{
    BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, ConfirmSelectOptions,
};
use lapin::types::FieldTable;
use lapin::{Channel, Confirmation, Consumer};

use super::connection::OwnedConnection;
use super::outbox_sender::LOOK_AGAIN;
use super::session::{BrokerSession, acknowledge, dead_letter, inspect};
use super::state::AmqpState;
use super::{message, topology};
use crate::queue::ReplicationEvent;
use crate::store::replication_export::ReplicatedRow;

/// Few, because a row can be large.
const PREFETCH: u16 = 20;
/// How many rows of each kind are sent at once.
const BATCH: u32 = 20;
/// The longest wait for the broker.
const ANSWER: Duration = Duration::from_secs(30);
/// Between attempts. It can be long: nothing waits for replicated rows.
const PAUSE: Duration = Duration::from_secs(10);

/// A connection on which this worker sends its rows and receives those of the others.
struct ReplicationLink {
    worker: String,
    connection: OwnedConnection,
    telling: Channel,
    /// The consumer's channel: dropping it would close it.
    _hearing: Channel,
}

/// Replicates for as long as the session lasts; it never ends by itself.
pub(super) async fn replicate(inner: Arc<AmqpState>, session: Arc<BrokerSession>) -> String {
    let mut logged = String::new();
    loop {
        let why = match tokio::time::timeout(2 * ANSWER, ReplicationLink::open(&inner)).await {
            Ok(Ok((link, consumer))) => link.work(&inner, &session, consumer).await,
            Ok(Err(why)) => why,
            Err(_) => "the broker does not answer".to_owned(),
        };
        if logged != why {
            tracing::warn!(why, "replication to other workers is interrupted");
            logged = why;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

impl ReplicationLink {
    /// Declares the queue before anything is published, so that every row has at least one queue.
    async fn open(inner: &AmqpState) -> Result<(Self, Consumer), String> {
        let worker = inner.store.worker().await.map_err(error_text)?;
        let queue = topology::replication_queue(&worker);
        let connection = inner.settings.connect("telling").await?;
        let probing = connection.create_channel().await.map_err(error_text)?;
        let is_new = inspect(&probing, &queue).await.is_err();
        let receiving = connection.create_channel().await.map_err(error_text)?;
        topology::declare_replication_queue(&receiving, &queue).await?;
        let limit = receiving.basic_qos(PREFETCH, BasicQosOptions::default());
        limit.await.map_err(error_text)?;
        let consuming = receiving.basic_consume(
            queue.as_str().into(),
            "".into(),
            BasicConsumeOptions::default(),
            FieldTable::default(),
        );
        let consumer = consuming.await.map_err(error_text)?;
        let sending = connection.create_channel().await.map_err(error_text)?;
        let confirms = sending.confirm_select(ConfirmSelectOptions::default());
        confirms.await.map_err(error_text)?;
        let link = Self {
            worker,
            connection,
            telling: sending,
            _hearing: receiving,
        };
        if is_new {
            link.publish(&ReplicationEvent::new(
                &link.worker,
                None,
                ReplicatedRow::Asked,
            ))
            .await?;
        }
        Ok((link, consumer))
    }

    /// Replicates until something fails; returns why.
    async fn work(self, inner: &AmqpState, session: &BrokerSession, consumer: Consumer) -> String {
        let why = tokio::select! {
            why = consume_rows(inner, session, &self.worker, consumer) => why,
            why = self.publish_rows(inner) => why,
        };
        // The connection may be lost already, and an unreachable broker does not answer.
        let closing = self.connection.close(200, "done".into());
        let _ = tokio::time::timeout(ANSWER, closing).await;
        why
    }

    async fn publish_rows(&self, inner: &AmqpState) -> String {
        loop {
            // Registered before the query, so that a row written in between is not missed.
            let changed = inner.store.news().notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            match self.publish_batch(inner).await {
                Ok(0) => {
                    // After either, query again: another process (the CLI) cannot notify this one.
                    let _ = tokio::time::timeout(LOOK_AGAIN, changed).await;
                }
                Ok(_) => {}
                Err(why) => return why,
            }
        }
    }

    /// Returns how many rows were sent.
    async fn publish_batch(&self, inner: &AmqpState) -> Result<usize, String> {
        let pending = inner.store.pending_rows(BATCH).await.map_err(error_text)?;
        let mut rows = Vec::with_capacity(pending.len());
        for row in pending {
            if let Some((cluster, content)) = row.content {
                self.publish(&ReplicationEvent::new(&self.worker, Some(cluster), content))
                    .await?;
            }
            rows.push(row.row);
        }
        let count = rows.len();
        if count > 0 {
            inner.store.mark_sent(rows).await.map_err(error_text)?;
        }
        Ok(count)
    }

    /// Returns when the broker has the row for every worker.
    async fn publish(&self, event: &ReplicationEvent) -> Result<(), String> {
        let message::Outgoing { body, properties } = message::replication_message(event)?;
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let (exchange, key) = (topology::TOLD.into(), "told".into());
        let publishing = async {
            let sending = self
                .telling
                .basic_publish(exchange, key, options, &body, properties);
            sending.await?.await
        };
        match tokio::time::timeout(ANSWER, publishing).await {
            Ok(Ok(Confirmation::Ack(None))) => Ok(()),
            Ok(Ok(_)) => Err("the broker refused the row".to_owned()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("the broker does not confirm".to_owned()),
        }
    }
}

async fn consume_rows(
    inner: &AmqpState,
    session: &BrokerSession,
    worker: &str,
    mut consumer: Consumer,
) -> String {
    loop {
        let delivery = match consumer.next().await {
            Some(Ok(delivery)) => delivery,
            Some(Err(error)) => return error.to_string(),
            None => return "the broker cancelled the consumer of replicated rows".to_owned(),
        };
        match message::parse::<ReplicationEvent>(&delivery) {
            Ok(event) if event.is_of(worker) => {}
            Ok(event) => {
                if let Err(error) = import(inner, event).await {
                    return error;
                }
            }
            // From another version of Windlass.
            Err(why) => match dead_letter(session, &delivery, &why).await {
                Ok(()) => continue,
                Err(why) => return why,
            },
        }
        acknowledge(&delivery).await;
    }
}

async fn import(inner: &AmqpState, event: ReplicationEvent) -> Result<(), String> {
    let imported = match (event.subject, event.row) {
        (_, ReplicatedRow::Asked) => inner.store.tell_again().await,
        (Some(cluster), row) => inner.store.import_row(&cluster, row).await,
        (None, _) => Ok(()),
    };
    imported.map_err(error_text)
}

fn error_text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
