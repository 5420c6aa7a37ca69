//! Keeps a session with the broker for as long as the worker runs: opens one, uses it until
//! something fails, opens the next. A lost connection, a closed channel, a cancelled consumer and a
//! deleted queue all take this one path, so that none of them is forgotten. Waits between attempts
//! grow, with jitter, and the attempts never end.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use futures_util::StreamExt as _;
use lapin::Consumer;
use lapin::message::Delivery;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use windlass_model::ids::ClusterName;

use super::session::{BrokerSession, SendError, acknowledge, dead_letter, requeue};
use super::state::AmqpState;
use super::{message, outbox_sender, replication, topology};
use crate::queue::{Event, EventKind, Lane};

const FIRST_WAIT: Duration = Duration::from_millis(500);
const LONGEST_WAIT: Duration = Duration::from_secs(30);
/// After a session that lasted this long, the waits start from the beginning.
const GOOD: Duration = Duration::from_secs(30);
const LOOK: Duration = Duration::from_secs(1);
/// The broker takes a delivery back after 30 minutes without an acknowledgement; it is renewed long
/// before that.
const RENEW: Duration = Duration::from_secs(600);

pub(super) async fn keep_connected(inner: Arc<AmqpState>, stop: CancellationToken) {
    let mut backoff = backoff();
    loop {
        let opened = tokio::select! {
            () = stop.cancelled() => return,
            opened = open(&inner) => opened,
        };
        let begun = Instant::now();
        let why = match opened {
            Ok(session) => {
                let session = Arc::new(session);
                inner.connected(&session);
                let why = tokio::select! {
                    () = stop.cancelled() => None,
                    why = work(&inner, &session) => Some(why),
                };
                inner.disconnected(why.as_deref());
                session.close().await;
                let Some(why) = why else { return };
                if begun.elapsed() > GOOD {
                    backoff = self::backoff();
                }
                why
            }
            Err(why) => why,
        };
        inner.log_failure(&why);
        // Another node of the broker may be reachable.
        inner.settings.move_on();
        let wait = backoff.next().unwrap_or(LONGEST_WAIT);
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(wait) => {}
        }
    }
}

/// A session counts only when the queues of all subscribed clusters are declared; else each attempt
/// would look like a success.
async fn open(inner: &AmqpState) -> Result<BrokerSession, String> {
    let session = BrokerSession::open(&inner.settings).await?;
    for (cluster, _) in inner.subscriptions() {
        if let Err(error) = session.ensure(&cluster).await {
            session.close().await;
            return Err(error.to_string());
        }
    }
    Ok(session)
}

fn backoff() -> ExponentialBackoff {
    ExponentialBuilder::default()
        .with_min_delay(FIRST_WAIT)
        .with_max_delay(LONGEST_WAIT)
        .without_max_times()
        .with_jitter()
        .build()
}

/// Runs the tasks of a session until one of them fails; returns why.
async fn work(inner: &Arc<AmqpState>, session: &Arc<BrokerSession>) -> String {
    let mut tasks = JoinSet::new();
    tasks.spawn(outbox_sender::send(Arc::clone(inner), Arc::clone(session)));
    tasks.spawn(renew(Arc::clone(inner), Arc::clone(session)));
    tasks.spawn(watch_connection(Arc::clone(session)));
    tasks.spawn(replication::replicate(
        Arc::clone(inner),
        Arc::clone(session),
    ));
    let mut consumed = BTreeSet::new();
    loop {
        // Registered before reading the list, so that a cluster subscribed in between is not
        // missed.
        let subscribed = inner.wanted_more.notified();
        tokio::pin!(subscribed);
        subscribed.as_mut().enable();
        for (cluster, lane) in inner.subscriptions() {
            if !consumed.insert((cluster.clone(), lane)) {
                continue;
            }
            for (name, kinds) in topology::queues_of(&cluster, lane) {
                let queue = Queue {
                    cluster: cluster.clone(),
                    lane,
                    name,
                    kinds,
                };
                tasks.spawn(consume(Arc::clone(inner), Arc::clone(session), queue));
            }
        }
        tokio::select! {
            () = subscribed => {}
            why = session.broken() => return why,
            ended = tasks.join_next() => return match ended {
                Some(Ok(why)) => why,
                Some(Err(error)) => error.to_string(),
                None => "all tasks of the session have ended".to_owned(),
            },
        }
    }
}

async fn watch_connection(session: Arc<BrokerSession>) -> String {
    loop {
        if let Some(why) = session.failure() {
            return why.to_owned();
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// A queue that this worker consumes.
struct Queue {
    cluster: ClusterName,
    lane: Lane,
    name: String,
    kinds: Vec<EventKind>,
}

async fn consume(inner: Arc<AmqpState>, session: Arc<BrokerSession>, queue: Queue) -> String {
    let consuming = session.consume(&queue.cluster, queue.lane, &queue.name);
    let mut consumer: Consumer = match consuming.await {
        Ok(consumer) => consumer,
        Err(why) => return why,
    };
    loop {
        match consumer.next().await {
            Some(Ok(delivery)) => {
                if let Err(error) = receive(&inner, &session, &queue, delivery).await {
                    return error;
                }
            }
            Some(Err(error)) => return error.to_string(),
            None => {
                return format!(
                    "the queue {} was deleted or its consumer cancelled",
                    queue.name
                );
            }
        }
    }
}

/// Buffers a delivery, or settles it at once if no handler needs it.
async fn receive(
    inner: &AmqpState,
    session: &BrokerSession,
    queue: &Queue,
    delivery: Delivery,
) -> Result<(), String> {
    let event = match message::parse::<Event>(&delivery) {
        Ok(event) if event.subject == queue.cluster && queue.kinds.contains(&event.kind) => event,
        Ok(event) if event.subject == queue.cluster => {
            let why = format!("events of its kind do not belong in {}", queue.name);
            return dead_letter(session, &delivery, &why).await;
        }
        Ok(event) => {
            let why = format!("it is about the cluster {}", event.subject);
            return dead_letter(session, &delivery, &why).await;
        }
        Err(why) => return dead_letter(session, &delivery, &why).await,
    };
    let done = inner.outbox.is_done(&event.id).await;
    if done.map_err(|error| error.to_string())? {
        acknowledge(&delivery).await;
        return Ok(());
    }
    let same = inner.put(event, delivery);
    if let Some(same) = same {
        acknowledge(&same).await;
    }
    Ok(())
}

/// Renews old deliveries: publishes a copy, which comes back to this worker and takes the place of
/// the older delivery, which is then acknowledged. So the broker has the event at every moment. An
/// event of the shared lane that found no free handler here is requeued instead, because a copy
/// would go to any worker.
async fn renew(inner: Arc<AmqpState>, session: Arc<BrokerSession>) -> String {
    loop {
        tokio::time::sleep(RENEW / 10).await;
        for delivery in inner.left_over(RENEW) {
            // If the connection is lost, the broker has requeued it already.
            requeue(&delivery).await;
        }
        for (event, delivery) in inner.aged(RENEW) {
            let copy = message::again(&delivery, message::count(&delivery), "");
            let published = session
                .publish(topology::EVENTS, &topology::key(&event), copy)
                .await;
            if let Err(SendError::Broken(why)) = published {
                return why;
            }
        }
    }
}
