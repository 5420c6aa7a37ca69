//! Derives the certificates to be ordered from the definitions, with everything that an order must
//! know of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::{IpAddr, SocketAddr};

use crate::collect::CollectMap as _;
use crate::ids::{Digest, NodeName};
use crate::model::acme::{Authority, KeyType, Ordered};
use crate::model::http_routing::{RoutedAddress, Routing, reach_through};
use crate::model::names::{CertName, DomainName, HostName, Label};
use crate::model::spelling::mail_address;
use crate::model::zone::Zone;
use crate::model::{
    Certificate, Challenge, Model, Placement, address_in, address_of, derive, zone_of,
};

const DNS_PORT: u16 = 53;

/// One certificate to be ordered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredCertificate {
    pub name: Label,
    pub names: Vec<CertName>,
    pub key: KeyType,
    pub profile: Option<Label>,
    /// In the order in which they are tried; never empty.
    pub authorities: Vec<Authority>,
    pub contact: Vec<String>,
    /// By name: the addresses to which an authority sends its HTTP-01 requests. A name that is
    /// missing here must be resolved.
    pub ways: BTreeMap<HostName, Vec<RoutedAddress>>,
    /// By name: the cluster's zones that resolve it, which are its own and those of its aliases.
    pub through: BTreeMap<HostName, BTreeSet<DomainName>>,
    /// All zones of the cluster, each with the names of its servers.
    pub zones: BTreeMap<DomainName, Vec<HostName>>,
    /// Set if the names are validated through DNS instead.
    pub dns: Option<Dns>,
    /// By a node's address: where its sshd listens. A node that cannot be reached there either is
    /// down as a whole.
    pub sshd: BTreeMap<IpAddr, (String, u16)>,
}

/// What the worker needs to validate names through DNS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dns {
    /// The zone for challenge records.
    pub zone: DomainName,
    pub primary: Server,
    /// All servers that answer for the zone: each must have a record before the authority queries
    /// it.
    pub secondaries: Vec<Server>,
    /// By name without `*.`.
    pub names: BTreeMap<HostName, ChallengeTarget>,
}

/// Where an authority looks for the record of one name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChallengeTarget {
    /// `_acme-challenge.<name>`, which must be an alias of `target`.
    pub owner: DomainName,
    pub target: DomainName,
    /// The cluster's zone that holds the name, if there is one.
    pub zone: Option<DomainName>,
    /// The servers that answer for that zone; empty without one.
    pub servers: Vec<Server>,
}

/// A name server of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    pub node: NodeName,
    pub socket: SocketAddr,
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.node, self.socket.ip())
    }
}

impl DesiredCertificate {
    /// How the authority validates the names.
    pub fn challenge(&self) -> Challenge {
        match self.dns {
            Some(_) => Challenge::Dns,
            None => Challenge::Http,
        }
    }

    /// The cluster's zones that contain this one, the zone itself first, each with the names of its
    /// servers.
    pub fn upwards(&self, zone: &DomainName) -> Vec<(&DomainName, &[HostName])> {
        let mut rest = zone.as_str();
        let mut found = Vec::new();
        loop {
            if let Some((own, servers)) = self.zones.get_key_value(rest) {
                found.push((own, servers.as_slice()));
            }
            match rest.split_once('.') {
                Some((_, above)) => rest = above,
                None => return found,
            }
        }
    }

    /// What the certificate is to be. If this changes, it is ordered again.
    pub fn terms(&self) -> Digest {
        let mut names: Vec<&str> = self.names.iter().map(CertName::as_str).collect();
        names.sort_unstable();
        let profile = self.profile.as_ref().map_or("", |profile| profile.as_str());
        let head = [key_word(self.key), profile];
        Digest::of_parts(head.into_iter().chain(names).map(str::as_bytes))
    }
}

/// The key's kind as definitions write it.
pub(crate) fn key_word(key: KeyType) -> &'static str {
    match key {
        KeyType::EcdsaP256 => "ecdsa-p256",
        KeyType::EcdsaP384 => "ecdsa-p384",
        KeyType::Rsa2048 => "rsa-2048",
        KeyType::Rsa4096 => "rsa-4096",
    }
}

/// All certificates to be ordered, by name.
pub fn desired(model: &Model) -> Vec<DesiredCertificate> {
    let Some(acme) = &model.cluster.acme else {
        return Vec::new();
    };
    let zones = derive::zones(model);
    let all = model
        .certificates
        .iter()
        .filter_map(|(name, own)| Some((name, own, own.acme.as_ref()?)));
    all.map(|(name, certificate, ordered)| {
        let names: Vec<CertName> = certificate
            .names
            .iter()
            .map(|at| at.value.clone())
            .collect();
        let dns = dns(model, certificate);
        let hosts = names
            .iter()
            .filter(|_| !model.by_dns(certificate))
            .filter_map(CertName::host);
        let (mut ways, mut through) = (BTreeMap::new(), BTreeMap::new());
        for host in hosts {
            if let (Routing::Ways(found), passed) = reach_through(model, &zones, &host) {
                ways.insert(host.clone(), found);
                through.insert(host, passed);
            }
        }
        DesiredCertificate {
            name: name.clone(),
            ways,
            through,
            zones: name_servers(model),
            dns,
            names,
            key: ordered.key.unwrap_or(acme.key),
            profile: ordered.profile.clone().or_else(|| acme.profile.clone()),
            authorities: authorities(ordered, acme.authorities.iter().map(|at| &at.value)),
            contact: acme.contact.iter().map(|at| mail_address(at)).collect(),
            sshd: sshd(model),
        }
    })
    .filter(|certificate| !certificate.authorities.is_empty())
    .collect()
}

/// The host and port of each node's SSH logins, by every address of the node. Behind a jump node
/// the port is silent in any case, so it does not tell whether the node is down.
fn sshd(model: &Model) -> BTreeMap<IpAddr, (String, u16)> {
    let mut all = BTreeMap::new();
    for node in model.nodes.values().filter(|node| node.ssh.jump.is_empty()) {
        let ssh = &node.ssh;
        let within = || Some(address_of(node, ssh.network.as_ref()?)?.to_string());
        let host = ssh.address.as_ref().map(|host| host.to_string());
        let Some(host) = host.or_else(within) else {
            continue;
        };
        let addresses = node.addresses.values().map(|own| own.value);
        all.extend(addresses.map(|own| (own, (host.clone(), ssh.port.get()))));
    }
    all
}

fn name_servers(model: &Model) -> BTreeMap<DomainName, Vec<HostName>> {
    let servers = |zone: &Zone| zone.nameservers.iter().map(|at| at.value.clone()).collect();
    let all = model.zones.iter();
    all.map(|(name, zone)| (name.clone(), servers(zone)))
        .collect_map()
}

fn dns(model: &Model, certificate: &Certificate) -> Option<Dns> {
    if !model.by_dns(certificate) {
        return None;
    }
    let zone = model.dynamic_zone()?;
    let definition = model.zones.get(&zone)?;
    let names = certificate.names.iter().filter_map(|name| {
        let alias = model.challenge_alias(name)?;
        let own = zone_of(model, &name.base());
        let zone = own.map(|(zone, _)| zone.clone());
        let servers = own.map_or_else(Vec::new, |(_, own)| servers(model, own.answering()));
        let target = ChallengeTarget {
            owner: alias.owner,
            target: alias.target,
            zone,
            servers,
        };
        Some((name.base(), target))
    });
    Some(Dns {
        primary: servers(model, &definition.primary).into_iter().next()?,
        secondaries: servers(model, definition.answering()),
        names: names.collect_map(),
        zone,
    })
}

fn servers(model: &Model, placement: &Placement) -> Vec<Server> {
    let dns = model
        .cluster
        .acme
        .as_ref()
        .and_then(|acme| acme.dns.as_ref());
    let network = dns.and_then(|dns| dns.network.as_deref());
    let nodes = model.nodes_of(placement).into_iter();
    nodes
        .filter_map(|node| {
            Some(Server {
                socket: SocketAddr::new(address_in(model, node, network)?, DNS_PORT),
                node: node.clone(),
            })
        })
        .collect()
}

fn authorities<'a>(
    ordered: &Ordered,
    all: impl Iterator<Item = &'a Authority> + Clone,
) -> Vec<Authority> {
    if ordered.authorities.is_empty() {
        return all.cloned().collect();
    }
    let named = ordered.authorities.iter();
    let found = named.filter_map(|name| all.clone().find(|own| own.name == name.value));
    found.cloned().collect()
}
