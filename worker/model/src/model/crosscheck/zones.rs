//! Checks zones as a whole: their servers, and the timers of their SOA.

use std::net::IpAddr;

use super::view::{View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::RecordType;
use crate::model::challenge::{KEY_NAME, KEY_SECRET};
use crate::model::rdata::is_name;
use crate::model::rdata::soa::Soa;
use crate::model::record_set::relative;
use crate::model::zone::soa_contact;
use crate::yaml::At;

/// One primary and at least one name server each; `secondaries` names somebody.
pub(super) fn servers(view: &View<'_>, findings: &mut Findings) {
    for (name, zone) in &view.model.zones {
        let wrong = |message: String, hint: &str| {
            Finding::error(codes::ZONE_SERVERS, message)
                .at(zone.whole())
                .hint(hint)
        };
        let primaries = view.model.nodes_of(&zone.primary);
        // If the only one is retired, there is a finding at its own line.
        let gone = |placement| !view.model.retired_of(placement).is_empty();
        if primaries.len() != 1 && !(primaries.is_empty() && gone(&zone.primary)) {
            findings.push(wrong(
                format!("the zone {name} has {} primaries", primaries.len()),
                "narrow `primary` to the one node that holds the zone file",
            ));
        }
        let secondaries = &zone.secondaries;
        let is_empty =
            view.model.nodes_of(secondaries).is_empty() && secondaries.address.is_empty();
        if secondaries.placement.is_some() && is_empty && !gone(secondaries) {
            findings.push(wrong(
                format!("the zone {name} has no secondaries"),
                "name the nodes that answer in `secondaries`, or leave it out: then the primary answers",
            ));
        }
        if zone.nameservers.is_empty() {
            findings.push(wrong(
                format!("the zone {name} has no name servers"),
                "list the names for its NS records in `nameservers`",
            ));
        }
    }
    for zone in view.zones.values() {
        servers_of_others(view, zone, findings);
        idle_name_servers(view, zone, findings);
        let hosts = zone.zone.nameservers.iter();
        findings.extend(
            hosts
                .filter(|host| !is_name(host.as_str(), true))
                .map(|host| {
                    let message =
                        format!("registries and resolvers refuse {host} as a name server");
                    let finding =
                        Finding::error(codes::ZONE_SERVERS, message).at(zone.zone.place(host));
                    finding.hint("choose a name of letters, digits and, within, `-`")
                }),
        );
    }
}

/// `address` names no node, and `key` a secret for those servers alone.
fn servers_of_others(view: &View<'_>, zone: &ZoneView<'_>, findings: &mut Findings) {
    let secondaries = &zone.zone.secondaries;
    for address in &secondaries.address {
        let mut nodes = view
            .model
            .nodes
            .iter()
            .filter(|(_, node)| !node.is_retired());
        let is_it = |own: &At<IpAddr>| address.single() == Some(own.value);
        if let Some((node, _)) = nodes.find(|(_, node)| node.addresses.values().any(is_it)) {
            let message = format!("{address} is the node `{node}`");
            let finding = Finding::error(codes::ZONE_SERVERS, message).at(zone.zone.place(address));
            findings.push(finding.hint(format!("write `nodes: [{node}]`")));
        }
    }
    let Some(key) = &secondaries.key else { return };
    let is_name = key.len() <= 61
        && key.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    // The value is not quoted: it may be the key itself.
    let (message, hint) = if !is_name {
        (
            "`key` is not the name of a secret",
            "write a name of letters, digits and `_`, such as `key: provider`, and run `windlass secret set provider`: keys do not belong in Git",
        )
    } else if [KEY_NAME, KEY_SECRET]
        .iter()
        .any(|own| key.eq_ignore_ascii_case(own))
    {
        (
            "this is the name of the key that writes to the challenge zone",
            "give these servers a key of their own, such as `key: provider`",
        )
    } else if secondaries.address.is_empty() {
        (
            "`key` is for servers that are not nodes, and there are none",
            "add their `address`, or remove `key`: nodes have a key of their own",
        )
    } else {
        return;
    };
    let finding = Finding::error(codes::ZONE_SERVERS, message).at(zone.zone.place(key));
    findings.push(finding.hint(hint));
}

/// Where no nodes are secondaries, a name server that is called like another node than the primary
/// refuses every question.
fn idle_name_servers(view: &View<'_>, zone: &ZoneView<'_>, findings: &mut Findings) {
    if zone.zone.secondaries.placement.is_some() {
        return;
    }
    let primaries = view.model.nodes_of(&zone.zone.primary);
    for host in &zone.zone.nameservers {
        let owner = relative(host.as_str(), zone.name);
        let node = view.model.nodes.get_key_value(owner.as_str());
        if let Some((node, _)) = node.filter(|(node, _)| !primaries.contains(node)) {
            let message = format!("the name server {host} does not serve {}", zone.name);
            findings.push(
                Finding::warning(codes::ZONE_SERVERS, message)
                    .at(zone.zone.place(host))
                    .hint(format!(
                        "remove it here, or write `secondaries: {{ nodes: [{node}] }}`"
                    )),
            );
        }
    }
}

/// There is at most one SOA record, and what it says beyond name and serial is what the keys say.
fn soa_record(zone: &ZoneView<'_>, findings: &mut Findings) {
    let own = zone.zone;
    let mut values = own
        .records_of(RecordType::Soa)
        .flat_map(|record| record.values());
    let Some(value) = values.next() else { return };
    findings.extend(values.map(|second| {
        Finding::error(codes::SOA, "the zone has a second SOA record")
            .at(own.place(second))
            .related(own.place(value), "first defined here")
            .hint("keep one of them")
    }));
    let Some(soa) = Soa::of_value(value, zone.name) else {
        return;
    };
    let contact = soa
        .contact
        .filter(|said| !said.eq_ignore_ascii_case(&own.contact));
    let mut keys: Vec<String> = Vec::new();
    keys.extend(contact.map(|said| format!("`contact: {}`", said.escape_debug())));
    let timers = [
        ("refresh", own.refresh),
        ("retry", own.retry),
        ("expire", own.expire),
        ("minimum", own.minimum),
    ];
    let timers = timers.into_iter().zip(soa.timers);
    let others = timers.filter(|((_, served), said)| served.value != *said);
    keys.extend(others.map(|((key, _), said)| format!("`{key}: {said}`")));
    if !keys.is_empty() {
        let message = "the SOA record differs from the zone's contact and timers, which are served";
        let (keys, primary) = (keys.join(", "), soa.primary.name);
        findings.push(
            Finding::warning(codes::SOA, message)
                .at(own.place(value))
                .hint(format!(
                    "write {keys} as keys of the zone, or only `value: {primary}.` here"
                )),
        );
    }
}

/// The SOA's timers let secondaries notice changes and survive an outage; its contact is a mail
/// address.
pub(super) fn timers(view: &View<'_>, findings: &mut Findings) {
    const DAY: u32 = 86400;
    for zone in view.zones.values() {
        soa_record(zone, findings);
        let zone = zone.zone;
        let (refresh, retry, expire) = (zone.refresh.get(), zone.retry.get(), zone.expire.get());
        let timers = [
            (
                refresh == 0 || retry == 0,
                &zone.refresh,
                "`refresh` and `retry` must be longer than 0s",
            ),
            (
                retry >= refresh,
                &zone.retry,
                "`retry` must be shorter than `refresh`",
            ),
            (
                u64::from(expire) <= u64::from(refresh) + u64::from(retry),
                &zone.expire,
                "`expire` must be longer than `refresh` and `retry` together",
            ),
        ];
        for (broken, timer, message) in timers {
            if broken {
                findings.push(
                    Finding::error(codes::SOA, message)
                        .at(zone.place(timer))
                        .hint("leave the timers out for the defaults: 1h, 15m, 14 days, 5m"),
                );
            }
        }
        if zone.minimum.get() > DAY {
            findings.push(
                Finding::warning(codes::SOA, "`minimum` is longer than a day")
                    .at(zone.place(&zone.minimum))
                    .hint("write `minimum: 5m`: resolvers do not see a new name for that long"),
            );
        }
        if soa_contact(&zone.contact).is_none() {
            findings.push(
                Finding::error(
                    codes::SOA,
                    format!("`{}` is not a mail address", zone.contact),
                )
                .at(zone.place(&zone.contact))
                .hint("write `hostmaster@example.org`"),
            );
        }
    }
}
