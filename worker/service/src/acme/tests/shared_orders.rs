//! Workers that share their orders. They exchange only the encrypted records in the shared store:
//! each has its own database, files and memory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use jiff::Timestamp;
use parking_lot::Mutex;
use windlass_adapters::ports::{LockedStore, SharedStore};
use windlass_adapters::secrets::AtRest;
use windlass_adapters::store::Store;
use windlass_model::acme::{OrderFailure, OrderStep, due};
use windlass_model::ids::ClusterName;

use super::authority::begun;
use super::fixture::{AcmeFixture, Told, now};
use crate::acme::{
    CertificateFiles, OrderJournal, OrderResult, OrderRunner, RenewalInfo, RenewalRequest,
    SharedOrders,
};

/// The records that a broker would store.
#[derive(Debug, Clone, Default)]
pub(crate) struct Kept {
    pub(super) records: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    open: Arc<tokio::sync::Mutex<()>>,
    /// If true, the store accepts no records.
    away: Arc<Mutex<bool>>,
}

struct Opened {
    kept: Kept,
    records: BTreeMap<String, Vec<u8>>,
    _only: tokio::sync::OwnedMutexGuard<()>,
}

impl SharedStore for Kept {
    fn open(&self) -> BoxFuture<'_, Result<Option<Box<dyn LockedStore>>, String>> {
        Box::pin(async {
            let Ok(only) = Arc::clone(&self.open).try_lock_owned() else {
                return Ok(None);
            };
            let opened = Opened {
                kept: self.clone(),
                records: self.records.lock().clone(),
                _only: only,
            };
            Ok(Some(Box::new(opened) as Box<dyn LockedStore>))
        })
    }
}

impl LockedStore for Opened {
    fn records(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.records
    }

    fn put<'a>(&'a mut self, key: &'a str, sealed: Vec<u8>) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            if *self.kept.away.lock() {
                return Err("away".to_owned());
            }
            let mut all = self.kept.records.lock();
            all.insert(key.to_owned(), sealed);
            Ok(())
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { drop(self) })
    }
}

/// The workers of one cluster: their shared store, and the age identity that all have.
pub(super) struct Workers {
    pub(super) world: AcmeFixture,
    pub(super) kept: Kept,
    identity: PathBuf,
}

impl Workers {
    pub(super) async fn new() -> Self {
        let world = AcmeFixture::new().await;
        let identity = world.path().join("identity");
        let made = Command::new("age-keygen").arg("-o").arg(&identity).output();
        assert!(made.unwrap().status.success());
        Self {
            world,
            kept: Kept::default(),
            identity,
        }
    }

    fn state(&self, name: &str) -> PathBuf {
        self.world.path().join(name)
    }

    /// The worker with this name, restarted.
    pub(super) fn worker(&self, name: &str) -> OrderRunner<Told> {
        let state = self.state(name);
        std::fs::create_dir_all(&state).unwrap();
        let cluster: ClusterName = "example".parse().unwrap();
        let at_rest = AtRest::new(std::slice::from_ref(&self.identity));
        let store = Store::open(&state.join("windlass.db")).unwrap();
        let files = CertificateFiles::new(&state, &cluster).at_rest(at_rest.clone());
        let shared = SharedOrders::new(Arc::new(self.kept.clone()), files.clone());
        OrderRunner {
            journal: OrderJournal::new(store, cluster)
                .at_rest(at_rest)
                .common(shared),
            files,
            ..self.world.orderer()
        }
    }
}

/// The first file below a folder that contains these bytes.
fn found(folder: &Path, words: &str) -> Option<PathBuf> {
    let mut folders = vec![folder.to_path_buf()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let bytes = std::fs::read(&path).unwrap();
            if bytes
                .windows(words.len())
                .any(|own| own == words.as_bytes())
            {
                return Some(path);
            }
        }
    }
    None
}

#[tokio::test]
async fn every_step_by_another_worker_and_still_one_order() {
    let workers = Workers::new().await;
    let world = &workers.world;
    let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
    let first = workers.worker("worker-0");
    let lock = first.journal.lock().await.unwrap().unwrap();
    let other = workers.worker("other");
    assert!(
        other.journal.lock().await.unwrap().is_none(),
        "one at a time"
    );
    let mut open = first.journal.begin(begun(&wanted)).await.unwrap();
    first
        .advance(&mut open, &mut None, &wanted, &world.access())
        .await
        .unwrap();
    drop(lock);
    let mut steps = vec![OrderStep::MakeKey];
    for n in 1.. {
        assert!(n < 20, "{steps:?}");
        // The next worker has nothing of the last one but the shared store.
        let worker = workers.worker(&format!("worker-{n}"));
        let lock = worker.journal.lock().await.unwrap().unwrap();
        let Some(mut open) = worker.journal.open(&wanted.name).await.unwrap() else {
            break;
        };
        steps.push(open.order.next());
        if open.order.next() == OrderStep::Announce {
            worker.announce().await.unwrap();
        } else {
            let ran = worker
                .advance(&mut open, &mut None, &wanted, &world.access())
                .await
                .unwrap();
            assert!(
                !matches!(ran, Some(OrderResult::Failed { .. })),
                "{steps:?}: {ran:?}"
            );
        }
        lock.release().await;
        let state = workers.state(&format!("worker-{n}"));
        assert_eq!(found(&state, "PRIVATE KEY"), None, "{steps:?}");
    }
    assert_eq!(steps.len(), 9, "{steps:?}");
    assert_eq!(world.pebble.orders(), 1);
    assert_eq!(world.told.0.lock().len(), 1);
    // A later worker gets certificate and key too.
    let late = workers.worker("late");
    late.journal.lock().await.unwrap().unwrap().release().await;
    let pem = late.files.get(&wanted.name).unwrap().unwrap();
    windlass_adapters::secrets::usable(pem.reveal()).unwrap();
    let known = late.journal.history(&wanted).await.unwrap();
    let due = due(&wanted, &known, Timestamp::now()).unwrap();
    assert!(
        due.at > Timestamp::now(),
        "no worker orders it again: {due:?}"
    );
    let sealed = workers.kept.records.lock().clone();
    assert_eq!(sealed.len(), 2, "the account, and the certificate");
    for text in sealed.into_values() {
        let text = String::from_utf8(text).unwrap();
        assert!(AtRest::is_sealed(&text) && !text.contains("PRIVATE"));
    }
}

#[tokio::test]
async fn what_failed_is_known_to_whoever_goes_on() {
    let mut workers = Workers::new().await;
    let wanted = workers.world.wanted("blog", &["blog.example.org"]);
    workers.world.pebble.stop();
    let one = workers.worker("one");
    let lock = one.journal.lock().await.unwrap().unwrap();
    let ran = one.run(&wanted, &now(), &workers.world.access()).await;
    assert!(
        matches!(ran, Ok(Some(OrderResult::Failed { .. }))),
        "{ran:?}"
    );
    lock.release().await;
    let other = workers.worker("other");
    other.journal.lock().await.unwrap().unwrap().release().await;
    let known = other.journal.history(&wanted).await.unwrap();
    assert_eq!(known.failures.len(), 1);
    assert_eq!(known.failures[0].failure, OrderFailure::Unreachable);
    let next = due(&wanted, &known, Timestamp::now()).unwrap();
    assert!(next.put_off, "{next:?}");
}

#[tokio::test]
async fn what_could_not_be_shared_goes_on_at_the_same_worker() {
    let workers = Workers::new().await;
    let world = &workers.world;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let one = workers.worker("one");
    let lock = one.journal.lock().await.unwrap().unwrap();
    let mut open = one.journal.begin(begun(&wanted)).await.unwrap();
    one.advance(&mut open, &mut None, &wanted, &world.access())
        .await
        .unwrap();
    *workers.kept.away.lock() = true;
    let died = one.run(&wanted, &now(), &world.access()).await;
    assert!(died.is_err(), "{died:?}");
    drop(lock);
    *workers.kept.away.lock() = false;

    let again = workers.worker("one");
    let lock = again.journal.lock().await.unwrap().unwrap();
    let ran = again.run(&wanted, &now(), &world.access()).await.unwrap();
    AcmeFixture::issued(ran.unwrap());
    lock.release().await;
    assert!(world.pebble.orders() <= 1, "{}", world.pebble.orders());
}

/// An unacknowledged event reaches another worker after its request was carried out.
#[tokio::test]
async fn who_asked_is_known_to_every_worker() {
    let workers = Workers::new().await;
    let wanted = workers.world.wanted("blog", &["blog.example.org"]);
    let (one, other) = (workers.worker("one"), workers.worker("other"));
    let lock = one.journal.lock().await.unwrap().unwrap();
    let ask = async |worker: &OrderRunner<Told>, event: &str| {
        let asked = worker
            .journal
            .ask_by(&wanted.name, RenewalRequest::AtOnce, event);
        asked.await.unwrap();
        worker.journal.history(&wanted).await.unwrap().asked
    };
    assert!(ask(&one, "first").await);
    one.journal
        .request_renewal(&wanted.name, RenewalRequest::No)
        .await
        .unwrap();
    lock.release().await;
    let lock = other.journal.lock().await.unwrap().unwrap();
    assert!(!ask(&other, "first").await);
    assert!(ask(&other, "second").await);
    lock.release().await;
}

/// Two workers have continued without knowing of each other. The record in the shared store counts.
#[tokio::test]
async fn of_two_records_of_one_version_the_one_in_the_strongbox_stays() {
    let workers = Workers::new().await;
    let name = "blog".parse().unwrap();
    let (one, other) = (workers.worker("one"), workers.worker("other"));
    let suggest = async |worker: &OrderRunner<Told>, serial: &str| {
        let lock = worker.journal.lock().await.unwrap().unwrap();
        let suggestion = RenewalInfo {
            serial: serial.to_owned(),
            window: None,
            again: Timestamp::UNIX_EPOCH,
            ..RenewalInfo::default()
        };
        let suggested = worker.journal.suggest(&name, &suggestion).await;
        lock.release().await;
        suggested
    };
    suggest(&one, "first").await.unwrap();
    other.journal.lock().await.unwrap().unwrap().release().await;
    *workers.kept.away.lock() = true;
    suggest(&one, "of one").await.unwrap_err();
    *workers.kept.away.lock() = false;
    suggest(&other, "of the other").await.unwrap();
    let there = workers.kept.records.lock().clone();
    for worker in [&one, &other] {
        worker
            .journal
            .lock()
            .await
            .unwrap()
            .unwrap()
            .release()
            .await;
        let known = worker.journal.suggestion(&name).await.unwrap().unwrap();
        assert_eq!(known.serial, "of the other");
    }
    assert_eq!(*workers.kept.records.lock(), there);
}

/// One worker that encrypts what it stores.
#[tokio::test]
async fn no_key_lies_in_the_clear_and_the_order_goes_on_after_a_restart() {
    let workers = Workers::new().await;
    let world = &workers.world;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let alone = |name: &str| {
        let worker = workers.worker(name);
        let journal = OrderJournal {
            shared: None,
            ..worker.journal
        };
        OrderRunner { journal, ..worker }
    };
    let one = alone("alone");
    let mut open = one.journal.begin(begun(&wanted)).await.unwrap();
    for _ in 0..3 {
        let ran = one
            .advance(&mut open, &mut None, &wanted, &world.access())
            .await;
        assert_eq!(ran.unwrap(), None);
    }
    let state = workers.state("alone");
    assert_eq!(found(&state, "PRIVATE KEY"), None);
    let again = alone("alone");
    let ran = again.run(&wanted, &now(), &world.access()).await.unwrap();
    AcmeFixture::issued(ran.unwrap());
    assert_eq!(found(&state, "PRIVATE KEY"), None);
    assert_eq!(world.pebble.orders(), 1);
    assert!(again.files.get(&wanted.name).unwrap().is_some());
}
