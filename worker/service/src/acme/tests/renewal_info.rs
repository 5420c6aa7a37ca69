//! What Debian's next pebble adds to that of Debian 12: renewal information (RFC 9773), and
//! profiles.

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use windlass_model::acme::{
    DesiredCertificate, DueReason, Issued, OrderFailure, OrderHistory, due,
};

use super::fixture::AcmeFixture;
use crate::acme::OrderResult;

/// Asks the authority for its suggestion and stores it, as the worker does.
async fn suggested(
    world: &AcmeFixture,
    wanted: &DesiredCertificate,
    issued: &Issued,
) -> OrderHistory {
    let orderer = world.orderer();
    let leaf = orderer.files.leaf(&wanted.name).unwrap().unwrap();
    let authority = &wanted.authorities[0];
    let suggested = orderer
        .suggested(authority, &issued.directory, &leaf, &world.access())
        .await
        .expect("this authority has suggestions");
    let journal = orderer.journal;
    journal.suggest(&wanted.name, &suggested).await.unwrap();
    OrderHistory {
        issued: Some(issued.clone()),
        window: suggested.window,
        ..OrderHistory::default()
    }
}

#[tokio::test]
async fn an_authority_suggests_when_and_is_told_what_is_replaced() {
    let world = AcmeFixture::suggesting().await;
    let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
    let first = AcmeFixture::issued(world.run(&wanted).await);
    let files = world.orderer().files;
    let pem = files.get(&wanted.name).unwrap().unwrap();

    // Its default suggestion is within the certificate's lifetime.
    let known = suggested(&world, &wanted, &first).await;
    let now = Timestamp::now();
    let next = due(&wanted, &known, now).unwrap();
    assert_eq!(next.why, DueReason::Suggested);
    assert!(now < next.at && next.at < first.lifetime.until, "{next:?}");

    // Then it wants this certificate replaced at once.
    let window = json!({"suggestedWindow": {
        "start": (now - SignedDuration::from_hours(2)).to_string(),
        "end": (now - SignedDuration::from_hours(1)).to_string(),
    }});
    world.pebble.suggest(pem.reveal(), &window).await;
    let known = suggested(&world, &wanted, &first).await;
    let next = due(&wanted, &known, Timestamp::now()).unwrap();
    assert_eq!(next.why, DueReason::Suggested);
    assert!(next.at <= Timestamp::now() && !next.put_off, "{next:?}");
    assert!(!world.pebble.log().contains("is a replacement of"));
    let second = AcmeFixture::issued(world.run(&wanted).await);
    assert_ne!(second.serial, first.serial);
    world.pebble.assert_replaced_once(&first.serial);

    // A worker with an older disk replaces the first certificate again. The authority knows that
    // one as replaced, which does not prevent the order.
    files.put_whole(&wanted.name, &pem).unwrap();
    suggested(&world, &wanted, &first).await;
    AcmeFixture::issued(world.run(&wanted).await);
    world.pebble.assert_replaced_once(&first.serial);
}

#[tokio::test]
async fn a_certificate_is_of_the_profile_that_is_wanted() {
    let world = AcmeFixture::suggesting().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    for (profile, days) in [("default", 90), ("shortlived", 6)] {
        wanted.profile = Some(profile.parse().unwrap());
        let issued = AcmeFixture::issued(world.run(&wanted).await);
        let length = issued.lifetime.until.duration_since(issued.lifetime.from);
        assert_eq!((length.as_hours() + 1) / 24, days, "{profile:?}");
    }
    wanted.profile = Some("tlsserver".parse().unwrap());
    let orders = world.pebble.orders();
    let OrderResult::Failed { failure, why } = world.run(&wanted).await else {
        panic!("there is no such profile")
    };
    assert_eq!(failure, OrderFailure::Refused);
    assert!(
        why.contains("no profile `tlsserver`") && why.contains("shortlived"),
        "{why}"
    );
    assert_eq!(world.pebble.orders(), orders);
}
