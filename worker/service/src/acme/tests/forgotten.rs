//! Certificates that nothing uses.

use std::collections::BTreeSet;

use windlass_model::acme::{DesiredCertificate, OrderEntry};
use windlass_model::secrets::SecretText;

use super::authority::begun;
use super::fixture::Told;
use super::shared_orders::Workers;
use crate::acme::OrderRunner;

fn valid_until(year: i32) -> SecretText {
    let mut params = rcgen::CertificateParams::new(vec!["blog.example.org".to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(year, 1, 1);
    let key = rcgen::KeyPair::generate().unwrap();
    let own = params.self_signed(&key).unwrap();
    SecretText::new(&format!("{}{}", own.pem(), key.serialize_pem()))
}

/// Begins an order and shares it with every worker.
async fn ordered(worker: &OrderRunner<Told>, wanted: &DesiredCertificate) {
    let lock = worker.journal.lock().await.unwrap().unwrap();
    let mut open = worker.journal.begin(begun(wanted)).await.unwrap();
    let key = Some(SecretText::new("key"));
    let keyed = worker.journal.append(&mut open, &OrderEntry::Keyed, key);
    keyed.await.unwrap();
    lock.release().await;
}

#[tokio::test]
async fn what_nobody_wants_is_forgotten_by_every_worker_once_it_has_expired() {
    let workers = Workers::new().await;
    let wanted = workers.world.wanted("blog", &["blog.example.org"]);
    let (one, other) = (workers.worker("one"), workers.worker("other"));
    let (none, names) = (BTreeSet::new(), BTreeSet::from([wanted.name.clone()]));
    let prune = async |names: &BTreeSet<_>| {
        let lock = one.journal.lock().await.unwrap().unwrap();
        one.journal.forget_all_but(names, &one.files).await.unwrap();
        lock.release().await;
    };
    let is_known = async |worker: &OrderRunner<Told>| {
        worker
            .journal
            .lock()
            .await
            .unwrap()
            .unwrap()
            .release()
            .await;
        let open = worker.journal.open(&wanted.name).await.unwrap();
        let pem = worker.files.get(&wanted.name).unwrap();
        assert_eq!(open.is_some(), pem.is_some());
        open.is_some()
    };
    let put = |pem: &SecretText| one.files.put_whole(&wanted.name, pem).unwrap();
    let expired = valid_until(1999);
    put(&expired);
    ordered(&one, &wanted).await;
    assert!(is_known(&other).await);
    prune(&none).await;
    assert!(is_known(&one).await, "not that soon");

    let age = |db: &mut rusqlite::Connection| db.execute("UPDATE acme_entry SET at = 0", []);
    one.journal.store.call(age).await.unwrap();
    prune(&names).await;
    assert!(is_known(&one).await, "it is wanted");
    put(&valid_until(2999));
    prune(&none).await;
    assert!(is_known(&one).await, "it is in force");

    put(&expired);
    prune(&none).await;
    for worker in [&one, &other, &workers.worker("late")] {
        assert!(!is_known(worker).await);
    }
    let left = workers.kept.records.lock().clone();
    assert_eq!(left.len(), 1);
    assert!(left.values().all(|record| record.len() < 1000), "{left:?}");
}
