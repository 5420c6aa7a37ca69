//! An authority that leaves a challenge pending when it cannot connect, like step-ca: the worker
//! requests the validation again. No program in Debian does that, so this server only replies as
//! step-ca would.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};
use windlass_model::acme::{ChallengeProof, OrderEntry, OrderFailure, OrderStep};
use windlass_model::yaml::At;

use super::authority::begun;
use super::fixture::AcmeFixture;
use crate::acme::OrderResult;

/// The name becomes reachable this long after the first request.
struct Authority {
    opens: Duration,
    asked: Mutex<Option<Instant>>,
    own: String,
}

impl Authority {
    async fn start(opens: Duration) -> String {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let own = format!("http://{}", listener.local_addr().unwrap());
        let authority = Arc::new(Self {
            opens,
            asked: Mutex::default(),
            own: own.clone(),
        });
        let router = Router::new().fallback(move |request: axum::extract::Request| {
            let authority = Arc::clone(&authority);
            async move { authority.answer(request.uri().path()) }
        });
        tokio::spawn(async move { axum::serve(listener, router).await });
        own
    }

    fn is_open(&self) -> bool {
        let asked = *self.asked.lock();
        asked.is_some_and(|asked| asked.elapsed() >= self.opens)
    }

    fn challenge(&self, with_error: bool) -> Value {
        let status = if self.is_open() { "valid" } else { "pending" };
        let mut challenge = json!({"type": "http-01", "status": status, "token": "t", "url": format!("{}/challenge", self.own)});
        if with_error && !self.is_open() {
            challenge["error"] = json!({"type": "urn:ietf:params:acme:error:connection", "detail": "The server could not connect to validation target"});
        }
        challenge
    }

    fn answer(&self, path: &str) -> Response {
        let url = |name: &str| format!("{}/{name}", self.own);
        let answer = match path {
            "/dir" => {
                json!({"newNonce": url("nonce"), "newAccount": url("account"), "newOrder": url("new"), "revokeCert": url("revoke"), "keyChange": url("key")})
            }
            "/account" => json!({"status": "valid"}),
            "/order" => {
                let status = if self.is_open() { "ready" } else { "pending" };
                json!({"status": status, "authorizations": [url("authorization")], "finalize": url("finalize"), "identifiers": [{"type": "dns", "value": "blog.example.org"}]})
            }
            "/authorization" => {
                let status = if self.is_open() { "valid" } else { "pending" };
                json!({"status": status, "identifier": {"type": "dns", "value": "blog.example.org"}, "challenges": [self.challenge(false)]})
            }
            "/challenge" => {
                self.asked.lock().get_or_insert_with(Instant::now);
                self.challenge(true)
            }
            _ => Value::Null,
        };
        let status = match path {
            "/account" => StatusCode::CREATED,
            _ => StatusCode::OK,
        };
        let headers = [
            ("replay-nonce", "n".to_owned()),
            (header::LOCATION.as_str(), url("account/1")),
        ];
        (status, headers, Json(answer)).into_response()
    }
}

/// How far the order comes if the name becomes reachable after this time.
async fn proven_after(opens: Duration) -> (Option<OrderResult>, OrderStep) {
    let world = AcmeFixture::new().await;
    let own = Authority::start(opens).await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    wanted.authorities[0].directory = At::nowhere(format!("{own}/dir"));
    let orderer = world.orderer();
    let mut open = orderer.journal.begin(begun(&wanted)).await.unwrap();
    let proof = ChallengeProof {
        name: wanted.names[0].clone(),
        token: "t".to_owned(),
        answer: "t.x".to_owned(),
    };
    for entry in [
        OrderEntry::Keyed,
        OrderEntry::Placed {
            url: format!("{own}/order"),
        },
        OrderEntry::Published {
            proofs: vec![proof],
        },
        OrderEntry::Probed,
    ] {
        orderer
            .journal
            .append(&mut open, &entry, None)
            .await
            .unwrap();
    }
    let (access, mut session) = (world.access(), None);
    let ran = orderer.advance(&mut open, &mut session, &wanted, &access);
    let ran = ran.await.unwrap();
    (ran, open.order.next())
}

#[tokio::test]
async fn one_that_could_not_connect_is_told_to_look_again() {
    let (ran, next) = proven_after(Duration::from_secs(5)).await;
    assert_eq!((ran, next), (None, OrderStep::Finalize));
}

#[tokio::test]
async fn one_that_cannot_connect_for_a_minute_is_given_up_and_the_name_is_told() {
    let (ran, _) = proven_after(Duration::from_secs(3600)).await;
    let Some(OrderResult::Failed { failure, why }) = ran else {
        panic!("{ran:?}")
    };
    assert_eq!(failure, OrderFailure::Unproven);
    assert!(why.starts_with("blog.example.org: "), "{why}");
}
