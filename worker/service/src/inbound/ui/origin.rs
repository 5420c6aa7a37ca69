//! Reads a form only if the browser says that it comes from our own web UI. Another site can have a
//! browser send a form with the cookie or the proxy's login, but cannot set these headers.

use axum::body::Body;
use axum::extract::{Form, FromRequest as _, Request};
use axum::http::header::{HOST, ORIGIN};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::de::DeserializeOwned;

use crate::inbound::body::Reader;
use crate::web::ui::layout::HEADERS;

const MAX_BODY_BYTES: usize = 8 * 1024;

#[derive(Debug)]
pub(super) struct FormReader(Reader);

impl FormReader {
    pub(super) fn new() -> Self {
        Self(Reader::new(MAX_BODY_BYTES))
    }

    pub(super) async fn read<T: DeserializeOwned>(&self, request: Request) -> Result<T, Response> {
        let (parts, body) = request.into_parts();
        if !is_own(&parts.headers) {
            tracing::warn!("refused a form that does not come from the web UI");
            let words = "Nothing was done: this form does not come from the worker's web UI.\n";
            return Err((StatusCode::FORBIDDEN, HEADERS, words).into_response());
        }
        let body = self.0.read(body).await;
        let body = body.map_err(|(status, words)| (status, HEADERS, words).into_response())?;
        match Form::from_request(Request::from_parts(parts, Body::from(body)), &()).await {
            Ok(Form(form)) => Ok(form),
            Err(wrong) => Err((HEADERS, wrong).into_response()),
        }
    }
}

/// Whether the browser reached the web UI over TLS, which ends at a proxy.
pub(super) fn is_https(headers: &HeaderMap) -> bool {
    text(headers, ORIGIN.as_str()).is_some_and(|origin| origin.starts_with("https://"))
        || text(headers, "x-forwarded-proto") == Some("https")
}

fn is_own(headers: &HeaderMap) -> bool {
    // `same-site` is not enough: the cluster's sites often share the web UI's domain.
    if let Some(site) = headers.get("sec-fetch-site") {
        return site == "same-origin";
    }
    // Browsers send that header only over https and to this machine.
    let origin = text(headers, ORIGIN.as_str()).and_then(|origin| origin.split_once("://"));
    origin.is_some_and(|(_, origin)| {
        let hosts = [HOST.as_str(), "x-forwarded-host"].map(|name| text(headers, name));
        let mut hosts = hosts.into_iter().flatten();
        hosts.any(|host| host.eq_ignore_ascii_case(origin))
    })
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}
