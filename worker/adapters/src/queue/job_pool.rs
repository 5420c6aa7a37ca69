//! Handles the events of the shared lane, many at once and beside the clusters' own lanes. Each
//! goes to the handler of its cluster and kind, and its lease is extended meanwhile, so that no
//! other worker is given it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use windlass_model::ids::ClusterName;

use super::consumer::{Disposition, Handler, work};
use crate::queue::port::delay_after;
use crate::queue::{Event, EventKind, EventQueue as _, QueueBackend};

/// How many events are handled at once. Handlers mostly wait for other systems, and those that need
/// the processor have limits of their own. This is far above those limits: a newer event must start
/// to cancel the older preview of its pull request, and a new pull request gets its first status at
/// once, however many others wait.
const AT_ONCE: usize = 64;
/// The longest that a handler may take: more than any should need, and well below the time after
/// which a broker takes an event back.
const LONGEST: Duration = Duration::from_secs(15 * 60);
/// How long running handlers may take when the worker stops; then another worker gets their events.
pub const GOODBYE: Duration = Duration::from_secs(20);

type Handle = Box<dyn Fn(Event) -> BoxFuture<'static, Disposition> + Send + Sync>;

/// The handlers, by cluster and kind of event.
#[derive(Default)]
pub struct HandlerRegistry {
    by_kind: BTreeMap<(ClusterName, EventKind), Handle>,
}

impl HandlerRegistry {
    /// Sends this cluster's events of this kind to `handler`.
    pub fn on<H: Handler>(&mut self, cluster: &ClusterName, kind: EventKind, handler: H) {
        let handler = Arc::new(handler);
        let handle: Handle = Box::new(move |event| {
            let handler = Arc::clone(&handler);
            Box::pin(async move { handler.handle(event).await })
        });
        self.by_kind.insert((cluster.clone(), kind), handle);
    }
}

impl Handler for HandlerRegistry {
    async fn handle(&self, event: Event) -> Disposition {
        let (cluster, kind) = (event.subject.clone(), event.kind);
        let Some(handle) = self.by_kind.get(&(cluster.clone(), kind)) else {
            tracing::info!(%cluster, event = event.id, kind = kind.key(), "ignoring an event that this worker has no handler for");
            return Disposition::Ack;
        };
        match tokio::time::timeout(LONGEST, handle(event)).await {
            Ok(disposition) => disposition,
            Err(_) => Disposition::Fail(format!(
                "the handler took more than {} s",
                LONGEST.as_secs()
            )),
        }
    }
}

/// Handles events until `stop`, then waits for the running handlers, but no longer than `goodbye`.
pub async fn run_jobs<H>(
    queue: QueueBackend,
    handlers: Arc<H>,
    clusters: Vec<ClusterName>,
    goodbye: Duration,
    stop: CancellationToken,
) where
    H: Handler,
{
    let room = Arc::new(Semaphore::new(AT_ONCE));
    let mut working = JoinSet::new();
    let mut failures = 0;
    loop {
        while working.try_join_next().is_some() {}
        let taking = async {
            let place = Arc::clone(&room).acquire_owned().await;
            (place, queue.next_shared(&clusters).await)
        };
        let (place, taken) = tokio::select! {
            () = stop.cancelled() => break,
            taken = taking => taken,
        };
        match taken {
            Ok(lease) => {
                failures = 0;
                let (queue, handlers) = (queue.clone(), Arc::clone(&handlers));
                working.spawn(async move {
                    let event = lease.event.id.clone();
                    if let Err(error) = work(&queue, &handlers, lease).await {
                        tracing::error!(event, %error, "cannot acknowledge the event; it will be redelivered");
                    }
                    drop(place);
                });
            }
            Err(error) => {
                failures += 1;
                tracing::error!(%error, "the queue failed; retrying");
                tokio::select! {
                    () = stop.cancelled() => break,
                    () = tokio::time::sleep(delay_after(failures)) => {}
                }
            }
        }
    }
    let ending = async { while working.join_next().await.is_some() {} };
    if tokio::time::timeout(goodbye, ending).await.is_err() {
        tracing::warn!(
            "stopping before all handlers have ended; the queue will redeliver their events"
        );
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use parking_lot::Mutex;
    use tokio::sync::Barrier;

    use super::*;
    use crate::queue::QueueState;
    use crate::store::Store;

    const SOON: Duration = Duration::from_secs(30);

    /// Ends only when `together` events are handled at the same moment.
    struct Meeting {
        together: Arc<Barrier>,
        most: Arc<AtomicUsize>,
        now: AtomicUsize,
    }

    impl Handler for Meeting {
        async fn handle(&self, _: Event) -> Disposition {
            let now = self.now.fetch_add(1, Ordering::SeqCst) + 1;
            self.most.fetch_max(now, Ordering::SeqCst);
            self.together.wait().await;
            self.now.fetch_sub(1, Ordering::SeqCst);
            Disposition::Ack
        }
    }

    struct Remember(Arc<Mutex<Vec<String>>>);

    impl Handler for Remember {
        async fn handle(&self, event: Event) -> Disposition {
            self.0.lock().push(event.id);
            Disposition::Ack
        }
    }

    /// Never ends.
    struct Endless(Arc<tokio::sync::Notify>);

    impl Handler for Endless {
        async fn handle(&self, _: Event) -> Disposition {
            self.0.notify_one();
            std::future::pending().await
        }
    }

    struct World {
        _dir: tempfile::TempDir,
        queue: QueueBackend,
        cluster: ClusterName,
        stop: CancellationToken,
    }

    fn world() -> World {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&dir.path().join("q.db")).unwrap();
        World {
            queue: QueueBackend::embedded(store, Duration::from_secs(60)),
            _dir: dir,
            cluster: "example".parse().unwrap(),
            stop: CancellationToken::new(),
        }
    }

    impl World {
        async fn publish(&self, kind: EventKind, id: &str) {
            let event = Event::new(kind, "/test", &self.cluster, id);
            self.queue.publish(&event).await.unwrap();
        }

        fn share(&self, handlers: HandlerRegistry) -> tokio::task::JoinHandle<()> {
            let clusters = vec![self.cluster.clone()];
            tokio::spawn(run_jobs(
                self.queue.clone(),
                Arc::new(handlers),
                clusters,
                Duration::from_millis(100),
                self.stop.clone(),
            ))
        }

        async fn until(&self, id: &str, state: QueueState) {
            let reached = async {
                while self.queue.show(id).await.unwrap().unwrap().state != state {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            tokio::time::timeout(SOON, reached).await.unwrap();
        }
    }

    #[tokio::test]
    async fn so_many_at_once_and_no_more() {
        let world = world();
        let most = Arc::new(AtomicUsize::new(0));
        let mut handlers = HandlerRegistry::default();
        handlers.on(
            &world.cluster,
            EventKind::PullRequest,
            Meeting {
                together: Arc::new(Barrier::new(AT_ONCE)),
                most: Arc::clone(&most),
                now: AtomicUsize::new(0),
            },
        );
        for n in 0..AT_ONCE * 2 {
            world.publish(EventKind::PullRequest, &n.to_string()).await;
        }
        let sharing = world.share(handlers);
        for n in 0..AT_ONCE * 2 {
            world.until(&n.to_string(), QueueState::Done).await;
        }
        assert_eq!(most.load(Ordering::SeqCst), AT_ONCE);
        world.stop.cancel();
        tokio::time::timeout(SOON, sharing).await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn each_goes_to_its_kind_and_one_without_a_handler_is_done() {
        let world = world();
        let seen = Arc::new(Mutex::new(Vec::new()));
        let mut handlers = HandlerRegistry::default();
        let remember = Remember(Arc::clone(&seen));
        handlers.on(&world.cluster, EventKind::Probe, remember);
        world.publish(EventKind::PullRequest, "request").await;
        world.publish(EventKind::Probe, "probe").await;
        let sharing = world.share(handlers);
        world.until("request", QueueState::Done).await;
        world.until("probe", QueueState::Done).await;
        assert_eq!(*seen.lock(), ["probe"]);
        world.stop.cancel();
        tokio::time::timeout(SOON, sharing).await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn what_does_not_end_when_the_worker_stops_is_left_to_another() {
        let world = world();
        let begun = Arc::new(tokio::sync::Notify::new());
        let mut handlers = HandlerRegistry::default();
        let endless = Endless(Arc::clone(&begun));
        handlers.on(&world.cluster, EventKind::Order, endless);
        world.publish(EventKind::Order, "long").await;
        let sharing = world.share(handlers);
        tokio::time::timeout(SOON, begun.notified()).await.unwrap();
        world.stop.cancel();
        tokio::time::timeout(SOON, sharing).await.unwrap().unwrap();
        world.until("long", QueueState::Leased).await;
    }
}
