//! Takes a visitor's way: each zone and host at each name server, then each site at each edge. It
//! connects only to the nodes' addresses, never to one that DNS returns.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use tokio::time::sleep;
use windlass_adapters::probe::site_answers;
use windlass_engine::members::Machines;
use windlass_engine::observed::{NodeState, Observed};
use windlass_engine::probe::{DnsAnswer, verdict};
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::model::{Model, Placement, published_address};
use windlass_report::health::{
    HealthTopology, HostAnswer, HostAnswers, PublishedHosts, SiteStatus, VisitorResults,
    ZoneStatus, split_url,
};
use windlass_report::report::site_health::SiteAnswer;
use windlass_report::report::status::ClusterFacts;

use super::visitor_prober::VisitorProber;

/// For all zones, and again for all hosts. What has no answer by then is unknown.
const TIME_LIMIT: Duration = Duration::from_secs(10);
const AT_ONCE: usize = 64;
const MOST_ALIASES: usize = 4;

pub async fn probe<P: VisitorProber>(
    prober: &P,
    topology: &HealthTopology,
    observed: &Observed,
    rendered: Option<&BTreeMap<NodeName, Vec<Gate>>>,
    records: Option<&PublishedHosts>,
) -> (Vec<ZoneStatus>, Vec<SiteStatus>) {
    let (model, none) = (&*topology.model, BTreeMap::new());
    let dark: Vec<&NodeName> = topology
        .order
        .iter()
        .filter(|node| {
            rendered.is_some() && observed.nodes.get(*node).is_some_and(ClusterFacts::is_dark)
        })
        .collect();
    let machines = Machines::from_model(model);
    let mut zones = ZoneStatus::unprobed(model, observed, &dark);
    let (answers, dark_edges, ()) = tokio::join!(
        site_answers(prober, observed, &machines, rendered.unwrap_or(&none)),
        dark_edges(prober, model, &dark),
        probe_zones(prober, &mut zones),
    );
    let (hosts, ipv6) = tokio::join!(
        resolve_hosts(prober, topology, &zones, &answers),
        probe_ipv6(prober, topology, &answers),
    );
    // In a roll, or without its primary, a zone may be of another commit.
    let is_rolling = observed.states().any(NodeState::is_changing);
    let mut records = records.filter(|_| !is_rolling).cloned().unwrap_or_default();
    records.retain(|host, _| {
        ZoneStatus::of_host(&zones, model, host)
            .and_then(|zone| observed.state(zone.primary.as_ref()?))
            .is_some()
    });
    let found = VisitorResults {
        zones,
        hosts,
        answers,
        dark_edges,
        ipv6,
    };
    let sites = SiteStatus::all(topology, &found, &records);
    (found.zones, sites)
}

/// One connection for each edge and port: behind it, the proxy treats both families alike.
async fn probe_ipv6<P: VisitorProber>(
    prober: &P,
    topology: &HealthTopology,
    answers: &[SiteAnswer],
) -> BTreeMap<SocketAddr, ProbeResult> {
    let sockets: BTreeSet<SocketAddr> = answers
        .iter()
        .filter_map(|it| topology.ipv6_socket(it))
        .collect();
    let mut queries = Vec::new();
    for connect in sockets.into_iter().filter(|it| has_ipv6_for(*it)) {
        queries.push(async move {
            let mut result = verdict::open(prober.open_port(connect).await);
            result.seen += " over IPv6";
            (connect, result)
        });
    }
    join_all(queries).await.into_iter().collect_map()
}

/// A route alone proves nothing: containers and home networks often have one, and no global
/// address. Connecting a UDP socket chooses the source address and sends nothing.
fn has_ipv6_for(target: SocketAddr) -> bool {
    let source = UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0))
        .and_then(|socket| socket.connect(target).and_then(|()| socket.local_addr()));
    let (Ok(SocketAddr::V6(source)), IpAddr::V6(target)) = (source, target.ip()) else {
        return false;
    };
    !source.ip().is_unicast_link_local()
        && source.ip().is_unique_local() == target.is_unique_local()
}

async fn in_time<F: Future>(queries: Vec<F>) -> Vec<F::Output> {
    stream::iter(queries)
        .buffer_unordered(AT_ONCE)
        .take_until(sleep(TIME_LIMIT))
        .collect()
        .await
}

/// One connection to each: a dead machine would take the whole timeout for every site.
async fn dark_edges<P: VisitorProber>(
    prober: &P,
    model: &Model,
    dark: &[&NodeName],
) -> BTreeMap<NodeName, Option<ProbeResult>> {
    let mut queries = Vec::new();
    for node in model.nodes_of(&Placement::Role(model.cluster.edge.role.clone())) {
        let is_wanted = dark.contains(&node) && !model.sites.is_empty();
        if let Some(ip) = published_address(model, node).filter(|_| is_wanted) {
            queries.push(async move {
                let connection = prober.open_port(SocketAddr::new(ip, 80)).await;
                (node.clone(), connection.err().map(verdict::failed))
            });
        }
    }
    join_all(queries).await.into_iter().collect_map()
}

async fn probe_zones<P: VisitorProber>(prober: &P, zones: &mut [ZoneStatus]) {
    let mut queries = Vec::new();
    for zone in zones {
        for server in zone.servers.values_mut() {
            if let Some(address) = server.address {
                let name = zone.name.as_str();
                queries.push(async move {
                    server.result = Some(match prober.lookup(address, name, "SOA").await {
                        Ok(answer) => {
                            server.serial = answer.authoritative_serial().ok();
                            verdict::authority(&answer)
                        }
                        Err(error) => verdict::failed(error),
                    });
                });
            }
        }
    }
    in_time(queries).await;
}

/// Has an entry for each host that the cluster publishes and serves, also without any answer.
async fn resolve_hosts<P: VisitorProber>(
    prober: &P,
    topology: &HealthTopology,
    zones: &[ZoneStatus],
    answers: &[SiteAnswer],
) -> HostAnswers {
    let mut hosts: BTreeSet<&str> = answers.iter().map(|it| split_url(&it.url).0).collect();
    hosts.retain(|host| topology.published.contains_key(*host));
    let (model, mut all, mut queries) = (&*topology.model, HostAnswers::new(), Vec::new());
    for host in hosts {
        all.insert(host.to_owned(), BTreeMap::new());
        let Some(zone) = ZoneStatus::of_host(zones, model, host) else {
            continue;
        };
        for (node, server) in &zone.servers {
            let is_up = server.is_public && server.result.as_ref().is_some_and(|it| it.ok);
            if let Some(address) = server.address.filter(|_| is_up) {
                queries.push(async move {
                    (host, node, resolve(prober, address, host, &zone.name).await)
                });
            }
        }
    }
    for (host, node, answer) in in_time(queries).await {
        all.entry(host.to_owned())
            .or_default()
            .extend(answer.map(|it| (node.clone(), it)));
    }
    all
}

/// `None` where this server cannot tell, as after a referral or for an alias in another domain.
async fn resolve<P: VisitorProber>(
    prober: &P,
    server: SocketAddr,
    host: &str,
    zone: &str,
) -> Option<HostAnswer> {
    let (mut name, below) = (host.to_owned(), format!(".{zone}"));
    for _ in 0..MOST_ALIASES {
        let ipv4 = match prober.lookup(server, &name, "A").await {
            Ok(answer) => answer,
            Err(error) => {
                let is_final = !error.is_silent() && (name == zone || name.ends_with(&below));
                return is_final.then(|| Err(error.to_string()));
            }
        };
        let ipv6 = prober.lookup(server, &name, "AAAA").await;
        let addresses = Vec::from_iter(ipv6.iter().chain([&ipv4]).flat_map(DnsAnswer::addresses));
        if !addresses.is_empty() {
            return Some(Ok(addresses));
        }
        let aliases = prober.lookup(server, &name, "CNAME").await.ok()?;
        let alias = aliases.matching().next()?;
        name = alias.value.trim_end_matches('.').to_owned();
    }
    None
}
