//! Checks the addresses of a name before the authority does: fetches a token of its own through
//! each, so that a broken address costs none of the authority's limits, and the error names the
//! node. The addresses come from the definitions and from public DNS; an authority knows only the
//! latter. A failure that proves nothing, or passes by itself, does not delay the order while
//! another address of the name answers.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Client, StatusCode, redirect};
use tokio::net::TcpStream;
use uuid::Uuid;
use windlass_model::acme::DesiredCertificate;
use windlass_model::model::http_routing::RoutedAddress;
use windlass_model::model::names::{CertName, DomainName, HostName};

use super::resolver::{self, DnsLookup, OTHERWISE, Resolver};
use crate::http01_tokens::Http01Tokens;

const TRY: Duration = Duration::from_secs(10);
/// The errors of a machine without a route to an address: no route, no source address of that
/// family, no IPv6 at all. A dead node in the same network gives another one (`EHOSTUNREACH`).
const NO_ROUTE: [i32; 4] = [
    libc::ENETUNREACH,
    libc::EADDRNOTAVAIL,
    libc::EAFNOSUPPORT,
    libc::ENETDOWN,
];
const MAX_BODY: usize = 4096;
/// Limits the addresses of one name, which are all asked at once: foreign DNS may list any number.
const MOST: usize = 32;

/// Fetches a token through each address of a name.
#[derive(Debug, Clone)]
pub struct Http01Preflight {
    /// 80, except in tests.
    port: u16,
    resolver: Resolver,
}

/// An address, and whether the definitions name it.
type Found = (RoutedAddress, bool);

/// Why a probe failed.
#[derive(Debug)]
struct Missed {
    what: What,
    why: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum What {
    /// This machine has no route there, for example without IPv6. An authority has its own.
    NoRoute,
    Silence,
    /// A server answers, but not with the token.
    Wrong,
}

impl Http01Preflight {
    pub fn new(resolver: Resolver) -> Self {
        Self { port: 80, resolver }
    }

    /// Tests use another port than an authority would.
    #[cfg(test)]
    pub(super) fn at_port(self, port: u16) -> Self {
        Self { port, ..self }
    }

    /// Checks every address of every name. The error lists each one that does not answer. An order
    /// that `has_waited` ignores a silent address while another one answers.
    pub(super) async fn probe(
        &self,
        wanted: &DesiredCertificate,
        names: impl Iterator<Item = &CertName>,
        challenges: &Http01Tokens,
        has_waited: bool,
    ) -> Result<(), String> {
        let token = format!("windlass-probe-{}", Uuid::new_v4().simple());
        let answer = Uuid::new_v4().to_string();
        let _given = challenges.give([(token.clone(), answer.clone())]);
        let (token, answer) = (token.as_str(), answer.as_str());
        let hosts: Vec<HostName> = names.filter_map(CertName::host).collect();
        let all = hosts
            .iter()
            .map(|host| self.host(wanted, host, (token, answer), has_waited));
        let broken: BTreeSet<String> = join_all(all).await.into_iter().flatten().collect();
        if broken.is_empty() {
            return Ok(());
        }
        Err(broken.into_iter().collect::<Vec<_>>().join("; "))
    }

    /// What is wrong with the addresses of one name.
    async fn host(
        &self,
        wanted: &DesiredCertificate,
        host: &HostName,
        (token, answer): (&str, &str),
        has_waited: bool,
    ) -> Vec<String> {
        let ways = match self.addresses(wanted, host).await {
            Ok(ways) => ways,
            Err(why) => return vec![why],
        };
        let asked = ways.iter().map(async |(way, _)| {
            let seen = fetch(host, way.address, self.port, token, answer).await;
            seen.err()
        });
        let missed = join_all(asked).await;
        let answers = missed.iter().any(Option::is_none);
        // Authorities try IPv6 first, and IPv4 if nothing answers.
        let mut both = ways.iter().zip(&missed);
        let over_ipv4 = both.any(|((way, _), missed)| missed.is_none() && way.address.is_ipv4());
        let only_routes =
            |own: &Option<Missed>| matches!(own, Some(own) if own.what == What::NoRoute);
        // This machine cannot check any of the addresses, but the authority can.
        let unknown = has_waited && missed.iter().all(only_routes);
        let mut broken = Vec::new();
        for ((way, is_known), missed) in ways.iter().zip(missed) {
            let Some(Missed { what, why }) = missed else {
                continue;
            };
            let is_excused = match what {
                What::NoRoute => answers || unknown,
                What::Silence if answers && *is_known => {
                    has_waited || (over_ipv4 && way.address.is_ipv6()) || is_away(wanted, way).await
                }
                _ => false,
            };
            if is_excused {
                tracing::warn!(%host, address = who(way), why, "ignoring an address that does not answer, or has no route from here");
                continue;
            }
            broken.push(match is_known {
                true => format!("{} does not answer for {host}: {why}", who(way)),
                false => wrong_address(wanted, host, way, &why),
            });
        }
        broken
    }

    async fn addresses(
        &self,
        wanted: &DesiredCertificate,
        host: &HostName,
    ) -> Result<Vec<Found>, String> {
        let seen = self.resolver.addresses(host.as_str()).await;
        let mut ways: Vec<Found> = match (wanted.ways.get(host), &seen) {
            (Some(ways), _) => ways.iter().map(|way| (way.clone(), true)).collect(),
            (None, DnsLookup::These(_)) => Vec::new(),
            (None, DnsLookup::Nothing) => {
                return Err(format!("{host} has no address in public DNS"));
            }
            (None, DnsLookup::Unknown(why)) => {
                return Err(format!("{host} cannot be looked up: {why}"));
            }
        };
        match seen {
            DnsLookup::These(addresses) => {
                for address in addresses.into_iter().take(MOST) {
                    if !ways.iter().any(|(way, _)| way.address == address) {
                        let way = RoutedAddress {
                            node: None,
                            address,
                        };
                        ways.push((way, !wanted.ways.contains_key(host)));
                    }
                }
            }
            // Resolvers may remember the name's absence from before the site existed. An authority
            // still reaches our servers if the delegation is right.
            DnsLookup::Nothing => {
                let through = wanted.through.get(host).into_iter().flatten();
                self.resolver.are_ours(wanted, through).await?;
            }
            DnsLookup::Unknown(why) => resolver::unknown(host.as_str(), &why),
        }
        Ok(ways)
    }
}

/// Whether the whole node is down, and not only its web server. Rolls do not wait for such a node
/// either.
async fn is_away(wanted: &DesiredCertificate, way: &RoutedAddress) -> bool {
    let Some((host, port)) = wanted.sshd.get(&way.address) else {
        return false;
    };
    let connecting = TcpStream::connect((host.as_str(), *port));
    let connected = tokio::time::timeout(TRY, connecting).await;
    !matches!(connected, Ok(Ok(_)))
}

fn wrong_address(
    wanted: &DesiredCertificate,
    host: &HostName,
    way: &RoutedAddress,
    why: &str,
) -> String {
    let through = wanted.through.get(host).into_iter().flatten();
    let zones: Vec<&str> = through.map(DomainName::as_str).collect();
    format!(
        "in public DNS {host} resolves to {}, which the definitions do not name, and which does not answer \
         for it ({why}): correct the delegation of {} at the registrar, or wait until resolvers drop an \
         earlier address; {OTHERWISE}",
        way.address,
        zones.join(", ")
    )
}

fn who(way: &RoutedAddress) -> String {
    match &way.node {
        Some(node) => format!("{node} ({})", way.address),
        None => way.address.to_string(),
    }
}

async fn fetch(
    host: &HostName,
    address: IpAddr,
    port: u16,
    token: &str,
    answer: &str,
) -> Result<(), Missed> {
    let wrong = |why: String| Missed {
        what: What::Wrong,
        why,
    };
    let client = Client::builder()
        .no_proxy()
        .redirect(redirect::Policy::none())
        .timeout(TRY)
        .pool_max_idle_per_host(0)
        .resolve(host.as_str(), SocketAddr::new(address, port))
        .user_agent("windlass")
        .build()
        .map_err(|error| wrong(error.to_string()))?;
    let url = format!("http://{host}:{port}/.well-known/acme-challenge/{token}");
    let mut response = client
        .get(url)
        .send()
        .await
        .map_err(|error| missed(&error))?;
    if response.status() != StatusCode::OK {
        return Err(wrong(response.status().to_string()));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| missed(&error))? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_BODY {
            break;
        }
    }
    if body.trim_ascii() == answer.as_bytes() {
        return Ok(());
    }
    let why = "it answers 200, but not with the worker's token: another server handles the path";
    Err(wrong(why.to_owned()))
}

fn missed(error: &reqwest::Error) -> Missed {
    use std::error::Error as _;
    let mut why = error.to_string();
    let mut what = match error.is_timeout() || error.is_connect() {
        true => What::Silence,
        false => What::Wrong,
    };
    let mut inner = error.source();
    while let Some(reason) = inner {
        why = reason.to_string();
        let code = reason.downcast_ref::<std::io::Error>();
        if code.is_some_and(|error| NO_ROUTE.contains(&error.raw_os_error().unwrap_or(0))) {
            what = What::NoRoute;
        }
        inner = reason.source();
    }
    if error.is_timeout() {
        why = format!("no answer within {} s", TRY.as_secs());
    }
    Missed { what, why }
}
