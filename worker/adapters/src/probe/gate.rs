//! Makes the observations that a gate's verdict needs, in one attempt. The roll decides how long a
//! gate must hold and how long to wait.

use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use reqwest::Url;
use windlass_engine::probe::{ProbeError, ResponseHead, verdict};
use windlass_model::gate::{DnsExpect, HttpProbe, Probe, ProbeResult};

use super::http::PageRequest;
use super::tls::{self, TlsClient};
use super::trust::Trust;
use super::verifier::Verification;
use super::{dns, tcp};

/// A port that does not answer for this long counts as closed. The time is short, because a
/// firewall that drops packets makes every probe of a closed port take all of it.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(1);
/// For a body that never ends.
const MAX_BODY: u64 = 256 * 1024;

pub(super) async fn probe(
    probe: &Probe,
    trust: &Trust,
    limit: Duration,
) -> Result<ProbeResult, ProbeError> {
    Ok(match probe {
        Probe::Tcp { connect } => verdict::open(tcp::open_port(*connect, limit).await),
        Probe::Closed { connect } => {
            verdict::closed(tcp::open_port(*connect, limit.min(SILENCE_TIMEOUT)).await)
        }
        Probe::Http(gate) => {
            let requesting = Box::pin(get(gate, trust));
            verdict::http(gate, tcp::within(limit, requesting).await)
        }
        Probe::Tls {
            connect,
            name,
            days_left,
            serial,
        } => {
            // A certificate that was ordered need only be this one and in force, however soon it
            // expires.
            if let (0, Some(serial)) = (days_left, serial) {
                trust.ordered.add(serial);
            }
            let served = tls::verified(*connect, name, &trust.now(), limit).await?;
            verdict::certificate(&served, *days_left, serial.as_deref())
        }
        Probe::Dns {
            server,
            name,
            rtype,
            expect,
        } => {
            let soa = |server: SocketAddr| dns::lookup(server, name, "SOA", limit);
            match expect {
                DnsExpect::Answer(expected) => {
                    verdict::records(&dns::lookup(*server, name, rtype, limit).await?, expected)
                }
                DnsExpect::Authoritative => verdict::authority(&soa(*server).await?),
                DnsExpect::Serial { primary } => match soa(*server).await?.authoritative_serial() {
                    Ok(here) => verdict::serial(here, *primary, soa(*primary).await),
                    Err(mismatch) => verdict::failed(mismatch),
                },
            }
        }
        _ => verdict::failed("commands run on the node, not on the worker"),
    })
}

/// The URL's host goes into SNI and `Host`, and the connection goes to the gate's address.
async fn get(gate: &HttpProbe, trust: &Trust) -> Result<(ResponseHead, Vec<u8>), ProbeError> {
    let invalid = |why: &str| ProbeError::NotAttempted(format!("{:?}{why}", gate.url));
    let url = Url::parse(&gate.url).map_err(|error| invalid(&format!(": {error}")))?;
    let host = url.host_str().ok_or_else(|| invalid(" has no host"))?;
    let address = gate.connect.ip().to_string();
    let server = url.domain().unwrap_or(&address);
    let tls = match url.scheme() {
        "http" => None,
        "https" if gate.verify => Some(TlsClient::new(server, trust.now().verified)?),
        "https" => Some(TlsClient::new(server, Verification::Skip.config()?)?),
        _ => return Err(invalid(" is not a URL that can be probed")),
    };
    let port = url.port().map(|port| format!(":{port}"));
    let query = url.query().map(|query| format!("?{query}"));
    let request = PageRequest {
        to: gate.connect,
        tls,
        host: &format!("{host}{}", port.unwrap_or_default()),
        path: format!("{}{}", url.path(), query.unwrap_or_default()),
        headers: Vec::from_iter(authorization(&url)),
        pause: Duration::ZERO,
    };
    let mut response = request.send().await?;
    let body = if verdict::needs_body(gate, &response.head) {
        response.body(MAX_BODY).await?
    } else {
        Vec::new()
    };
    Ok((response.head, body))
}

fn authorization(url: &Url) -> Option<(&'static str, String)> {
    let login = format!("{}:{}", url.username(), url.password().unwrap_or_default());
    let encoded = STANDARD.encode(Vec::from_iter(percent_decode_str(&login)));
    (login != ":").then(|| ("Authorization", format!("Basic {encoded}")))
}
