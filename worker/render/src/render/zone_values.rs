//! Zones as templates see them.

use std::sync::Arc;

use tera::Value;

mod lax_names;
pub(super) mod unread;

use windlass_model::ids::{Digest, NodeName};
use windlass_model::model::names::DomainName;
use windlass_model::model::rdata::soa;
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::spelling::mail_address;
use windlass_model::model::zone::{Secondaries, file_name};
use windlass_model::model::{Defined, Model, Zone, derive, peer_address};

use super::values::{Files, Named, digest, object, own_vars, text, texts};

/// What all nodes share of the zones.
pub(super) struct ZoneValues<'a> {
    model: &'a Model,
    zones: Vec<SharedZone<'a>>,
}

struct SharedZone<'a> {
    primary: Vec<&'a NodeName>,
    secondaries: Vec<&'a NodeName>,
    /// Without the values that depend on the node.
    value: tera::Map,
    /// Of `value`.
    digest: Digest,
    files: Files,
}

impl<'a> ZoneValues<'a> {
    pub(super) fn new(model: &'a Model) -> Self {
        let records = derive::zones(model);
        let zones = model.zones.iter().map(|(name, zone)| {
            let records = records.get(name).map_or(&[][..], Vec::as_slice);
            shared_zone(model, name, zone, records)
        });
        Self {
            model,
            zones: zones.collect(),
        }
    }

    pub(super) fn on(&self, node: &NodeName) -> Arc<Named> {
        let mut values = Vec::with_capacity(self.zones.len());
        let mut files = Vec::with_capacity(self.zones.len());
        let mut digests = Vec::with_capacity(self.zones.len());
        for shared in &self.zones {
            let mut value = shared.value.clone();
            let is_primary = shared.primary.contains(&node);
            let is_secondary = shared.secondaries.contains(&node);
            value.insert("is_primary".into(), Value::from(is_primary));
            value.insert("is_secondary".into(), Value::from(is_secondary));
            for (key, servers) in [
                ("primary_addresses", &shared.primary),
                ("secondary_addresses", &shared.secondaries),
            ] {
                let servers = servers.iter();
                let addresses = servers.filter_map(|to| peer_address(self.model, node, to));
                value.insert(key.into(), texts(addresses));
            }
            let own = Vec::from_iter(value.values().skip(shared.value.len()));
            digests.push(digest(&(shared.digest, own)));
            values.push(Value::from(value));
            files.push(Arc::clone(&shared.files));
        }
        Named::digested(values, files, digests)
    }
}

fn shared_zone<'a>(
    model: &'a Model,
    name: &DomainName,
    zone: &'a Defined<Zone>,
    records: &[RecordSet],
) -> SharedZone<'a> {
    let mut files: Vec<&str> = records.iter().map(|set| set.from.file.as_str()).collect();
    files.push(&zone.file);
    files.sort_unstable();
    files.dedup();
    let value = zone_value(model, name, zone, records);
    SharedZone {
        digest: digest(&Vec::from_iter(&value)),
        primary: model.nodes_of(&zone.primary),
        secondaries: model.nodes_of(&zone.secondaries),
        value,
        files: files.into_iter().map(Arc::from).collect(),
    }
}

/// Without the values that depend on the node that is rendered.
fn zone_value(model: &Model, name: &DomainName, zone: &Zone, records: &[RecordSet]) -> tera::Map {
    let (primary, secondaries) = (
        model.nodes_of(&zone.primary),
        model.nodes_of(&zone.secondaries),
    );
    let (soa_primary, soa_ttl) = soa::served(name, zone);
    let seconds = |seconds: u32| Value::from(seconds);
    let sets = records.iter().map(|set| {
        Value::from(object([
            ("name", text(&set.name)),
            ("type", text(set.kind)),
            ("ttl", seconds(set.ttl.get())),
            ("values", texts(&set.values)),
        ]))
    });
    let mut value = object([
        ("name", text(name)),
        ("file_name", text(file_name(name))),
        ("ttl", seconds(zone.ttl.get())),
        ("contact", text(mail_address(&zone.contact))),
        ("primary", texts(&primary)),
        ("secondaries", texts(&secondaries)),
        ("other_secondaries", other_secondaries(&zone.secondaries)),
        ("soa_primary", text(soa_primary)),
        ("soa_ttl", seconds(soa_ttl.get())),
        ("nameservers", texts(&zone.nameservers)),
        ("refresh", seconds(zone.refresh.get())),
        ("retry", seconds(zone.retry.get())),
        ("expire", seconds(zone.expire.get())),
        ("minimum", seconds(zone.minimum.get())),
        ("records", Value::from(sets.collect::<Vec<Value>>())),
        (
            "dynamic",
            Value::from(model.dynamic_zone().as_ref() == Some(name)),
        ),
    ]);
    if lax_names::first(name, records).is_some() {
        value.insert("lax_names".into(), Value::from(true));
    }
    if !zone.vars.is_empty() {
        value.insert("vars".into(), own_vars(&zone.vars));
    }
    value
}

fn other_secondaries(secondaries: &Secondaries) -> Value {
    let addresses = &secondaries.address;
    let single = addresses.iter().filter_map(|address| address.single());
    let mut value = object([("addresses", texts(addresses)), ("notify", texts(single))]);
    if let Some(key) = &secondaries.key {
        value.insert("key".into(), text(key));
    }
    Value::from(value)
}
