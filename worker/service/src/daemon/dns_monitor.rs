//! Notes for the web UI where the sites' names lead in public DNS. Nothing is decided by it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use tokio::time::Instant;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::ClusterName;
use windlass_model::model::http_routing::{Routing, reach};
use windlass_model::model::names::{HostName, Label};
use windlass_model::model::trusted_proxies::is_trusted_proxy;
use windlass_model::model::{Model, Placement, Site, derive};

use crate::acme::{DnsLookup, Resolver};
use crate::periodic::PeriodicTask;
use crate::roll::cluster_observation::ObservationCache;
use crate::roll::observation_details::SiteLookup;

const TICK: Duration = Duration::from_secs(2);
const EVERY: Duration = Duration::from_secs(600);
/// For the sites that are not known to lead here.
const UNWELL_EVERY: Duration = Duration::from_secs(60);
/// Public resolvers limit the questions of one client.
const AT_ONCE: usize = 4;

type Lookups = BTreeMap<HostName, DnsLookup<IpAddr>>;

pub(super) struct DnsMonitor {
    cluster: ClusterName,
    resolver: Resolver,
    observations: ObservationCache,
    last_model: Option<Arc<Model>>,
    lookups: Lookups,
    due: Instant,
    all_due: Instant,
}

impl PeriodicTask for DnsMonitor {
    const NAME: &'static str = "public-dns";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        if let Some(nodes) = self.observations.get(&self.cluster).nodes {
            let is_known = self
                .last_model
                .as_ref()
                .is_some_and(|it| Arc::ptr_eq(it, &nodes.model));
            if !is_known || Instant::now() >= self.due {
                self.refresh(Arc::clone(&nodes.model)).await;
            }
        }
        Ok(TICK)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl DnsMonitor {
    pub(super) fn new(
        cluster: ClusterName,
        resolver: Resolver,
        observations: ObservationCache,
    ) -> Self {
        Self {
            cluster,
            resolver,
            observations,
            last_model: None,
            lookups: Lookups::new(),
            due: Instant::now(),
            all_due: Instant::now(),
        }
    }

    async fn refresh(&mut self, model: Arc<Model>) {
        let is_all_due = Instant::now() >= self.all_due;
        let sites = judged(&model, &self.lookups);
        let names: BTreeSet<_> = model
            .sites
            .iter()
            .filter(|(name, _)| is_all_due || sites.get(*name) != Some(&SiteLookup::Here))
            .flat_map(|(_, site)| hosts(site))
            .collect();
        if is_all_due {
            self.all_due = Instant::now() + EVERY;
            self.lookups.retain(|host, _| names.contains(host));
        }
        let asked = stream::iter(names).map(|host| self.look_up(host));
        let mut found: Vec<_> = asked.buffer_unordered(AT_ONCE).collect().await;
        found.retain(|(_, lookup)| !matches!(lookup, DnsLookup::Unknown(_)));
        self.lookups.extend(found);
        let sites = Arc::new(judged(&model, &self.lookups));
        self.observations
            .change(&self.cluster, |observation| observation.dns = sites);
        (self.last_model, self.due) = (Some(model), Instant::now() + UNWELL_EVERY);
    }

    async fn look_up(&self, host: HostName) -> (HostName, DnsLookup<IpAddr>) {
        let found = self.resolver.addresses(host.as_str()).await;
        (host, found)
    }
}

/// Without wildcards.
fn hosts(site: &Site) -> impl Iterator<Item = HostName> {
    let names = site.names().filter(|own| !own.is_wildcard());
    names.filter_map(|own| own.as_str().parse().ok())
}

/// Each site by the worst of its names. It leads here only if all of them do.
fn judged(model: &Model, lookups: &Lookups) -> BTreeMap<Label, SiteLookup> {
    let zones = derive::zones(model);
    let edge = Placement::Role(model.cluster.edge.role.clone());
    let nodes = model
        .nodes_of(&edge)
        .into_iter()
        .filter_map(|name| model.nodes.get(name));
    let of_edge = nodes.flat_map(|own| own.addresses.values());
    let of_edge: BTreeSet<IpAddr> = of_edge.map(|own| own.value).collect();
    let judge = |host: HostName| {
        let found = match lookups.get(&host)? {
            DnsLookup::These(found) => found,
            DnsLookup::Nothing => return Some(SiteLookup::Nowhere(host)),
            DnsLookup::Unknown(_) => return None,
        };
        // A zone may name a router's address, behind which a node stands.
        let ways = match reach(model, &zones, &host) {
            Routing::Ways(ways) => ways,
            Routing::Elsewhere | Routing::Nowhere => Vec::new(),
        };
        let is_ours = |own: &IpAddr| {
            of_edge.contains(own)
                || ways.iter().any(|way| way.address == *own)
                || is_trusted_proxy(model, *own)
        };
        let foreign = found.iter().filter(|own| !is_ours(own)).min();
        Some(foreign.map_or(SiteLookup::Here, |own| SiteLookup::Elsewhere(host, *own)))
    };
    let sites = model.sites.iter().filter_map(|(name, site)| {
        let all: Vec<_> = hosts(site).map(judge).collect();
        let is_unsure = all.contains(&None);
        let worst = all.into_iter().flatten().min()?;
        (worst != SiteLookup::Here || !is_unsure).then(|| (name.clone(), worst))
    });
    sites.collect_map()
}

#[cfg(test)]
mod tests {
    use windlass_model::snapshot::Snapshot;

    use super::*;

    const CLUSTER: &str = "name: demo\norder: [vps1]\ndomain: example.org\nnetworks: { public: 192.0.2.0/24 }\nedge: { role: edge, network: public }\ncomponents: { haproxy: { vars: { trusted_proxies: [cloudflare] } } }\n";
    const NODE: &str = "roles: [edge]\naddresses: { public: 192.0.2.1 }\nssh: { network: public, host_keys: [\"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"] }\n";
    const SITE: &str =
        "hosts: [a.example.net, b.example.net, '*.example.net']\non: { role: edge }\nport: 8081\n";

    #[test]
    fn a_site_is_judged_by_the_worst_of_its_names() {
        let files = [
            ("cluster.yaml", CLUSTER),
            ("nodes/vps1.yaml", NODE),
            ("sites/shop.yaml", SITE),
        ];
        let loaded = windlass_model::model::load(&Snapshot::of_texts("a", files));
        let model = loaded
            .model
            .unwrap_or_else(|| panic!("{:?}", loaded.findings));
        let [a, b]: [HostName; 2] =
            ["a.example.net", "b.example.net"].map(|own| own.parse().unwrap());
        let of = |of_a, of_b| {
            let lookups = [(a.clone(), of_a), (b.clone(), of_b)].into();
            judged(&model, &lookups).into_values().next()
        };
        let [own, foreign]: [IpAddr; 2] =
            ["192.0.2.1", "2001:db8::7"].map(|own| own.parse().unwrap());
        let here = || DnsLookup::These(vec![own]);
        let silent = || DnsLookup::Unknown(String::new());
        let proxied = DnsLookup::These(vec![IpAddr::from([104, 16, 0, 1])]);
        assert_eq!(of(here(), proxied), Some(SiteLookup::Here));
        assert_eq!(of(here(), here()), Some(SiteLookup::Here));
        assert_eq!(
            of(here(), DnsLookup::These(vec![own, foreign])),
            Some(SiteLookup::Elsewhere(b.clone(), foreign))
        );
        assert_eq!(
            of(DnsLookup::Nothing, silent()),
            Some(SiteLookup::Nowhere(a.clone()))
        );
        assert_eq!(of(here(), silent()), None);
    }
}
