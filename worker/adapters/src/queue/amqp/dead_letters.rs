//! Reads the dead letters. RabbitMQ cannot show what is in a queue, so messages are fetched and not
//! acknowledged: they go back when the channel is closed. Readers take turns (`reader_lock`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use lapin::message::{BasicGetMessage, Delivery};
use lapin::options::BasicGetOptions;
use lapin::{Acker, Channel};

use super::message::{self, Count};
use super::reader_lock::holding;
use super::session::{BrokerSession, SendError, acknowledge, inspect, within};
use super::topology;
use crate::queue::{
    BulkResult, Content, Event, QueueEntry, QueueError, QueueState, RejectedEvent, Selection,
    Unreadable,
};

/// The longest wait for the broker to take fetched letters back, and the pause between two counts.
const TAKING_BACK: Duration = Duration::from_secs(5);
const COUNT_AGAIN: Duration = Duration::from_millis(10);

/// Reads one queue of dead letters after the other. It keeps the letters that it returned until it
/// is closed.
struct Letters {
    channel: Channel,
    /// The queues that are not done; the last one is read now.
    queues: Vec<String>,
    /// How many letters to read of each queue at most.
    most: u32,
    /// How many of the letters that the queue had at first are still to come. Later ones do not
    /// count, or a replayed letter that fails at once would be read again for ever.
    left: Option<u32>,
    fetched: BTreeMap<String, Fetched>,
}

/// What was fetched from one queue.
#[derive(Default)]
struct Fetched {
    ackers: Vec<Acker>,
    /// How many letters stayed in the queue.
    behind: u32,
}

impl Fetched {
    /// How many letters the queue has once those that were not acknowledged are back.
    fn expected(&self) -> u32 {
        let held = self.ackers.iter().filter(|acker| acker.usable());
        held.fold(self.behind, |count, _| count.saturating_add(1))
    }
}

struct Letter {
    queue: String,
    delivery: Delivery,
}

impl Letters {
    async fn open(session: &BrokerSession, most: u32) -> Result<Self, QueueError> {
        Self::of(session, topology::dead_queues().collect(), most).await
    }

    async fn of(
        session: &BrokerSession,
        mut queues: Vec<String>,
        most: u32,
    ) -> Result<Self, QueueError> {
        queues.reverse();
        Ok(Self {
            channel: session.aside().await.map_err(QueueError::Backend)?,
            queues,
            most,
            left: None,
            fetched: BTreeMap::new(),
        })
    }

    async fn next(&mut self) -> Result<Option<Letter>, QueueError> {
        while let Some(queue) = self.queues.last() {
            if self.left.unwrap_or(self.most) > 0 {
                let getting = self
                    .channel
                    .basic_get(queue.as_str().into(), BasicGetOptions::default());
                if let Some(got) = within(getting).await.map_err(QueueError::Backend)? {
                    let BasicGetMessage {
                        delivery,
                        message_count,
                    } = got;
                    let left = self.left.unwrap_or(self.most).saturating_sub(1);
                    self.left = Some(match self.left {
                        Some(_) => left,
                        None => left.min(message_count),
                    });
                    let fetched = self.fetched.entry(queue.clone()).or_default();
                    fetched.ackers.push(delivery.acker.clone());
                    fetched.behind = message_count;
                    let queue = queue.clone();
                    return Ok(Some(Letter { queue, delivery }));
                }
            }
            self.queues.pop();
            self.left = None;
        }
        Ok(None)
    }

    /// The broker takes the letters back only after it has confirmed the channel's end. This waits
    /// until they are counted again, or the next reader would miss them.
    async fn close(self, session: &BrokerSession) {
        let fetched = self.fetched.iter();
        let expected: Vec<_> = fetched.map(|(name, own)| (name, own.expected())).collect();
        // Closed or not, the broker takes back what was not acknowledged.
        let _ = within(self.channel.close(200, "looked".into())).await;
        if expected.is_empty() {
            return;
        }
        let Ok(channel) = session.aside().await else {
            return;
        };
        // Somebody may have purged the queue.
        let deadline = Instant::now() + TAKING_BACK;
        for (queue, expected) in expected {
            while let Ok(found) = inspect(&channel, queue).await
                && found.message_count() < expected
                && Instant::now() < deadline
            {
                tokio::time::sleep(COUNT_AGAIN).await;
            }
        }
        let _ = within(channel.close(200, "counted".into())).await;
    }
}

impl Letter {
    fn id(&self) -> String {
        message::id(&self.delivery)
    }

    fn to_entry(&self) -> QueueEntry {
        let letter = &self.delivery;
        let event = match message::parse::<Event>(letter) {
            Ok(event) => Content::Event(event),
            Err(_) => Content::Unreadable(Unreadable::from_message(
                self.id(),
                &letter.data,
                &self.queue,
            )),
        };
        QueueEntry {
            due: message::published(letter).unwrap_or(Timestamp::UNIX_EPOCH),
            event,
            state: QueueState::Dead,
            attempts: message::count(letter).tried,
            why: message::why(letter),
        }
    }

    /// Sends the letter to its queue again, with all counts at zero. Returns why no queue accepts
    /// it, if so.
    async fn replay(&self, session: &BrokerSession) -> Result<Option<String>, QueueError> {
        let letter = &self.delivery;
        let key = match message::parse::<Event>(letter) {
            // A version that did not know its kind moved it to the dead letters.
            Ok(event) if letter.routing_key.as_str().ends_with(topology::UNKNOWN) => {
                topology::key(&event)
            }
            _ => letter.routing_key.to_string(),
        };
        let copy = message::again(letter, Count::default(), "");
        match session.offer(topology::EVENTS, &key, copy).await {
            Ok(()) => self.acknowledge().await.map(|()| None),
            // Each further letter would wait as long for its confirm, under the lock.
            Err(SendError::Refused(why)) if session.is_blocked() => Err(QueueError::Backend(why)),
            Err(SendError::Refused(why)) => Ok(Some(why)),
            Err(SendError::Broken(why)) => Err(QueueError::Backend(why)),
        }
    }

    async fn acknowledge(&self) -> Result<(), QueueError> {
        if acknowledge(&self.delivery).await {
            Ok(())
        } else {
            Err(QueueError::Backend("the connection is lost".to_owned()))
        }
    }
}

/// The number of letters in each queue; `None` if the broker does not say.
pub(super) async fn count(session: Arc<BrokerSession>) -> Option<Vec<u32>> {
    let counting = holding(session, |session| async move {
        let channel = session.aside().await.map_err(QueueError::Backend)?;
        let mut counts = Vec::new();
        for name in topology::dead_queues() {
            let queue = inspect(&channel, &name).await;
            counts.push(queue.map_err(QueueError::Backend)?.message_count());
        }
        let _ = within(channel.close(200, "counted".into())).await;
        Ok(counts)
    });
    counting.await.ok()
}

/// At most `most` letters of each queue, oldest first.
pub(super) async fn list(
    session: Arc<BrokerSession>,
    most: u32,
) -> Result<Vec<QueueEntry>, QueueError> {
    holding(session, move |session| async move {
        let mut letters = Letters::open(&session, most).await?;
        let listed = async {
            let mut all = Vec::new();
            while let Some(letter) = letters.next().await? {
                all.push(letter.to_entry());
            }
            Ok(all)
        }
        .await;
        letters.close(&session).await;
        listed
    })
    .await
}

pub(super) async fn find(
    session: Arc<BrokerSession>,
    id: String,
) -> Result<Option<QueueEntry>, QueueError> {
    holding(session, |session| async move {
        let mut letters = Letters::open(&session, u32::MAX).await?;
        let found = async {
            while let Some(letter) = letters.next().await? {
                if letter.id() == id {
                    return Ok(Some(letter.to_entry()));
                }
            }
            Ok(None)
        }
        .await;
        letters.close(&session).await;
        found
    })
    .await
}

/// When the oldest letter of each of these queues was published, if its body says so.
pub(super) async fn oldest(
    session: Arc<BrokerSession>,
    queues: Vec<String>,
) -> Result<Vec<(String, Timestamp)>, QueueError> {
    holding(session, |session| async move {
        let mut letters = Letters::of(&session, queues, 1).await?;
        let found = async {
            let mut all = Vec::new();
            while let Some(Letter { queue, delivery }) = letters.next().await? {
                all.extend(message::published(&delivery).map(|published| (queue, published)));
            }
            Ok(all)
        }
        .await;
        letters.close(&session).await;
        found
    })
    .await
}

/// Sends the selected letters to their queues again.
pub(super) async fn replay(
    session: Arc<BrokerSession>,
    which: Selection,
) -> Result<BulkResult, QueueError> {
    holding(session, |session| for_each(session, which, Deed::Replay)).await
}

/// Deletes the selected letters.
pub(super) async fn discard(
    session: Arc<BrokerSession>,
    which: Selection,
) -> Result<BulkResult, QueueError> {
    holding(session, |session| for_each(session, which, Deed::Forget)).await
}

#[derive(Clone, Copy)]
enum Deed {
    Replay,
    Forget,
}

async fn for_each(
    session: Arc<BrokerSession>,
    which: Selection,
    deed: Deed,
) -> Result<BulkResult, QueueError> {
    let mut letters = Letters::open(&session, u32::MAX).await?;
    let done = match &which {
        Selection::All => all(&session, &mut letters, deed).await,
        Selection::These(ids) => these(&session, &mut letters, ids, deed).await,
    };
    letters.close(&session).await;
    done
}

/// One after the other as they are read, so that their number does not matter.
async fn all(
    session: &BrokerSession,
    letters: &mut Letters,
    deed: Deed,
) -> Result<BulkResult, QueueError> {
    let mut answered = BulkResult::default();
    while let Some(letter) = letters.next().await? {
        answer(session, &letter, deed, &mut answered).await?;
    }
    Ok(answered)
}

/// Only once all are found: a wrong id changes nothing.
async fn these(
    session: &BrokerSession,
    letters: &mut Letters,
    ids: &[String],
    deed: Deed,
) -> Result<BulkResult, QueueError> {
    let mut missing: BTreeSet<&str> = ids.iter().map(String::as_str).collect();
    let mut found = Vec::new();
    while !missing.is_empty()
        && let Some(letter) = letters.next().await?
    {
        if missing.remove(letter.id().as_str()) {
            found.push(letter);
        }
    }
    if let Some(id) = missing.first() {
        return Err(QueueError::Unknown((*id).to_owned()));
    }
    let mut answered = BulkResult::default();
    for letter in found {
        answer(session, &letter, deed, &mut answered).await?;
    }
    Ok(answered)
}

async fn answer(
    session: &BrokerSession,
    letter: &Letter,
    deed: Deed,
    answered: &mut BulkResult,
) -> Result<(), QueueError> {
    let refused = match deed {
        Deed::Replay => letter.replay(session).await?,
        Deed::Forget => letter.acknowledge().await.map(|()| None)?,
    };
    let id = letter.id();
    match refused {
        None => answered.done.push(id),
        Some(why) => answered.left.push(RejectedEvent { id, why }),
    }
    Ok(())
}
