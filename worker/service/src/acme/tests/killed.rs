//! A worker that dies at any point: after an entry was stored, or after a step and before its
//! entry. The next worker resumes the same order with the same key.

use instant_acme::AuthorizationStatus;
use windlass_model::acme::{OrderEntry, OrderStep};

use super::authority::begun;
use super::fixture::AcmeFixture;

#[tokio::test]
async fn killed_after_every_entry() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
    drop(world.orderer().journal.begin(begun(&wanted)).await.unwrap());
    let mut steps = Vec::new();
    loop {
        // The next worker has only the files.
        let orderer = world.orderer();
        let Some(mut open) = orderer.journal.open(&wanted.name).await.unwrap() else {
            break;
        };
        steps.push(open.order.next());
        assert!(steps.len() < 20, "{steps:?}");
        if open.order.next() == OrderStep::Announce {
            orderer.announce().await.unwrap();
            continue;
        }
        let ran = orderer
            .advance(&mut open, &mut None, &wanted, &world.access())
            .await
            .unwrap();
        assert!(
            !matches!(ran, Some(crate::acme::OrderResult::Failed { .. })),
            "{steps:?}: {ran:?}"
        );
    }
    assert_eq!(
        steps,
        [
            OrderStep::MakeKey,
            OrderStep::Place,
            OrderStep::Publish,
            OrderStep::Probe,
            OrderStep::Prove,
            OrderStep::Finalize,
            OrderStep::Download,
            OrderStep::Store,
            OrderStep::Announce
        ]
    );
    let leaf = world.orderer().files.leaf(&wanted.name).unwrap().unwrap();
    assert!(leaf.is_for(&wanted.names));
    assert_eq!(world.told.0.lock().len(), 1);
    assert_eq!(world.count("acme_order").await, 1);
    assert_eq!(world.pebble.orders(), 1);
}

/// The database refuses the n-th entry, as on a full disk: the step was carried out and not stored.
#[tokio::test]
async fn killed_before_every_entry() {
    for refused in 2..=10 {
        let world = AcmeFixture::new().await;
        let wanted = world.wanted("blog", &["blog.example.org"]);
        let store = world.store();
        let trigger = format!(
            "CREATE TRIGGER full BEFORE INSERT ON acme_entry WHEN (SELECT count(*) FROM acme_entry) >= {}
             BEGIN SELECT RAISE(ABORT, 'disk full'); END",
            refused - 1
        );
        store
            .call(move |db| db.execute_batch(&trigger))
            .await
            .unwrap();
        let died = world
            .orderer()
            .run(&wanted, &super::fixture::now(), &world.access())
            .await;
        let announced = world.orderer().announce().await;
        assert!(
            died.is_err() || announced.is_err(),
            "at entry {refused}: {died:?}"
        );
        store
            .call(|db| db.execute_batch("DROP TRIGGER full"))
            .await
            .unwrap();
        AcmeFixture::issued(world.run(&wanted).await);
        let leaf = world.orderer().files.leaf(&wanted.name).unwrap().unwrap();
        assert!(leaf.is_for(&wanted.names));
        assert_eq!(world.count("acme_order").await, 1, "at entry {refused}");
        let announced_ids = world.told.0.lock().clone();
        assert!(
            !announced_ids.is_empty() && announced_ids.iter().all(|id| *id == announced_ids[0]),
            "at entry {refused}: {announced_ids:?}"
        );
    }
}

/// The worker requested the validation and died. The authority finished it after the next worker
/// read the pending challenge and before that worker requested the validation. The authority
/// validates only once.
#[tokio::test]
async fn killed_while_the_authority_looks() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
    let orderer = world.orderer();
    let mut open = orderer.journal.begin(begun(&wanted)).await.unwrap();
    let mut session = None;
    while open.order.next() != OrderStep::Prove {
        let ran = orderer
            .advance(&mut open, &mut session, &wanted, &world.access())
            .await;
        assert_eq!(ran.unwrap(), None);
    }
    let (session, url) = (session.unwrap(), open.order.url.clone().unwrap());
    let mut seen = session.account.order(url.clone()).await.unwrap();
    let mut questions = seen.authorizations();
    while let Some(question) = questions.next().await {
        assert_eq!(question.unwrap().status, AuthorizationStatus::Pending);
    }

    let answers = open.order.proofs.iter();
    let _given = orderer
        .http01_tokens
        .give(answers.map(|proof| (proof.token.clone(), proof.answer.clone())));
    let before = session.prove(&open.order.begun, &url).await;
    assert!(matches!(before, Ok(OrderEntry::Ready)), "{before:?}");
    let proven = session.convince(&open.order.begun, seen).await;
    assert!(matches!(proven, Ok(OrderEntry::Ready)), "{proven:?}");
}

/// The disk has no space for the certificate's file. The certificate stays in the database until
/// there is space.
#[tokio::test]
async fn a_full_disk_loses_no_certificate() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let folder = world.path().join("certificates");
    std::fs::write(&folder, "in the way").unwrap();
    let ran = world.run(&wanted).await;
    let crate::acme::OrderResult::Failed { failure, why } = ran else {
        panic!("{ran:?}")
    };
    assert_eq!(failure, windlass_model::acme::OrderFailure::Local, "{why}");
    assert!(!why.contains("PRIVATE"));
    std::fs::remove_file(&folder).unwrap();
    AcmeFixture::issued(world.run(&wanted).await);
    assert_eq!(world.count("acme_order").await, 1);
}
