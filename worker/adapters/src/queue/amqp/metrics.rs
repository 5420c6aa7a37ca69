//! The queues' figures for metrics, requested whenever metrics are read. A slow broker must not
//! block the other metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use windlass_model::collect::CollectMap as _;

use super::session::{BrokerSession, inspect};
use super::state::{AmqpState, DeadLetterScan};
use super::{dead_letters, topology};
use crate::queue::{Content, EventKind, QueueError, QueueFigures};

/// The longest that metrics wait for the broker.
const LONGEST: Duration = Duration::from_secs(3);
/// How long a scan of dead letters is used again.
const LOOK_AGAIN: Duration = Duration::from_secs(600);

pub(super) async fn queue_figures(inner: &AmqpState) -> QueueFigures {
    let mut figures = QueueFigures {
        connected: Some(false),
        ..QueueFigures::default()
    };
    for queued in inner.here() {
        if let Content::Event(event) = queued.event {
            let name = topology::queue_of(&event.subject, event.kind);
            let queue = figures.queues.entry(name).or_default();
            queue.held += 1;
            queue.record(event.time);
        }
    }
    // The other metrics come from the same database, and report what is wrong with it.
    let _ = add_outbox_figures(inner, &mut figures).await;
    let Some(session) = inner.session_now() else {
        return figures;
    };
    figures.connected = Some(true);
    // If the broker does not answer in time, its figures are missing.
    let _ = tokio::time::timeout(LONGEST, add_broker_figures(inner, &session, &mut figures)).await;
    figures
}

/// Counts the retries that this worker asked for; unreadable events are left out.
async fn add_outbox_figures(
    inner: &AmqpState,
    figures: &mut QueueFigures,
) -> Result<(), QueueError> {
    let now = Timestamp::now().as_millisecond();
    let retries = inner.outbox.call(|connection| {
        let mut statement = connection.prepare_cached(
            "SELECT cluster, json_extract(body, '$.type') AS kind, sum(attempts) FROM broker_event
             WHERE json_valid(body) GROUP BY cluster, kind",
        )?;
        let rows = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
        rows.collect::<Result<Vec<(String, String, u32)>, _>>()
    });
    for (cluster, kind, retries) in retries.await? {
        let kind = serde_json::from_value::<EventKind>(kind.into());
        if let (Ok(cluster), Ok(kind)) = (cluster.parse(), kind) {
            let name = topology::queue_of(&cluster, kind);
            figures.queues.entry(name).or_default().retries += u64::from(retries);
        }
    }
    let delayed = inner.outbox.call(move |connection| {
        let mut statement = connection.prepare_cached(
            "SELECT due - at, json_extract(body, '$.time') FROM broker_event
             WHERE state = 'delayed' AND due > ?1 AND json_valid(body)",
        )?;
        let rows = statement.query_map([now], |row| Ok((row.get(0)?, row.get(1)?)))?;
        rows.collect::<Result<Vec<(u32, String)>, _>>()
    });
    for (delay, published) in delayed.await? {
        if let Ok(published) = published.parse() {
            let (name, _) = topology::delay_for(Duration::from_millis(delay.into()));
            figures.queues.entry(name).or_default().record(published);
        }
    }
    Ok(())
}

/// Adds how many messages wait in each queue, and how old the dead letters are.
async fn add_broker_figures(
    inner: &AmqpState,
    session: &Arc<BrokerSession>,
    figures: &mut QueueFigures,
) -> Result<(), String> {
    let channel = session.aside().await?;
    let worker = inner.store.worker().await;
    let replication = topology::replication_queue(&worker.map_err(|error| error.to_string())?);
    let wanted = inner.subscriptions().into_iter();
    let clusters =
        wanted.flat_map(|(cluster, lane)| topology::queues_of(&cluster, lane).into_keys());
    for name in clusters
        .chain(topology::delay_queues())
        .chain(topology::dead_queues())
        // Last, because a moment after the connection it may not exist yet, and asking for it then
        // closes the channel.
        .chain([replication])
    {
        let ready = u64::from(inspect(&channel, &name).await?.message_count());
        figures.queues.entry(name).or_default().ready = Some(ready);
    }
    // Closed or not, it ends with the connection.
    let _ = channel.close(200, "counted".into()).await;
    let oldest = oldest_dead_letters(inner, session, figures).await;
    for (name, published) in oldest.map_err(|error| error.to_string())? {
        figures.queues.entry(name).or_default().record(published);
    }
    Ok(())
}

/// When the oldest dead letter of each queue was published. A scan counts as a delivery, so a queue
/// is scanned only if its count has changed, or after `LOOK_AGAIN`.
async fn oldest_dead_letters(
    inner: &AmqpState,
    session: &Arc<BrokerSession>,
    figures: &QueueFigures,
) -> Result<BTreeMap<String, Timestamp>, QueueError> {
    let count = |name: &String| figures.queues.get(name).and_then(|queue| queue.ready);
    let (mut known, mut unknown) = (BTreeMap::new(), Vec::new());
    for name in topology::dead_queues() {
        let Some(count) = count(&name).filter(|count| *count > 0) else {
            continue;
        };
        match inner.dead_letter_scans.lock().get(&name) {
            Some(scan) if scan.count == count && scan.at.elapsed() < LOOK_AGAIN => {
                known.extend(scan.oldest.map(|oldest| (name, oldest)));
            }
            _ => unknown.push(name),
        }
    }
    if unknown.is_empty() {
        return Ok(known);
    }
    let found = dead_letters::oldest(Arc::clone(session), unknown.clone()).await?;
    let found: BTreeMap<_, _> = found.into_iter().collect_map();
    let mut scans = inner.dead_letter_scans.lock();
    for name in unknown {
        let scan = DeadLetterScan {
            count: count(&name).unwrap_or_default(),
            oldest: found.get(&name).copied(),
            at: Instant::now(),
        };
        scans.insert(name, scan);
    }
    drop(scans);
    known.extend(found);
    Ok(known)
}
