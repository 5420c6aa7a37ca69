//! Checks that names can be validated through DNS: there is a zone to write to, and every name
//! leads there.

use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::challenge::{self, Alias};
use crate::model::http_routing::closest;
use crate::model::names::{DomainName, Label, is_under};
use crate::model::record_set::{RecordSet, relative};
use crate::model::{Defined, RecordType, Zone, address_of, derive, zone_of};
use crate::yaml::At;

/// The worker has a zone of its own to write to, and can reach its servers.
pub(super) fn zone(view: &View<'_>, findings: &mut Findings) {
    let (model, cluster) = (view.model, &view.model.cluster);
    let Some(dynamic) = cluster.acme.as_ref().and_then(|acme| acme.dns.as_ref()) else {
        return;
    };
    findings.extend(provider_keys(view));
    if model.dns_provider().is_some() {
        return;
    }
    let place = || match &dynamic.zone {
        Some(zone) => cluster.place(zone),
        None => cluster.whole(),
    };
    let wrong =
        |message: String, at: Location| Finding::error(codes::CHALLENGE_ZONE, message).at(at);
    let name = model.dynamic_zone();
    let found = name
        .as_ref()
        .and_then(|name| Some((name, model.zones.get(name)?)));
    let Some((name, zone)) = found else {
        let shown = name.map_or_else(String::new, |name| format!(" {name}"));
        let message = format!("the challenge zone{shown} is in no zone of this repository");
        findings.push(
            wrong(message, place()).hint(
                "name one below a zone of `zones/` in `acme.dns.zone`, or write a file for it. For DNS at a provider, set `acme.dns.provider` or `acme.dns.hook`",
            ),
        );
        return;
    };
    if let Some(record) = zone.records.first() {
        let message = format!("{name} is the challenge zone and has records of its own");
        let finding = wrong(message, zone.place(&record.name));
        findings
            .push(finding.hint("move them to another zone: the worker alone writes to this one"));
    }
    let hosts = model
        .sites
        .values()
        .flat_map(|site| site.held().map(move |host| (site, host)));
    for (site, host) in hosts.filter(|(_, host)| host.is_in(name)) {
        let message = format!("{host} is in {name}, the challenge zone");
        let finding = wrong(message, site.place(host));
        findings.push(
            finding.hint("give the site another name, or choose another zone in `acme.dns.zone`"),
        );
    }
    if let Some(network) = &dynamic.network {
        reachable_in(view, name, zone, network, findings);
    }
}

/// The keys of `acme.dns` describe one way to write the records.
fn provider_keys(view: &View<'_>) -> Option<Finding> {
    let cluster = &view.model.cluster;
    let dns = cluster.acme.as_ref()?.dns.as_ref()?;
    let has_provider = dns.provider().is_some();
    let zone = dns.zone.as_ref().map(|zone| cluster.place(zone));
    let of_bind = zone.or_else(|| Some(cluster.place(dns.network.as_ref()?)));
    let is_name = |name: &str| {
        !name.is_empty()
            && name
                .bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
    };
    let (at, message, hint) = match (&dns.hook, of_bind, &dns.secret) {
        (Some(hook), ..) if dns.provider.is_some() => (
            cluster.place(hook),
            "`acme.dns` has both `provider` and `hook`",
            "keep one of them",
        ),
        (_, Some(at), _) if has_provider => (
            at,
            "`zone` and `network` have no effect with a DNS provider",
            "remove the key: the worker finds the zone at the provider",
        ),
        (.., Some(secret)) if !has_provider => (
            cluster.place(secret),
            "`secret` has no effect without a DNS provider",
            "add `provider: cloudflare` or `hook: NAME`",
        ),
        (.., Some(secret)) if !is_name(secret.as_str()) => (
            cluster.whole(),
            "`acme.dns.secret` is not the name of a secret",
            "write a name of a-z, 0-9 and `_`, and store the token with `windlass secret set NAME`",
        ),
        _ => return None,
    };
    Some(
        Finding::error(codes::CHALLENGE_ZONE, message)
            .at(at)
            .hint(hint),
    )
}

/// All servers of the zone have an address in the network in which the worker queries them.
fn reachable_in(
    view: &View<'_>,
    name: &DomainName,
    zone: &Defined<Zone>,
    network: &At<Label>,
    findings: &mut Findings,
) {
    let (model, cluster) = (view.model, &view.model.cluster);
    if !cluster.networks.contains_key(&network.value) {
        let known = cluster.networks.keys().map(|name| name.as_str());
        let finding = unknown(codes::UNKNOWN_NETWORK, "network", network.as_str(), known);
        findings.push(finding.at(cluster.place(network)));
        return;
    }
    let servers = [
        model.nodes_of(&zone.primary),
        model.nodes_of(&zone.secondaries),
    ];
    for server in servers.into_iter().flatten() {
        let node = model.nodes.get(server);
        if node.is_some_and(|node| address_of(node, &network.value).is_none()) {
            let message = format!(
                "the worker cannot query {server} about {name}: it has no address in `{network}`"
            );
            let finding = Finding::error(codes::CHALLENGE_ZONE, message).at(cluster.place(network));
            findings.push(
                finding.hint("choose a network in which all servers of the zone have addresses"),
            );
        }
    }
}

/// Every name to be validated through DNS leads to the challenge zone, as far as the repository's
/// zones define it.
pub(super) fn names(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let Some(zone) = model.dynamic_zone() else {
        return;
    };
    if !model.zones.contains_key(&zone) {
        return;
    }
    let zones = derive::zones(model);
    for certificate in model.certificates.values().filter(|own| model.by_dns(own)) {
        for name in &certificate.names {
            let base = name.base();
            let place = || view.model.place_of_name(certificate, name);
            let unprovable = |why: String| {
                let message = format!("{name} cannot pass ACME validation: {why}");
                Finding::error(codes::UNPROVABLE, message).at(place())
            };
            let Some(alias) = model.challenge_alias(name) else {
                let why = "with its prefix and the challenge zone it has more than 253 characters";
                findings.push(
                    unprovable(why.to_owned()).hint("choose a shorter zone in `acme.dns.zone`"),
                );
                continue;
            };
            if is_under(base.as_str(), zone.as_str()) {
                let why = format!("it is in {zone}, the challenge zone");
                findings.push(unprovable(why).hint("choose another name"));
                continue;
            }
            let Some((own, _)) = zone_of(model, &base) else {
                continue;
            };
            let sets = zones.get(own).map_or(&[][..], Vec::as_slice);
            let owner = relative(alias.owner.as_str(), own);
            if let Some(other) = elsewhere(sets, &owner, &alias) {
                let why = format!("{} is a {} record", alias.owner, other.kind);
                let finding =
                    unprovable(why).related(other.from.clone(), "the record is defined here");
                findings.push(finding.hint(format!(
                    "remove it: the CNAME to {}. is added where no other record is",
                    alias.target
                )));
            }
            if let Some(hidden) = hides(sets, &relative(base.as_str(), own)) {
                let why = format!(
                    "its addresses come from `{hidden}`, which the record for its challenge would hide"
                );
                findings.push(
                    unprovable(why).hint(format!("give {base} a record of its own in {own}")),
                );
            }
        }
    }
}

/// A record at the alias's name that does not lead to its target.
fn elsewhere<'a>(sets: &'a [RecordSet], owner: &str, alias: &Alias) -> Option<&'a RecordSet> {
    let target = format!("{}.", alias.target);
    let leads = |set: &RecordSet| match set.kind {
        RecordType::Cname => set.values.contains(&target),
        // A delegation: other servers answer.
        RecordType::Ns => true,
        _ => false,
    };
    sets.iter().find(|set| set.name == owner && !leads(set))
}

/// The wildcard that answers for a name as long as there is nothing below the name (RFC 4592).
fn hides(sets: &[RecordSet], owner: &str) -> Option<String> {
    let others: Vec<RecordSet> = sets
        .iter()
        .filter(|set| !challenge::is_alias(set))
        .cloned()
        .collect();
    let found = closest(&others, owner)?;
    (found != owner && found.starts_with('*')).then_some(found)
}
