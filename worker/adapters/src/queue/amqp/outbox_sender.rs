//! Sends the outbox to the broker. A full queue must neither hold up the others nor be sent its
//! whole backlog again and again: it is left alone for a while, then tried with a single event.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use lapin::PublisherConfirm;
use tokio::time::Instant;

use super::outbox_table::{OutboxLane, Waiting};
use super::session::{BrokerSession, SendError};
use super::state::AmqpState;
use super::{message, topology};
use crate::queue::Event;

/// How often to check for rows of another process (the CLI), which cannot notify this one.
pub(super) const LOOK_AGAIN: Duration = Duration::from_secs(2);
/// The pause after the broker refused a message.
const PAUSE: Duration = Duration::from_secs(2);
const BATCH: u32 = 200;

/// Sends the outbox, oldest first and in batches, until the session fails; returns why.
pub(super) async fn send(inner: Arc<AmqpState>, session: Arc<BrokerSession>) -> String {
    let mut sender = Sender {
        state: &inner,
        session: &session,
        full: BTreeMap::new(),
    };
    let mut logged = false;
    loop {
        // Registered before the query, so that an event entered in between is not missed.
        let entered = inner.entered.notified();
        tokio::pin!(entered);
        entered.as_mut().enable();
        match sender.batch().await {
            Ok(0) => {
                logged = false;
                // After either, query again.
                let _ = tokio::time::timeout(LOOK_AGAIN, entered).await;
            }
            Ok(_) => {}
            Err(SendError::Refused(why)) => {
                if !logged {
                    tracing::warn!(
                        why,
                        "the broker accepts no messages; events wait in the outbox"
                    );
                    logged = true;
                }
                tokio::time::sleep(PAUSE).await;
            }
            Err(SendError::Broken(why)) => return why,
        }
    }
}

struct Sender<'a> {
    state: &'a AmqpState,
    session: &'a BrokerSession,
    /// The full queues, and when each is tried again.
    full: BTreeMap<OutboxLane, Instant>,
}

impl Sender<'_> {
    /// Sends one batch; returns how many events the broker confirmed.
    async fn batch(&mut self) -> Result<usize, SendError> {
        if self.session.is_blocked() {
            let why = "the broker is short of disk or memory";
            return Err(SendError::Refused(why.to_owned()));
        }
        let session = self.session;
        let mut sending = Vec::new();
        for row in self.waiting().await? {
            let confirm = self.send_one(&row).await?;
            sending.push(async move { (row, session.confirmed(confirm).await) });
        }
        // Awaited together, so that a silent broker costs one timeout for all.
        let answers = join_all(sending).await;
        let mut sent = Vec::new();
        let mut refused = BTreeMap::new();
        let mut broken = None;
        for (row, answer) in answers {
            match answer {
                Ok(()) => {
                    self.full.remove(&row.lane);
                    sent.push(row.seq);
                }
                Err(SendError::Refused(why)) => {
                    refused.insert(row.lane, why);
                }
                Err(error @ SendError::Broken(_)) => {
                    broken.get_or_insert(error);
                }
            }
        }
        let count = sent.len();
        if count > 0 {
            self.state.outbox.sent(sent).await.map_err(self::broken)?;
        }
        for (place, why) in refused {
            let OutboxLane { cluster, kind } = &place;
            if !self.full.contains_key(&place) {
                tracing::warn!(
                    cluster,
                    kind,
                    why,
                    "a queue accepts no messages; its events wait in the outbox"
                );
            }
            self.full.insert(place, Instant::now() + PAUSE);
        }
        broken.map_or(Ok(count), Err)
    }

    /// The next rows to send: the oldest of all queues that accept messages, and one row for each
    /// full queue whose pause is over.
    async fn waiting(&mut self) -> Result<Vec<Waiting>, SendError> {
        let outbox = &self.state.outbox;
        let except: Vec<OutboxLane> = self.full.keys().cloned().collect();
        let waiting = outbox.waiting(BATCH, except).await;
        let mut waiting = waiting.map_err(broken)?;
        let now = Instant::now();
        let rested = self.full.iter().filter(|(_, until)| **until <= now);
        let rested: Vec<OutboxLane> = rested.map(|(place, _)| place.clone()).collect();
        for place in rested {
            match outbox.oldest_of(&place).await.map_err(broken)? {
                Some(row) => waiting.push(row),
                None => drop(self.full.remove(&place)),
            }
        }
        Ok(waiting)
    }

    async fn send_one(&self, row: &Waiting) -> Result<PublisherConfirm, SendError> {
        let event: Event = match serde_json::from_str(&row.body) {
            Ok(event) => event,
            Err(error) => {
                let why = format!("not an event of this version: {error}");
                return self.send_to_dead_letters(row, &why).await;
            }
        };
        self.session.ensure(&event.subject).await?;
        let outgoing = message::outgoing(&event).map_err(SendError::Broken)?;
        let key = topology::key(&event);
        self.session.send(topology::EVENTS, &key, outgoing).await
    }

    /// Moves a row that this version cannot read to the dead letters, unchanged: it must neither be
    /// lost nor hold up the others.
    async fn send_to_dead_letters(
        &self,
        row: &Waiting,
        why: &str,
    ) -> Result<PublisherConfirm, SendError> {
        tracing::error!(
            id = row.id,
            why,
            "cannot read an event in the outbox; moving it to the dead letters"
        );
        let outgoing = message::unreadable(&row.id, &row.body, why);
        let key = topology::unknown_key(&row.lane.cluster);
        self.session.send(topology::DEAD, &key, outgoing).await
    }
}

fn broken(error: impl std::fmt::Display) -> SendError {
    SendError::Broken(error.to_string())
}
