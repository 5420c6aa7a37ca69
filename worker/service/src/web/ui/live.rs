//! `GET /live`: one event stream for all views. An event only says that something has changed;
//! `page.js` then reads its view again, so that nothing is rendered in two ways.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse as _, Response};
use futures_util::stream;
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::layout::HEADERS;
use crate::worker_state::Api;

const SCRIPT: &str = include_str!("page.js");
const TICK: Duration = Duration::from_millis(500);
/// An event comes at least this often: it keeps proxies from closing the stream, and tells of what
/// changes by time alone.
const LONGEST_SILENCE: Duration = Duration::from_secs(15);

/// For each cluster: of rolls and observations, of reports, of certificates.
type Versions = Vec<(u64, Option<i64>, Option<Timestamp>)>;

pub(super) async fn script() -> Response {
    (
        [(CONTENT_TYPE, "text/javascript; charset=utf-8")],
        HEADERS,
        SCRIPT,
    )
        .into_response()
}

pub(super) async fn stream(State(api): State<Arc<Api>>) -> Response {
    let events = stream::unfold((api, None), async |(api, told): (_, Option<Versions>)| {
        let end = Instant::now() + LONGEST_SILENCE;
        let versions = loop {
            if told.is_some() {
                sleep(TICK).await;
            }
            let versions = Some(versions(&api).await);
            if versions != told || Instant::now() >= end {
                break versions;
            }
        };
        let event = Ok::<_, Infallible>(Event::default().data("changed"));
        Some((event, (api, versions)))
    });
    // Or nginx would collect the events.
    (HEADERS, [("x-accel-buffering", "no")], Sse::new(events)).into_response()
}

async fn versions(api: &Api) -> Versions {
    let mut versions = Vec::new();
    for cluster in &api.clusters {
        let report = api.store.report_stored_last(cluster).await.ok().flatten();
        versions.push((
            api.live.version(cluster),
            report,
            api.status_cache.time(cluster),
        ));
    }
    versions
}
