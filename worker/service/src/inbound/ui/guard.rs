//! Stands before every view and button: lets a request in with its `Visitor`, or sends it to the
//! form. It also limits event streams, which would otherwise take the connections that webhooks
//! need, outlive a replaced token, and delay a stop.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::{CONNECTION, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures_util::StreamExt as _;
use tokio::sync::Semaphore;

use super::access::WebUiAccess;
use super::sign_in;
use crate::inbound::connections::{Accepted, MAX_CONNECTIONS};
use crate::web::ui::layout::HEADERS;

pub(super) const MAX_STREAMS: usize = MAX_CONNECTIONS / 4;
/// How often the reader of a stream is checked again.
const RECHECK: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Guard {
    access: Arc<WebUiAccess>,
    streams: Arc<Semaphore>,
}

impl Guard {
    pub(super) fn new(access: Arc<WebUiAccess>) -> Self {
        let streams = Arc::new(Semaphore::new(MAX_STREAMS));
        Self { access, streams }
    }

    fn limited(&self, stream: Response, request: Parts) -> Response {
        let Ok(place) = Arc::clone(&self.streams).try_acquire_owned() else {
            let words = format!("More than {MAX_STREAMS} pages are open; this one is not live.\n");
            let close = [(CONNECTION, "close")];
            return (StatusCode::SERVICE_UNAVAILABLE, HEADERS, close, words).into_response();
        };
        let access = Arc::clone(&self.access);
        let accepted = request.extensions.get::<Accepted>();
        let stop = accepted.map(|it| it.stop.clone()).unwrap_or_default();
        let end = async move {
            let _place = place;
            let shut_out = async {
                tokio::time::sleep(RECHECK).await;
                while access.visitor(&request).await.is_some() {
                    tokio::time::sleep(RECHECK).await;
                }
            };
            stop.run_until_cancelled(shut_out).await
        };
        stream.map(|body| Body::from_stream(body.into_data_stream().take_until(end)))
    }
}

pub(super) async fn admit(
    State(guard): State<Arc<Guard>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let Some(visitor) = guard.access.visitor(&parts).await else {
        return sign_in::required(guard.access.token.is_some(), &parts.uri);
    };
    parts.extensions.insert(visitor);
    let response = next.run(Request::from_parts(parts.clone(), body)).await;
    let kind = response.headers().get(CONTENT_TYPE);
    if kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream")) {
        return guard.limited(response, parts);
    }
    response
}
