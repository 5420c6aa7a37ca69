//! What one commit offers to the outside, and how two commits differ in it.

use std::collections::BTreeMap;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::model::Model;
use windlass_model::release::OfferedPort;

use super::change::{Extent, PublicChange, PublicThing};
use super::ports::PublicPorts;
use super::records::PublicRecords;

#[derive(Debug, Clone)]
pub struct Surface {
    /// Address of a site's host → the owner's line.
    sites: BTreeMap<String, Location>,
    /// Host with path, or port → the owner's line, if it has `allow` or `auth`.
    guards: BTreeMap<String, Option<Location>>,
    /// Names that a certificate is for → what the owner calls it, and where.
    certificates: BTreeMap<Vec<String>, (String, Location)>,
    records: PublicRecords,
    ports: PublicPorts,
}

impl Surface {
    /// `ports` are the bundle's.
    pub fn new(model: &Model, ports: &[OfferedPort]) -> Self {
        let (mut sites, mut guards) = (BTreeMap::new(), BTreeMap::new());
        for site in model.sites.values() {
            for name in site.names() {
                let is_secure = model.holder(site, name).tls.is_some();
                let scheme = if is_secure { "https" } else { "http" };
                let is_host = site.hosts.contains(name);
                let paths = site.paths().filter(|_| is_host);
                let mut parts: Vec<_> = paths
                    .map(|path| (path.as_str(), site.place(path)))
                    .collect();
                if parts.is_empty() {
                    parts.push(("", site.place(name)));
                }
                for (path, at) in parts {
                    guards.insert(
                        format!("{name}{path}"),
                        (is_host && site.is_guarded()).then(|| at.clone()),
                    );
                    sites.insert(format!("{scheme}://{name}{path}/"), at);
                }
            }
        }
        for forward in model.forwards.values() {
            for ports in forward.listen.iter() {
                let at = forward.allow.as_ref().map(|_| forward.place(ports));
                guards.insert(format!("port {ports}"), at);
            }
        }
        let certificates = model.certificates.iter().map(|(name, certificate)| {
            let hosts = certificate.names.iter().map(|host| host.to_string());
            let mut hosts: Vec<String> = hosts.collect();
            hosts.sort();
            (hosts, (name.to_string(), certificate.whole()))
        });
        Self {
            sites,
            guards,
            certificates: certificates.collect_map(),
            records: PublicRecords::new(model),
            ports: PublicPorts::new(model, ports),
        }
    }

    /// Whether everyone is served there, if only by the site of a shorter path.
    fn is_open(&self, of: &str) -> bool {
        let shorter = std::iter::successors(Some(of), |own| Some(own.rsplit_once('/')?.0));
        let mut guards = shorter.filter_map(|own| self.guards.get(own));
        guards.next().is_some_and(Option::is_none)
    }

    fn only_here(&self, other: &Self, added: bool) -> Vec<PublicChange> {
        let change = |what, at: &Location| PublicChange {
            added,
            what,
            nodes: Vec::new(),
            at: Some(at.clone()),
            extent: Extent::default(),
        };
        let mut changes = self.records.only_here(&other.records, added);
        changes.extend(self.ports.only_here(&other.ports, added));
        for (url, at) in &self.sites {
            // A path that gets or loses its guard is online before and after.
            let of = url
                .split_once("://")
                .map_or("", |(_, rest)| rest.trim_end_matches('/'));
            let is_guard = self.guards.get(of).is_some_and(Option::is_some)
                && !other.guards.contains_key(of)
                && other.is_open(of);
            if !other.sites.contains_key(url) && !is_guard {
                changes.push(change(PublicThing::Site { url: url.clone() }, at));
            }
        }
        for (of, at) in &self.guards {
            if let Some(at) = at.as_ref().filter(|_| other.is_open(of)) {
                changes.push(change(PublicThing::Guard { of: of.clone() }, at));
            }
        }
        for (hosts, (name, at)) in &self.certificates {
            if !other.certificates.contains_key(hosts) {
                let (name, hosts) = (name.clone(), hosts.clone());
                changes.push(change(PublicThing::Certificate { name, hosts }, at));
            }
        }
        changes
    }
}

/// Removed things first, then added ones; each sorted. Without a base: empty.
pub fn between(base: Option<&Surface>, result: &Surface) -> Vec<PublicChange> {
    let Some(base) = base else {
        return Vec::new();
    };
    let mut changes = base.only_here(result, false);
    changes.extend(result.only_here(base, true));
    changes.sort();
    changes
}
