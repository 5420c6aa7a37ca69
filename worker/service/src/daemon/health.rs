//! Queries whether the worker of a configuration is ready, for a container's health check. Windlass
//! does this itself, so that an image needs no HTTP client and the address is configured only once.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context as _, bail};
use reqwest::{Client, StatusCode};

use crate::config::Config;

/// Shorter than a container engine waits for a health check, so that the reason is reported.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The worker's reply is one short line. Another program at this address may send more.
const MAX_REPLY: usize = 200;

/// The worker's reply if it is ready, otherwise the reason.
pub type Readiness = Result<String, String>;

/// An error means that no query was possible, and says nothing about the worker.
pub async fn query(config: &Config) -> anyhow::Result<Readiness> {
    let Some(listen) = &config.listen else {
        bail!(
            "cannot query the worker, because it has no address: add `listen: 127.0.0.1:8320` to worker.yaml"
        );
    };
    let address = reachable(listen.value);
    let client = Client::builder()
        .no_proxy()
        .timeout(TIMEOUT)
        .build()
        .context("cannot create the HTTP client")?;
    let reply = match client.get(format!("http://{address}/readyz")).send().await {
        Ok(reply) => reply,
        Err(error) if error.is_timeout() => {
            let seconds = TIMEOUT.as_secs();
            return Ok(Err(format!("no answer on {address} within {seconds} s")));
        }
        Err(error) => {
            let cause = anyhow::Error::from(error).root_cause().to_string();
            return Ok(Err(format!("nothing answers on {address}: {cause}")));
        }
    };
    let status = reply.status();
    let text = reply.text().await.unwrap_or_default();
    let line: String = text
        .lines()
        .next()
        .unwrap_or_default()
        .chars()
        .take(MAX_REPLY)
        .collect();
    Ok(if status == StatusCode::OK {
        Ok(line)
    } else {
        Err(format!("not ready: {line} ({status})"))
    })
}

/// A server that listens on all addresses is queried at the loopback address.
fn reachable(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_on_all_addresses_is_asked_on_the_loopback_one() {
        for (listen, asked) in [
            ("0.0.0.0:8320", "127.0.0.1:8320"),
            ("[::]:8320", "[::1]:8320"),
            ("192.0.2.1:1", "192.0.2.1:1"),
        ] {
            assert_eq!(reachable(listen.parse().unwrap()).to_string(), asked);
        }
    }
}
