//! What pebble 2.4 lacks, added by a small server in front of it: rate limits, and renewal
//! information.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse as _;
use axum::routing::{get, post};
use axum::{Json, Router};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use windlass_model::acme::{DueReason, OrderEntry, OrderFailure, OrderHistory, due};
use windlass_model::model::Authority;
use windlass_model::yaml::At;

use super::fixture::AcmeFixture;
use crate::acme::{OrderResult, RenewalInfo};

/// pebble's directory with one more entry, or with one that leads to `router`.
pub(super) async fn before(world: &AcmeFixture, changes: Value, router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let own = format!("http://{}", listener.local_addr().unwrap());
    let text = world
        .pebble
        .client()
        .get(world.pebble.directory())
        .send()
        .await
        .unwrap()
        .text()
        .await
        .unwrap();
    let mut directory: Value = serde_json::from_str(&text).unwrap();
    for (key, path) in changes.as_object().unwrap() {
        directory[key] = json!(format!("{own}{}", path.as_str().unwrap()));
    }
    let shown = get(|State(directory): State<Value>| async move { Json(directory) });
    let router = router.route("/dir", shown.with_state(directory));
    tokio::spawn(async move { axum::serve(listener, router).await });
    format!("{own}/dir")
}

#[tokio::test]
async fn a_rate_limit_is_remembered_for_whom_it_holds() {
    for (detail, for_all) in [
        (
            "too many new orders (300) from this account in the last 3h0m0s",
            true,
        ),
        (
            "too many certificates (5) already issued for this exact set of domains in the last 168h0m0s",
            false,
        ),
    ] {
        limited_by(detail, for_all).await;
    }
}

async fn limited_by(detail: &'static str, for_all: bool) {
    let world = AcmeFixture::new().await;
    let limited = move || async move {
        let problem = json!({"type": "urn:ietf:params:acme:error:rateLimited", "detail": detail, "status": 429});
        (
            StatusCode::TOO_MANY_REQUESTS,
            [(header::RETRY_AFTER, "86000")],
            problem.to_string(),
        )
            .into_response()
    };
    let directory = before(
        &world,
        json!({"newOrder": "/order"}),
        Router::new().route("/order", post(limited)),
    )
    .await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    wanted.authorities[0].directory = At::nowhere(directory);
    let began = Timestamp::now();
    let OrderResult::Failed { failure, why } = world.run(&wanted).await else {
        panic!("limited")
    };
    let OrderFailure::RateLimited { until: Some(until) } = failure else {
        panic!("{failure:?}: {why}")
    };
    let wait = until.duration_since(began).as_secs();
    assert!((86_000..86_100).contains(&wait), "{wait}");

    // Another worker orders another certificate.
    let mut other = world.wanted("shop", &["shop.example.org"]);
    other.authorities = wanted.authorities.clone();
    for (own, holds) in [(&wanted, true), (&other, for_all)] {
        let known = world.orderer().journal.history(own).await.unwrap();
        let next = due(own, &known, Timestamp::now()).unwrap();
        assert_eq!(next.put_off && next.at >= until, holds, "{next:?}");
    }
}

#[tokio::test]
async fn an_authority_says_when_to_renew() {
    let world = AcmeFixture::new().await;
    let start = Timestamp::now() - SignedDuration::from_hours(2);
    let end = start + SignedDuration::from_hours(1);
    let info = move || async move {
        let window =
            json!({"suggestedWindow": {"start": start.to_string(), "end": end.to_string()}});
        ([(header::RETRY_AFTER, "21600")], window.to_string()).into_response()
    };
    let directory = before(
        &world,
        json!({"renewalInfo": "/ari"}),
        Router::new().route("/ari/{id}", get(info)),
    )
    .await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    wanted.authorities[0].directory = At::nowhere(directory.clone());
    let issued = AcmeFixture::issued(world.run(&wanted).await);

    let orderer = world.orderer();
    let leaf = orderer.files.leaf(&wanted.name).unwrap().unwrap();
    let suggested = orderer
        .suggested(&wanted.authorities[0], &directory, &leaf, &world.access())
        .await
        .unwrap();
    orderer
        .journal
        .suggest(&wanted.name, &suggested)
        .await
        .unwrap();
    let stored: RenewalInfo = world
        .orderer()
        .journal
        .suggestion(&wanted.name)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(stored, suggested);
    let hours = stored.again.duration_since(Timestamp::now()).as_hours();
    assert!((5..=6).contains(&hours), "{hours}");

    let known = OrderHistory {
        issued: Some(issued),
        window: stored.window,
        ..OrderHistory::default()
    };
    let next = due(&wanted, &known, Timestamp::now()).unwrap();
    assert_eq!(next.why, DueReason::Suggested);
    assert!(next.at < Timestamp::now(), "now");
    // The order names the certificate that it replaces. This pebble does not understand that, and
    // issues one anyway.
    AcmeFixture::issued(world.run(&wanted).await);
}

#[tokio::test]
async fn an_authority_without_suggestions_is_not_taken_for_one_that_is_silent() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    AcmeFixture::issued(world.run(&wanted).await);
    let orderer = world.orderer();
    let leaf = orderer.files.leaf(&wanted.name).unwrap().unwrap();
    // It has no suggestions, so the next request is hours away.
    let directory = world.pebble.directory();
    let none = orderer
        .suggested(&world.authority(), &directory, &leaf, &world.access())
        .await
        .unwrap();
    let hours = none.again.duration_since(Timestamp::now()).as_hours();
    assert!(none.window.is_none() && hours >= 5, "{none:?}");
    // A silent authority does not count as one without suggestions.
    let directory = "https://127.0.0.1:1/dir";
    let away = Authority {
        directory: At::nowhere(directory.to_owned()),
        ..world.authority()
    };
    let access = world.access();
    let asked = orderer.suggested(&away, directory, &leaf, &access);
    assert!(asked.await.is_err());
}

/// Another authority has issued the certificate. The limit of the first one still holds.
#[tokio::test]
async fn a_limit_outlives_the_success_at_another_authority() {
    let world = AcmeFixture::new().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    let limited = "https://limited.example.net/dir";
    let until = Timestamp::now() + SignedDuration::from_hours(24);
    let journal = world.orderer().journal;
    let mut begun = super::authority::begun(&wanted);
    begun.directory = limited.to_owned();
    let mut open = journal.begin(begun).await.unwrap();
    for failure in [
        OrderFailure::RateLimited { until: Some(until) },
        OrderFailure::OrderLost,
    ] {
        let entry = OrderEntry::Failed {
            failure,
            why: "too many new orders (300) from this account".to_owned(),
            settings: None,
        };
        journal.append(&mut open, &entry, None).await.unwrap();
    }
    AcmeFixture::issued(world.run(&wanted).await);
    wanted.authorities[0].directory = At::nowhere(limited.to_owned());
    let mut other = world.wanted("shop", &["shop.example.org"]);
    other.authorities = wanted.authorities.clone();
    for own in [&wanted, &other] {
        let known = world.orderer().journal.history(own).await.unwrap();
        assert_eq!(known.limits.len(), 1, "{}", own.name);
        let missing = OrderHistory {
            issued: None,
            ..known
        };
        let next = due(own, &missing, Timestamp::now()).unwrap();
        assert!(next.put_off && next.at >= until, "{}: {next:?}", own.name);
    }
}
