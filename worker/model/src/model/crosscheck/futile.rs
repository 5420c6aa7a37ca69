//! Warns of records that are valid and that no client can use: they contradict another of their
//! name, stand where nobody asks, or hold a value that nothing matches.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr};

use super::view::{RecordValue, View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::RecordType;
use crate::model::record_set::RecordSet;

pub(super) fn records(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        let mut contradicted = BTreeSet::new();
        for value in zone.values() {
            let set = zone.set(value.owner, value.kind);
            let contradiction = set.and_then(|set| contradiction(&value, set));
            let finding = contradiction
                .filter(|_| contradicted.insert((value.owner, value.kind)))
                .or_else(|| never_asked(view, zone, &value))
                .or_else(|| never_matches(&value));
            findings.extend(finding.map(|finding| finding.at(value.place)));
        }
    }
}

/// A record that must be the only one of its type.
fn contradiction(value: &RecordValue<'_>, set: &RecordSet) -> Option<Finding> {
    let is_alias = |text: &str| text.starts_with("0 ");
    let effect = match value.kind.name() {
        _ if set.values.len() < 2 => return None,
        "MX" if value.text.ends_with(" .") => "says that the name takes no mail (RFC 7505)",
        "SRV" if value.text.ends_with(" .") => "says that there is no such service",
        "HTTPS" | "SVCB" if is_alias(value.text) && !set.values.iter().all(|it| is_alias(it)) => {
            "has the priority 0, so that clients ignore all with another"
        }
        "DNAME" if set.values.first().is_some_and(|first| first != value.text) => {
            "must be the only one"
        }
        _ => return None,
    };
    let (kind, owner) = (value.kind, value.owner);
    let message = format!("`{owner}` has several {kind} records, and this one {effect}");
    let finding = Finding::warning(codes::CONTRADICTION, message);
    let other = (set.from.line != value.place.line).then(|| set.from.clone());
    let related = other.map(|place| (place, "the first is defined here".to_owned()));
    Some(Finding {
        related: related.into_iter().collect(),
        ..finding.hint("remove this record, or the others")
    })
}

fn never_asked(view: &View<'_>, zone: &ZoneView<'_>, value: &RecordValue<'_>) -> Option<Finding> {
    let name = zone.absolute(value.owner);
    // Service discovery puts the name of an instance first (RFC 6763).
    let is_service = name.split('.').skip(1).any(|label| label.starts_with('_'));
    let hint = match value.kind {
        RecordType::Srv if !is_service => "begin the name with service and protocol: `_sip._udp`",
        RecordType::Tlsa if !is_service => "begin the name with port and protocol: `_25._tcp.mail`",
        RecordType::Ds if zone.set(value.owner, RecordType::Ns).is_none() => {
            "a DS record belongs beside the NS records that delegate a signed zone"
        }
        RecordType::Ptr
            if value.owner.parse::<Ipv4Addr>().is_ok()
                && zone.name.as_str().ends_with(".in-addr.arpa") =>
        {
            "write only the numbers that the zone's name lacks, last first: `7` for 192.0.2.7 in 2.0.192.in-addr.arpa"
        }
        _ => return None,
    };
    if value.kind != RecordType::Ds && view.answers_for_others(&name) {
        return None;
    }
    let message = format!("no client looks up the {} record of {name}", value.kind);
    Some(Finding::warning(codes::NEVER_ASKED, message).hint(hint))
}

fn never_matches(value: &RecordValue<'_>) -> Option<Finding> {
    let words: Vec<&str> = value.text.split(' ').collect();
    let (message, hint) = match (value.kind, words.as_slice()) {
        (RecordType::Aaaa, [address]) => {
            let address: Ipv6Addr = address.parse().ok()?;
            if let Some(mapped) = address.to_ipv4_mapped() {
                let hint = format!("write `type: A` and `value: {mapped}`");
                (format!("{address} is an IPv4 address"), hint)
            } else if address.is_unicast_link_local() {
                let hint = "write an address that `ip -6 address show scope global` lists";
                let message = format!("{address} is link-local: no client can connect by its name");
                (message, hint.to_owned())
            } else {
                return None;
            }
        }
        (RecordType::Tlsa, [_, _, matching, digest]) => {
            let digits = match matching.parse::<u8>().ok()? {
                1 => 64,
                2 => 128,
                _ => return None,
            };
            if digest.len() == digits {
                return None;
            }
            let length = digest.len();
            let message =
                format!("the digest has {length} digits, and one of its type has {digits}");
            (
                message,
                "copy the whole digest: no certificate matches this one".to_owned(),
            )
        }
        _ => return None,
    };
    Some(Finding::warning(codes::RECORD_VALUE, message).hint(hint))
}
