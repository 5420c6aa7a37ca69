//! Sites as visitors find them: through the name servers, then through each edge whose
//! address those hand out.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use windlass_engine::observed::Observed;
use windlass_model::gate::{Probe, ProbeResult};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::names::Label;
use windlass_model::model::{Model, SitesByHost};
use windlass_model::reason::ProbeFailure;

use super::state::{HealthState, state_of};
use super::topology::{HealthTopology, PublishedHosts};
use super::zones::ZoneStatus;
use crate::report::site_health::SiteAnswer;

/// What a name server answers for a host: its addresses, or an error such as NXDOMAIN.
pub type HostAnswer = Result<Vec<IpAddr>, String>;
pub type HostAnswers = BTreeMap<String, BTreeMap<NodeName, HostAnswer>>;

/// What the probes along a visitor's way found.
#[derive(Debug)]
pub struct VisitorResults {
    pub zones: Vec<ZoneStatus>,
    pub hosts: HostAnswers,
    pub answers: Vec<SiteAnswer>,
    /// For edges that cannot report their sites: why port 80 fails there, if it does.
    pub dark_edges: BTreeMap<NodeName, Option<ProbeResult>>,
    /// Connections to the edges' IPv6 addresses, as far as this machine can try them.
    pub ipv6: BTreeMap<SocketAddr, ProbeResult>,
}

/// A site by the worst of its URLs, or a component's own URL.
#[derive(Debug, Clone)]
pub struct SiteStatus {
    pub site: Option<Label>,
    /// Its main host with its path.
    pub name: String,
    pub state: HealthState,
    /// `None` where an edge was not probed.
    pub edges: BTreeMap<NodeName, Option<ProbeResult>>,
    /// The same over IPv6, for the edges at which it works otherwise.
    pub(super) ipv6: BTreeMap<NodeName, Option<ProbeResult>>,
    pub(super) url: String,
    /// It fails at most of the addresses that visitors get.
    pub(super) mostly_fails: bool,
    /// Its zone, if no name server answers for that.
    pub(super) dead_zone: Option<String>,
    /// The name servers that have the zone, and no address or a wrong one for the host.
    pub(super) unresolved: Vec<NodeName>,
    pub(super) wrong_address: Option<IpAddr>,
}

/// Host and path.
pub fn split_url(url: &str) -> (&str, &str) {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    (host.split_once(':').map_or(host, |(host, _)| host), path)
}

/// The components on this node that have a gate of this kind.
pub(super) fn servers<'a>(
    observed: &'a Observed,
    node: &NodeName,
    is_kind: fn(&Probe) -> bool,
) -> BTreeSet<&'a ComponentName> {
    let release = observed
        .state(node)
        .and_then(|state| state.current.as_ref());
    let gates = release.into_iter().flat_map(|release| &release.gates);
    gates
        .filter(|gate| is_kind(&gate.probe))
        .map(|gate| &gate.component)
        .collect()
}

impl SiteStatus {
    /// `records`: the right addresses, of the hosts for which they are known.
    pub fn all(
        topology: &HealthTopology,
        found: &VisitorResults,
        records: &PublishedHosts,
    ) -> Vec<Self> {
        let (model, answers, dark_edges) = (&*topology.model, &found.answers, &found.dark_edges);
        let by_host = SitesByHost::new(model);
        let site_of = |url: &str| {
            let (host, path) = split_url(url);
            by_host.site_at(host, path).map(|(name, _)| name)
        };
        let mut urls: BTreeMap<&str, Self> = BTreeMap::new();
        for answer @ SiteAnswer { node, url, result } in answers {
            let status = urls
                .entry(url.as_str())
                .or_insert_with(|| Self::unknown(model, site_of(url), url));
            status.edges.insert(node.clone(), result.clone());
            if let Some(socket) = topology
                .ipv6_socket(answer)
                .filter(|_| status.site.is_some())
            {
                status
                    .ipv6
                    .insert(node.clone(), found.ipv6.get(&socket).cloned());
            }
        }
        let probed: BTreeSet<&Label> = urls.keys().filter_map(|url| site_of(url)).collect();
        let others = model.sites.keys().filter(|name| !probed.contains(name));
        let others = others.map(|name| Self::unknown(model, Some(name), ""));
        // A site that the reachable edges do not have is not rolled out.
        let all_dark = answers
            .iter()
            .all(|answer| dark_edges.contains_key(&answer.node));
        let mut all: Vec<Self> = urls.into_values().chain(others).collect();
        for status in all
            .iter_mut()
            .filter(|status| all_dark || !status.edges.is_empty())
        {
            for (node, result) in dark_edges.iter().filter(|_| status.site.is_some()) {
                let known = status.edges.entry(node.clone()).or_default();
                *known = known.take().or_else(|| result.clone());
            }
            status.judge(model, found, records);
        }
        all.sort_by_key(|it| {
            (
                it.name.clone(),
                it.state,
                !it.mostly_fails,
                it.failing().is_empty(),
                !it.is_closed(),
            )
        });
        all.dedup_by(|later, first| later.name == first.name);
        all
    }

    fn unknown(model: &Model, label: Option<&Label>, url: &str) -> Self {
        let name = label.and_then(|label| {
            let site = model.sites.get(label)?;
            let path = site.paths().next().map_or("", |path| path.as_str());
            Some(format!("{}{path}", site.hosts.first()?.as_str()))
        });
        let name = name.unwrap_or_else(|| url.to_owned());
        Self {
            site: label.cloned(),
            url: if url.is_empty() {
                format!("http://{name}")
            } else {
                url.to_owned()
            },
            name,
            state: HealthState::Unknown,
            edges: BTreeMap::new(),
            ipv6: BTreeMap::new(),
            wrong_address: None,
            mostly_fails: false,
            dead_zone: None,
            unresolved: Vec::new(),
        }
    }

    fn judge(&mut self, model: &Model, found: &VisitorResults, records: &PublishedHosts) {
        let (zones, hosts) = (&found.zones, &found.hosts);
        let (host, none) = (split_url(&self.url).0, BTreeMap::new());
        self.dead_zone = ZoneStatus::of_host(zones, model, host)
            .filter(|zone| hosts.contains_key(host) && zone.state() == HealthState::Down)
            .map(|zone| zone.name.clone());
        let answers = hosts.get(host).unwrap_or(&none);
        let right = records.get(host);
        let is_wrong = |address: &IpAddr| right.is_some_and(|right| !right.contains(address));
        let errors = answers
            .iter()
            .filter(|(_, answer)| answer.is_err() || answer.iter().flatten().any(is_wrong));
        self.unresolved = errors.map(|(node, _)| node.clone()).collect();
        let addresses: BTreeSet<&IpAddr> = answers.values().flatten().flatten().collect();
        self.wrong_address = addresses.iter().map(|it| **it).find(is_wrong);
        let is_handed_out = |name: &NodeName| {
            let node = model.nodes.get(name);
            node.is_some_and(|node| {
                node.addresses
                    .values()
                    .any(|at| addresses.contains(&at.value))
            })
        };
        // Without an answer that names an edge, as behind a CDN, visitors may come to any.
        let any_edge = !self.edges.keys().any(is_handed_out);
        let visited: Vec<HealthState> = self
            .edges
            .iter()
            .filter(|(node, _)| any_edge || is_handed_out(node))
            .map(|(_, result)| state_of(result.as_ref()))
            .collect();
        let failing = visited.iter().filter(|state| state.is_failing()).count();
        let is_unresolved = !answers.is_empty() && addresses.iter().copied().all(is_wrong);
        self.mostly_fails =
            failing * 2 > visited.len() || self.unresolved.len() * 2 > answers.len();
        self.state = match visited.into_iter().max() {
            _ if self.dead_zone.is_some() || is_unresolved => HealthState::Down,
            Some(HealthState::Down) => HealthState::Down,
            _ if failing > 0 || !self.unresolved.is_empty() => HealthState::Degraded,
            _ if self.ipv6.values().flatten().any(|result| !result.ok) => HealthState::Degraded,
            best => best.unwrap_or(HealthState::Unknown),
        };
    }

    /// Whether the edges answer 503 as their gates expect, which they do for a site with `closed`.
    pub fn is_closed(&self) -> bool {
        let mut results = self.edges.values().flatten();
        self.state == HealthState::Up
            && results.any(|it| it.ok && ProbeFailure::parse(&it.seen) == ProbeFailure::Status(503))
    }

    /// The state for people. Programs get `up` for a closed site, because it is no fault.
    pub fn word(&self) -> &'static str {
        if self.is_closed() {
            "closed"
        } else {
            self.state.word()
        }
    }

    /// The edges at which it fails, with what they answer.
    pub(super) fn failing(&self) -> Vec<(&NodeName, &str)> {
        let results = self
            .edges
            .iter()
            .chain(&self.ipv6)
            .filter_map(|(node, result)| Some((node, result.as_ref()?)));
        let failing = results.filter(|(_, result)| !result.ok);
        failing
            .map(|(node, result)| (node, result.seen.as_str()))
            .collect()
    }
}
