//! `GET /api/v1/…`: the values that log and commands show, as JSON. Nothing here changes anything;
//! what does is in `inbound/commands`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_adapters::queue::EventQueue as _;
use windlass_adapters::store::clusters::{ClusterRecord, Quarantined};
use windlass_adapters::store::reports::Report;
use windlass_model::ids::ClusterName;

use crate::roll::live_status::LiveRoll;
pub use crate::worker_state::Api;

const DEFAULT_LIMIT: u32 = 50;
const MAX_LIMIT: u32 = 500;

/// One cluster as the API tells it.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ClusterView {
    pub name: ClusterName,
    #[serde(flatten)]
    pub record: ClusterRecord,
    pub quarantine: Vec<Quarantined>,
    /// The roll under way.
    pub live: Option<LiveRoll>,
    /// How the latest roll ended.
    pub latest: Option<Report>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Problem {
    error: String,
}

#[derive(Debug, Deserialize)]
pub struct Listing {
    cluster: Option<ClusterName>,
    limit: Option<u32>,
}

impl Listing {
    fn limit(&self) -> u32 {
        self.limit.unwrap_or(DEFAULT_LIMIT).min(MAX_LIMIT)
    }
}

type Shared = State<Arc<Api>>;

pub async fn healthz() -> &'static str {
    "ok\n"
}

pub async fn readyz(State(api): Shared) -> (StatusCode, &'static str) {
    if !api.ready.load(Ordering::Acquire) {
        return (StatusCode::SERVICE_UNAVAILABLE, "starting\n");
    }
    match api.queue.ready().await {
        Ok(()) => (StatusCode::OK, "ready\n"),
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "the queue failed\n"),
    }
}

pub async fn clusters(State(api): Shared) -> Response {
    let mut views = Vec::new();
    for name in &api.clusters {
        match view(&api, name).await {
            Ok(view) => views.push(view),
            Err(error) => return failed(&error),
        }
    }
    Json(views).into_response()
}

pub async fn cluster(State(api): Shared, Path(name): Path<String>) -> Response {
    match api.clusters.get(name.as_str()) {
        Some(name) => json_response(view(&api, name).await.map(Some)),
        None => missing("no cluster of this name is watched"),
    }
}

pub async fn rolls(State(api): Shared, Query(listing): Query<Listing>) -> Response {
    let reports = api.store.reports(listing.cluster.as_ref(), listing.limit());
    json_response(reports.await.map(Some))
}

pub async fn roll(State(api): Shared, Path(id): Path<i64>) -> Response {
    json_response(api.store.report(id).await)
}

pub async fn events(State(api): Shared, Query(listing): Query<Listing>) -> Response {
    json_response(api.queue.list(listing.limit()).await.map(Some))
}

pub async fn event(State(api): Shared, Path(id): Path<String>) -> Response {
    json_response(api.queue.show(&id).await)
}

async fn view(
    api: &Api,
    name: &ClusterName,
) -> Result<ClusterView, windlass_adapters::store::StoreError> {
    let store = &api.store;
    Ok(ClusterView {
        name: name.clone(),
        record: store.cluster(name).await?,
        quarantine: store.quarantined(name).await?,
        live: api.live.get(name),
        latest: store.reports(Some(name), 1).await?.pop(),
    })
}

fn json_response<T: Serialize, E: std::fmt::Display>(found: Result<Option<T>, E>) -> Response {
    match found {
        Ok(Some(value)) => Json(value).into_response(),
        Ok(None) => missing("there is nothing with this id"),
        Err(error) => failed(&error),
    }
}

pub(super) fn missing(why: &str) -> Response {
    problem(StatusCode::NOT_FOUND, why)
}

pub(crate) fn problem(status: StatusCode, why: &str) -> Response {
    let error = why.to_owned();
    (status, Json(Problem { error })).into_response()
}

pub(super) fn failed(error: &impl std::fmt::Display) -> Response {
    tracing::error!(%error, "cannot answer an API request");
    let words = "the database failed; the log has more";
    problem(StatusCode::INTERNAL_SERVER_ERROR, words)
}
