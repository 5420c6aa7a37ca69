//! The order records that a cluster's workers share at the broker: one message for each record, in
//! a queue that is read without acknowledging, so that all of them return when the connection ends,
//! however it does. The queue has a single active consumer, so only one worker at a time sees the
//! records. Each new consumer publishes a marker behind them: when it arrives, all earlier records
//! have arrived, and no other worker has them.
//!
//! Publishing and acknowledging share one connection on purpose: a worker that was cut off, and
//! does not know it, cannot change what another one has opened since.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use lapin::message::Delivery;
use lapin::options::{
    BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, ConfirmSelectOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Consumer};
use uuid::Uuid;
use windlass_model::ids::ClusterName;

use super::connection::OwnedConnection;
use super::session::acknowledge;
use super::settings::Settings;
use super::topology;
use crate::ports;

/// More records than a cluster has certificates.
const PREFETCH: u16 = 20_000;
/// How long to wait while another worker has the records open. That may take minutes, so the caller
/// tries again later.
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN: Duration = Duration::from_secs(1);
/// The longest wait for one reply of the broker.
const ANSWER: Duration = Duration::from_secs(30);
const GOODBYE: Duration = Duration::from_secs(3);

const KEY: &str = "windlass-record";
const VERSION: &str = "windlass-version";
/// The key of markers, which only show their sender how far it has read.
const MARK: &str = "";
const PERSISTENT: u8 = 2;

/// The shared records of one cluster at one broker.
#[derive(Debug)]
pub struct BrokerSharedStore {
    settings: Settings,
    /// The routing key, which also names the queue.
    route: String,
    /// The last attempt to open it failed, or its caller gave up.
    has_failed: AtomicBool,
}

impl BrokerSharedStore {
    pub fn new(settings: Settings, cluster: ClusterName) -> Self {
        let route = topology::shared_store_key(&cluster);
        Self {
            settings,
            route,
            has_failed: AtomicBool::new(false),
        }
    }

    /// Records apart from those of the orders, which a worker may have open for minutes.
    pub fn of_notifications(settings: Settings, cluster: &ClusterName) -> Self {
        let route = topology::notifications_key(cluster);
        Self {
            settings,
            route,
            has_failed: AtomicBool::new(false),
        }
    }
}

impl ports::SharedStore for BrokerSharedStore {
    fn open(&self) -> BoxFuture<'_, Result<Option<Box<dyn ports::LockedStore>>, String>> {
        Box::pin(async {
            if self.has_failed.swap(true, Ordering::Relaxed) {
                // A dead first node would use up the caller's time in every attempt.
                self.settings.move_on();
            }
            let opened = Open::of(&self.settings, &self.route).await?;
            self.has_failed.store(false, Ordering::Relaxed);
            Ok(opened.map(|open| Box::new(open) as Box<dyn ports::LockedStore>))
        })
    }
}

/// A record's message. It is acknowledged only when a newer one has replaced it.
struct Kept {
    version: i64,
    delivery: Delivery,
}

struct Open {
    connection: OwnedConnection,
    channel: Channel,
    consumer: Consumer,
    route: String,
    kept: BTreeMap<String, Kept>,
    records: BTreeMap<String, Vec<u8>>,
    /// A change was interrupted: which version is the newest is unknown.
    cut_short: bool,
}

impl Open {
    async fn of(settings: &Settings, route: &str) -> Result<Option<Self>, String> {
        let purpose = route.split('.').next().unwrap_or_default();
        let connection = settings.connect(purpose).await?;
        let channel = within(connection.create_channel()).await?;
        within(channel.confirm_select(ConfirmSelectOptions::default())).await?;
        within(channel.basic_qos(PREFETCH, BasicQosOptions::default())).await?;
        let queue = topology::declare_shared_store(&channel, route).await?;
        let consuming = channel.basic_consume(
            queue.as_str().into(),
            "".into(),
            BasicConsumeOptions::default(),
            FieldTable::default(),
        );
        let consumer = within(consuming).await?;
        let mut open = Self {
            connection,
            channel,
            consumer,
            route: route.to_owned(),
            kept: BTreeMap::new(),
            records: BTreeMap::new(),
            cut_short: false,
        };
        // RabbitMQ accepts a consumer before it has reached the queue, and may first spend 14 seconds
        // on a dead leader. Only after a confirm does silence mean that another worker has the records.
        open.mark().await?;
        let Ok(waited) = tokio::time::timeout(PATIENCE, open.turn()).await else {
            open.goodbye().await;
            return Ok(None);
        };
        waited?;
        // The worker before this one can write nothing more, so the marker comes behind all that it
        // wrote.
        let mark = open.mark().await?;
        let reading = open.read_until(|key, _, body| key == MARK && body == mark.as_bytes());
        match tokio::time::timeout(ANSWER, reading).await {
            Ok(read) => read.map(|()| Some(open)),
            Err(_) => Err("timed out reading the shared records from the broker".to_owned()),
        }
    }

    /// Waits for the first message: only the active consumer is given any, so the records then
    /// belong to this worker. The marker is for an empty queue. It is repeated, because the
    /// consumer before this one may have received it.
    async fn turn(&mut self) -> Result<(), String> {
        loop {
            let first = self.read_until(|_, _, _| true);
            if let Ok(read) = tokio::time::timeout(AGAIN, first).await {
                return read;
            }
            self.mark().await?;
        }
    }

    async fn mark(&self) -> Result<String, String> {
        let mark = Uuid::new_v4().to_string();
        self.publish(MARK, 0, mark.as_bytes()).await?;
        Ok(mark)
    }

    async fn publish(&self, key: &str, version: i64, body: &[u8]) -> Result<(), String> {
        let mut headers = FieldTable::default();
        headers.insert(KEY.into(), AMQPValue::LongString(key.into()));
        headers.insert(VERSION.into(), AMQPValue::LongLongInt(version));
        let properties = BasicProperties::default()
            .with_headers(headers)
            .with_delivery_mode(PERSISTENT)
            .with_app_id("windlass".into());
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let (exchange, route) = (topology::EVENTS.into(), self.route.as_str().into());
        let sending = self
            .channel
            .basic_publish(exchange, route, options, body, properties);
        let confirm = within(sending).await?;
        match within(confirm).await? {
            Confirmation::Ack(None) => Ok(()),
            Confirmation::Ack(Some(returned)) => Err(format!(
                "no queue accepts the record: {}",
                returned.reply_text
            )),
            Confirmation::Nack(_) | Confirmation::NotRequested => {
                Err("the broker refused the record".to_owned())
            }
        }
    }

    /// Stores incoming records, up to the first message for which `last` is true.
    async fn read_until(&mut self, last: impl Fn(&str, i64, &[u8]) -> bool) -> Result<(), String> {
        loop {
            let delivery = match self.consumer.next().await {
                Some(Ok(delivery)) => delivery,
                Some(Err(error)) => return Err(error.to_string()),
                None => {
                    return Err(
                        "the broker cancelled the consumer of the shared records".to_owned()
                    );
                }
            };
            let Some((key, version)) = label(&delivery) else {
                // Not one of our records; the broker would redeliver it for ever.
                acknowledge(&delivery).await;
                continue;
            };
            let was_last = last(&key, version, &delivery.data);
            self.keep(key, version, delivery).await?;
            if was_last {
                return Ok(());
            }
        }
    }

    /// Keeps the newest record of each key. A worker that died before it acknowledged the older one
    /// left both.
    async fn keep(&mut self, key: String, version: i64, delivery: Delivery) -> Result<(), String> {
        let known = self.kept.get(&key);
        // Of two with the same version, the later one is from the worker that has the records open.
        let old = if key == MARK || known.is_some_and(|known| known.version > version) {
            Some(delivery)
        } else {
            self.records.insert(key.clone(), delivery.data.clone());
            let kept = Kept { version, delivery };
            self.kept.insert(key, kept).map(|old| old.delivery)
        };
        match old {
            Some(old) if !acknowledge(&old).await => Err("the connection is lost".to_owned()),
            _ => Ok(()),
        }
    }

    async fn put(&mut self, key: &str, encrypted: &[u8]) -> Result<(), String> {
        if std::mem::replace(&mut self.cut_short, true) {
            return Err("an earlier change to the shared records was interrupted".to_owned());
        }
        let version = self.kept.get(key).map_or(1, |kept| kept.version + 1);
        self.publish(key, version, encrypted).await?;
        // The message comes back to this worker, the only consumer, and replaces the older one. Its
        // body is compared as well: one of the same version may come late from a worker that was
        // cut off.
        let reading = self
            .read_until(|own, number, body| own == key && number == version && body == encrypted);
        let Ok(read) = tokio::time::timeout(ANSWER, reading).await else {
            return Err("timed out reading the stored record back from the broker".to_owned());
        };
        read?;
        self.cut_short = false;
        Ok(())
    }

    async fn goodbye(&self) {
        let closing = self.connection.close(200, "done".into());
        // The connection may be lost already.
        let _ = tokio::time::timeout(GOODBYE, closing).await;
    }
}

impl ports::LockedStore for Open {
    fn records(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.records
    }

    fn put<'a>(
        &'a mut self,
        key: &'a str,
        encrypted: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move { Self::put(self, key, &encrypted).await })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.goodbye().await })
    }
}

fn label(delivery: &Delivery) -> Option<(String, i64)> {
    let headers = delivery.properties.headers().as_ref()?.inner();
    let key = match headers.get(KEY)? {
        AMQPValue::LongString(key) => key.to_string(),
        _ => return None,
    };
    match headers.get(VERSION)? {
        AMQPValue::LongLongInt(version) => Some((key, *version)),
        _ => None,
    }
}

async fn within<T>(answer: impl Future<Output = lapin::Result<T>>) -> Result<T, String> {
    match tokio::time::timeout(ANSWER, answer).await {
        Ok(answered) => answered.map_err(|error| error.to_string()),
        Err(_) => Err("the broker does not answer".to_owned()),
    }
}
