//! Copies a vhost of RabbitMQ to a file and back: exchanges, queues, bindings and messages.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::StreamExt as _;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, ConfirmSelectOptions,
    ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Connection, ConnectionProperties, ExchangeKind};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use windlass_tests::broker::Broker;

pub(super) const VHOST: &str = "v0";
/// Marks the end of a queue while it is read.
const END: &str = "end of the recording";
const PATIENCE: Duration = Duration::from_secs(120);

#[derive(Serialize, Deserialize)]
pub(super) struct Vhost {
    /// As `rabbitmqctl export_definitions` writes them.
    definitions: Map<String, Value>,
    /// By queue; empty queues are left out.
    pub(super) messages: BTreeMap<String, Vec<Message>>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Message {
    routing_key: String,
    properties: BasicProperties,
    pub(super) body: String,
}

impl Vhost {
    /// Leaves the messages at the broker. No worker may be connected.
    #[tokio::main]
    pub(super) async fn export(broker: &Broker) -> Result<Self> {
        let exported = broker.node(0).ctl(&["export_definitions", "-"])?;
        let mut definitions: Map<String, Value> = serde_json::from_str(&exported)?;
        definitions.retain(|key, _| ["exchanges", "queues", "bindings"].contains(&key.as_str()));
        let (connection, channel) = connect(broker).await?;
        let mut messages = BTreeMap::new();
        for queue in definitions["queues"].as_array().context("no queues")? {
            let name = queue["name"].as_str().context("a queue without a name")?;
            messages.insert(name.to_owned(), read(&channel, name).await?);
        }
        connection.close(200, "done".into()).await?;
        messages.retain(|_, messages| !messages.is_empty());
        Ok(Self {
            definitions,
            messages,
        })
    }

    pub(super) fn read(file: &Path) -> Result<Self> {
        Ok(serde_json::from_slice(&fs::read(file)?)?)
    }

    #[tokio::main]
    pub(super) async fn import(&self, broker: &Broker) -> Result<()> {
        let file = broker.dir().join("imported.json");
        fs::write(&file, serde_json::to_vec(&self.definitions)?)?;
        broker
            .node(0)
            .ctl(&["import_definitions", &file.to_string_lossy()])?;
        let (connection, channel) = connect(broker).await?;
        for (queue, messages) in &self.messages {
            // Through an exchange of its own, a message keeps its routing key and reaches only this queue.
            let (exchange, none) = ("import", FieldTable::default);
            let declare = ExchangeDeclareOptions::default();
            channel
                .exchange_declare(exchange.into(), ExchangeKind::Fanout, declare, none())
                .await?;
            let bind = QueueBindOptions::default();
            channel
                .queue_bind(
                    queue.as_str().into(),
                    exchange.into(),
                    "".into(),
                    bind,
                    none(),
                )
                .await?;
            for message in messages {
                publish(&channel, exchange, message).await?;
            }
            channel
                .exchange_delete(exchange.into(), ExchangeDeleteOptions::default())
                .await?;
        }
        Ok(connection.close(200, "done".into()).await?)
    }
}

/// Sends a message that no worker can read, which makes it a dead letter.
#[tokio::main]
pub(super) async fn send_garbage(broker: &Broker, routing_key: &str, body: &str) -> Result<()> {
    let (connection, channel) = connect(broker).await?;
    publish(&channel, "windlass.v1", &Message::plain(routing_key, body)).await?;
    Ok(connection.close(200, "done".into()).await?)
}

impl Message {
    fn plain(routing_key: &str, body: &str) -> Self {
        Self {
            routing_key: routing_key.to_owned(),
            properties: BasicProperties::default(),
            body: body.to_owned(),
        }
    }
}

async fn connect(broker: &Broker) -> Result<(Connection, Channel)> {
    let connection =
        Connection::connect(&broker.url(VHOST), ConnectionProperties::default()).await?;
    let channel = connection.create_channel().await?;
    channel
        .confirm_select(ConfirmSelectOptions::default())
        .await?;
    Ok((connection, channel))
}

async fn publish(channel: &Channel, exchange: &str, message: &Message) -> Result<()> {
    let options = BasicPublishOptions {
        mandatory: true,
        ..BasicPublishOptions::default()
    };
    let (key, properties) = (message.routing_key.as_str(), message.properties.clone());
    let sent = channel.basic_publish(
        exchange.into(),
        key.into(),
        options,
        message.body.as_bytes(),
        properties,
    );
    let confirmed = sent.await?.await?;
    ensure!(
        confirmed.is_ack() && confirmed.take_message().is_none(),
        "no queue accepts {key}"
    );
    Ok(())
}

async fn read(channel: &Channel, queue: &str) -> Result<Vec<Message>> {
    publish(channel, "", &Message::plain(queue, END)).await?;
    let options = BasicConsumeOptions::default();
    let consuming = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
    let mut consumer = consuming.await?;
    let mut messages = Vec::new();
    loop {
        let next = tokio::time::timeout(PATIENCE, consumer.next()).await;
        let delivery = next
            .ok()
            .flatten()
            .with_context(|| format!("{queue} delivers nothing"))??;
        if delivery.data == END.as_bytes() {
            delivery.ack(BasicAckOptions::default()).await?;
            return Ok(messages);
        }
        messages.push(Message {
            routing_key: delivery.routing_key.to_string(),
            properties: delivery.properties,
            body: String::from_utf8(delivery.data)?,
        });
    }
}
