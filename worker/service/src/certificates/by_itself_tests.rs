//! Renewals without a command: the worker finds out that a certificate ages, or that its authority
//! wants it replaced.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use serde_json::json;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use windlass_adapters::queue::EventKind;
use windlass_adapters::queue::job_pool::{HandlerRegistry, run_jobs};
use windlass_model::acme::RenewalWindow;

use super::tests::Cluster;
use super::*;
use crate::acme::CertificateFiles;
use crate::acme::tests::fixture::AcmeFixture;
use crate::certificates::scheduler::{RenewalHandler, RenewalScheduler};
use crate::periodic::{PeriodicDriver, TaskSuccesses};
use crate::roll::live_status::LiveStatus;

const NODES: [(&str, &str); 2] = [("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")];
/// Long enough for a machine that compiles at the same time.
const DEADLINE: Duration = Duration::from_secs(180);

/// The worker's tasks for one cluster, with the embedded queue. They end with the test.
struct Running {
    stop: CancellationToken,
    shelf: CertificateFiles,
    caller: JoinHandle<()>,
    sharing: JoinHandle<()>,
}

impl Running {
    fn start(cluster: &Cluster) -> Self {
        // Shows in a failed test why no certificate came.
        drop(tracing_subscriber::fmt().with_test_writer().try_init());
        let (renewer, stop) = (cluster.renewer(), CancellationToken::new());
        let (name, shelf) = (renewer.cluster.clone(), renewer.order_runner.files.clone());
        let (sender, next) = watch::channel(Timestamp::now());
        let caller = RenewalScheduler {
            cluster: name.clone(),
            queue: cluster.queue(),
            store: renewer.store.clone(),
            live: LiveStatus::default(),
            rolled: Arc::new(Notify::new()),
            next,
            shared: false,
        };
        caller.rolled.notify_one();
        let ordering = RenewalHandler {
            renewer,
            next: sender,
            rolled: Mutex::default(),
        };
        let mut handlers = HandlerRegistry::default();
        handlers.on(&name, EventKind::Order, ordering);
        let (handlers, queue) = (Arc::new(handlers), cluster.queue());
        let goodbye = Duration::from_secs(20);
        let sharing = run_jobs(queue, handlers, vec![name], goodbye, stop.clone());
        let mut driver = PeriodicDriver::new(stop.clone(), TaskSuccesses::default());
        driver.spawn(None, caller.into_task());
        Self {
            caller: tokio::spawn(async move { drop(driver.tasks.join_all().await) }),
            sharing: tokio::spawn(sharing),
            stop,
            shelf,
        }
    }

    /// Reads the blog's certificate until it has changed this often. It must never be an expired
    /// one.
    async fn sees(&self, wanted: usize) {
        let deadline = Instant::now() + DEADLINE;
        let mut serials = BTreeSet::new();
        while serials.len() < wanted {
            assert!(Instant::now() < deadline, "only {serials:?}");
            let leaf = self.shelf.leaf(&"blog".parse().unwrap()).unwrap();
            if let Some(leaf) = leaf {
                let now = Timestamp::now();
                assert!(now < leaf.lifetime.until, "{} has expired", leaf.serial);
                serials.insert(leaf.serial);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    async fn end(self) {
        self.stop.cancel();
        self.caller.await.unwrap();
        self.sharing.await.unwrap();
    }
}

#[tokio::test]
async fn a_certificate_is_renewed_before_it_expires_again_and_again() {
    let cluster = Cluster::of(AcmeFixture::short_lived(40).await, &NODES);
    cluster.roll().await;
    let running = Running::start(&cluster);
    running.sees(3).await;
    running.end().await;
}

#[tokio::test]
async fn what_its_authority_wants_replaced_is_replaced() {
    let cluster = Cluster::of(AcmeFixture::suggesting().await, &NODES);
    cluster.roll().await;
    let renewer = cluster.renewer();
    renewer.round(None).await.unwrap();
    let blog = "blog".parse().unwrap();
    let pem = renewer.order_runner.files.get(&blog).unwrap().unwrap();
    let now = Timestamp::now();
    let window = json!({"suggestedWindow": {
        "start": (now - SignedDuration::from_hours(2)).to_string(),
        "end": (now - SignedDuration::from_hours(1)).to_string(),
    }});
    let pebble = &cluster.world.pebble;
    pebble.suggest(pem.reveal(), &window).await;
    let leaf = renewer.order_runner.files.leaf(&blog).unwrap().unwrap();
    let running = Running::start(&cluster);
    running.sees(2).await;
    running.end().await;
    pebble.assert_replaced_once(&leaf.serial);
}

#[tokio::test]
async fn an_authority_that_falls_silent_has_not_taken_back_what_it_said() {
    let mut cluster = Cluster::of(AcmeFixture::suggesting().await, &NODES);
    cluster.roll().await;
    cluster.renewer().round(None).await.unwrap();
    let renewer = cluster.renewer();
    let blog = "blog".parse().unwrap();
    let leaf = renewer.order_runner.files.leaf(&blog).unwrap().unwrap();
    let now = Timestamp::now();
    let window = RenewalWindow {
        start: now - SignedDuration::from_hours(2),
        end: now - SignedDuration::from_hours(1),
    };
    let suggestion = RenewalInfo {
        serial: leaf.serial,
        window: Some(window),
        again: now - SignedDuration::from_mins(1),
        ..RenewalInfo::default()
    };
    let journal = &renewer.order_runner.journal;
    journal.suggest(&blog, &suggestion).await.unwrap();
    cluster.world.pebble.stop();
    renewer.round(None).await.unwrap();
    let kept = journal.suggestion(&blog).await.unwrap().unwrap();
    assert_eq!(kept.window, Some(window));
    // Nothing listens on the port, which counts as a lasting error (RFC 9773).
    let hours = kept.again.duration_since(now).as_hours();
    assert!((5..=6).contains(&hours), "{kept:?}");
}

/// Each further certificate would wait for the same timeout.
#[tokio::test]
async fn a_silent_authority_is_asked_once_in_a_round() {
    let mut cluster = Cluster::of(AcmeFixture::suggesting().await, &NODES);
    cluster.roll().await;
    let renewer = cluster.renewer();
    renewer.round(None).await.unwrap();
    let (journal, files) = (&renewer.order_runner.journal, &renewer.order_runner.files);
    let certificates = ["blog".parse().unwrap(), "shop".parse().unwrap()];
    // After this both have a suggestion, and need none for hours.
    renewer.round(None).await.unwrap();
    cluster.world.pebble.stop();
    // Counts each connection and closes it without an answer.
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", cluster.world.pebble.port())).await;
    let (listener, came) = (listener.unwrap(), Arc::new(AtomicUsize::new(0)));
    let counted = Arc::clone(&came);
    tokio::spawn(async move {
        while listener.accept().await.is_ok() {
            counted.fetch_add(1, Relaxed);
        }
    });
    let mut seen = Vec::new();
    for asking in [&certificates[..1], &certificates[..]] {
        for name in asking {
            let stale = RenewalInfo {
                serial: files.leaf(name).unwrap().unwrap().serial,
                window: None,
                again: Timestamp::now() - SignedDuration::from_mins(1),
                ..RenewalInfo::default()
            };
            journal.suggest(name, &stale).await.unwrap();
        }
        let before = came.load(Relaxed);
        renewer.round(None).await.unwrap();
        seen.push(came.load(Relaxed) - before);
        for name in asking {
            let kept = journal.suggestion(name).await.unwrap().unwrap();
            assert!(kept.again > Timestamp::now(), "{name} is not put off");
        }
    }
    assert!(seen[0] > 0, "no request arrived");
    assert_eq!(seen[0], seen[1], "one request for each certificate");
}
