//! Notes for the page where the sites' names lead in public DNS. Nothing is decided by it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use windlass_core::ids::ClusterName;
use windlass_core::model::http_routing::{Routing, reach};
use windlass_core::model::names::{HostName, Label};
use windlass_core::model::{Model, Site, derive};

use crate::acme::{DnsLookup, Resolver};
use crate::roll::cluster_survey::SurveyCache;
use crate::roll::survey_details::SiteDns;

const TICK: Duration = Duration::from_secs(2);
/// Until all names are looked up again; new ones are at once.
const EVERY: Duration = Duration::from_secs(600);
/// Public resolvers limit the questions of one client.
const AT_ONCE: usize = 4;

type Lookups = BTreeMap<HostName, DnsLookup<IpAddr>>;

pub(super) struct DnsSurvey {
    pub(super) cluster: ClusterName,
    pub(super) resolver: Resolver,
    pub(super) surveys: SurveyCache,
}

impl DnsSurvey {
    pub(super) async fn run(self, stop: CancellationToken) {
        stop.run_until_cancelled(Box::pin(self.survey_for_ever()))
            .await;
    }

    async fn survey_for_ever(&self) {
        let (mut due, mut surveyed, mut lookups) = (Instant::now(), None, Lookups::new());
        loop {
            sleep(TICK).await;
            let nodes = self.surveys.get(&self.cluster).nodes;
            let Some(model) = nodes.map(|own| Arc::clone(&own.model)) else {
                continue;
            };
            if Instant::now() >= due {
                lookups.clear();
                due = Instant::now() + EVERY;
            } else if surveyed
                .as_ref()
                .is_some_and(|own| Arc::ptr_eq(own, &model))
            {
                continue;
            }
            let names = model.sites.values().flat_map(|site| hosts(site));
            let new: BTreeSet<_> = names.filter(|own| !lookups.contains_key(own)).collect();
            let asked = stream::iter(new).map(|host| self.look_up(host));
            lookups.extend(asked.buffer_unordered(AT_ONCE).collect::<Vec<_>>().await);
            let sites = Arc::new(judged(&model, &lookups));
            self.surveys
                .change_with_details(&self.cluster, |_, details| details.dns = sites);
            surveyed = Some(model);
        }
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

/// Each site by the worst of its names. A name without an answer says nothing.
fn judged(model: &Model, lookups: &Lookups) -> BTreeMap<Label, SiteDns> {
    let zones = derive::zones(model);
    let of_nodes = model.nodes.values().flat_map(|own| own.addresses.values());
    let of_nodes: BTreeSet<IpAddr> = of_nodes.map(|own| own.value).collect();
    let judge = |host: HostName| {
        let found = match lookups.get(&host)? {
            DnsLookup::These(found) => found,
            DnsLookup::Nothing => return Some(SiteDns::Nowhere(host)),
            DnsLookup::Unknown(_) => return None,
        };
        // A zone may name a router's address, behind which a node stands.
        let ways = match reach(model, &zones, &host) {
            Routing::Ways(ways) => ways,
            Routing::Elsewhere | Routing::Nowhere => Vec::new(),
        };
        let is_ours =
            |own: &IpAddr| of_nodes.contains(own) || ways.iter().any(|way| way.address == *own);
        let foreign = found.iter().filter(|own| !is_ours(own)).min();
        Some(foreign.map_or(SiteDns::Here, |own| SiteDns::Elsewhere(host, *own)))
    };
    let sites = model.sites.iter();
    let sites =
        sites.filter_map(|(name, site)| Some((name.clone(), hosts(site).filter_map(judge).min()?)));
    sites.collect()
}

#[cfg(test)]
mod tests {
    use windlass_core::snapshot::Snapshot;

    use super::*;

    const CLUSTER: &str = "name: demo\norder: [vps1]\ndomain: example.org\nnetworks: { public: 192.0.2.0/24 }\nedge: { role: edge, network: public }\n";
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
        let loaded = windlass_core::model::load(&Snapshot::of_texts("a", files));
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
        assert_eq!(of(here(), here()), Some(SiteDns::Here));
        assert_eq!(
            of(here(), DnsLookup::These(vec![own, foreign])),
            Some(SiteDns::Elsewhere(b.clone(), foreign))
        );
        assert_eq!(
            of(DnsLookup::Nothing, silent()),
            Some(SiteDns::Nowhere(a.clone()))
        );
        assert_eq!(of(silent(), silent()), None);
    }
}
