//! Makes the observations that the queries of a comparison need.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::TryFutureExt as _;
use futures_util::future::try_join_all;
use windlass_engine::probe::ProbeError;
use windlass_engine::regression::{
    PageAnswer, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest, answer,
};

use super::http::PageRequest;
use super::tls::TlsClient;
use super::trust::Trust;
use super::{dns, tcp};

/// A lost packet on a mobile network costs about as much.
const PAUSE: Duration = Duration::from_millis(500);
const COOKIE_BYTES: usize = 3000;
const IDLE_CONNECTIONS: usize = 5;

/// The same for all processes with one view of the network.
pub(super) fn vantage() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    match (boot, std::fs::read_link("/proc/self/ns/net")) {
        (Ok(boot), Ok(network)) => format!("{} {}", boot.trim(), network.display()),
        _ => uuid::Uuid::new_v4().to_string(),
    }
}

pub(super) async fn observe(
    query: &ProbeQuery,
    trust: &Trust,
    limit: Duration,
) -> Result<ProbeAnswer, ProbeError> {
    let to = query.to;
    Ok(match &query.request {
        ProbeRequest::Connect => tcp::open_port(to, limit).await.map(|_| ProbeAnswer::Open)?,
        ProbeRequest::Greeting => answer::of_grant(tcp::within(limit, tcp::greets(to)).await?),
        ProbeRequest::Page { url, client } => visit(to, url, *client, trust, limit).await?,
        ProbeRequest::Records {
            name,
            rtype,
            defined,
        } => answer::of_records(&dns::lookup(to, name, rtype, limit).await?, defined),
        ProbeRequest::Privilege { zone, privilege } => {
            let asking = dns::grants(to, zone, *privilege).map_err(tcp::io_error);
            answer::of_grant(tcp::within(limit, asking).await?)
        }
    })
}

/// The path is sent as it is written, also where a browser would normalize it.
async fn visit(
    to: SocketAddr,
    url: &str,
    client: PageClient,
    trust: &Trust,
    limit: Duration,
) -> Result<ProbeAnswer, ProbeError> {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let (host, path) = rest.split_once('/').unwrap_or_default();
    let mut headers = vec![("Connection", "close".to_owned())];
    let (mut idle, mut pause) = (0, Duration::ZERO);
    match client {
        PageClient::Plain => {}
        PageClient::Parallel => idle = IDLE_CONNECTIONS,
        PageClient::Claiming(address) => headers.push(("X-Forwarded-For", address.to_string())),
        PageClient::Slow => {
            headers.push(("Cookie", format!("windlass={}", "x".repeat(COOKIE_BYTES))));
            pause = PAUSE;
        }
    }
    let tls = (scheme == "https").then(|| TlsClient::new(host, trust.now().verified));
    let request = PageRequest {
        to,
        tls: tls.transpose()?,
        host,
        path: format!("/{path}"),
        headers,
        pause,
    };
    let visiting = async {
        let _idle = try_join_all((0..idle).map(|_| tcp::connect(to))).await?;
        let mut response = request.send().await?;
        let body = response
            .sample(PageAnswer::COMPARED_BYTES as u64, PAUSE)
            .await;
        Ok(answer::of_page(&response.head, &body))
    };
    let page = tokio::time::timeout(limit + pause, Box::pin(visiting)).await;
    page.map_err(|_| ProbeError::TimedOut(limit))?
}
