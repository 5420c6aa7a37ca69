//! Tests whether the worker's line reaches a target's server, without sending anything.

use std::io::ErrorKind;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use reqwest::Url;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::address::is_loopback;

/// The first resolver may be on a node that is down.
const LOOKUP: Duration = Duration::from_secs(20);
const CONNECT: Duration = Duration::from_secs(5);
const PROXY_VARIABLES: [&str; 4] = ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];

pub(super) struct TargetServer {
    pub(super) host: String,
    pub(super) port: u16,
}

impl TargetServer {
    /// `None` if requests may go through a proxy, because a direct connection then proves nothing.
    pub(super) fn of_url(url: &Url) -> Option<Self> {
        let host = url.host_str()?;
        let is_set = |name: &&str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        if url.scheme() == "https" && !is_loopback(host) && PROXY_VARIABLES.iter().any(is_set) {
            return None;
        }
        Some(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: url.port_or_known_default()?,
        })
    }

    /// A refusal is an answer too.
    pub(super) async fn answers(&self) -> bool {
        let lookup = lookup_host((self.host.clone(), self.port));
        let Ok(Ok(addresses)) = timeout(LOOKUP, lookup).await else {
            return false;
        };
        let mut attempts = FuturesUnordered::new();
        for address in addresses {
            attempts.push(timeout(CONNECT, TcpStream::connect(address)));
        }
        while let Some(attempt) = attempts.next().await {
            match attempt {
                Ok(Ok(_)) => return true,
                Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => return true,
                Ok(Err(_)) | Err(_) => {}
            }
        }
        false
    }
}
