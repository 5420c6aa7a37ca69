//! A request to one instance of a site, as a curl command that any worker can run. The edge's gate
//! cannot judge an instance, because the other instances answer for it.

use std::net::SocketAddr;

use crate::model::definitions::Scheme;
use crate::shell::{shell_quote, shell_unquote};

const PROGRAM: &str = "curl -q ";
const OPTIONS: &str = "-sg -m 4 -o /dev/null --noproxy '*' --path-as-is";
const FORWARDED: &str = " -H 'X-Forwarded-Proto: https'";
const CONNECT: &str = " --connect-to '::";
const STATUS_FILTER: &str = " -w '%{http_code}' | grep -Ex ";
/// Every status from 100 to 499.
const BELOW_500: &str = "[1-4]..";

/// The request of a site's health check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HealthRequest {
    pub scheme: Scheme,
    pub host: String,
    pub path: String,
    /// Visitors use HTTPS, and the application may redirect a request that does not say so.
    pub forwarded_https: bool,
    /// Empty: every status below 500.
    pub statuses: Vec<u16>,
}

impl HealthRequest {
    pub fn to(&self, address: SocketAddr) -> InstanceProbe {
        let request = self.clone();
        InstanceProbe { request, address }
    }

    pub fn accepts(&self, status: u16) -> bool {
        match self.statuses.as_slice() {
            [] => (100..500).contains(&status),
            listed => listed.contains(&status),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceProbe {
    pub request: HealthRequest,
    pub address: SocketAddr,
}

impl InstanceProbe {
    /// The time limit in `curl_arguments`.
    pub const REQUEST_SECONDS: u32 = 4;

    /// Shell words with which curl sends the request and prints nothing.
    pub fn curl_arguments(&self) -> String {
        let Self { request, address } = self;
        let (url_prefix, protocol) = spelling(request.scheme);
        let forwarded = if request.forwarded_https {
            FORWARDED
        } else {
            ""
        };
        let url = shell_quote(&format!("{url_prefix}{}{}", request.host, request.path));
        format!("{OPTIONS}{protocol}{forwarded}{CONNECT}{address}' {url}")
    }

    /// The command as which a gate stores it.
    pub(crate) fn encode(&self) -> String {
        let statuses: Vec<String> = self.request.statuses.iter().map(u16::to_string).collect();
        let accepted = match statuses.as_slice() {
            [] => BELOW_500.to_owned(),
            listed => listed.join("|"),
        };
        let arguments = self.curl_arguments();
        format!("{PROGRAM}{arguments}{STATUS_FILTER}'{accepted}'")
    }

    pub(crate) fn decode(run: &str) -> Option<Self> {
        let rest = run.strip_prefix(PROGRAM)?.strip_prefix(OPTIONS)?;
        let (options, rest) = rest.split_once(CONNECT)?;
        let (address, rest) = rest.split_once("' ")?;
        // From the right, because a path may contain anything.
        let (url, accepted) = rest.rsplit_once(STATUS_FILTER)?;

        let protocol = options.strip_suffix(FORWARDED).unwrap_or(options);
        let scheme = [Scheme::Http, Scheme::Https, Scheme::H2c]
            .into_iter()
            .find(|scheme| spelling(*scheme).1 == protocol)?;
        let url = shell_unquote(url)?;
        let target = url.strip_prefix(spelling(scheme).0)?;
        let (host, path) = target.split_at(target.find('/').unwrap_or(target.len()));
        let statuses = match accepted.trim_matches('\'') {
            BELOW_500 => Some(Vec::new()),
            listed => listed.split('|').map(|code| code.parse().ok()).collect(),
        };
        let request = HealthRequest {
            scheme,
            host: host.to_owned(),
            path: path.to_owned(),
            forwarded_https: options.ends_with(FORWARDED),
            statuses: statuses?,
        };
        let address = address.parse().ok()?;
        Some(Self { request, address })
    }
}

/// The start of the URL, and curl's options for the protocol.
fn spelling(scheme: Scheme) -> (&'static str, &'static str) {
    match scheme {
        Scheme::Http => ("http://", ""),
        Scheme::Https => ("https://", " -k --http1.1"),
        Scheme::H2c => ("http://", " --http2-prior-knowledge"),
    }
}
