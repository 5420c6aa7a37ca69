//! Lets one program at a time read the dead letters, because a reader hides them from all others.
//!
//! The lock is a queue that stays empty: whoever is its only consumer holds it. So it ends with its
//! holder's connection, and works while a broker that is short of disk refuses all messages.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use lapin::options::{BasicCancelOptions, BasicConsumeOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Consumer};
use tokio::time::{Instant, sleep, timeout_at};

use super::session::{BrokerSession, inspect, within};
use super::topology::{DEAD_READERS, declare_readers};
use crate::queue::QueueError;

/// Longer than the broker needs to give up the connection of a holder that hangs.
const LONGEST_WAIT: Duration = Duration::from_secs(45);
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(160);
const BUSY: &str = "another program is reading the dead letters; try again when it has ended";

/// Runs `read` under the lock. Once begun it goes on even if the caller gives up: lapin keeps a
/// consumer whose subscription was interrupted, and that would hold the lock for ever.
pub(super) async fn holding<T, F>(
    session: Arc<BrokerSession>,
    read: impl FnOnce(Arc<BrokerSession>) -> F + Send + 'static,
) -> Result<T, QueueError>
where
    T: Send + 'static,
    F: Future<Output = Result<T, QueueError>> + Send,
{
    let deadline = Instant::now() + LONGEST_WAIT;
    let first_here = timeout_at(deadline, Arc::clone(&session.reading).lock_owned()).await;
    let first_here = first_here.map_err(|_| QueueError::Backend(BUSY.to_owned()))?;
    let task = tokio::spawn(async move {
        let _first_here = first_here;
        let channel = session.aside().await.map_err(QueueError::Backend)?;
        let consumer = consume_alone(&channel, deadline).await;
        let result = match &consumer {
            Ok(_) => read(session).await,
            Err(why) => Err(QueueError::Backend(why.clone())),
        };
        // Closed or not, it ends with the connection.
        let _ = within(channel.close(200, "read".into())).await;
        result
    });
    task.await
        .map_err(|error| QueueError::Backend(error.to_string()))?
}

/// Each subscribes before it counts, so of two that come at once at least one sees the other.
async fn consume_alone(channel: &Channel, deadline: Instant) -> Result<Consumer, String> {
    // A queue that is always empty may have been tidied away.
    let declared = timeout_at(deadline, declare_readers(channel)).await;
    declared.map_err(|_| "the broker does not answer")??;
    let mut pauses = ExponentialBuilder::default()
        .with_min_delay(FIRST_PAUSE)
        .with_max_delay(LONGEST_PAUSE)
        .without_max_times()
        .with_jitter()
        .build();
    while Instant::now() < deadline {
        // A needless subscription would make another who counts step back.
        if inspect(channel, DEAD_READERS).await?.consumer_count() == 0 {
            let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
            let consuming =
                channel.basic_consume(DEAD_READERS.into(), "".into(), options, arguments);
            let consumer = within(consuming).await?;
            if inspect(channel, DEAD_READERS).await?.consumer_count() == 1 {
                return Ok(consumer);
            }
            within(channel.basic_cancel(consumer.tag(), BasicCancelOptions::default())).await?;
        }
        sleep(pauses.next().unwrap_or(LONGEST_PAUSE)).await;
    }
    Err(BUSY.to_owned())
}
