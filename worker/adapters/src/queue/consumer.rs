//! Handles one cluster's events, one after the other. A lease is extended for as long as its
//! handler runs, and a handler that panics fails only its own event.

use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use windlass_model::ids::ClusterName;

use crate::queue::port::delay_after;
use crate::queue::{Event, EventQueue as _, Lease, QueueBackend, QueueError};

/// An event that fails this often is moved to the dead letters.
const MAX_BREAKS: u32 = 5;

/// What the queue does with an event after its handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Disposition {
    Ack,
    /// Done, and this event follows from it.
    AckAndPublish(Box<Event>),
    /// Something outside is unreachable: retried for as long as it takes.
    Retry(String),
    /// Retried after this time, which the system outside asked for.
    RetryAfter(Duration, String),
    /// An unexpected failure: retried a few times, then moved to the dead letters.
    Fail(String),
}

pub trait Handler: Send + Sync + 'static {
    fn handle(&self, event: Event) -> impl Future<Output = Disposition> + Send;
}

/// Handles one cluster's events one after the other.
pub trait SerialHandler: Handler {
    /// An event arrived for the cluster. It may have to wait until the handler is done with
    /// another.
    fn event_arrived(&self);
}

/// Handles events until `stop`; a running handler ends first.
pub async fn consume<H>(
    queue: QueueBackend,
    handler: Arc<H>,
    cluster: ClusterName,
    stop: CancellationToken,
) where
    H: SerialHandler,
{
    tokio::select! {
        () = one_by_one(&queue, &handler, &cluster, &stop) => {}
        never = watch_for_events(&queue, &handler, &cluster) => match never {},
    }
}

/// Notifies the handler of events that wait behind its own: they may concern what it is doing.
async fn watch_for_events<H>(
    queue: &QueueBackend,
    handler: &Arc<H>,
    cluster: &ClusterName,
) -> Infallible
where
    H: SerialHandler,
{
    loop {
        queue.wait_for_event(cluster).await;
        handler.event_arrived();
    }
}

async fn one_by_one<H>(
    queue: &QueueBackend,
    handler: &Arc<H>,
    cluster: &ClusterName,
    stop: &CancellationToken,
) where
    H: Handler,
{
    let mut failures = 0;
    loop {
        let leased = tokio::select! {
            () = stop.cancelled() => return,
            leased = queue.next(cluster) => leased,
        };
        let handled = match leased {
            Ok(lease) => work(queue, handler, lease).await,
            Err(error) => Err(error),
        };
        match handled {
            Ok(()) => failures = 0,
            Err(error) => {
                failures += 1;
                tracing::error!(%cluster, %error, "the queue failed; retrying");
                tokio::select! {
                    () = stop.cancelled() => return,
                    () = tokio::time::sleep(delay_after(failures)) => {}
                }
            }
        }
    }
}

/// Runs the handler on one event, and passes its disposition to the queue.
pub(crate) async fn work<H: Handler>(
    queue: &QueueBackend,
    handler: &Arc<H>,
    lease: Lease,
) -> Result<(), QueueError> {
    let (handler, event) = (Arc::clone(handler), lease.event.clone());
    let working = tokio::spawn(async move { handler.handle(event).await });
    let disposition = tokio::select! {
        ended = working => ended.unwrap_or_else(|error| Disposition::Fail(error.to_string())),
        never = extend_lease(queue, &lease) => match never {},
    };
    let attempt = lease.attempt;
    match disposition {
        Disposition::Ack => queue.ack(lease, &[]).await,
        Disposition::AckAndPublish(event) => queue.ack(lease, std::slice::from_ref(&event)).await,
        Disposition::Retry(why) => queue.retry(lease, delay_after(attempt), &why).await,
        Disposition::RetryAfter(delay, why) => queue.retry(lease, delay, &why).await,
        Disposition::Fail(why) => retry_or_dead_letter(queue, lease.broken(), &why).await,
    }
}

/// Only failures count towards the limit; the event may have been deferred any number of times.
async fn retry_or_dead_letter(
    queue: &QueueBackend,
    lease: Lease,
    why: &str,
) -> Result<(), QueueError> {
    let (event, breaks) = (&lease.event.id, lease.breaks);
    if breaks < MAX_BREAKS {
        tracing::warn!(event, breaks, why, "event failed; retrying");
        queue.retry(lease, delay_after(breaks), why).await
    } else {
        tracing::error!(
            event,
            breaks,
            why,
            "event failed too often; moving it to the dead letters"
        );
        queue.dead_letter(lease, why).await
    }
}

/// Extends the lease while the handler runs. If that fails, the handler goes on: the fence on the
/// nodes keeps a second worker out.
async fn extend_lease(queue: &QueueBackend, lease: &Lease) -> Infallible {
    let every: Duration = queue.lease_duration() / 3;
    loop {
        tokio::time::sleep(every).await;
        if let Err(error) = queue.extend(lease).await {
            tracing::warn!(event = lease.event.id, %error, "cannot extend the event's lease");
        }
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;

    use super::*;
    use crate::queue::embedded_sql::{EventFilter, NextEvent, lease_next, millis};
    use crate::queue::{EventKind, Lane, QueueState};
    use crate::store::Store;

    /// No lease expires by the machine's clock, however busy the machine is.
    const LEASE: Duration = Duration::from_secs(3600);
    const DEADLINE: Duration = Duration::from_secs(60);

    /// Returns its dispositions in turn, and records the events that it was given.
    struct Scripted {
        answers: Mutex<Vec<Option<Disposition>>>,
        asked: Mutex<Vec<String>>,
        stop: CancellationToken,
    }

    impl Handler for Scripted {
        async fn handle(&self, event: Event) -> Disposition {
            self.asked.lock().push(event.id);
            let mut answers = self.answers.lock();
            let answer = answers.remove(0);
            if answers.is_empty() {
                self.stop.cancel();
            }
            drop(answers);
            answer.expect("a panic on purpose")
        }
    }

    impl SerialHandler for Scripted {
        fn event_arrived(&self) {}
    }

    struct World {
        _dir: tempfile::TempDir,
        store: Store,
        queue: QueueBackend,
        cluster: ClusterName,
    }

    impl World {
        async fn with(ids: &[&str]) -> Self {
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(&dir.path().join("q.db")).unwrap();
            let queue = QueueBackend::embedded(store.clone(), LEASE);
            let cluster: ClusterName = "example".parse().unwrap();
            for id in ids {
                let event = Event::new(EventKind::Moved, "/test", &cluster, *id);
                queue.publish(&event).await.unwrap();
            }
            Self {
                _dir: dir,
                store,
                queue,
                cluster,
            }
        }

        /// Consumes until the answers are used up, and returns the events that were handled.
        async fn play(&self, answers: Vec<Option<Disposition>>) -> Vec<String> {
            let stop = CancellationToken::new();
            let handler = Arc::new(Scripted {
                answers: Mutex::new(answers),
                asked: Mutex::default(),
                stop: stop.clone(),
            });
            let (queue, cluster) = (self.queue.clone(), self.cluster.clone());
            let consuming = consume(queue, Arc::clone(&handler), cluster, stop);
            tokio::time::timeout(DEADLINE, consuming).await.unwrap();
            handler.asked.lock().clone()
        }

        async fn execute(&self, sql: &str) {
            let sql = sql.to_owned();
            let execute = move |db: &mut rusqlite::Connection| db.execute_batch(&sql);
            self.store.call(execute).await.unwrap();
        }

        /// Otherwise a retry overtakes the next event when the machine stalls for five seconds.
        async fn postpone_retries(&self) {
            self.execute(
                "CREATE TEMP TRIGGER postpone AFTER UPDATE OF state ON event WHEN NEW.state = 'ready'
                 BEGIN UPDATE event SET due = due + 3600000 WHERE seq = NEW.seq; END",
            )
            .await;
        }

        async fn is_given_to_another(&self) -> bool {
            let clusters = std::slice::from_ref(&self.cluster);
            let filter = EventFilter::for_clusters(clusters, Lane::Cluster).unwrap();
            let next = self.store.call(move |db| lease_next(db, &filter, 0));
            !matches!(next.await.unwrap(), NextEvent::Nothing { .. })
        }

        async fn state(&self, id: &str) -> (QueueState, u32, String) {
            let queued = self.queue.show(id).await.unwrap().unwrap();
            assert_eq!(queued.readable().unwrap().subject, self.cluster);
            (queued.state, queued.attempts, queued.why)
        }

        /// Makes every event that waits for a retry due.
        async fn hurry(&self) {
            self.execute("UPDATE event SET due = 0").await;
        }
    }

    #[tokio::test]
    async fn answers_reach_the_queue() {
        let later = Disposition::Retry("remote away".to_owned());
        let answers = vec![Some(Disposition::Ack), Some(later), Some(Disposition::Ack)];
        let world = World::with(&["1", "2", "3"]).await;
        world.postpone_retries().await;
        assert_eq!(world.play(answers).await, ["1", "2", "3"]);
        assert_eq!(world.state("1").await.0, QueueState::Done);
        let waiting = (QueueState::Ready, 1, "remote away".to_owned());
        assert_eq!(world.state("2").await, waiting);
        assert_eq!(world.state("3").await.0, QueueState::Done);
    }

    #[tokio::test]
    async fn what_said_when_to_come_back_is_left_alone_until_then() {
        let pause = Duration::from_secs(600);
        let again = Disposition::RetryAfter(pause, "too many questions".to_owned());
        let before = jiff::Timestamp::now();
        let world = World::with(&["1"]).await;
        world.play(vec![Some(again)]).await;
        let waiting = (QueueState::Ready, 1, "too many questions".to_owned());
        assert_eq!(world.state("1").await, waiting);
        let queued = world.queue.show("1").await.unwrap().unwrap();
        assert!(queued.due >= before + pause - Duration::from_secs(1));
    }

    /// Behind a roll an event may wait for an hour.
    #[tokio::test]
    async fn who_waited_long_is_not_given_up_when_it_breaks_once() {
        let wait = || {
            Some(Disposition::RetryAfter(
                Duration::ZERO,
                "a roll is in progress".to_owned(),
            ))
        };
        let broken = |why: &str| Some(Disposition::Fail(why.to_owned()));
        let mut answers: Vec<_> = (0..8).map(|_| wait()).collect();
        answers.push(broken("disk full"));
        let world = World::with(&["1"]).await;
        assert_eq!(world.play(answers).await.len(), 9);
        let waiting = (QueueState::Ready, 9, "disk full".to_owned());
        assert_eq!(world.state("1").await, waiting);
        let queued = world.queue.show("1").await.unwrap().unwrap();
        let soon = jiff::Timestamp::now() + delay_after(1);
        assert!(queued.due <= soon, "as soon as after any first failure");
    }

    #[tokio::test]
    async fn what_breaks_again_and_again_is_given_up() {
        let world = World::with(&["poison"]).await;
        for broke in 1..=MAX_BREAKS {
            let handler = Arc::new(Scripted {
                answers: Mutex::new(vec![None]),
                asked: Mutex::default(),
                stop: CancellationToken::new(),
            });
            let lease = world.queue.next(&world.cluster).await.unwrap();
            assert_eq!(lease.breaks, broke - 1);
            work(&world.queue, &handler, lease).await.unwrap();
            let (state, ..) = world.state("poison").await;
            assert_eq!(state == QueueState::Dead, broke == MAX_BREAKS, "{state:?}");
            world.hurry().await;
        }
    }

    #[tokio::test]
    async fn a_panic_takes_only_its_event_with_it() {
        let world = World::with(&["bad", "good"]).await;
        world.postpone_retries().await;
        let asked = world.play(vec![None, Some(Disposition::Ack)]).await;
        assert_eq!(asked, ["bad", "good"]);
        let (state, _, why) = world.state("bad").await;
        assert!(state == QueueState::Ready && why.contains("panic"), "{why}");
        assert_eq!(world.state("good").await.0, QueueState::Done);
    }

    /// Ends when it is told to.
    struct Working(CancellationToken);

    impl Handler for Working {
        async fn handle(&self, _: Event) -> Disposition {
            self.0.cancelled().await;
            Disposition::Ack
        }
    }

    /// The test moves both clocks: the runtime's, which is paused, and the table's.
    #[tokio::test(start_paused = true)]
    async fn long_work_keeps_its_event() {
        // A paused clock jumps while the database's thread works, unless a blocking task runs.
        let (_running, ended) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || ended.recv());
        let world = World::with(&["long"]).await;
        let lease = world.queue.next(&world.cluster).await.unwrap();
        let handler = Arc::new(Working(CancellationToken::new()));
        let step = LEASE / 4;
        let age = format!(
            "UPDATE event SET leased_until = leased_until - {}",
            millis(step)
        );
        let three_leases = async {
            for quarter in 1..=12 {
                world.execute(&age).await;
                assert!(!world.is_given_to_another().await, "in quarter {quarter}");
                tokio::time::advance(step).await;
                // The database works in order, so an extension that was due is done after this.
                tokio::task::yield_now().await;
                world.execute("").await;
            }
            handler.0.cancel();
        };
        let (worked, ()) = tokio::join!(work(&world.queue, &handler, lease), three_leases);
        worked.unwrap();
        assert_eq!(
            world.state("long").await,
            (QueueState::Done, 1, String::new())
        );
    }

    /// Ends once it was notified of another event.
    struct Hearing {
        queue: QueueBackend,
        heard: tokio::sync::Notify,
        stop: CancellationToken,
    }

    impl Handler for Hearing {
        async fn handle(&self, event: Event) -> Disposition {
            let (pause, mut came) = (Duration::from_millis(50), 0);
            while tokio::time::timeout(pause, self.heard.notified())
                .await
                .is_err()
            {
                came += 1;
                let id = format!("{}-{came}", event.id);
                let other = Event::new(EventKind::Moved, "/test", &event.subject, id);
                self.queue.publish(&other).await.unwrap();
            }
            self.stop.cancel();
            Disposition::Ack
        }
    }

    impl SerialHandler for Hearing {
        fn event_arrived(&self) {
            self.heard.notify_one();
        }
    }

    #[tokio::test]
    async fn what_comes_during_the_work_is_heard_of() {
        let world = World::with(&["first"]).await;
        let stop = CancellationToken::new();
        let handler = Arc::new(Hearing {
            queue: world.queue.clone(),
            heard: tokio::sync::Notify::new(),
            stop: stop.clone(),
        });
        let consuming = consume(world.queue.clone(), handler, world.cluster.clone(), stop);
        tokio::time::timeout(DEADLINE, consuming).await.unwrap();
    }
}
