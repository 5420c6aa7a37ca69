//! Checks the addresses of a name before the authority does: fetches a token of its own through
//! each, so that a broken address costs none of the authority's limits, and the error names the
//! node. The addresses come from the definitions and from public DNS; an authority knows only the
//! latter. A failure that proves nothing, or passes by itself, does not delay the order while
//! another address of the name answers. A dead IPv4 address in public DNS does delay it, because
//! Let's Encrypt tries only the first one.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Client, Response, StatusCode, Url, header, redirect};
use tokio::net::TcpStream;
use uuid::Uuid;
use windlass_model::acme::DesiredCertificate;
use windlass_model::model::http_routing::RoutedAddress;
use windlass_model::model::names::{CertName, DomainName, HostName};
use windlass_model::model::trusted_proxies::is_cloudflare;
use windlass_model::reason::DeadAddress;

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
/// As many as Let's Encrypt follows.
const MAX_REDIRECTS: usize = 10;
const MAX_BODY: usize = 4096;
/// Limits the addresses of one name, which are all asked at once: foreign DNS may list any number.
const MOST: usize = 32;
/// The usual cause at Cloudflare: it redirects to HTTPS, which the edge cannot serve yet.
const BEHIND_CLOUDFLARE: &str = "at Cloudflare, turn off \"Always Use HTTPS\" and check the records and security rules, or use DNS challenges: see `windlass help cloudflare`";

/// Fetches a token through each address of a name.
#[derive(Debug, Clone)]
pub(crate) struct Http01Preflight {
    /// 80, except in tests.
    port: u16,
    resolver: Resolver,
}

/// An address, and whether the definitions name it.
type Found = (RoutedAddress, bool);

/// Which silent addresses an order ignores while another address of the name answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Urgency {
    /// The addresses of dead nodes, unless public DNS lists them.
    Fresh,
    /// Every address that public DNS does not list, or whose node is up.
    HasWaited,
    /// Every address: a validation that may fail is better than an expired certificate.
    Expiring,
}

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
    pub(crate) fn new(resolver: Resolver) -> Self {
        Self { port: 80, resolver }
    }

    /// Tests use another port than an authority would.
    #[cfg(test)]
    pub(super) fn at_port(self, port: u16) -> Self {
        Self { port, ..self }
    }

    /// Checks every address of every name. The error lists each one that does not answer.
    pub(super) async fn probe(
        &self,
        wanted: &DesiredCertificate,
        names: impl Iterator<Item = &CertName>,
        challenges: &Http01Tokens,
        urgency: Urgency,
    ) -> Result<(), String> {
        let token = format!("windlass-probe-{}", Uuid::new_v4().simple());
        let answer = Uuid::new_v4().to_string();
        let _given = challenges.give([(token.clone(), answer.clone())]);
        let (token, answer) = (token.as_str(), answer.as_str());
        let hosts: Vec<HostName> = names.filter_map(CertName::host).collect();
        let all = hosts
            .iter()
            .map(|host| self.host(wanted, host, (token, answer), urgency));
        let broken: BTreeSet<String> = join_all(all).await.into_iter().flatten().collect();
        if broken.is_empty() {
            return Ok(());
        }
        Err(broken.into_iter().collect::<Vec<_>>().join("; "))
    }

    /// Whether public DNS has dropped all of these addresses.
    pub(crate) async fn have_left_dns(&self, dead: &[DeadAddress<'_>]) -> bool {
        for DeadAddress { host, address } in dead {
            let seen = self.resolver.addresses(host).await;
            if !matches!(seen, DnsLookup::These(all) if !all.contains(address)) {
                return false;
            }
        }
        true
    }

    /// What is wrong with the addresses of one name.
    async fn host(
        &self,
        wanted: &DesiredCertificate,
        host: &HostName,
        (token, answer): (&str, &str),
        urgency: Urgency,
    ) -> Vec<String> {
        let has_waited = urgency != Urgency::Fresh;
        let seen = Box::pin(self.look_up(wanted, host)).await;
        let ways = match self.addresses(wanted, host, &seen).await {
            Ok(ways) => ways,
            Err(why) => return vec![why],
        };
        let asked = ways.iter().map(async |(way, _)| {
            let seen = Box::pin(self.fetch(host, way.address, token, answer)).await;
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
            let address = way.address;
            let is_published = matches!(&seen, DnsLookup::These(all) if all.contains(&address));
            let is_router = || Box::pin(self.is_own_router(wanted, host, address, (token, answer)));
            let is_excused = match what {
                What::NoRoute => answers || unknown,
                What::Wrong => false,
                What::Silence if *is_known && is_router().await => true,
                What::Silence if !answers || !*is_known => false,
                What::Silence if over_ipv4 && address.is_ipv6() => true,
                // A node that is up may be silent only from here, as behind NAT without hairpinning.
                What::Silence if is_published => {
                    urgency == Urgency::Expiring
                        || has_waited && way.node.is_some() && !is_away(wanted, way).await
                }
                What::Silence => has_waited || is_away(wanted, way).await,
            };
            if is_excused {
                tracing::warn!(%host, address = who(way), why, "ignoring an address that does not answer, or has no route from here");
                continue;
            }
            if what == What::Silence && is_published && answers {
                let host = host.as_str();
                broken.push(DeadAddress { host, address }.to_string());
            }
            if is_cloudflare(address) {
                broken.push(BEHIND_CLOUDFLARE.to_owned());
            }
            broken.push(match is_known {
                true => format!("{} does not answer for {host}: {why}", who(way)),
                false => wrong_address(wanted, host, way, &why),
            });
        }
        broken
    }

    /// Whether the address may be that of a router without hairpinning, behind which an edge
    /// answers. Only the authority can then tell.
    async fn is_own_router(
        &self,
        wanted: &DesiredCertificate,
        host: &HostName,
        address: IpAddr,
        (token, answer): (&str, &str),
    ) -> bool {
        let nodes = behind_router(address, wanted.sshd.keys().copied()).into_iter();
        let fetched = nodes.map(|node| Box::pin(self.fetch(host, node, token, answer)));
        join_all(fetched).await.iter().any(Result::is_ok)
    }

    /// Follows redirects as an authority does, such as those of a CDN to HTTPS or to `www`.
    async fn fetch(
        &self,
        host: &HostName,
        address: IpAddr,
        token: &str,
        answer: &str,
    ) -> Result<(), Missed> {
        let url = format!(
            "http://{host}:{}/.well-known/acme-challenge/{token}",
            self.port
        );
        let url = Url::parse(&url).map_err(|error| wrong(error.to_string()))?;
        let mut response = get(url, &[address]).await?;
        for _ in 0..MAX_REDIRECTS {
            let Some(next) = self.redirect_target(&response) else {
                break;
            };
            let origin = next.origin().ascii_serialization();
            let failed = |why: &str| wrong(format!("it redirects to {origin}: {why}"));
            let addresses = match next.domain().filter(|name| *name != host.as_str()) {
                None => vec![address],
                Some(other) => match self.resolver.addresses(other).await {
                    DnsLookup::These(addresses) => addresses,
                    DnsLookup::Nothing => return Err(failed("no address in public DNS")),
                    DnsLookup::Unknown(why) => return Err(failed(&why)),
                },
            };
            response = get(next, &addresses)
                .await
                .map_err(|missed| failed(&missed.why))?;
        }
        expect_answer(response, answer).await
    }

    /// Authorities accept only names and the web's ports. The path must stay, so that a foreign
    /// server cannot make the worker request anything but the token.
    fn redirect_target(&self, response: &Response) -> Option<Url> {
        let location = response.headers().get(header::LOCATION)?.to_str().ok()?;
        let next = response.url().join(location).ok()?;
        let is_followed = response.status().is_redirection()
            && matches!(next.scheme(), "http" | "https")
            && next.domain().is_some()
            && [self.port, 443].contains(&next.port_or_known_default()?)
            && next.path() == response.url().path();
        is_followed.then_some(next)
    }

    /// The host's addresses in public DNS. Where the order depends on them, the resolver gets a
    /// second try: it may have spent the first on a dead name server.
    async fn look_up(&self, wanted: &DesiredCertificate, host: &HostName) -> DnsLookup<IpAddr> {
        let seen = self.resolver.addresses(host.as_str()).await;
        if matches!(seen, DnsLookup::Unknown(_)) && !wanted.ways.contains_key(host) {
            return self.resolver.addresses(host.as_str()).await;
        }
        seen
    }

    async fn addresses(
        &self,
        wanted: &DesiredCertificate,
        host: &HostName,
        seen: &DnsLookup<IpAddr>,
    ) -> Result<Vec<Found>, String> {
        let mut ways: Vec<Found> = match (wanted.ways.get(host), seen) {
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
                for address in addresses.iter().copied().take(MOST) {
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
            DnsLookup::Unknown(why) => resolver::unknown(host.as_str(), why),
        }
        Ok(ways)
    }
}

/// The nodes' IPv4 addresses if all of them are private, so that a public one must be a router's.
fn behind_router(address: IpAddr, nodes: impl Iterator<Item = IpAddr>) -> Vec<IpAddr> {
    let is_private = |address: &IpAddr| matches!(address, IpAddr::V4(it) if it.is_private());
    let nodes = Vec::from_iter(nodes.filter(IpAddr::is_ipv4));
    match address.is_ipv4() && !is_private(&address) && nodes.iter().all(is_private) {
        true => nodes,
        false => Vec::new(),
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

fn wrong(why: String) -> Missed {
    Missed {
        what: What::Wrong,
        why,
    }
}

async fn get(url: Url, addresses: &[IpAddr]) -> Result<Response, Missed> {
    // The port comes from the URL.
    let sockets = Vec::from_iter(addresses.iter().map(|address| SocketAddr::new(*address, 0)));
    let client = Client::builder()
        .no_proxy()
        .redirect(redirect::Policy::none())
        .timeout(TRY)
        .pool_max_idle_per_host(0)
        .resolve_to_addrs(url.host_str().unwrap_or_default(), &sockets)
        // Authorities do the same: the certificate may be the expired one that is being replaced.
        .tls_danger_accept_invalid_certs(true)
        .user_agent("windlass")
        .build()
        .map_err(|error| wrong(error.to_string()))?;
    client.get(url).send().await.map_err(|error| missed(&error))
}

async fn expect_answer(mut response: Response, answer: &str) -> Result<(), Missed> {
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

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader, Read, Write};
    use std::net::TcpListener;
    use std::sync::Arc;

    use rustls::pki_types::PrivatePkcs8KeyDer;
    use rustls::{ServerConfig, ServerConnection, StreamOwned};

    use super::*;

    const TLS_HANDSHAKE: u8 = 22;

    #[test]
    fn only_nodes_without_a_public_address_can_be_behind_a_router() {
        for (published, nodes, count) in [
            ("203.0.113.7", "192.168.1.5 10.83.0.1 2001:db8::5", 2),
            ("203.0.113.7", "192.168.1.5 198.51.100.1", 0),
            ("192.168.1.9", "192.168.1.5", 0),
            ("2001:db8::9", "192.168.1.5", 0),
        ] {
            let addresses = nodes.split(' ').map(|it| it.parse().unwrap());
            let found = behind_router(published.parse().unwrap(), addresses);
            assert_eq!(found.len(), count, "{published}: {nodes}");
        }
    }

    fn respond(mut stream: impl Read + Write, head: &str) {
        BufReader::new(&mut stream)
            .lines()
            .map_while(Result::ok)
            .find(String::is_empty);
        drop(write!(
            stream,
            "HTTP/1.1 {head}\r\nContent-Length: 6\r\n\r\nanswer"
        ));
    }

    /// Redirects plain requests, and answers over TLS with a self-signed certificate for another name.
    fn cdn(location: &str) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = listener.local_addr().unwrap();
        let location = location.replace("PORT", &socket.port().to_string());
        let made = rcgen::generate_simple_self_signed(["other.test".to_owned()]).unwrap();
        let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
        let config = ServerConfig::builder_with_provider(
            windlass_adapters::tls_client::crypto_provider().into(),
        )
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key.into());
        let config = Arc::new(config.unwrap());
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let mut first = [0];
                if stream.peek(&mut first).is_ok() && first == [TLS_HANDSHAKE] {
                    let tls = ServerConnection::new(Arc::clone(&config)).unwrap();
                    respond(StreamOwned::new(tls, stream), "200 OK");
                } else {
                    respond(stream, &format!("301 Moved\r\nLocation: {location}"));
                }
            }
        });
        socket
    }

    #[tokio::test]
    async fn only_redirects_that_an_authority_accepts_are_followed() {
        drop(windlass_adapters::tls_client::crypto_provider().install_default());
        let host: HostName = "shop.test".parse().unwrap();
        let refused = Some("301 Moved Permanently");
        for (start, expected) in [
            ("https://shop.test:PORT", None),
            ("http://shop.test:PORT", refused),
            ("https://127.0.0.1:PORT", refused),
            ("https://shop.test:0", refused),
            ("https://shop.test:PORT/login", refused),
        ] {
            let cdn = cdn(&format!("{start}/.well-known/acme-challenge/token"));
            let preflight = Http01Preflight::new(Resolver::asking(vec![cdn])).at_port(cdn.port());
            let fetched = Box::pin(preflight.fetch(&host, cdn.ip(), "token", "answer")).await;
            assert_eq!(
                fetched.err().map(|missed| missed.why).as_deref(),
                expected,
                "{start}"
            );
        }
    }
}
