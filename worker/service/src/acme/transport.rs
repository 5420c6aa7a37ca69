//! Connects to authorities: https with the repository's roots or the machine's, and those of
//! `ca_file`. Limits time and size, so that no authority blocks an order. Keeps what the ACME
//! library drops of a response.

use std::error::Error as _;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Method, Request, Response, StatusCode, Uri, header};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use windlass_model::model::Authority;

use super::credentials::AcmeCredentials;

const TIMEOUT: Duration = Duration::from_secs(30);
/// No response of an authority is larger, even a chain with many names.
const MAX_BODY: usize = 1024 * 1024;

/// What the library drops of the last response.
#[derive(Debug, Clone, Default)]
pub(super) struct LastResponse {
    /// When a busy authority accepts the next request.
    pub(super) again: Option<Timestamp>,
    /// `None`: there was no response.
    pub(super) status: Option<StatusCode>,
    pub(super) url: String,
    /// The request timed out.
    pub(super) is_late: bool,
}

/// Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Transport {
    client: reqwest::Client,
    /// The authority's name, and the repository's file with its root.
    authority: String,
    root: Option<String>,
    last_response: Arc<Mutex<LastResponse>>,
}

impl Transport {
    /// Trusts the authority's `root` or the machine's roots, and `ca_file`.
    pub(super) fn new(authority: &Authority, access: &AcmeCredentials) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        if access.root.is_none() || access.machines {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        let pem = access.root.as_deref().unwrap_or_default();
        for root in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            let root = root.map_err(|error| format!("the CA's root is not PEM: {error}"))?;
            roots
                .add(root)
                .map_err(|error| format!("the CA's root is unusable: {error}"))?;
        }
        let extra = access.extra_roots();
        roots.add_parsable_certificates(CertificateDer::pem_slice_iter(&extra).flatten());
        let tls = windlass_adapters::tls_client::trusting(roots)?;
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .redirect(reqwest::redirect::Policy::none())
            .timeout(TIMEOUT)
            .build()
            .map_err(|error| format!("cannot set up HTTPS: {error}"))?;
        Ok(Self {
            client,
            authority: authority.name.to_string(),
            root: authority.root.as_ref().map(|root| root.value.clone()),
            last_response: Arc::default(),
        })
    }

    pub(super) fn last_response(&self) -> LastResponse {
        self.last_response.lock().clone()
    }

    fn record_response(&self, response: LastResponse) {
        *self.last_response.lock() = response;
    }

    async fn send(self, request: Request<BodyWrapper<Bytes>>) -> Result<BytesResponse, Error> {
        let (parts, body) = request.into_parts();
        let body = axum::body::to_bytes(Body::new(body), MAX_BODY).await;
        let body = body.map_err(|error| Error::Other(error.into()))?;
        let (status, headers, bytes) = self
            .exchange(parts.method, &parts.uri, parts.headers, body)
            .await?;
        let (mut parts, ()) = Response::new(()).into_parts();
        parts.status = status;
        parts.headers = headers;
        Ok(BytesResponse {
            parts,
            body: Box::new(bytes),
        })
    }

    /// Sends one request and reads the response.
    pub(super) async fn exchange(
        &self,
        method: Method,
        uri: &Uri,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<(StatusCode, HeaderMap, Bytes), Error> {
        let url = uri.to_string();
        let sent = self
            .client
            .request(method, &url)
            .headers(headers)
            .body(body);
        let silent = |error: reqwest::Error| {
            self.record_response(LastResponse {
                is_late: error.is_timeout(),
                url: url.clone(),
                ..LastResponse::default()
            });
            Error::Other(self.error_text(&error, uri).into())
        };
        let mut response = sent.send().await.map_err(silent)?;
        let status = response.status();
        let busy = matches!(
            status,
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE
        );
        self.record_response(LastResponse {
            again: retry_after(response.headers()).filter(|_| busy),
            status: Some(status),
            url: url.clone(),
            is_late: false,
        });
        let mut bytes = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(silent)? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_BODY {
                return Err(Error::Other("the CA's response is too large".into()));
            }
        }
        let headers = response.headers().clone();
        Ok((status, headers, Bytes::from(bytes)))
    }

    /// Why there was no response: names the authority, and the correction where it is known.
    fn error_text(&self, error: &reqwest::Error, uri: &Uri) -> String {
        let at = uri.authority().map_or("", |at| at.as_str());
        let who = format!("{} ({at})", self.authority);
        if error.is_timeout() {
            return format!("{who}: no answer within {} s", TIMEOUT.as_secs());
        }
        let why = innermost(error);
        // `BadSignature`: the authority was set up again under its old name.
        let is_foreign = ["UnknownIssuer", "BadSignature"];
        match &self.root {
            _ if !is_foreign.iter().any(|own| why.contains(own)) => format!("{who}: {why}"),
            Some(root) => format!("{who}: its certificate does not come from `root` ({root})"),
            None => format!(
                "{who}: this machine does not trust its certificate: name its root as `root` in cluster.yaml, or as \
                 `ca_file` in worker.yaml"
            ),
        }
    }
}

impl HttpClient for Transport {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        Box::pin(self.clone().send(request))
    }
}

/// reqwest's own message only says that the request failed; the innermost one says why.
pub(super) fn innermost(error: &reqwest::Error) -> String {
    let mut words = error.to_string();
    let mut inner = error.source();
    while let Some(reason) = inner {
        words = reason.to_string();
        inner = reason.source();
    }
    words
}

/// Seconds, or a date (RFC 9110).
fn retry_after(headers: &HeaderMap) -> Option<Timestamp> {
    let value = headers.get(header::RETRY_AFTER)?.to_str().ok()?.trim();
    match value.parse::<i64>() {
        Ok(seconds) => Timestamp::now()
            .checked_add(SignedDuration::from_secs(seconds.clamp(0, 30 * 86_400)))
            .ok(),
        Err(_) => jiff::fmt::rfc2822::parse(value)
            .ok()
            .map(|zoned| zoned.timestamp()),
    }
}
