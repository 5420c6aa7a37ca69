//! Validating names through DNS (DNS-01). The record that an authority asks for changes with every
//! order, so it is in a zone of its own that only the worker writes to. What leads there follows
//! from the certificates: an alias `_acme-challenge.<name>` in each zone of the repository, and the
//! delegation. So the operator writes no name twice.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::dns_provider::ChallengeProvider;
use super::names::{CertName, DomainName, HostName};
use super::record_set::{RecordSet, Sets, add, is_delegated, relative};
use super::scalars::Seconds;
use super::zone::{RecordType, Zone};
use super::{Certificate, Challenge, Defined, Model, rdata, zone_above};
use crate::yaml::At;

/// The secret that signs changes of the challenge zone (TSIG, hmac-sha256), in base64 as
/// `tsig-keygen` makes it.
pub const KEY_SECRET: &str = "acme_key";
/// What name servers call that key.
pub const KEY_NAME: &str = "acme";

/// Challenge records are of use for minutes only, so resolvers need not cache them for longer.
const TTL: u32 = 60;
const PREFIX: &str = "_acme-challenge";

/// The name that an authority queries, and the name that has the answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Alias {
    pub owner: DomainName,
    pub target: DomainName,
}

impl Model {
    /// The zone that the worker writes challenges to.
    pub fn dynamic_zone(&self) -> Option<DomainName> {
        let dynamic = self.cluster.acme.as_ref()?.dns.as_ref()?;
        match &dynamic.zone {
            _ if self.dns_provider().is_some() => None,
            Some(zone) => Some(zone.value.clone()),
            None => format!("acme.{}", self.cluster.domain).parse().ok(),
        }
    }

    /// Whether a secret that a component declares is not needed: the key of a challenge zone that
    /// does not exist.
    pub fn is_idle(&self, secret: &str) -> bool {
        secret == KEY_SECRET && self.dynamic_zone().is_none()
    }

    /// Whether an ordered certificate is validated through DNS: if that is configured, and always
    /// for wildcards.
    pub fn by_dns(&self, certificate: &Certificate) -> bool {
        let (Some(acme), Some(ordered)) = (&self.cluster.acme, &certificate.acme) else {
            return false;
        };
        let wildcard = certificate.names.iter().any(|name| name.host().is_none());
        let configured = ordered.challenge.unwrap_or(acme.challenge) == Challenge::Dns;
        acme.dns.is_some() && (configured || wildcard)
    }

    /// The alias for a name's challenge; `None` if it would be too long for a name.
    pub(crate) fn challenge_alias(&self, name: &CertName) -> Option<Alias> {
        let base = name.base();
        let zone = self.dynamic_zone()?;
        Some(Alias {
            owner: format!("{PREFIX}.{base}").parse().ok()?,
            target: format!("{base}.{zone}").parse().ok()?,
        })
    }

    /// Set if challenges are written to a DNS provider, and not to a zone of the cluster.
    pub fn dns_provider(&self) -> Option<ChallengeProvider> {
        self.cluster.acme.as_ref()?.dns.as_ref()?.provider()
    }
}

/// Adds the challenge zone if no file describes it, served like the zone that contains it.
pub(super) fn derive_zone(model: &mut Model) {
    let Some(name) = model.dynamic_zone() else {
        return;
    };
    if model.zones.contains_key(&name) {
        return;
    }
    let Some((_, parent)) = parent(model, &name) else {
        return;
    };
    let short = || At::nowhere(Seconds::new(TTL));
    let mut zone = Zone {
        ttl: short(),
        minimum: short(),
        records: Vec::new(),
        vars: Default::default(),
        ..Zone::clone(parent)
    };
    // The parent has the `roles` that chose its secondaries, and any finding about them.
    zone.secondaries.roles = None;
    // Servers of others do not know this zone, and no order could wait for them.
    if !zone.secondaries.address.is_empty() {
        let servers = zone.nameservers.iter();
        let own = servers.filter(|host| is_node(model, host));
        let own: Vec<_> = own.cloned().collect();
        if !own.is_empty() {
            zone.nameservers = own;
            zone.secondaries.address.clear();
            zone.secondaries.key = None;
        }
    }
    let zone = Defined::new(Arc::clone(&parent.file), Arc::new(zone));
    model.zones.insert(name, zone);
}

/// Whether a name server is called like a node, or has a record with a node's address.
fn is_node(model: &Model, host: &HostName) -> bool {
    let Some((name, zone)) = zone_above(model, host.as_str()) else {
        return false;
    };
    let records = [RecordType::A, RecordType::Aaaa].into_iter();
    let records = records.flat_map(|kind| zone.records_of(kind));
    let own = records.filter(|record| {
        let owner = rdata::owner(&record.name, record.kind.value, name);
        owner.is_ok_and(|owner| owner == host.as_str())
    });
    let mut addresses = own
        .flat_map(|record| {
            let values = record.values();
            values.filter_map(|value| rdata::rdata(record.kind.value, value, name).ok())
        })
        .peekable();
    if addresses.peek().is_none() {
        let owner = relative(host.as_str(), name);
        return model.nodes.contains_key(owner.as_str());
    }
    addresses.any(|address| {
        let mut all = model
            .nodes
            .values()
            .flat_map(|node| node.addresses.values());
        all.any(|own| address.text.parse() == Ok(own.value))
    })
}

/// The zone of the repository that contains another one.
pub(super) fn parent<'a>(
    model: &'a Model,
    zone: &DomainName,
) -> Option<(&'a DomainName, &'a Defined<Zone>)> {
    let (_, above) = zone.as_str().split_once('.')?;
    zone_above(model, above)
}

/// Adds the records that lead authorities to the challenge zone.
pub(super) fn publish(model: &Model, zones: &mut BTreeMap<&DomainName, Sets>) {
    delegate(model, zones);
    for certificate in model.certificates.values().filter(|own| model.by_dns(own)) {
        for name in &certificate.names {
            let Some(alias) = model.challenge_alias(name) else {
                continue;
            };
            let Some((zone, definition)) = zone_above(model, name.base().as_str()) else {
                continue;
            };
            let Some(sets) = zones.get_mut(zone) else {
                continue;
            };
            let owner = relative(alias.owner.as_str(), zone);
            let is_delegation = |name: &str| sets.contains_key(&(name.to_owned(), RecordType::Ns));
            let taken = sets.keys().any(|(own, _)| *own == owner);
            if taken || is_delegated(&owner, is_delegation) {
                continue;
            }
            let (ttl, value) = (definition.ttl.value, format!("{}.", alias.target));
            let from = certificate.place(name);
            add(sets, &owner, RecordType::Cname, ttl, value, &from);
        }
    }
}

fn delegate(model: &Model, zones: &mut BTreeMap<&DomainName, Sets>) {
    let Some(name) = model.dynamic_zone() else {
        return;
    };
    let (Some((above, definition)), Some(zone)) = (parent(model, &name), model.zones.get(&name))
    else {
        return;
    };
    let Some(sets) = zones.get_mut(above) else {
        return;
    };
    let owner = relative(name.as_str(), above);
    if sets.contains_key(&(owner.clone(), RecordType::Ns)) {
        return;
    }
    for server in &zone.nameservers {
        let (ttl, value) = (definition.ttl.value, format!("{}.", server.value));
        add(
            sets,
            &owner,
            RecordType::Ns,
            ttl,
            value,
            &zone.place(server),
        );
    }
}

/// Whether a record set leads an authority to a challenge.
pub fn is_alias(set: &RecordSet) -> bool {
    let rest = set.name.strip_prefix(PREFIX);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}
