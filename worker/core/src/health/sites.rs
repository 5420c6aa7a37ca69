//! Zones and sites as visitors find them: through the name servers, then through each edge whose
//! address those hand out.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use super::state::HealthState;
use crate::gate::{DnsExpect, Probe, ProbeResult};
use crate::ids::{ComponentName, NodeName};
use crate::members::Machines;
use crate::model::names::{HostName, Label};
use crate::model::{Model, SitesByHost, published_address, zone_of};
use crate::observed::Observed;
use crate::report::site_health::SiteAnswer;

#[derive(Debug, Clone)]
pub struct ZoneStatus {
    pub name: String,
    pub servers: BTreeMap<NodeName, NameServer>,
    /// It also has secondaries that are no nodes, which are not probed.
    has_other_servers: bool,
}

#[derive(Debug, Clone)]
pub struct NameServer {
    pub address: Option<SocketAddr>,
    /// Resolvers query it; false for a hidden primary.
    pub is_public: bool,
    pub result: Option<ProbeResult>,
}

/// What a name server answers for a host: its addresses, or an error such as NXDOMAIN.
pub type HostAnswer = Result<Vec<IpAddr>, String>;
pub type HostAnswers = BTreeMap<String, BTreeMap<NodeName, HostAnswer>>;

/// A site by the worst of its URLs, or a component's own URL.
#[derive(Debug, Clone)]
pub struct SiteStatus {
    pub site: Option<Label>,
    /// Its main host with its path.
    pub name: String,
    pub state: HealthState,
    /// `None` where an edge was not probed.
    pub edges: BTreeMap<NodeName, Option<ProbeResult>>,
    pub(super) url: String,
    /// It fails at most of the addresses that visitors get.
    pub(super) mostly_fails: bool,
    /// Its zone, if no name server answers for that.
    pub(super) dead_zone: Option<String>,
    /// The name servers that have the zone and not the host.
    pub(super) unresolved: Vec<NodeName>,
}

pub(super) fn state_of(result: Option<&ProbeResult>) -> HealthState {
    match result {
        Some(result) if result.ok => HealthState::Up,
        Some(_) => HealthState::Down,
        None => HealthState::Unknown,
    }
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

impl ZoneStatus {
    /// The zones that are rolled out, without results. `dark`: nodes that should serve and cannot
    /// report their gates.
    pub fn unprobed(model: &Model, observed: &Observed, dark: &[&NodeName]) -> Vec<Self> {
        let reported = reported_servers(model, observed);
        let zones = model.zones.iter().filter_map(|(name, zone)| {
            let public = model.nodes_of(zone.answering());
            let mut nodes = model.nodes_of(&zone.primary);
            nodes.extend(&public);
            let address = |node: &NodeName| reported.get(&(name.as_str(), node.clone())).copied();
            let is_rolled_out = nodes.iter().any(|node| address(node).is_some())
                || (!nodes.is_empty() && nodes.iter().all(|node| dark.contains(node)));
            let servers = nodes.iter().map(|node| {
                let is_public = public.contains(node);
                let assumed = published_address(model, node)
                    .filter(|_| is_public && dark.contains(node))
                    .map(|ip| SocketAddr::new(ip, 53));
                let server = NameServer {
                    address: address(node).or(assumed),
                    is_public,
                    result: None,
                };
                ((*node).clone(), server)
            });
            is_rolled_out.then(|| Self {
                name: name.as_str().to_owned(),
                servers: servers.collect(),
                has_other_servers: !zone.secondaries.address.is_empty(),
            })
        });
        zones.collect()
    }

    pub fn of_host<'a>(zones: &'a [Self], model: &Model, host: &str) -> Option<&'a Self> {
        let (name, _) = zone_of(model, &host.parse::<HostName>().ok()?)?;
        zones.iter().find(|zone| zone.name == name.as_str())
    }

    pub(super) fn failing(&self) -> Vec<&NodeName> {
        let servers = self.servers.iter();
        let failing = servers.filter(|(_, server)| state_of(server.result.as_ref()).is_failing());
        failing.map(|(node, _)| node).collect()
    }

    pub(super) fn state(&self) -> HealthState {
        let public = self.servers.values().filter(|server| server.is_public);
        match public.map(|server| state_of(server.result.as_ref())).max() {
            Some(HealthState::Down) if !self.has_other_servers => HealthState::Down,
            _ if !self.failing().is_empty() => HealthState::Degraded,
            best => best.unwrap_or(HealthState::Unknown),
        }
    }
}

/// By zone and node: where the node's gates query it.
fn reported_servers<'a>(
    model: &Model,
    observed: &'a Observed,
) -> BTreeMap<(&'a str, NodeName), SocketAddr> {
    let (machines, mut found) = (Machines::from_model(model), BTreeMap::new());
    for node in observed.nodes.keys() {
        let release = observed
            .state(node)
            .and_then(|state| state.current.as_ref());
        for gate in release.into_iter().flat_map(|release| &release.gates) {
            if let Probe::Dns {
                server,
                name,
                expect,
                ..
            } = &gate.probe
                && !matches!(expect, DnsExpect::Answer(_))
                && machines.may_probe(node, gate)
            {
                found
                    .entry((name.as_str(), node.clone()))
                    .or_insert(*server);
            }
        }
    }
    found
}

impl SiteStatus {
    /// `dark_edges`: for edges that cannot report their sites, why port 80 fails there, if it does.
    pub fn all(
        model: &Model,
        answers: &[SiteAnswer],
        dark_edges: &BTreeMap<NodeName, Option<ProbeResult>>,
        zones: &[ZoneStatus],
        hosts: &HostAnswers,
    ) -> Vec<Self> {
        let by_host = SitesByHost::new(model);
        let site_of = |url: &str| {
            let (host, path) = split_url(url);
            by_host.site_at(host, path).map(|(name, _)| name)
        };
        let mut urls: BTreeMap<&str, Self> = BTreeMap::new();
        for SiteAnswer { node, url, result } in answers {
            let status = urls
                .entry(url.as_str())
                .or_insert_with(|| Self::unknown(model, site_of(url), url));
            status.edges.insert(node.clone(), result.clone());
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
            status.judge(model, zones, hosts);
        }
        all.sort_by_key(|it| {
            (
                it.name.clone(),
                it.state,
                !it.mostly_fails,
                it.failing().is_empty(),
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
            mostly_fails: false,
            dead_zone: None,
            unresolved: Vec::new(),
        }
    }

    fn judge(&mut self, model: &Model, zones: &[ZoneStatus], hosts: &HostAnswers) {
        let (host, none) = (split_url(&self.url).0, BTreeMap::new());
        self.dead_zone = ZoneStatus::of_host(zones, model, host)
            .filter(|zone| hosts.contains_key(host) && zone.state() == HealthState::Down)
            .map(|zone| zone.name.clone());
        let answers = hosts.get(host).unwrap_or(&none);
        let errors = answers.iter().filter(|(_, answer)| answer.is_err());
        self.unresolved = errors.map(|(node, _)| node.clone()).collect();
        let addresses: BTreeSet<&IpAddr> = answers.values().flatten().flatten().collect();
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
        let is_unresolved = !answers.is_empty() && self.unresolved.len() == answers.len();
        self.mostly_fails =
            failing * 2 > visited.len() || self.unresolved.len() * 2 > answers.len();
        self.state = match visited.into_iter().max() {
            _ if self.dead_zone.is_some() || is_unresolved => HealthState::Down,
            Some(HealthState::Down) => HealthState::Down,
            _ if failing > 0 || !self.unresolved.is_empty() => HealthState::Degraded,
            best => best.unwrap_or(HealthState::Unknown),
        };
    }

    /// The edges at which it fails, with what they answer.
    pub(super) fn failing(&self) -> Vec<(&NodeName, &str)> {
        let results = self
            .edges
            .iter()
            .filter_map(|(node, result)| Some((node, result.as_ref()?)));
        let failing = results.filter(|(_, result)| !result.ok);
        failing
            .map(|(node, result)| (node, result.seen.as_str()))
            .collect()
    }
}
