//! Takes a visitor's way: each zone and host at each name server, then each site at each edge. It
//! connects only to the nodes' addresses, never to one that DNS returns.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use tokio::time::sleep;
use windlass_core::gate::{DnsExpect, Gate, GateScope, Probe, ProbeResult};
use windlass_core::health::{
    HealthTopology, HostAnswer, HostAnswers, SiteStatus, ZoneStatus, split_url,
};
use windlass_core::ids::NodeName;
use windlass_core::members::Machines;
use windlass_core::model::{Model, Placement, published_address};
use windlass_core::observed::Observed;
use windlass_core::report::site_health::SiteAnswer;
use windlass_core::report::status::ClusterFacts;

use crate::ports::SiteProber;
use crate::probe::site_answers;

/// For all zones, and again for all hosts. What has no answer by then is unknown.
const TIME_LIMIT: Duration = Duration::from_secs(10);
const AT_ONCE: usize = 64;
const MOST_ALIASES: usize = 4;

pub(super) async fn probe<P: SiteProber>(
    prober: &P,
    topology: &HealthTopology,
    observed: &Observed,
    rendered: Option<&BTreeMap<NodeName, Vec<Gate>>>,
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
    let hosts = resolve_hosts(prober, topology, &zones, &answers).await;
    let sites = SiteStatus::all(model, &answers, &dark_edges, &zones, &hosts);
    (zones, sites)
}

async fn once<P: SiteProber>(prober: &P, probe: Probe) -> Option<ProbeResult> {
    let gate = Gate {
        label: String::new(),
        component: "health".parse().ok()?,
        probe,
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
    };
    Some(Box::pin(prober.probe_site(&gate)).await)
}

fn dns(server: SocketAddr, name: &str, rtype: &str, expect: DnsExpect) -> Probe {
    Probe::Dns {
        server,
        name: name.to_owned(),
        rtype: rtype.to_owned(),
        expect,
    }
}

async fn in_time<F: Future>(queries: Vec<F>) -> Vec<F::Output> {
    stream::iter(queries)
        .buffer_unordered(AT_ONCE)
        .take_until(sleep(TIME_LIMIT))
        .collect()
        .await
}

/// One connection to each: a dead machine would take the whole timeout for every site.
async fn dark_edges<P: SiteProber>(
    prober: &P,
    model: &Model,
    dark: &[&NodeName],
) -> BTreeMap<NodeName, Option<ProbeResult>> {
    let mut queries = Vec::new();
    for node in model.nodes_of(&Placement::Role(model.cluster.edge.role.clone())) {
        let is_wanted = dark.contains(&node) && !model.sites.is_empty();
        if let Some(ip) = published_address(model, node).filter(|_| is_wanted) {
            let probe = Probe::Tcp {
                connect: SocketAddr::new(ip, 80),
            };
            queries
                .push(async move { (node.clone(), once(prober, probe).await.filter(|it| !it.ok)) });
        }
    }
    join_all(queries).await.into_iter().collect()
}

async fn probe_zones<P: SiteProber>(prober: &P, zones: &mut [ZoneStatus]) {
    let mut queries = Vec::new();
    for zone in zones {
        for server in zone.servers.values_mut() {
            if let Some(address) = server.address {
                let probe = dns(address, &zone.name, "SOA", DnsExpect::Authoritative);
                queries.push(async move { server.result = once(prober, probe).await });
            }
        }
    }
    in_time(queries).await;
}

/// Has an entry for each host that the cluster publishes and serves, also without any answer.
async fn resolve_hosts<P: SiteProber>(
    prober: &P,
    topology: &HealthTopology,
    zones: &[ZoneStatus],
    answers: &[SiteAnswer],
) -> HostAnswers {
    let mut hosts: BTreeSet<&str> = answers.iter().map(|it| split_url(&it.url).0).collect();
    hosts.retain(|host| topology.published.contains(*host));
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
async fn resolve<P: SiteProber>(
    prober: &P,
    server: SocketAddr,
    host: &str,
    zone: &str,
) -> Option<HostAnswer> {
    let (mut name, below) = (host.to_owned(), format!(".{zone}"));
    for _ in 0..MOST_ALIASES {
        // Where no record is expected, the result lists those of the answer.
        let found = once(
            prober,
            dns(server, &name, "A", DnsExpect::Answer(Vec::new())),
        )
        .await?;
        if !found.ok {
            let is_final = !found.is_silent() && (name == zone || name.ends_with(&below));
            return is_final.then_some(Err(found.seen));
        }
        if !found.seen.is_empty() {
            return Some(Ok(found
                .seen
                .split(", ")
                .filter_map(|it| it.parse().ok())
                .collect()));
        }
        let alias = once(
            prober,
            dns(server, &name, "CNAME", DnsExpect::Answer(Vec::new())),
        )
        .await;
        let alias = alias.filter(|it| it.ok && !it.seen.is_empty())?;
        name = alias.seen.trim_end_matches('.').to_owned();
    }
    None
}
