//! Sends a request to exactly one node, whatever DNS answers and whatever proxy this machine's
//! environment names: the URL's host goes into SNI and `Host`, and the connection goes to the
//! gate's address. It reports redirects and does not follow them.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use reqwest::header::{HOST, LOCATION};
use reqwest::{Client, Response, StatusCode, Url, redirect};
use windlass_model::gate::HttpProbe;

use super::tcp;
use super::trust::{self, Current};

const MAX_BODY: usize = 256 * 1024;

pub(super) async fn probe(
    gate: &HttpProbe,
    trust: &Current,
    timeout: Duration,
) -> Result<String, String> {
    let (url, host) = target(&gate.url, gate.connect)?;
    let client = client(&url, gate, trust, timeout).map_err(|error| error_text(&error, timeout))?;
    let request = client.get(url).header(HOST, host);
    let response = request
        .send()
        .await
        .map_err(|error| error_text(&error, timeout))?;
    let seen = seen(&response);
    let status = response.status().as_u16();
    let location = response
        .headers()
        .get(LOCATION)
        .and_then(|to| to.to_str().ok());
    if !gate.is_wanted(status, location) {
        let is_tolerated = gate.is_tolerated(status, location);
        return if is_tolerated { Ok(seen) } else { Err(seen) };
    }
    let Some(part) = &gate.body else {
        return Ok(seen);
    };
    let body = body(response)
        .await
        .map_err(|error| error_text(&error, timeout))?;
    if String::from_utf8_lossy(&body).contains(part.as_str()) {
        Ok(seen)
    } else {
        Err(format!("{seen}, but the body lacks {part:?}"))
    }
}

/// The URL with the gate's port, and with its address if the URL has one instead of a name; and the
/// value of `Host`.
fn target(url: &str, connect: SocketAddr) -> Result<(Url, String), String> {
    let invalid = |_| format!("{url:?} is not a URL that can be probed");
    let mut target = Url::parse(url).map_err(|error| format!("{url:?}: {error}"))?;
    let Some(host) = target.host_str().map(str::to_owned) else {
        return Err(format!("{url:?} has no host"));
    };
    let authority = match target.port() {
        Some(port) => format!("{host}:{port}"),
        None => host,
    };
    if target.domain().is_none() {
        target.set_ip_host(connect.ip()).map_err(invalid)?;
    }
    target.set_port(Some(connect.port())).map_err(invalid)?;
    Ok((target, authority))
}

fn client(
    url: &Url,
    gate: &HttpProbe,
    trust: &Current,
    timeout: Duration,
) -> reqwest::Result<Client> {
    let builder = Client::builder()
        .no_proxy()
        .redirect(redirect::Policy::none())
        .timeout(timeout)
        .pool_max_idle_per_host(0)
        .user_agent("windlass");
    let builder = match url.domain() {
        Some(domain) => builder.resolve(domain, gate.connect),
        None => builder,
    };
    let builder = if gate.verify {
        builder.tls_backend_preconfigured((*trust.verified).clone())
    } else {
        builder.tls_danger_accept_invalid_certs(true)
    };
    builder.build()
}

fn seen(response: &Response) -> String {
    let status = response.status();
    let reason = status.canonical_reason().unwrap_or("");
    let seen = format!("{} {reason}", status.as_u16());
    let location = response.headers().get(LOCATION);
    match location.and_then(|to| to.to_str().ok()) {
        Some(to) if is_redirect(status) => format!("{seen} to {to}"),
        _ => seen.trim_end().to_owned(),
    }
}

fn is_redirect(status: StatusCode) -> bool {
    status.is_redirection()
}

async fn body(mut response: Response) -> reqwest::Result<Vec<u8>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_BODY {
            break;
        }
    }
    Ok(body)
}

/// The innermost cause, because reqwest's own text only says that the request failed.
fn error_text(error: &reqwest::Error, timeout: Duration) -> String {
    if error.is_timeout() {
        return tcp::no_answer(timeout);
    }
    let mut innermost: &dyn Error = error;
    let mut next = Some(innermost);
    while let Some(reason) = next {
        innermost = reason;
        if let Some(tls) = reason.downcast_ref::<rustls::Error>() {
            return trust::handshake_error_text(tls);
        }
        // `source` of an io::Error skips the error that it wraps.
        let io = reason.downcast_ref::<std::io::Error>();
        next = match io.and_then(std::io::Error::get_ref) {
            Some(inner) => Some(inner),
            None => reason.source(),
        };
    }
    match innermost.downcast_ref::<std::io::Error>() {
        Some(io) => tcp::error_text(io),
        None => innermost.to_string(),
    }
}
