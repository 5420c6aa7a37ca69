//! The records of a zone while it is put together, by owner and type.

use std::collections::BTreeMap;
use std::iter::successors;
use std::net::IpAddr;

use super::names::DomainName;
use super::scalars::Seconds;
use super::zone::RecordType;
use crate::finding::Location;

/// All records of one owner and type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordSet {
    /// Relative to the zone; `@` is the zone itself.
    pub name: String,
    pub kind: RecordType,
    pub ttl: Seconds,
    /// As zone files write them, names absolute, texts quoted.
    pub values: Vec<String>,
    /// Where it is defined first.
    pub from: Location,
}

pub(super) type Sets = BTreeMap<(String, RecordType), RecordSet>;

/// A name relative to its zone, `@` for the zone itself.
pub fn relative(name: &str, zone: &DomainName) -> String {
    match name.strip_suffix(zone.as_str()) {
        Some("") => "@".to_owned(),
        Some(rest) => rest.trim_end_matches('.').to_owned(),
        None => format!("{name}."),
    }
}

pub(super) fn is_addressed(sets: &Sets, owner: &str) -> bool {
    [RecordType::A, RecordType::Aaaa, RecordType::Cname]
        .into_iter()
        .any(|kind| sets.contains_key(&(owner.to_owned(), kind)))
}

/// Whether another zone's servers answer for the name.
pub(super) fn is_delegated(owner: &str, is_delegation: impl Fn(&str) -> bool) -> bool {
    let mut rest = Some(owner);
    while let Some(name) = rest {
        if name != "@" && is_delegation(name) {
            return true;
        }
        rest = name.split_once('.').map(|(_, parent)| parent);
    }
    false
}

/// An owner, then each name above it up to `@`.
pub fn upwards(owner: &str) -> impl Iterator<Item = &str> {
    successors(Some(owner), |name| match name.split_once('.') {
        Some((_, parent)) => Some(parent),
        None => (*name != "@").then_some("@"),
    })
}

/// Whether nobody gets the zone's own records of a name: it is delegated, or below a DNAME.
pub(super) fn is_elsewhere(owner: &str, has: impl Fn(&str, RecordType) -> bool) -> bool {
    let mut above = upwards(owner).skip(1);
    is_delegated(owner, |name| has(name, RecordType::Ns))
        || above.any(|name| has(name, RecordType::Dname))
}

pub(super) fn add(
    sets: &mut Sets,
    owner: &str,
    kind: RecordType,
    ttl: Seconds,
    value: String,
    from: &Location,
) {
    let set = sets
        .entry((owner.to_owned(), kind))
        .or_insert_with(|| RecordSet {
            name: owner.to_owned(),
            kind,
            ttl,
            values: Vec::new(),
            from: from.clone(),
        });
    if !set.values.contains(&value) {
        set.values.push(value);
    }
}

pub(super) fn add_address(
    sets: &mut Sets,
    owner: &str,
    ttl: Seconds,
    address: IpAddr,
    from: &Location,
) {
    let kind = address_type(address);
    add(sets, owner, kind, ttl, address.to_string(), from);
}

pub(super) fn address_type(address: IpAddr) -> RecordType {
    match address {
        IpAddr::V4(_) => RecordType::A,
        IpAddr::V6(_) => RecordType::Aaaa,
    }
}
