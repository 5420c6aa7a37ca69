//! Checks a zone's own records, each by itself and together with the others of its name.

mod unheard;

use super::view::{View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::scalars::Seconds;
use crate::model::{Record, RecordType};
use crate::yaml::At;

const WEEK: u32 = 7 * 86400;
/// Resolvers take a longer TTL for 0 (RFC 2181 §8).
const LONGEST: u32 = u32::MAX / 2;

/// The value that follows a comma within `[rua=a,b]`. Lists of addresses and names have no `=`.
fn cut_at_comma(record: &Record) -> Option<&At<String>> {
    let pairs = record.values().zip(record.values().skip(1));
    let mut pairs = pairs.filter(|(first, next)| first.line == next.line && first.contains('='));
    let (_, next) = pairs.find(|(first, next)| {
        next.column.checked_sub(first.column) == u32::try_from(first.chars().count() + 1).ok()
    })?;
    Some(next)
}

/// Names and values have the form that their type requires.
pub(super) fn values(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for (problem, place) in &zone.problems {
            findings.push(
                Finding::error(problem.code, problem.message.clone())
                    .at(place.clone())
                    .hint(problem.hint.clone()),
            );
        }
        for (value, rdata) in zone.records.iter().flat_map(|parsed| &parsed.values) {
            findings.extend(rdata.doubt.as_ref().map(|doubt| {
                Finding::warning(doubt.code, doubt.message.clone())
                    .at(zone.zone.place(value))
                    .hint(doubt.hint.clone())
            }));
        }
        findings.extend(keys_of_unsigned(zone));
        unheard::records(view, zone, findings);
        for record in &zone.zone.records {
            findings.extend(cut_at_comma(record).map(|value| {
                let message = "this comma ends the value before it, and begins another record";
                let finding =
                    Finding::warning(codes::RECORD_VALUE, message).at(zone.zone.place(value));
                finding.hint(
                    "put the whole value in quotes; for two records, write a space after the comma",
                )
            }));
            let both = record.value.is_some() && record.values.is_some();
            if both || record.values().next().is_none() {
                findings.push(
                    Finding::error(
                        codes::RECORD_VALUE,
                        "a record has either `value` or a list of `values`",
                    )
                    .at(zone.zone.place(&record.name))
                    .hint("write one of the two"),
                );
            }
        }
        for parsed in zone.records.iter().filter(|parsed| parsed.owner == "@") {
            if parsed.record.kind.value == RecordType::Ns {
                findings.push(
                    Finding::error(
                        codes::ZONE_SERVERS,
                        "the zone's own NS records come from `nameservers`",
                    )
                    .at(zone.zone.place(&parsed.record.name))
                    .hint("move the names to `nameservers`"),
                );
            }
        }
    }
    unheard::sites(view, findings);
}

/// CDS and CDNSKEY records name a key of the zone, or with algorithm 0 ask the zone above to remove
/// its DS records (RFC 8078). Name servers refuse others, and name no line.
fn keys_of_unsigned(zone: &ZoneView<'_>) -> Option<Finding> {
    let apex = zone.owners.get("@")?;
    if apex.iter().any(|set| set.kind.name() == "DNSKEY") {
        return None;
    }
    let mut sets = apex
        .iter()
        .filter(|set| matches!(set.kind.name(), "CDS" | "CDNSKEY"));
    let names_key = |value: &String| !value.starts_with("0 ") && !value.starts_with('\\');
    let set = sets.find(|set| set.values.iter().any(names_key))?;
    let message = format!(
        "the {} record names a key that the zone does not have",
        set.kind
    );
    let finding = Finding::error(codes::RECORD_VALUE, message).at(set.from.clone());
    Some(finding.hint("remove it, or add the key as a DNSKEY record; Windlass does not sign zones"))
}

/// A CNAME is the only record of its name, and never at the apex.
pub(super) fn cnames(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for (owner, sets) in &zone.owners {
            let Some(cname) = sets.iter().find(|set| set.kind == RecordType::Cname) else {
                continue;
            };
            let conflict = |message: String| {
                Finding::error(codes::CNAME_CONFLICT, message).at(cname.from.clone())
            };
            if owner == "@" {
                findings.push(
                    conflict("the zone itself cannot be a CNAME".to_owned()).hint(
                        "use A and AAAA records; a site with this host gets them automatically",
                    ),
                );
                continue;
            }
            if cname.values.len() > 1 {
                findings.push(
                    conflict(format!(
                        "`{owner}` has {} CNAME records",
                        cname.values.len()
                    ))
                    .hint("keep one of them: a name is an alias of exactly one other"),
                );
            }
            let may_stay = |kind: RecordType| matches!(kind.name(), "CNAME" | "RRSIG" | "NSEC");
            if let Some(other) = sets.iter().find(|set| !may_stay(set.kind)) {
                findings.push(
                    conflict(format!(
                        "`{owner}` has a CNAME and {} beside it",
                        other.kind
                    ))
                    .related(other.from.clone(), "the other record is defined here")
                    .hint("remove one of them: a CNAME allows no other record at its name"),
                );
            }
        }
    }
}

/// TTLs are usual ones, and the same within a record set.
pub(super) fn ttls(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        let written = zone.zone.records.iter().filter_map(|record| record.ttl);
        for ttl in written.chain([zone.zone.ttl]) {
            findings.extend(odd(ttl.value, zone.zone.place(&ttl)));
        }
        for parsed in &zone.records {
            let own = parsed.record.ttl.unwrap_or(zone.zone.ttl);
            let set = zone.set(&parsed.owner, parsed.record.kind.value);
            let Some(set) = set.filter(|set| set.ttl != own.value) else {
                continue;
            };
            let (kind, name, ttl) = (set.kind, &set.name, set.ttl);
            let message =
                format!("the {kind} records of `{name}` have different TTLs: all get {ttl}");
            findings.push(
                Finding::warning(codes::TTL, message)
                    .at(zone.zone.place(&parsed.record.name))
                    .related(set.from.clone(), "first defined here")
                    .hint("write one TTL for all of them"),
            );
        }
    }
    for site in view.model.sites.values() {
        let ttl = site.dns.ttl;
        findings.extend(ttl.and_then(|ttl| odd(ttl.value, site.place(&ttl))));
    }
}

fn odd(ttl: Seconds, place: Location) -> Option<Finding> {
    let finding = match ttl.get() {
        0 => Finding::warning(
            codes::TTL,
            "with a TTL of 0s, no resolver caches the answer",
        )
        .hint("write `ttl: 30s`, unless every client must query your servers each time"),
        1..=WEEK => return None,
        seconds if seconds <= LONGEST => {
            Finding::warning(codes::TTL, format!("a TTL of {ttl} is longer than 7 days"))
                .hint("write `ttl: 1d`: caches keep a mistake for as long as the TTL")
        }
        _ => Finding::error(
            codes::TTL,
            format!("a TTL of {ttl} is longer than DNS allows"),
        )
        .hint("write `ttl: 1d`"),
    };
    Some(finding.at(place))
}
