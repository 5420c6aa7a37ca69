//! Finds what is defined and never answered: a site whose host has an older record, and records
//! below a delegation, another zone or a DNAME. Name servers load both without a warning.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::crosscheck::view::{Parsed, View, ZoneView};
use crate::model::names::is_under;
use crate::model::record_set::{RecordSet, relative};
use crate::model::{RecordType, derive};

/// As many aliases as resolvers follow.
const MAX_ALIASES: usize = 8;

/// Own records that win over a site's host, and do not lead to the edge as the site's would.
pub(super) fn sites(view: &View<'_>, findings: &mut Findings) {
    let edge: BTreeSet<IpAddr> = derive::edge_addresses(view.model).into_iter().collect();
    let own: BTreeSet<(&str, &str)> = view
        .zones
        .iter()
        .flat_map(|(name, zone)| zone.records.iter().map(|own| (*name, own.owner.as_str())))
        .collect();
    let sites = view.model.sites.values();
    let names = sites.flat_map(|site| site.names().map(move |host| (site, host)));
    let mut told = BTreeSet::new();
    for (site, host) in names {
        let holder = site.holders.get(host.as_str());
        let holder = holder
            .and_then(|name| view.model.sites.get(name))
            .unwrap_or(site);
        let Some(zone) = view.zone_of(host.as_str()) else {
            continue;
        };
        let owner = relative(host.as_str(), zone.name);
        let written = || {
            let is_own = own.contains(&(zone.name.as_str(), owner.as_str()));
            let sets = zone.owners.get(&owner).filter(|_| is_own)?;
            let mut sets = sets.iter().filter(|set| set.from.file == *zone.zone.file);
            sets.find(|set| {
                matches!(
                    set.kind,
                    RecordType::A | RecordType::Aaaa | RecordType::Cname
                )
            })
        };
        let Some(set) = zone.redirection(&owner).or_else(written) else {
            continue;
        };
        if !holder.dns.manage || !told.insert(host.as_str()) {
            continue;
        }
        if zone.cut(&owner).is_some() || addresses(view, host.as_str()).as_ref() == Some(&edge) {
            continue;
        }
        let (kind, file, values) = (set.kind, &holder.file, set.values.join(", "));
        let message = format!("this {kind} record overrides the site: {host} resolves to {values}");
        findings.push(
            Finding::warning(codes::HOST_WITHOUT_ZONE, message)
                .at(set.from.clone())
                .related(site.place(host), "the site has the name here")
                .hint(format!(
                    "remove the record, so that the name resolves to the edge; to keep it, write \
                     `dns: {{ manage: false }}` in {file}"
                )),
        );
    }
}

/// Where a name leads, as far as the repository's zones say.
fn addresses<'v>(view: &'v View<'_>, mut name: &'v str) -> Option<BTreeSet<IpAddr>> {
    for _ in 0..MAX_ALIASES {
        if derive::is_edge_alias(view.model, name) {
            return Some(derive::edge_addresses(view.model).into_iter().collect());
        }
        let zone = view.zone_of(name)?;
        let owner = relative(name, zone.name);
        if zone
            .cut(&owner)
            .or_else(|| zone.redirection(&owner))
            .is_some()
        {
            return None;
        }
        let source = zone.source(&owner)?;
        let Some(alias) = zone.set(source, RecordType::Cname) else {
            let sets = [RecordType::A, RecordType::Aaaa].map(|kind| zone.set(source, kind));
            let values = sets.into_iter().flatten().flat_map(|set| &set.values);
            return values.map(|value| value.parse().ok()).collect();
        };
        name = alias.values.first()?.trim_end_matches('.');
    }
    None
}

/// Own records that resolvers never ask this zone for.
pub(super) fn records(view: &View<'_>, zone: &ZoneView<'_>, findings: &mut Findings) {
    let sets = zone.owners.values().flatten();
    let servers = sets.filter(|set| set.kind == RecordType::Ns);
    let servers = servers.flat_map(|set| &set.values);
    let glue: BTreeSet<String> = servers
        .map(|server| relative(server.trim_end_matches('.'), zone.name))
        .collect();
    for parsed in &zone.records {
        let (owner, kind) = (&parsed.owner, parsed.record.kind.value);
        let belongs_above = |cut: &&RecordSet| match kind.name() {
            "A" | "AAAA" => glue.contains(owner),
            "NS" | "DS" | "NSEC" | "RRSIG" => cut.name == *owner,
            _ => false,
        };
        let cut = zone.cut(owner).filter(|cut| !belongs_above(cut));
        let Some(cover) = cut.or_else(|| zone.redirection(owner)) else {
            findings.extend(in_zone_below(view, zone, parsed));
            continue;
        };
        let (above, to) = (&cover.name, cover.values.join(", "));
        let why = match cover.kind {
            RecordType::Ns => format!("`{above}` is delegated to {to}"),
            _ => format!("the names below `{above}` are aliases of those below {to}"),
        };
        let message = format!("the {kind} record of `{owner}` is never answered: {why}");
        findings.push(
            Finding::warning(codes::OUT_OF_ZONE, message)
                .at(zone.zone.place(&parsed.record.name))
                .related(
                    cover.from.clone(),
                    format!("the {} record is defined here", cover.kind),
                )
                .hint("move the record there, or remove it"),
        );
    }
}

/// A zone of the repository hides the names that it holds, also where nothing delegates it.
fn in_zone_below(view: &View<'_>, zone: &ZoneView<'_>, parsed: &Parsed<'_>) -> Option<Finding> {
    let (name, kind) = (zone.absolute(&parsed.owner), parsed.record.kind.value);
    let below = view.zone_of(&name).filter(|home| home.name != zone.name)?;
    let belongs_above = match kind {
        RecordType::A | RecordType::Aaaa => {
            below.zone.nameservers.iter().any(|it| it.as_str() == name)
        }
        RecordType::Ds => name == below.name.as_str(),
        _ => false,
    };
    // `records` has judged what is below a delegation of that zone.
    let cut = zone.cut(&parsed.owner);
    let is_delegated =
        cut.is_some_and(|cut| is_under(below.name.as_str(), &zone.absolute(&cut.name)));
    if belongs_above || is_delegated {
        return None;
    }
    let message = format!(
        "the {kind} record of `{}` is hidden: the name belongs to the zone {}",
        parsed.owner, below.name
    );
    let finding = Finding::warning(codes::OUT_OF_ZONE, message);
    let hint = format!("move the record to {}, or remove it", below.zone.file);
    Some(finding.at(zone.zone.place(&parsed.record.name)).hint(hint))
}
