//! This worker's own record of the events that go through the broker: those that the broker has not
//! confirmed yet (the outbox), and the ids by which it recognises a redelivered event. An event is
//! here before it counts as published, so an unreachable broker delays it and loses nothing.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use rusqlite::{Connection, OptionalExtension as _, Row, params};
use tokio::sync::oneshot;

use crate::queue::{Content, Event, Published, QueueEntry, QueueError, QueueState};
use crate::store::{Store, StoreError};

/// How long sent and done events are stored.
const REMEMBERED_MS: i64 = 7 * 24 * 3600 * 1000;

#[derive(Debug, Clone)]
pub(super) struct OutboxTable {
    store: Store,
    /// Events that gather while the disk is busy with those before them: one sync serves all of
    /// them.
    entering: Arc<Mutex<Vec<Entering>>>,
}

/// An event on its way into the outbox, and the channel to its publisher.
#[derive(Debug)]
struct Entering {
    id: String,
    cluster: String,
    body: String,
    entered: oneshot::Sender<Published>,
}

/// An event that the broker has not confirmed yet.
#[derive(Debug, Clone)]
pub(super) struct Waiting {
    pub(super) seq: i64,
    pub(super) id: String,
    pub(super) lane: OutboxLane,
    pub(super) body: String,
}

/// The events that wait for one queue at the broker. Plain text, because the body may be
/// unreadable.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OutboxLane {
    pub(super) cluster: String,
    pub(super) kind: String,
}

impl OutboxTable {
    pub(super) fn new(store: Store) -> Self {
        Self {
            store,
            entering: Arc::default(),
        }
    }

    pub(super) async fn call<T, F>(&self, work: F) -> Result<T, QueueError>
    where
        T: Send + 'static,
        F: FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    {
        let done = self.store.call(work).await;
        done.map_err(|error: StoreError| QueueError::Backend(error.to_string()))
    }

    /// Puts an event into the outbox.
    pub(super) async fn enter(&self, event: &Event) -> Result<Published, QueueError> {
        let (sender, entered) = oneshot::channel();
        let entering = Entering {
            id: event.id.clone(),
            cluster: event.subject.to_string(),
            body: text(event)?,
            entered: sender,
        };
        self.entering.lock().push(entering);
        let gathered = Arc::clone(&self.entering);
        self.call(move |connection| {
            let gathered = std::mem::take(&mut *gathered.lock());
            enter_all(connection, gathered)
        })
        .await?;
        // Another call took this event along and could not write it; that call has the reason.
        let lost = |_| QueueError::Backend("cannot write to the outbox".to_owned());
        entered.await.map_err(lost)
    }

    /// The outbox, oldest first, without the events of these lanes.
    pub(super) async fn waiting(
        &self,
        limit: u32,
        except: Vec<OutboxLane>,
    ) -> Result<Vec<Waiting>, QueueError> {
        let except = except.iter().map(|place| (&place.cluster, &place.kind));
        let except = serde_json::to_string(&except.collect::<Vec<_>>());
        let except = except.map_err(|error| QueueError::Backend(error.to_string()))?;
        self.call(move |connection| {
            connection
                .prepare_cached(&format!(
                    "{WAITING} WHERE NOT EXISTS (
                         SELECT 1 FROM json_each(?2) WHERE value ->> 0 = cluster AND value ->> 1 = kind)
                     ORDER BY seq LIMIT ?1"
                ))?
                .query_map(params![limit, except], waiting)?
                .collect()
        })
        .await
    }

    /// The oldest event of this lane.
    pub(super) async fn oldest_of(
        &self,
        place: &OutboxLane,
    ) -> Result<Option<Waiting>, QueueError> {
        let OutboxLane { cluster, kind } = place.clone();
        self.call(move |connection| {
            connection
                .prepare_cached(&format!(
                    "{WAITING} WHERE cluster = ?1 AND kind = ?2 ORDER BY seq LIMIT 1"
                ))?
                .query_row([cluster, kind], waiting)
                .optional()
        })
        .await
    }

    /// Marks events that the broker has confirmed.
    pub(super) async fn sent(&self, seqs: Vec<i64>) -> Result<(), QueueError> {
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            for seq in seqs {
                transaction
                    .prepare_cached(
                        "UPDATE broker_event SET state = 'sent', at = ?2,
                             body = CASE WHEN json_valid(body) THEN json_remove(body, '$.data') ELSE body END
                         WHERE seq = ?1 AND state = 'waiting'",
                    )?
                    .execute(params![seq, now()])?;
            }
            transaction.commit()
        })
        .await
    }

    /// Marks an event as done, and what follows from it as sent.
    pub(super) async fn acknowledged(
        &self,
        event: &Event,
        then: &[Event],
    ) -> Result<(), QueueError> {
        let mut rows = vec![(brief(event)?, "done")];
        for event in then {
            rows.push((brief(event)?, "sent"));
        }
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            for ((id, cluster, body), state) in &rows {
                note(&transaction, id, cluster, body, state, now(), 0, "")?;
            }
            transaction.commit()
        })
        .await
    }

    pub(super) async fn delayed(
        &self,
        event: &Event,
        attempts: u32,
        delay: Duration,
        why: &str,
    ) -> Result<(), QueueError> {
        let (id, cluster, body) = brief(event)?;
        let due = now().saturating_add(i64::try_from(delay.as_millis()).unwrap_or(i64::MAX));
        let why = why.to_owned();
        self.call(move |connection| {
            note(
                connection, &id, &cluster, &body, "delayed", due, attempts, &why,
            )
        })
        .await
    }

    /// Marks an event as sent: only the broker knows where it is.
    pub(super) async fn released(&self, event: &Event) -> Result<(), QueueError> {
        let (id, cluster, body) = brief(event)?;
        self.call(move |connection| note(connection, &id, &cluster, &body, "sent", now(), 0, ""))
            .await
    }

    /// Whether this worker has handled the event before.
    pub(super) async fn is_done(&self, id: &str) -> Result<bool, QueueError> {
        let id = id.to_owned();
        self.call(move |connection| {
            connection
                .prepare_cached("SELECT 1 FROM broker_event WHERE id = ?1 AND state = 'done'")?
                .exists([id])
        })
        .await
    }

    pub(super) async fn find(&self, id: &str) -> Result<Option<QueueEntry>, QueueError> {
        let id = id.to_owned();
        self.call(move |connection| {
            let found = connection
                .query_row(&format!("{LISTED} WHERE id = ?1"), [id], queued)
                .optional()?;
            Ok(found.flatten())
        })
        .await
    }

    /// Waiting events first, then those that the broker has, then done ones; newest first.
    pub(super) async fn list(&self, limit: u32) -> Result<Vec<QueueEntry>, QueueError> {
        self.call(move |connection| {
            connection
                .prepare_cached(&format!(
                    "{LISTED} ORDER BY CASE WHEN state = 'waiting' THEN 0 WHEN state = 'delayed' AND due > ?2 THEN 1
                                            WHEN state = 'done' THEN 3 ELSE 2 END, seq DESC LIMIT ?1"
                ))?
                .query_map(params![limit, now()], queued)?
                .filter_map(Result::transpose)
                .collect()
        })
        .await
    }
}

const LISTED: &str = "SELECT body, state, attempts, due, why FROM broker_event";
const WAITING: &str = "SELECT seq, id, cluster, kind, body FROM (
    SELECT seq, id, cluster, body,
           CASE WHEN json_valid(body) THEN coalesce(json_extract(body, '$.type'), '') ELSE '' END AS kind
    FROM broker_event WHERE state = 'waiting')";

/// Replies to the publishers only when all events are on disk.
fn enter_all(connection: &mut Connection, events: Vec<Entering>) -> rusqlite::Result<()> {
    if events.is_empty() {
        return Ok(());
    }
    let now = now();
    let transaction = connection.transaction()?;
    transaction
        .prepare_cached("DELETE FROM broker_event WHERE state IN ('sent', 'done') AND at < ?1")?
        .execute([now - REMEMBERED_MS])?;
    let mut answers = Vec::with_capacity(events.len());
    for event in events {
        let added = transaction
            .prepare_cached(
                "INSERT INTO broker_event (id, cluster, body, state, at, due)
                 VALUES (?1, ?2, ?3, 'waiting', ?4, ?4) ON CONFLICT (id) DO NOTHING",
            )?
            .execute(params![event.id, event.cluster, event.body, now])?;
        let published = match added {
            0 => Published::Duplicate,
            _ => Published::New,
        };
        answers.push((event.entered, published));
    }
    transaction.commit()?;
    for (entered, published) in answers {
        // The publisher may have been cancelled; the event stays.
        let _ = entered.send(published);
    }
    Ok(())
}

fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

fn text(event: &Event) -> Result<String, QueueError> {
    serde_json::to_string(event).map_err(|error| QueueError::Backend(error.to_string()))
}

/// Id, cluster and stored body of an event. The body has no `data`: that can be large, and only the
/// broker needs it.
fn brief(event: &Event) -> Result<(String, String, String), QueueError> {
    let kept = Event {
        data: None,
        ..event.clone()
    };
    Ok((event.id.clone(), event.subject.to_string(), text(&kept)?))
}

#[expect(clippy::too_many_arguments, reason = "one for each column")]
fn note(
    connection: &Connection,
    id: &str,
    cluster: &str,
    body: &str,
    state: &str,
    due: i64,
    attempts: u32,
    why: &str,
) -> rusqlite::Result<()> {
    connection
        .prepare_cached(
            "INSERT INTO broker_event (id, cluster, body, state, at, due, attempts, why)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)
             ON CONFLICT (id) DO UPDATE SET body = ?3, state = ?4, at = ?5, due = ?6, attempts = max(attempts, ?7), why = ?8",
        )?
        .execute(params![id, cluster, body, state, now(), due, attempts, why])
        .map(drop)
}

fn waiting(row: &Row<'_>) -> rusqlite::Result<Waiting> {
    Ok(Waiting {
        seq: row.get(0)?,
        id: row.get(1)?,
        lane: OutboxLane {
            cluster: row.get(2)?,
            kind: row.get(3)?,
        },
        body: row.get(4)?,
    })
}

fn queued(row: &Row<'_>) -> rusqlite::Result<Option<QueueEntry>> {
    let body: String = row.get(0)?;
    let state: String = row.get(1)?;
    let due = Timestamp::from_millisecond(row.get(3)?).unwrap_or(Timestamp::UNIX_EPOCH);
    let state = match state.as_str() {
        "waiting" => QueueState::Ready,
        // Once the delay is over any worker may have leased it, and only the broker knows.
        "delayed" if due > Timestamp::now() => QueueState::Ready,
        "done" => QueueState::Done,
        _ => QueueState::Sent,
    };
    // An unreadable event is a dead letter, and is listed there.
    let Ok(event) = serde_json::from_str(&body) else {
        return Ok(None);
    };
    Ok(Some(QueueEntry {
        event: Content::Event(event),
        state,
        attempts: row.get(2)?,
        due,
        why: row.get(4)?,
    }))
}

#[cfg(test)]
#[path = "outbox_table_tests.rs"]
mod tests;
