//! The commands of the API: waking a cluster, and replaying or deleting dead letters. Everything
//! else there only reads. A command needs the token that the configuration names. Without one all
//! commands are refused, so that a port that was opened for webhooks or metrics gives access to
//! nothing else.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, Request, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use windlass_adapters::queue::{
    Event, EventKind, EventQueue as _, QueueBackend, QueueError, Selection,
};
use windlass_model::ids::ClusterName;

use super::body::Reader;
use super::rate_limit::Rate;
use super::signature::{Denied, SenderProof, WebhookSecrets};
use crate::web::api::problem;
use crate::web::reader::HttpReader;

/// A list of ids is all that a body holds.
const MAX_BODY_BYTES: usize = 64 * 1024;
const MAX_PER_MINUTE: u32 = 240;
/// How many dead letters of each kind are listed at most.
const MOST: u32 = 1000;

#[derive(Debug)]
pub(crate) struct CommandApi {
    queue: QueueBackend,
    clusters: BTreeSet<ClusterName>,
    /// `None`: all commands are refused.
    token: Option<WebhookSecrets>,
    reader: Reader,
    rate: Rate,
}

/// `POST /api/v1/events`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Wake")]
pub(crate) struct WakeRequest {
    cluster: String,
    #[serde(default)]
    why: WakeReason,
}

#[derive(Debug, Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[serde(rename = "Why")]
enum WakeReason {
    /// Looks for a newer commit.
    #[default]
    Moved,
    /// Compares the nodes with the newest commit, moved or not.
    Sweep,
}

/// The answer to it.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename = "Woken")]
pub(crate) struct WakeResult {
    /// The event's.
    id: String,
}

/// `POST /api/v1/dead/replay` and `/api/v1/dead/drop`: some, or all.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Choice")]
pub(crate) struct EventSelection {
    /// As `GET /api/v1/dead` tells them.
    #[serde(default)]
    ids: Vec<String>,
    #[serde(default)]
    all: bool,
}

/// Stands before the routes that only read. They need no token, so a wrong one is no error.
pub(super) async fn identify_reader(
    State(commands): State<Arc<CommandApi>>,
    request: Request<Body>,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let reader = match &commands.token {
        Some(token) if check_token(token, &parts.headers).await.is_ok() => HttpReader::Owner,
        _ => HttpReader::Anybody,
    };
    parts.extensions.insert(reader);
    next.run(Request::from_parts(parts, body)).await
}

async fn check_token(token: &WebhookSecrets, headers: &HeaderMap) -> Result<(), Denied> {
    let given = headers.get(AUTHORIZATION).map(|value| value.as_bytes());
    let given = given.and_then(bearer).ok_or(Denied::Missing)?;
    token.accept(&SenderProof::Token(given.to_vec()), b"").await
}

impl CommandApi {
    pub(crate) fn new(
        queue: QueueBackend,
        clusters: BTreeSet<ClusterName>,
        token: Option<WebhookSecrets>,
    ) -> Self {
        Self {
            queue,
            clusters,
            token,
            reader: Reader::new(MAX_BODY_BYTES),
            rate: Rate::per_minute(MAX_PER_MINUTE),
        }
    }

    pub(crate) fn token(&self) -> Option<&WebhookSecrets> {
        self.token.as_ref()
    }

    async fn admit(&self, headers: &HeaderMap) -> Result<(), Response> {
        let Some(token) = &self.token else {
            let words = "the API accepts no commands: name a file with a token as `api: { token_file: … }` in worker.yaml";
            return Err(problem(StatusCode::FORBIDDEN, words));
        };
        match check_token(token, headers).await {
            Ok(()) if self.rate.admit() => Ok(()),
            Ok(()) => {
                let words = format!("more than {MAX_PER_MINUTE} requests a minute");
                Err(problem(StatusCode::TOO_MANY_REQUESTS, &words))
            }
            Err(Denied::NoSecret) => {
                let words =
                    "cannot use the file that `api.token_file` names; the worker's log shows why";
                Err(problem(StatusCode::SERVICE_UNAVAILABLE, words))
            }
            Err(_) => {
                tracing::warn!("refused an API command without the right token");
                let words = "send the worker's token as `Authorization: Bearer …`";
                let refused = problem(StatusCode::UNAUTHORIZED, words);
                Err(([(WWW_AUTHENTICATE, "Bearer")], refused).into_response())
            }
        }
    }

    /// Reads the body of a command, but only once the token is accepted.
    async fn read_command<T: DeserializeOwned>(
        &self,
        request: Request<Body>,
    ) -> Result<T, Response> {
        let (parts, body) = request.into_parts();
        self.admit(&parts.headers).await?;
        let body = self.reader.read(body).await;
        let body = body.map_err(|(status, words)| problem(status, words.trim_end()))?;
        serde_json::from_slice(&body).map_err(|error| {
            let words = format!("the body is not as expected: {error}");
            problem(StatusCode::BAD_REQUEST, &words)
        })
    }
}

fn bearer(header: &[u8]) -> Option<&[u8]> {
    let (scheme, token) = header.split_at_checked(7)?;
    scheme
        .eq_ignore_ascii_case(b"bearer ")
        .then(|| token.trim_ascii())
}

pub(crate) fn router(commands: Arc<CommandApi>) -> Router {
    Router::new()
        .route("/api/v1/events", post(send))
        .route("/api/v1/dead", get(dead))
        .route("/api/v1/dead/replay", post(replay))
        .route("/api/v1/dead/drop", post(discard))
        .with_state(commands)
}

type Shared = State<Arc<CommandApi>>;

async fn send(State(commands): Shared, request: Request<Body>) -> Result<Response, Response> {
    let wake: WakeRequest = commands.read_command(request).await?;
    let Some(cluster) = commands.clusters.get(wake.cluster.as_str()) else {
        let words = "no cluster of this name is watched";
        return Err(problem(StatusCode::NOT_FOUND, words));
    };
    let kind = match wake.why {
        WakeReason::Moved => EventKind::Moved,
        WakeReason::Sweep => EventKind::Sweep,
    };
    let id = Uuid::new_v4().to_string();
    let event = Event::new(kind, "/api", cluster, id.clone());
    commands.queue.publish(&event).await.map_err(failed)?;
    tracing::info!(%cluster, id, "woken over the API");
    Ok((StatusCode::ACCEPTED, Json(WakeResult { id })).into_response())
}

async fn dead(State(commands): Shared, headers: HeaderMap) -> Result<Response, Response> {
    commands.admit(&headers).await?;
    let letters = commands.queue.dead_letters(MOST).await.map_err(failed)?;
    Ok(Json(letters).into_response())
}

async fn replay(State(commands): Shared, request: Request<Body>) -> Result<Response, Response> {
    let which = chosen(commands.read_command(request).await?)?;
    let answered = commands.queue.replay(&which).await.map_err(failed)?;
    let count = answered.done.len();
    tracing::info!(count, "replayed dead letters over the API");
    Ok(Json(answered).into_response())
}

async fn discard(State(commands): Shared, request: Request<Body>) -> Result<Response, Response> {
    let which = chosen(commands.read_command(request).await?)?;
    let answered = commands.queue.discard(&which).await.map_err(failed)?;
    let count = answered.done.len();
    tracing::info!(count, "deleted dead letters over the API");
    Ok(Json(answered).into_response())
}

fn chosen(choice: EventSelection) -> Result<Selection, Response> {
    match (choice.all, choice.ids.is_empty()) {
        (true, true) => Ok(Selection::All),
        (false, false) => Ok(Selection::These(choice.ids)),
        _ => {
            let words = "write `{\"ids\": […]}` or `{\"all\": true}`";
            Err(problem(StatusCode::BAD_REQUEST, words))
        }
    }
}

fn failed(error: QueueError) -> Response {
    let status = match error {
        QueueError::Unknown(_) => StatusCode::NOT_FOUND,
        QueueError::Backend(_) | QueueError::Lost(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    problem(status, &error.to_string())
}

#[cfg(test)]
#[path = "commands_tests.rs"]
mod tests;
