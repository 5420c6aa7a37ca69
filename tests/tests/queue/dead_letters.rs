//! Events that cannot be processed become dead letters and block no other; a duplicate counts once.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::StreamExt as _;
use futures_util::future::try_join_all;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Connection, ConnectionProperties};
use windlass_adapters::queue::amqp::AmqpQueue;
use windlass_adapters::queue::{
    Content, Event, EventQueue, QueueEntry, QueueError, QueueState, Selection,
};
use windlass_tests::broker::{BrokerNode, Version};
use windlass_tests::lab::wait_until;

use super::fixture::{BrokerFixture, SOON, cluster, event, on_each_broker, take};

on_each_broker!(dead_letters_are_kept_read_and_dropped);

const LONG: Duration = Duration::from_secs(60);

/// Each step has its own vhosts and databases.
async fn dead_letters_are_kept_read_and_dropped(version: Version) -> Result<()> {
    let place = BrokerFixture::start(version)?;
    what_this_version_cannot_read_is_put_aside(&place).await?;
    what_nobody_ever_answers_is_given_up_by_the_broker(&place).await?;
    programs_that_read_at_once_each_see_all_letters(&place).await?;
    letters_are_read_and_dropped_without_the_lock_queue_and_on_a_full_disk(&place).await
}

/// A sender that is not Windlass.
pub struct Stranger {
    connection: Connection,
    channel: Channel,
}

impl Stranger {
    pub async fn at(url: &str) -> Result<Self> {
        let connection = Connection::connect(url, ConnectionProperties::default()).await?;
        let channel = connection.create_channel().await?;
        channel
            .confirm_select(ConfirmSelectOptions::default())
            .await?;
        Ok(Self {
            connection,
            channel,
        })
    }

    pub async fn send(&self, key: &str, body: &str) -> Result<()> {
        self.send_to("windlass.v1", key, body).await
    }

    /// The ids of the events in a queue, up to this one.
    pub async fn taken(&self, queue: &str, last: &str) -> Result<Vec<String>> {
        let options = BasicConsumeOptions {
            no_ack: true,
            ..BasicConsumeOptions::default()
        };
        let arguments = FieldTable::default();
        let consuming = self
            .channel
            .basic_consume(queue.into(), "".into(), options, arguments);
        let mut consumer = consuming.await?;
        let mut ids = Vec::new();
        while ids.last().is_none_or(|id| id != last) {
            let next = tokio::time::timeout(SOON, consumer.next()).await;
            let delivery = next.with_context(|| format!("no {last} came"))?;
            let event: Event = serde_json::from_slice(&delivery.context("the end")??.data)?;
            ids.push(event.id);
        }
        Ok(ids)
    }

    async fn send_to(&self, exchange: &str, key: &str, body: &str) -> Result<()> {
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let (body, properties) = (body.as_bytes(), BasicProperties::default());
        let sent =
            self.channel
                .basic_publish(exchange.into(), key.into(), options, body, properties);
        let confirmed = sent.await?.await?;
        ensure!(
            confirmed.is_ack() && confirmed.take_message().is_none(),
            "nobody takes {key}"
        );
        Ok(())
    }
}

/// Waits until the queue has so many messages; the broker counts only every few seconds.
fn holds(node: &BrokerNode, queue: &str, wanted: u32) -> Result<()> {
    let line = format!("{queue}\t{wanted}");
    let list = [
        "list_queues",
        "--vhost",
        "v0",
        "--no-table-headers",
        "name",
        "messages",
    ];
    let mut listed = String::new();
    let waited = wait_until(SOON, || {
        listed = node.ctl(&list).unwrap_or_default();
        listed.lines().any(|found| found == line)
    });
    waited.with_context(|| format!("{line} is not so: {listed}"))
}

async fn what_this_version_cannot_read_is_put_aside(place: &BrokerFixture) -> Result<()> {
    let queue = place.queue(&place.broker.url("v0"), "w", LONG)?;
    queue.publish(&event("first")).await?;
    let lease = take(&queue).await?;
    queue.ack(lease, &[]).await?;

    let stranger = Stranger::at(&place.broker.url("v0")).await?;
    let good = serde_json::to_string(&event("good"))?;
    let newer = good
        .replace("moved.v1", "moved.v9")
        .replace("\"good\"", "\"newer\"");
    let another = good
        .replace("\"example\"", "\"another\"")
        .replace("\"good\"", "\"other\"");
    stranger.send("cluster.example.moved", &newer).await?;
    stranger.send("cluster.example.moved", &another).await?;
    stranger.send("cluster.example.preview", "\u{0}{[").await?;
    stranger.send("cluster.example.moved", &good).await?;
    let lease = take(&queue).await?;
    ensure!(lease.event.id == "good", "{lease:?}");
    queue.ack(lease, &[]).await?;
    let node = place.broker.node(0);
    holds(node, "windlass.v1.dead.moved", 2)?;
    holds(node, "windlass.v1.dead.unknown", 1)?;
    let other = queue.show("other").await?.context("it is not shown")?;
    ensure!(
        other.state == QueueState::Dead && other.why.contains("another"),
        "{other:?}"
    );
    ensure!(other.readable().is_some_and(|event| event.id == "other"));
    each_is_seen_replayed_and_forgotten(&queue, &stranger).await?;
    holds(node, "windlass.v1.dead.moved", 0)?;

    // A duplicate is processed once, whichever way it arrived.
    stranger.send("cluster.example.moved", &good).await?;
    queue.publish(&event("last")).await?;
    let lease = take(&queue).await?;
    ensure!(lease.event.id == "last", "{lease:?}");
    queue.ack(lease, &[]).await?;
    queue.close().await;
    stranger.connection.close(200, "done".into()).await?;
    Ok(())
}

/// Dead letters that can be read, that cannot, that have no id, and that belong to no queue.
async fn each_is_seen_replayed_and_forgotten(queue: &AmqpQueue, stranger: &Stranger) -> Result<()> {
    let mut gone = event("gone");
    gone.subject = "gone".parse()?;
    let gone = serde_json::to_string(&gone)?;
    stranger
        .send_to("windlass.v1.dead", "cluster.gone.moved", &gone)
        .await?;
    let dead = dead(queue, 4).await?;
    let unreadable = |id: &str| {
        let of = |queued: &&QueueEntry| queued.id().starts_with(id);
        match dead.iter().find(of).map(|queued| &queued.event) {
            Some(Content::Unreadable(told)) => Ok(told),
            other => Err(anyhow::anyhow!("{id}: {other:?}")),
        }
    };
    let newer = unreadable("newer")?;
    ensure!(
        newer.kind.as_deref() == Some("windlass.git.moved.v9"),
        "{newer:?}"
    );
    ensure!(newer.queue == "windlass.v1.dead.moved", "{newer:?}");
    let unnamed = unreadable("unnamed-")?;
    ensure!(unnamed.queue == "windlass.v1.dead.unknown", "{unnamed:?}");
    for queued in &dead {
        let shown = queue.show(queued.id()).await?;
        ensure!(shown.as_ref() == Some(queued), "{shown:?}");
    }

    let with_another = Selection::These(vec![newer.id.clone(), "none".to_owned()]);
    let refused = queue.discard(&with_another).await;
    ensure!(matches!(refused, Err(QueueError::Unknown(id)) if id == "none"));
    let answered = queue.replay(&Selection::All).await?;
    ensure!(answered.done.len() == 3, "{answered:?}");
    ensure!(
        answered.left.len() == 1 && answered.left[0].id == "gone",
        "{answered:?}"
    );
    ensure!(
        answered.left[0].why.contains("no worker watches"),
        "{answered:?}"
    );
    // The cause remains, so they return; an event that no queue takes harms nothing.
    self::dead(queue, 4).await?;
    let answered = queue.discard(&Selection::one(&unnamed.id)).await?;
    ensure!(answered.done == [unnamed.id.as_str()], "{answered:?}");
    let answered = queue.discard(&Selection::All).await?;
    ensure!(answered.done.len() == 3, "{answered:?}");
    self::dead(queue, 0).await.map(drop)
}

/// Waits for so many dead letters, and returns them.
pub async fn dead(queue: &AmqpQueue, wanted: usize) -> Result<Vec<QueueEntry>> {
    let mut dead = Vec::new();
    let waiting = async {
        loop {
            dead = queue.dead_letters(100).await?;
            if dead.len() == wanted {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let waited: Result<Result<()>, _> = tokio::time::timeout(SOON, waiting).await;
    waited.with_context(|| format!("not {wanted}, but {dead:?}"))??;
    Ok(dead)
}

async fn what_nobody_ever_answers_is_given_up_by_the_broker(place: &BrokerFixture) -> Result<()> {
    // A worker whose leases expire at once.
    let queue = place.queue(&place.broker.url("v1"), "w1", Duration::from_millis(5))?;
    queue.publish(&event("poison")).await?;
    let cluster = cluster();
    let mut taken = 0;
    while let Ok(lease) = tokio::time::timeout(Duration::from_secs(5), queue.next(&cluster)).await {
        ensure!(lease?.event.id == "poison");
        taken += 1;
        ensure!(taken < 200, "it is given out for ever");
    }
    ensure!(taken > 100, "given up after {taken}");
    let dead = queue.show("poison").await?.context("it is lost")?;
    ensure!(dead.state == QueueState::Dead, "{dead:?}");
    ensure!(dead.why.contains("too often"), "{dead:?}");
    queue.replay(&Selection::one("poison")).await?;
    ensure!(take(&queue).await?.attempt == 1);
    queue.close().await;
    Ok(())
}

async fn leave_three_letters(queue: &AmqpQueue, url: &str) -> Result<()> {
    // Once it answers, it has declared the queues.
    dead(queue, 0).await?;
    let stranger = Stranger::at(url).await?;
    for (id, kind) in [("a", "moved"), ("b", "moved"), ("c", "sweep")] {
        let (key, body) = (format!("cluster.example.{kind}"), event(id));
        let body = serde_json::to_string(&body)?;
        stranger.send_to("windlass.v1.dead", &key, &body).await?;
    }
    Ok(())
}

async fn programs_that_read_at_once_each_see_all_letters(place: &BrokerFixture) -> Result<()> {
    let url = place.broker.url("v2");
    let first = place.queue(&url, "first", LONG)?;
    leave_three_letters(&first, &url).await?;
    let others = [place.queue(&url, "2", LONG)?, place.queue(&url, "3", LONG)?];
    let readers = others.iter().chain([&first]).map(|queue| async move {
        for round in 0..20 {
            let listed = queue.dead_letters(100).await?;
            let mut ids: Vec<&str> = listed.iter().map(QueueEntry::id).collect();
            ids.sort_unstable();
            ensure!(ids == ["a", "b", "c"], "round {round}: {ids:?}");
            ensure!(queue.show("b").await?.is_some(), "round {round}");
        }
        Ok(())
    });
    try_join_all(readers).await?;

    // A reader that gives up, as metrics do after a while, keeps neither its turn nor a letter.
    for millis in 0..30 {
        let reading = others[0].dead_letters(100);
        drop(tokio::time::timeout(Duration::from_millis(millis * 2), reading).await);
    }
    ensure!(first.discard(&Selection::All).await?.done.len() == 3);
    ensure!(others[0].dead_letters(100).await?.is_empty());
    Ok(())
}

async fn letters_are_read_and_dropped_without_the_lock_queue_and_on_a_full_disk(
    place: &BrokerFixture,
) -> Result<()> {
    let (url, node) = (place.broker.url("v3"), place.broker.node(0));
    let queue = place.queue(&url, "w3", LONG)?;
    leave_three_letters(&queue, &url).await?;
    node.ctl(&["delete_queue", "--vhost", "v3", "windlass.v1.readers"])?;
    ensure!(queue.dead_letters(100).await?.len() == 3);

    node.fill_disk(true)?;
    let replayed = queue.replay(&Selection::All).await;
    let is_told = |error: &QueueError| error.to_string().contains("short of disk");
    ensure!(replayed.as_ref().is_err_and(is_told), "{replayed:?}");
    ensure!(queue.discard(&Selection::All).await?.done.len() == 3);
    Ok(())
}
