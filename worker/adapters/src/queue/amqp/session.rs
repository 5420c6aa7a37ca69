//! One pair of connections to the broker. Publishing has a connection of its own: a broker that is
//! short of disk or memory stops reading from connections that publish, and acknowledgements must
//! still pass. Any failure here ends the whole session; `reconnect` opens another and declares
//! everything again.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, BasicRejectOptions,
    ConfirmSelectOptions, QueueDeclareOptions,
};
use lapin::types::FieldTable;
use lapin::{Channel, Confirmation, Connection, Consumer, PublisherConfirm, Queue};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use windlass_model::ids::ClusterName;

use super::connection::OwnedConnection;
use super::message::{self, Outgoing};
use super::settings::Settings;
use super::topology;
use crate::queue::Lane;

/// How many events of a cluster's own lane the broker delivers ahead of their handling.
const PREFETCH: u16 = 1000;
/// The same for each queue of the shared lane. Few, because other workers cannot handle what waits
/// here; more than one, because a newer event of a pull request cancels its older preview and must
/// not wait for it.
const PREFETCH_SHARED: u16 = 8;
/// The longest wait for a confirm; a broker that is blocked gives none.
const CONFIRM: Duration = Duration::from_secs(20);
/// The longest wait for anything else.
const ANSWER: Duration = Duration::from_secs(30);
const GOODBYE: Duration = Duration::from_secs(3);

#[derive(Debug, thiserror::Error)]
pub(super) enum SendError {
    /// The session has failed and must be replaced.
    #[error("{0}")]
    Broken(String),
    /// The broker refused the message; the session goes on.
    #[error("{0}")]
    Refused(String),
}

pub(super) struct BrokerSession {
    publishing: OwnedConnection,
    consuming: OwnedConnection,
    publisher: Channel,
    consumer: Channel,
    sharer: Channel,
    declared: Mutex<BTreeSet<ClusterName>>,
    /// Queues this program's readers of the dead letters for the `reader_lock`.
    pub(super) reading: Arc<Mutex<()>>,
    broken: CancellationToken,
    why_broken: OnceLock<String>,
}

impl BrokerSession {
    pub(super) async fn open(settings: &Settings) -> Result<Self, String> {
        let publishing = settings.connect("publishing").await?;
        let consuming = settings.connect("consuming").await?;
        let publisher = channel(&publishing).await?;
        let confirms = publisher.confirm_select(ConfirmSelectOptions::default());
        within(confirms).await?;
        let consumer = channel(&consuming).await?;
        within(consumer.basic_qos(PREFETCH, BasicQosOptions::default())).await?;
        let sharer = channel(&consuming).await?;
        within(sharer.basic_qos(PREFETCH_SHARED, BasicQosOptions::default())).await?;
        topology::declare(&publisher).await?;
        Ok(Self {
            publishing,
            consuming,
            publisher,
            consumer,
            sharer,
            declared: Mutex::default(),
            reading: Arc::default(),
            broken: CancellationToken::new(),
            why_broken: OnceLock::new(),
        })
    }

    /// Sends a message; `confirmed` waits for the confirm. The broker returns a message that no
    /// queue accepts.
    pub(super) async fn send(
        &self,
        exchange: &str,
        key: &str,
        message: Outgoing,
    ) -> Result<PublisherConfirm, SendError> {
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let Outgoing { body, properties } = message;
        let (exchange, key) = (exchange.into(), key.into());
        let sending = self
            .publisher
            .basic_publish(exchange, key, options, &body, properties);
        match tokio::time::timeout(CONFIRM, sending).await {
            Ok(Ok(confirm)) => Ok(confirm),
            Ok(Err(error)) => Err(self.fail(error.to_string())),
            Err(_) => Err(self.silent()),
        }
    }

    /// Waits until the broker has stored the message.
    pub(super) async fn confirmed(&self, confirm: PublisherConfirm) -> Result<(), SendError> {
        match self.settled(confirm).await? {
            None => Ok(()),
            // A queue that this session declared is gone: the next session declares it again.
            Some(why) => Err(self.fail(format!("no queue accepts the message: {why}"))),
        }
    }

    /// Waits for the confirm. Returns the broker's reason if no queue accepts the message.
    async fn settled(&self, confirm: PublisherConfirm) -> Result<Option<String>, SendError> {
        match tokio::time::timeout(CONFIRM, confirm).await {
            Ok(Ok(Confirmation::Ack(None))) => Ok(None),
            Ok(Ok(Confirmation::Ack(Some(returned)))) => Ok(Some(returned.reply_text.to_string())),
            Ok(Ok(Confirmation::Nack(_))) => Err(SendError::Refused(
                "the queue is full or has failed".to_owned(),
            )),
            Ok(Ok(Confirmation::NotRequested)) => {
                Err(self.fail("the channel does not confirm messages".to_owned()))
            }
            Ok(Err(error)) => Err(self.fail(error.to_string())),
            Err(_) => Err(self.silent()),
        }
    }

    pub(super) async fn publish(
        &self,
        exchange: &str,
        key: &str,
        message: Outgoing,
    ) -> Result<(), SendError> {
        let confirm = self.send(exchange, key, message).await?;
        self.confirmed(confirm).await
    }

    /// Publishes to a queue that may not exist.
    pub(super) async fn offer(
        &self,
        exchange: &str,
        key: &str,
        message: Outgoing,
    ) -> Result<(), SendError> {
        let confirm = self.send(exchange, key, message).await?;
        match self.settled(confirm).await? {
            None => Ok(()),
            Some(_) => Err(SendError::Refused(format!(
                "there is no queue for {key}: no worker watches that cluster"
            ))),
        }
    }

    /// Declares the cluster's queues, once in each session.
    pub(super) async fn ensure(&self, cluster: &ClusterName) -> Result<(), SendError> {
        let mut declared = self.declared.lock().await;
        if declared.contains(cluster) {
            return Ok(());
        }
        let declaring = topology::declare_cluster(&self.publisher, cluster);
        declaring.await.map_err(|error| match self.is_blocked() {
            true => self.silent(),
            false => self.fail(error),
        })?;
        declared.insert(cluster.clone());
        Ok(())
    }

    /// Starts to consume a queue. If it has a single active consumer, events come as soon as no
    /// other worker is that one.
    pub(super) async fn consume(
        &self,
        cluster: &ClusterName,
        lane: Lane,
        queue: &str,
    ) -> Result<Consumer, String> {
        self.ensure(cluster)
            .await
            .map_err(|error| error.to_string())?;
        let channel = match lane {
            Lane::Cluster => &self.consumer,
            Lane::Shared => &self.sharer,
        };
        within(channel.basic_consume(
            queue.into(),
            "".into(),
            BasicConsumeOptions::default(),
            FieldTable::default(),
        ))
        .await
    }

    /// A separate channel for reading queues: its failure does not end the session.
    pub(super) async fn aside(&self) -> Result<Channel, String> {
        channel(&self.consuming).await
    }

    /// Why the connections cannot be used, if so.
    pub(super) fn failure(&self) -> Option<&'static str> {
        if !self.consuming.status().connected() || !self.publishing.status().connected() {
            return Some("the connection is lost");
        }
        let channels = [&self.consumer, &self.sharer, &self.publisher];
        if channels.iter().any(|channel| !channel.status().connected()) {
            return Some("the broker closed the channel");
        }
        None
    }

    /// Whether the broker refuses all messages because it is short of disk or memory.
    pub(super) fn is_blocked(&self) -> bool {
        self.publishing.status().blocked()
    }

    pub(super) async fn close(&self) {
        for connection in [&self.consuming, &self.publishing] {
            // The connection may be lost already, and an unreachable broker does not answer.
            let closing = connection.close(200, "done".into());
            let _ = tokio::time::timeout(GOODBYE, closing).await;
        }
    }

    /// Ends the session for all its tasks.
    fn fail(&self, why: String) -> SendError {
        // The first reason is the cause of the others.
        let why = self.why_broken.get_or_init(|| why).clone();
        self.broken.cancel();
        SendError::Broken(why)
    }

    /// Waits until the session has failed; returns why.
    pub(super) async fn broken(&self) -> String {
        self.broken.cancelled().await;
        self.why_broken.get().cloned().unwrap_or_default()
    }

    fn silent(&self) -> SendError {
        if self.is_blocked() {
            let why = "the broker is short of disk or memory";
            return SendError::Refused(why.to_owned());
        }
        self.fail("the broker does not confirm".to_owned())
    }
}

async fn channel(connection: &Connection) -> Result<Channel, String> {
    within(connection.create_channel()).await
}

pub(super) async fn within<T>(answer: impl Future<Output = lapin::Result<T>>) -> Result<T, String> {
    match tokio::time::timeout(ANSWER, answer).await {
        Ok(answered) => answered.map_err(|error| error.to_string()),
        Err(_) => Err("the broker does not answer".to_owned()),
    }
}

/// A queue's figures. Asking for one that does not exist closes the channel.
pub(super) async fn inspect(channel: &Channel, queue: &str) -> Result<Queue, String> {
    let options = QueueDeclareOptions {
        passive: true,
        ..QueueDeclareOptions::default()
    };
    within(channel.queue_declare(queue.into(), options, FieldTable::default())).await
}

/// `false`: the broker had taken the delivery back before.
pub(super) async fn acknowledge(delivery: &Delivery) -> bool {
    matches!(
        delivery.acker.ack(BasicAckOptions::default()).await,
        Ok(true)
    )
}

/// Returns a delivery to its queue; the broker counts it as a failed one.
pub(super) async fn requeue(delivery: &Delivery) -> bool {
    let options = BasicRejectOptions { requeue: true };
    matches!(delivery.acker.reject(options).await, Ok(true))
}

/// Moves a delivery to the dead letters, unchanged.
pub(super) async fn dead_letter(
    session: &BrokerSession,
    delivery: &Delivery,
    why: &str,
) -> Result<(), String> {
    let id = message::id(delivery);
    tracing::error!(
        id,
        why,
        "cannot use a message; moving it to the dead letters"
    );
    let copy = message::again(delivery, message::count(delivery), why);
    let published = session
        .publish(topology::DEAD, delivery.routing_key.as_str(), copy)
        .await;
    published.map_err(|error| error.to_string())?;
    acknowledge(delivery).await;
    Ok(())
}
