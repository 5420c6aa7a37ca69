//! `GET /api/v1/…`: the values that log and commands show, as JSON. Nothing here changes anything;
//! what does is in `inbound/commands`. Without the token, a request gets only their public parts.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_adapters::queue::{Content, EventKind, EventQueue as _, QueueEntry};
use windlass_adapters::store::clusters::{ClusterRecord, Quarantined};
use windlass_adapters::store::reports::Report;
use windlass_model::ids::ClusterName;
use windlass_report::report::public::{Public, public_reason};

use super::reader::HttpReader;
use crate::roll::live_status::LiveRoll;
use crate::worker_state::Api;

const DEFAULT_LIMIT: u32 = 50;
const MAX_LIMIT: u32 = 500;

/// One cluster as the API tells it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(crate) struct ClusterView {
    pub name: ClusterName,
    #[serde(flatten)]
    pub record: ClusterRecord,
    pub quarantine: Vec<Quarantined>,
    /// The roll under way.
    pub live: Option<LiveRoll>,
    /// How the latest roll ended.
    pub latest: Option<Report>,
}

impl Public for ClusterView {
    fn public(&self) -> Self {
        let mut view = self.clone();
        view.latest = self.latest.public();
        for quarantined in &mut view.quarantine {
            quarantined.reason = public_reason(&quarantined.reason);
        }
        for node in view.live.iter_mut().flat_map(|roll| &mut roll.nodes) {
            node.state = public_reason(&node.state);
        }
        view
    }
}

/// An event of the queue as the API shows it.
#[derive(Clone, Serialize)]
#[serde(transparent)]
struct EventView(QueueEntry);

impl Public for EventView {
    fn public(&self) -> Self {
        let mut entry = self.0.clone();
        entry.why = public_reason(&entry.why);
        // A turn carries its roll's journal, with the log of a failure. Any body can be a turn's.
        match &mut entry.event {
            Content::Event(event) if event.kind == EventKind::Turn => event.data = None,
            Content::Event(_) => {}
            Content::Unreadable(unreadable) => unreadable.body.clear(),
        }
        Self(entry)
    }
}

#[derive(Debug, Serialize, JsonSchema)]
struct Problem {
    error: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Listing {
    cluster: Option<ClusterName>,
    limit: Option<u32>,
}

impl Listing {
    fn limit(&self) -> u32 {
        self.limit.unwrap_or(DEFAULT_LIMIT).min(MAX_LIMIT)
    }
}

type Shared = State<Arc<Api>>;
type Asking = Extension<HttpReader>;

pub(crate) async fn healthz() -> &'static str {
    "ok\n"
}

pub(crate) async fn readyz(State(api): Shared) -> (StatusCode, &'static str) {
    if !api.ready.load(Ordering::Acquire) {
        return (StatusCode::SERVICE_UNAVAILABLE, "starting\n");
    }
    match api.queue.ready().await {
        Ok(()) => (StatusCode::OK, "ready\n"),
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "the queue failed\n"),
    }
}

pub(crate) async fn clusters(State(api): Shared, Extension(reader): Asking) -> Response {
    let mut views = Vec::new();
    for name in &api.clusters {
        match view(&api, name).await {
            Ok(view) => views.push(view),
            Err(error) => return failed(&error),
        }
    }
    Json(reader.sees(views)).into_response()
}

pub(crate) async fn cluster(
    State(api): Shared,
    Extension(reader): Asking,
    Path(name): Path<String>,
) -> Response {
    match api.clusters.get(name.as_str()) {
        Some(name) => json_response(reader, view(&api, name).await.map(Some)),
        None => missing("no cluster of this name is watched"),
    }
}

pub(crate) async fn rolls(
    State(api): Shared,
    Extension(reader): Asking,
    Query(listing): Query<Listing>,
) -> Response {
    let reports = api.store.reports(listing.cluster.as_ref(), listing.limit());
    json_response(reader, reports.await.map(Some))
}

pub(crate) async fn roll(
    State(api): Shared,
    Extension(reader): Asking,
    Path(id): Path<i64>,
) -> Response {
    json_response(reader, api.store.report(id).await)
}

pub(crate) async fn events(
    State(api): Shared,
    Extension(reader): Asking,
    Query(listing): Query<Listing>,
) -> Response {
    let entries = api.queue.list(listing.limit()).await;
    let views = entries.map(|all| Vec::from_iter(all.into_iter().map(EventView)));
    json_response(reader, views.map(Some))
}

pub(crate) async fn event(
    State(api): Shared,
    Extension(reader): Asking,
    Path(id): Path<String>,
) -> Response {
    let entry = api.queue.show(&id).await;
    json_response(reader, entry.map(|found| found.map(EventView)))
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

fn json_response<T: Public + Serialize, E: std::fmt::Display>(
    reader: HttpReader,
    found: Result<Option<T>, E>,
) -> Response {
    match found {
        Ok(Some(value)) => Json(reader.sees(value)).into_response(),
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
