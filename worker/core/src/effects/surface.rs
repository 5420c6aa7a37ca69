//! What one commit offers to the outside, and how two commits differ in it.

use std::collections::BTreeMap;

use super::change::{Extent, PublicChange, PublicThing};
use super::ports::PublicPorts;
use super::records::PublicRecords;
use crate::finding::Location;
use crate::model::Model;
use crate::release::OfferedPort;

#[derive(Debug, Clone)]
pub struct Surface {
    /// Address of a site's host → the owner's line.
    sites: BTreeMap<String, Location>,
    /// Names that a certificate is for → what the owner calls it, and where.
    certificates: BTreeMap<Vec<String>, (String, Location)>,
    records: PublicRecords,
    ports: PublicPorts,
}

impl Surface {
    /// `ports` are the bundle's.
    pub fn new(model: &Model, ports: &[OfferedPort]) -> Self {
        let sites = model.sites.values().flat_map(|site| {
            site.names().flat_map(move |host| {
                let is_secure = model.holder(site, host).tls.is_some();
                let scheme = if is_secure { "https" } else { "http" };
                let paths = site.paths().filter(|_| site.hosts.contains(host));
                let mut parts: Vec<_> = paths
                    .map(|path| (path.as_str(), site.place(path)))
                    .collect();
                if parts.is_empty() {
                    parts.push(("", site.place(host)));
                }
                parts
                    .into_iter()
                    .map(move |(path, at)| (format!("{scheme}://{host}{path}/"), at))
            })
        });
        let certificates = model.certificates.iter().map(|(name, certificate)| {
            let hosts = certificate.names.iter().map(|host| host.to_string());
            let mut hosts: Vec<String> = hosts.collect();
            hosts.sort();
            (hosts, (name.to_string(), certificate.whole()))
        });
        Self {
            sites: sites.collect(),
            certificates: certificates.collect(),
            records: PublicRecords::new(model),
            ports: PublicPorts::new(model, ports),
        }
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
            if !other.sites.contains_key(url) {
                changes.push(change(PublicThing::Site { url: url.clone() }, at));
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
