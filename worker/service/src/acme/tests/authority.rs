//! Authorities that are down, lose their data or refuse, and the requests beside orders:
//! revocations and new keys.

use windlass_model::acme::{OrderEntry, OrderFailure};
use windlass_model::model::KeyType;
use windlass_model::model::http_routing::RoutedAddress;

use super::fixture::AcmeFixture;
use super::pebble::Options;
use super::wrong_dns::silent;
use crate::acme::{OrderResult, Reason, Resolver, revoke, roll_account_key};

fn failed(ran: OrderResult) -> (OrderFailure, String) {
    match ran {
        OrderResult::Failed { failure, why } => (failure, why),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn an_authority_that_is_away_is_waited_for_with_the_same_order() {
    let mut world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    world.pebble.stop();
    for _ in 0..2 {
        let (failure, why) = failed(world.run(&wanted).await);
        assert_eq!(failure, OrderFailure::Unreachable, "{why}");
    }
    world.pebble.start_again();
    AcmeFixture::issued(world.run(&wanted).await);
    assert_eq!(world.count("acme_order").await, 1, "resumed, not repeated");
}

#[tokio::test]
async fn an_authority_that_forgot_everything_gets_a_new_account() {
    let mut world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    AcmeFixture::issued(world.run(&wanted).await);
    // Between orders, nothing fails.
    world.pebble.stop();
    world.pebble.start_again();
    AcmeFixture::issued(world.run(&wanted).await);

    // During an order, the order is lost, and the next run begins another.
    let orderer = world.orderer();
    let begun = orderer.journal.begin(begun(&wanted)).await.unwrap();
    let mut open = begun;
    let mut session = None;
    while !matches!(open.order.next(), windlass_model::acme::OrderStep::Prove) {
        let ran = orderer
            .advance(&mut open, &mut session, &wanted, &world.access())
            .await
            .unwrap();
        assert_eq!(ran, None);
    }
    world.pebble.stop();
    world.pebble.start_again();
    let (failure, why) = failed(world.run(&wanted).await);
    assert_eq!(failure, OrderFailure::OrderLost, "{why}");
    AcmeFixture::issued(world.run(&wanted).await);
}

pub(super) fn begun(
    wanted: &windlass_model::acme::DesiredCertificate,
) -> windlass_model::acme::order::OrderRequest {
    windlass_model::acme::order::OrderRequest {
        certificate: wanted.name.clone(),
        authority: wanted.authorities[0].name.clone(),
        directory: wanted.authorities[0].directory.value.clone(),
        names: wanted.names.clone(),
        key: wanted.key,
        profile: wanted.profile.clone(),
        terms: wanted.terms(),
        rehearsal: false,
        challenge: wanted.challenge(),
    }
}

#[tokio::test]
async fn one_name_of_three_is_refused_and_the_old_certificate_stays() {
    let mut world = AcmeFixture::new().await;
    let good = world.wanted("blog", &["a.example.org", "b.example.org"]);
    let issued = AcmeFixture::issued(world.run(&good).await);

    let blocked = world.wanted(
        "blog",
        &["a.example.org", "blocked.example.com", "b.example.org"],
    );
    let (failure, why) = failed(world.run(&blocked).await);
    assert_eq!(failure, OrderFailure::Refused);
    assert!(why.contains("blocked.example.com"), "{why}");

    // For the authority the third name leads elsewhere, which neither the repository nor the
    // worker's resolver knows.
    let silent = silent();
    world.resolver = Resolver::asking(vec![silent.local_addr().unwrap()]);
    world.pebble.lead("c.example.org", "127.0.0.77").await;
    let misdirected = world.wanted("blog", &["a.example.org", "b.example.org", "c.example.org"]);
    let (failure, why) = failed(world.run(&misdirected).await);
    assert_eq!(failure, OrderFailure::Unproven);
    assert!(
        why.contains("c.example.org") && !why.contains("a.example.org"),
        "{why}"
    );

    let leaf = world.orderer().files.leaf(&good.name).unwrap().unwrap();
    assert_eq!(leaf.serial, issued.serial);
    assert_eq!(world.told.0.lock().len(), 1);
    // Failures for other names do not delay these.
    let known = world.orderer().journal.history(&good).await.unwrap();
    assert!(known.failures.is_empty(), "{known:?}");
    assert_eq!(
        world
            .orderer()
            .journal
            .history(&misdirected)
            .await
            .unwrap()
            .failures
            .len(),
        1
    );
}

#[tokio::test]
async fn a_broken_path_names_the_node_and_the_authority_is_not_asked() {
    let world = AcmeFixture::new().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    let third = RoutedAddress {
        node: Some("vps3".parse().unwrap()),
        address: "127.0.0.3".parse().unwrap(),
    };
    for ways in wanted.ways.values_mut() {
        ways.push(third.clone());
    }
    // The node itself answers; only its web server is down.
    let sshd = tokio::net::TcpListener::bind("127.0.0.3:0").await.unwrap();
    let port = sshd.local_addr().unwrap().port();
    let login = ("127.0.0.3".to_owned(), port);
    wanted.sshd.insert(third.address, login);
    for _ in 0..2 {
        let (failure, why) = failed(world.run(&wanted).await);
        assert_eq!(failure, OrderFailure::PathBroken);
        assert!(
            why.contains("vps3 (127.0.0.3)") && !why.contains("vps1"),
            "{why}"
        );
    }
    // Another server handles the path: 404, as from a site that does not know it.
    let listener = tokio::net::TcpListener::bind(("127.0.0.3", world.http_port))
        .await
        .unwrap();
    let stranger = tokio::spawn(async move { axum::serve(listener, axum::Router::new()).await });
    let (_, why) = failed(world.run(&wanted).await);
    assert!(why.contains("404"), "{why}");
    stranger.abort();
    drop(stranger.await);
    world.answer_at("127.0.0.3").await;
    AcmeFixture::issued(world.run(&wanted).await);
    assert_eq!(
        world.count("acme_order").await,
        1,
        "one order through all of it"
    );
}

#[tokio::test]
async fn refused_nonces_cost_time_and_nothing_else() {
    let world = AcmeFixture::with(Options {
        nonces_refused: 30,
        ..Options::default()
    })
    .await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    for _ in 0..100 {
        match world.run(&wanted).await {
            OrderResult::Failed { failure, why } => {
                assert_eq!(failure, OrderFailure::Unreachable, "{why}")
            }
            ran => {
                AcmeFixture::issued(ran);
                assert_eq!(world.count("acme_order").await, 1);
                return;
            }
        }
    }
    panic!("a hundred runs are enough");
}

#[tokio::test]
async fn a_certificate_is_declared_void_and_an_account_gets_a_new_key() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let issued = AcmeFixture::issued(world.run(&wanted).await);
    let orderer = world.orderer();
    let (authority, access) = (world.authority(), world.access());
    let directory = authority.directory.as_str();

    let before = orderer
        .journal
        .credentials(directory)
        .await
        .unwrap()
        .unwrap();
    roll_account_key(&orderer.journal, &authority, directory, &access)
        .await
        .unwrap();
    let after = orderer
        .journal
        .credentials(directory)
        .await
        .unwrap()
        .unwrap();
    assert!(before != after);

    let leaf = orderer.files.leaf(&wanted.name).unwrap().unwrap();
    let pem = orderer.files.get(&wanted.name).unwrap().unwrap();
    assert_eq!(world.pebble.status_of(&issued.serial).await, "Valid");
    let void = (&leaf, &pem, Reason::Superseded);
    revoke(&orderer.journal, &authority, directory, &access, void)
        .await
        .unwrap();
    assert_eq!(world.pebble.status_of(&issued.serial).await, "Revoked");
    let void = (&leaf, &pem, Reason::Superseded);
    revoke(&orderer.journal, &authority, directory, &access, void)
        .await
        .unwrap();
    AcmeFixture::issued(world.run(&wanted).await);
    assert_eq!(world.count("acme_account").await, 1);
}

/// The certificate's own key is enough, of any type: without an account, and with one that did not
/// order it.
#[tokio::test]
async fn a_certificate_is_declared_void_without_the_account_that_ordered_it() {
    let world = AcmeFixture::new().await;
    let (authority, access) = (world.authority(), world.access());
    let directory = authority.directory.as_str();
    for (name, key) in [
        ("p256", KeyType::EcdsaP256),
        ("p384", KeyType::EcdsaP384),
        ("rsa", KeyType::Rsa2048),
    ] {
        let mut wanted = world.wanted(name, &["blog.example.org"]);
        wanted.key = key;
        let issued = AcmeFixture::issued(world.run(&wanted).await);
        let orderer = world.orderer();
        orderer.journal.forget_account(directory).await.unwrap();
        if name == "rsa" {
            // The other order creates another account.
            let other = world.wanted("other", &["www.example.org"]);
            AcmeFixture::issued(world.run(&other).await);
        }
        let pem = orderer.files.get(&wanted.name).unwrap().unwrap();
        let leaf = orderer.files.leaf(&wanted.name).unwrap().unwrap();
        let void = (&leaf, &pem, Reason::KeyCompromise);
        revoke(&orderer.journal, &authority, directory, &access, void)
            .await
            .unwrap();
        assert_eq!(world.pebble.status_of(&issued.serial).await, "Revoked");
    }
}

#[tokio::test]
async fn an_unknown_profile_is_told_before_anything_is_ordered() {
    let world = AcmeFixture::new().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    wanted.profile = Some("shortlived".parse().unwrap());
    let (failure, why) = failed(world.run(&wanted).await);
    assert_eq!(failure, OrderFailure::Refused);
    assert!(why.contains("no profile `shortlived`"), "{why}");
}

#[tokio::test]
async fn an_order_of_other_terms_gives_way() {
    let world = AcmeFixture::new().await;
    let old = world.wanted("blog", &["old.example.org"]);
    let orderer = world.orderer();
    let mut open = orderer.journal.begin(begun(&old)).await.unwrap();
    let key = windlass_model::secrets::SecretText::new("no key at all");
    orderer
        .journal
        .append(&mut open, &OrderEntry::Keyed, Some(key))
        .await
        .unwrap();
    let new = world.wanted("blog", &["new.example.org"]);
    let ran = world.run(&new).await;
    assert_eq!(AcmeFixture::issued(ran).terms, new.terms());
    assert_eq!(
        world
            .count("acme_order WHERE over = 0 OR key IS NOT NULL")
            .await,
        0
    );
}
