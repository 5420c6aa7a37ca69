//! `/sign-in` exchanges the API's token for a cookie, and `/sign-out` removes it. Attempts are
//! counted by address, so that a stranger who guesses keeps no other address out.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Query, Request, State};
use axum::http::header::SET_COOKIE;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::get;
use jiff::Timestamp;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tokio::time::Instant;
use windlass_model::percent::encode_path;

use super::access::WebUiAccess;
use super::origin::{FormReader, is_https};
use super::session;
use crate::inbound::connections::Accepted;
use crate::inbound::signature::{Denied, SenderProof};
use crate::web::ui::layout::{Frame, HEADERS, Template, respond};

static VIEW: Template = Template::new(include_str!("sign_in.html"));

const MINUTE: Duration = Duration::from_secs(60);
const MAX_ATTEMPTS: u32 = 10;
/// Addresses that may try within one minute.
const MAX_ADDRESSES: usize = 256;

#[derive(Debug)]
struct SignIn {
    access: Arc<WebUiAccess>,
    forms: FormReader,
    /// The beginning of the minute, and the attempts since.
    attempts: Mutex<(Instant, HashMap<Option<IpAddr>, u32>)>,
}

#[derive(Deserialize)]
struct Destination {
    #[serde(default)]
    to: String,
}

#[derive(Deserialize)]
struct TokenForm {
    token: String,
}

impl SignIn {
    fn admit(&self, peer: Option<IpAddr>) -> bool {
        let (since, attempts) = &mut *self.attempts.lock();
        if since.elapsed() >= MINUTE {
            *since = Instant::now();
            attempts.clear();
        }
        if attempts.len() >= MAX_ADDRESSES && !attempts.contains_key(&peer) {
            return false;
        }
        let count = attempts.entry(peer).or_default();
        *count = count.saturating_add(1);
        *count <= MAX_ATTEMPTS
    }
}

impl Destination {
    /// A path of this server: a link to the form must not lead to another site afterwards.
    fn path(&self) -> &str {
        let is_plain = self.to.chars().all(|c| c.is_ascii_graphic() && c != '\\');
        match is_plain && self.to.starts_with('/') && !self.to.starts_with("//") {
            true => &self.to,
            false => "/",
        }
    }
}

pub(super) fn router(access: Arc<WebUiAccess>) -> Router {
    let state = SignIn {
        access,
        forms: FormReader::new(),
        attempts: Mutex::new((Instant::now(), HashMap::new())),
    };
    Router::new()
        .route("/sign-in", get(form).post(sign_in))
        .route("/sign-out", get(sign_out_form).post(sign_out))
        .with_state(Arc::new(state))
}

/// The answer to a request that needs a person who is signed in.
pub(super) fn required(has_token: bool, wanted: &Uri) -> Response {
    if !has_token {
        return no_token();
    }
    let wanted = wanted.path_and_query().map_or("/", |path| path.as_str());
    let form = format!("/sign-in?to={}", encode_path(wanted));
    (HEADERS, Redirect::to(&form)).into_response()
}

type Shared = State<Arc<SignIn>>;

async fn form(State(state): Shared) -> Response {
    match state.access.token {
        Some(_) => ask(StatusCode::OK, ""),
        None => no_token(),
    }
}

async fn sign_in(
    State(state): Shared,
    Query(destination): Query<Destination>,
    request: Request,
) -> Result<Response, Response> {
    let token = state.access.token.as_ref().ok_or_else(no_token)?;
    let peer = request.extensions().get::<Accepted>().map(|it| it.peer);
    let https = is_https(request.headers());
    let form: TokenForm = state.forms.read(request).await?;
    if !state.admit(peer) {
        let words = "Too many attempts. Try again in a minute.";
        return Err(ask(StatusCode::TOO_MANY_REQUESTS, words));
    }
    let unusable = || {
        let words = "The worker cannot use the token's file; its log shows why.";
        ask(StatusCode::SERVICE_UNAVAILABLE, words)
    };
    let peer = peer.map(tracing::field::display);
    let given = SenderProof::Token(form.token.trim().into());
    match token.accept(&given, b"").await {
        Ok(()) => {}
        Err(Denied::NoSecret) => return Err(unusable()),
        Err(_) => {
            tracing::warn!(peer, "refused a sign-in without the right token");
            return Err(ask(StatusCode::FORBIDDEN, "That is not the token."));
        }
    }
    let cookie = session::begin(token, Timestamp::now(), https).await;
    let cookie = [(SET_COOKIE, cookie.ok_or_else(unusable)?)];
    tracing::info!(peer, "signed in to the web UI");
    Ok((HEADERS, cookie, Redirect::to(destination.path())).into_response())
}

async fn sign_out_form() -> Response {
    show(StatusCode::OK, "Sign out", &json!({ "step": "out" }))
}

async fn sign_out(State(state): Shared, request: Request) -> Result<Response, Response> {
    let cookie = [(SET_COOKIE, session::end(is_https(request.headers())))];
    state.forms.read::<IgnoredAny>(request).await?;
    Ok((HEADERS, cookie, Redirect::to("/")).into_response())
}

fn ask(status: StatusCode, trouble: &str) -> Response {
    let values = json!({ "step": "in", "trouble": trouble });
    show(status, "Sign in", &values)
}

fn no_token() -> Response {
    let values = json!({ "step": "none" });
    show(StatusCode::FORBIDDEN, "Not signed in", &values)
}

fn show(status: StatusCode, title: &str, values: &Value) -> Response {
    let frame = Frame {
        title: title.to_owned(),
        ..Frame::default()
    };
    respond(status, &frame, VIEW.render(values))
}
