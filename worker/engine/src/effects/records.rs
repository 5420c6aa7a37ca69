//! The DNS records that the outside can ask for, and how those of two commits differ. Records that
//! only authorities ask for, to validate names, are left out.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::slice;

use windlass_model::finding::Location;
use windlass_model::model::names::DomainName;
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::{Model, RecordType, challenge, derive, rdata};

use super::change::{Extent, PublicChange, PublicThing};

/// Each of these answers the question where a name leads.
const ADDRESSES: [RecordType; 3] = [RecordType::A, RecordType::Aaaa, RecordType::Cname];

#[derive(Debug, Clone, Default)]
pub(super) struct PublicRecords {
    sets: BTreeMap<(String, RecordType), Values>,
    /// Every name that exists, if only as the end of longer ones.
    names: BTreeSet<String>,
    /// Zone → for how many seconds resolvers remember that it does not have a name.
    zones: BTreeMap<String, u32>,
}

#[derive(Debug, Clone)]
struct Values {
    ttl: u32,
    texts: BTreeSet<String>,
    at: Location,
}

impl PublicRecords {
    pub(super) fn new(model: &Model) -> Self {
        let mut records = Self::default();
        let challenges = model.dynamic_zone();
        for (zone, sets) in derive::zones(model) {
            if challenges.as_ref() == Some(zone) {
                continue;
            }
            if let Some(own) = model.zones.get(zone) {
                // The shorter one counts: the SOA's own TTL, or its last field (RFC 2308).
                let (_, ttl) = rdata::soa::served(zone, own);
                let seconds = ttl.get().min(own.minimum.get());
                records.zones.insert(zone.to_string(), seconds);
            }
            for set in sets.into_iter().filter(|set| !challenge::is_alias(set)) {
                let name = absolute(&set.name, zone);
                if has_last_word(model, zone, &name, set.kind) {
                    records.add(name, set);
                }
            }
        }
        records
    }

    fn add(&mut self, name: String, set: RecordSet) {
        self.names.extend(upwards(&name).map(str::to_owned));
        let texts = set.values.iter().map(|value| shown(set.kind, value));
        let values = Values {
            ttl: set.ttl.get(),
            texts: texts.collect(),
            at: set.from,
        };
        self.sets.insert((name, set.kind), values);
    }

    /// The values that the other side does not have, or has with another TTL.
    pub(super) fn only_here(&self, other: &Self, added: bool) -> Vec<PublicChange> {
        let mut changes = Vec::new();
        for (key, own) in &self.sets {
            let there = other.sets.get(key).filter(|there| there.ttl == own.ttl);
            let differs =
                |text: &&String| there.is_none_or(|there| !there.texts.contains(text.as_str()));
            let mut texts = own.texts.iter().filter(differs).peekable();
            if texts.peek().is_none() {
                continue;
            }
            let (name, kind) = key;
            let extent = self.extent(other, name, *kind);
            changes.extend(texts.map(|text| PublicChange {
                added,
                what: PublicThing::Record {
                    rtype: kind.to_string(),
                    name: name.clone(),
                    value: text.clone(),
                    ttl: own.ttl,
                },
                nodes: Vec::new(),
                at: Some(own.at.clone()),
                extent: extent.clone(),
            }));
        }
        changes
    }

    fn extent(&self, other: &Self, name: &str, kind: RecordType) -> Extent {
        let (mut partial, mut exists) = (false, false);
        let alike: &[RecordType] = if ADDRESSES.contains(&kind) {
            &ADDRESSES
        } else {
            slice::from_ref(&kind)
        };
        for kind in alike {
            let key = (name.to_owned(), *kind);
            let Some(there) = other.sets.get(&key) else {
                continue;
            };
            exists = true;
            let here = self.sets.get(&key);
            partial |= here.is_some_and(|here| !here.texts.is_disjoint(&there.texts));
        }
        let answers = exists || other.has_wildcard_for(name);
        Extent {
            partial,
            apex: self.zones.contains_key(name),
            of: None,
            unknown_for: if answers {
                None
            } else {
                upwards(name).find_map(|zone| other.zones.get(zone).copied())
            },
        }
    }

    /// Whether a wildcard stands in for a name that does not exist (RFC 4592).
    fn has_wildcard_for(&self, name: &str) -> bool {
        let mut above = upwards(name).skip(1);
        let closest = above.find(|above| self.names.contains(*above));
        let wildcard = closest.map(|closest| format!("*.{closest}"));
        !self.names.contains(name) && wildcard.is_some_and(|own| self.names.contains(&own))
    }
}

/// The name itself, then each that it ends in.
pub fn upwards(name: &str) -> impl Iterator<Item = &str> {
    successors(Some(name), |name| parent(name))
}

fn parent(name: &str) -> Option<&str> {
    name.split_once('.').map(|(_, above)| above)
}

/// The opposite of `record_set::relative`.
pub(crate) fn absolute(owner: &str, zone: &DomainName) -> String {
    match owner.strip_suffix('.') {
        Some(absolute) => absolute.to_owned(),
        None if owner == "@" => zone.to_string(),
        None => format!("{owner}.{zone}"),
    }
}

/// Whether resolvers go by what this zone says of a name, not by a zone of the repository below it.
fn has_last_word(model: &Model, zone: &DomainName, name: &str, kind: RecordType) -> bool {
    // The digest of a zone's key stands in the zone above.
    let levels = upwards(name).skip(usize::from(kind == RecordType::Ds));
    let mut below = levels.take_while(|level| *level != zone.as_str());
    below.all(|level| !model.zones.contains_key(level))
}

/// A value as people write it: names without the dot at their end, a text in one piece.
fn shown(kind: RecordType, value: &str) -> String {
    let text = match kind {
        RecordType::Txt => rdata::unquoted(value)
            .map(|pieces| pieces.concat())
            .and_then(|bytes| String::from_utf8(bytes).ok()),
        RecordType::Cname
        | RecordType::Dname
        | RecordType::Mx
        | RecordType::Ns
        | RecordType::Ptr
        | RecordType::Srv => {
            value
                .strip_suffix('.')
                // A dot alone says that there is none.
                .filter(|rest| !rest.is_empty() && !rest.ends_with(' '))
                .map(str::to_owned)
        }
        _ => None,
    };
    text.unwrap_or_else(|| value.to_owned())
}
