//! One HTTP request to a target, and what its answer means. Redirects are not followed: they would
//! take a token to another server.

use std::error::Error as _;
use std::time::Duration;

use jiff::Timestamp;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, Method, Response, StatusCode, Url, redirect};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::Value;

use super::attempt::{NotifyError, SendAttempt, SendRetry};

const LONGEST_ANSWER: usize = 16 * 1024;
/// Discord's code for a message to a forum that names no thread.
const DISCORD_FORUM: u64 = 220_001;

pub(super) struct HttpCall {
    pub(super) method: Method,
    pub(super) url: Url,
    /// A later one replaces an earlier one of the same name.
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: String,
}

impl HttpCall {
    pub(super) fn new(method: Method, url: Url) -> Self {
        Self {
            method,
            url,
            headers: Vec::new(),
            body: String::new(),
        }
    }

    pub(super) fn json(method: Method, url: Url, body: &Value) -> Self {
        let mut call = Self::new(method, url).header("content-type", "application/json");
        call.body = body.to_string();
        call
    }

    #[must_use]
    pub(super) fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }
}

/// The status, if it is one of success.
pub(super) async fn send(attempt: &SendAttempt, call: HttpCall) -> Result<StatusCode, NotifyError> {
    Ok(exchange(attempt, call)
        .await?
        .map_err(|refusal| refusal.error)?
        .status())
}

/// An answer with a status that is not one of success.
pub(super) struct HttpRefusal {
    pub(super) status: StatusCode,
    pub(super) json: Value,
    pub(super) error: NotifyError,
}

/// For targets whose answers say more than their status. The outer error: there was no answer.
pub(super) async fn exchange(
    attempt: &SendAttempt,
    call: HttpCall,
) -> Result<Result<Response, HttpRefusal>, NotifyError> {
    let mut headers = HeaderMap::new();
    for (name, value) in &call.headers {
        let header = HeaderName::try_from(name).ok();
        let header = header.zip(HeaderValue::try_from(value).ok());
        let (name, mut value) = header
            .ok_or_else(|| format!("the value for the header {name} is not one line of text"))?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    let request = client(attempt, &call.url)?.request(call.method, call.url);
    let sent = request.headers(headers).body(call.body).send().await;
    let response = sent.map_err(|error| {
        let error = error.without_url();
        let causes = std::iter::successors(error.source(), |cause| (*cause).source());
        let cause = causes.last().map(ToString::to_string);
        let cause = cause.unwrap_or_else(|| error.to_string());
        format!("cannot reach the server: {cause}")
    })?;
    if response.status().is_success() {
        return Ok(Ok(response));
    }
    Ok(Err(refusal(response).await))
}

fn client(attempt: &SendAttempt, url: &Url) -> Result<Client, String> {
    let mut builder = Client::builder()
        .redirect(redirect::Policy::none())
        .user_agent("windlass");
    let mut roots = RootCertStore::empty();
    if url.scheme() == "https" {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        let authorities = attempt.authorities()?;
        roots.add_parsable_certificates(CertificateDer::pem_slice_iter(&authorities).flatten());
    }
    // A proxy would read what is not encrypted, and cannot reach this machine's loopback.
    if url.scheme() == "http" || url.host_str().is_some_and(super::address::is_loopback) {
        builder = builder.no_proxy();
    }
    let tls = windlass_adapters::tls_client::trusting(roots)?;
    let client = builder.tls_backend_preconfigured(tls).build();
    client.map_err(|error| format!("cannot set up HTTPS: {error}"))
}

pub(super) async fn body(mut response: Response) -> Vec<u8> {
    let mut body = Vec::new();
    while body.len() < LONGEST_ANSWER
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk);
    }
    body
}

async fn refusal(response: Response) -> HttpRefusal {
    let status = response.status();
    let header = response.headers().get("retry-after");
    let asked = header.and_then(|value| retry_after(value.to_str().ok()?));
    let body = body(response).await;
    let json: Value = serde_json::from_slice(&body).unwrap_or_default();
    // Telegram and Matrix name the pause in the body.
    let seconds = json["parameters"]["retry_after"].as_u64();
    let asked = asked
        .or_else(|| seconds.map(Duration::from_secs))
        .or_else(|| json["retry_after_ms"].as_u64().map(Duration::from_millis));
    let mut why = format!("the server answered {status}");
    if let Some(reason) = reason(&json, &body) {
        why = format!("{why}: {reason}");
    } else if let Some(code) = error_code(&json) {
        why = format!("{why}: error {code}");
    }
    why += match status.as_u16() {
        _ if json["code"] == DISCORD_FORUM => "; for a forum, add `?thread_id=ID` to the address",
        300..=399 => "; write the address that it redirects to",
        401 | 403 => "; check the token and its rights",
        404 | 410 => "; check the address",
        _ => "",
    };
    let retry = match (asked, status.as_u16()) {
        (Some(pause), _) => SendRetry::After(pause),
        (None, 400 | 413 | 422) => SendRetry::Refused,
        (None, _) => SendRetry::Later,
    };
    let error = NotifyError { why, retry };
    HttpRefusal {
        status,
        json,
        error,
    }
}

/// Only the services' own words: an error page may repeat the request in any encoding.
fn reason<'a>(json: &'a Value, body: &'a [u8]) -> Option<&'a str> {
    let mut keys = ["errorDescription", "description", "error"].into_iter();
    let is_code = |byte: &u8| byte.is_ascii_lowercase() || *byte == b'_';
    let is_code = (1..=40).contains(&body.len()) && body.iter().all(is_code);
    let code = str::from_utf8(body).ok().filter(|_| is_code);
    keys.find_map(|key| json[key].as_str()).or(code)
}

/// Discord's number, or Mattermost's name such as `web.incoming_webhook.invalid.app_error`. Their
/// `message` is not shown, because Mattermost's can contain the secret part of the address.
fn error_code(json: &Value) -> Option<String> {
    let is_name = |id: &&str| {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || b"._".contains(&byte);
        id.contains('.') && id.bytes().all(is_allowed)
    };
    let name = json["id"].as_str().filter(is_name).map(str::to_owned);
    let number = json["code"].as_u64().filter(|code| *code != 0);
    name.or_else(|| number.map(|code| code.to_string()))
}

/// Seconds, or a date.
fn retry_after(text: &str) -> Option<Duration> {
    if let Ok(seconds) = text.parse() {
        return Duration::try_from_secs_f64(seconds).ok();
    }
    let time = jiff::fmt::rfc2822::parse(text).ok()?.timestamp();
    time.duration_since(Timestamp::now()).try_into().ok()
}
