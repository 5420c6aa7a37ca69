//! The next authority takes over from one that fails for long: not earlier, and only for this
//! order.

use jiff::{SignedDuration, Timestamp};
use windlass_model::acme::{OrderFailure, due};
use windlass_model::model::Authority;
use windlass_model::yaml::At;

use super::fixture::AcmeFixture;
use super::pebble::{Options, Pebble};
use crate::acme::{AcmeCredentials, OrderResult};

#[tokio::test]
async fn one_that_fails_for_long_is_followed_by_the_next() {
    let mut world = AcmeFixture::new().await;
    let other = Pebble::start(world.http_port, Options::default());
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    wanted.authorities.push(Authority {
        name: "other".parse().unwrap(),
        directory: At::nowhere(other.directory()),
        ..world.authority()
    });
    world.pebble.stop();
    let failed = world.run(&wanted).await;
    let OrderResult::Failed { failure, why } = failed else {
        panic!("{failed:?}")
    };
    assert_eq!(failure, OrderFailure::Unreachable, "{why}");

    let orderer = world.orderer();
    let known = orderer.journal.history(&wanted).await.unwrap();
    let now = Timestamp::now();
    let soon = due(&wanted, &known, now).unwrap();
    assert_eq!(soon.authority, 0, "it may only be starting again");
    let later = due(&wanted, &known, now + SignedDuration::from_hours(7)).unwrap();
    assert_eq!(later.authority, 1);

    // The first authority's order is dropped, and one at the other begins.
    let access = AcmeCredentials {
        root: Some(other.root.clone()),
        ..world.access()
    };
    let ran = orderer.run(&wanted, &later, &access).await;
    AcmeFixture::issued(ran.unwrap().unwrap());
    assert_eq!(other.orders(), 1);
    let known = orderer.journal.history(&wanted).await.unwrap();
    let issued = known.issued.as_ref().unwrap();
    assert_eq!(issued.directory, other.directory());
    let next = due(&wanted, &known, now).unwrap();
    assert_eq!(next.authority, 0, "the first one is asked for the renewal");
    assert!(next.at > now + SignedDuration::from_hours(24), "{next:?}");
}
