//! Leads a line of a zone file that a program refused to the record that it is written from. The
//! line seldom has the owner's spelling: parentheses and comments are gone, and names are absolute.

use std::collections::BTreeMap;

use super::{owner, rdata};
use crate::finding::{Excerpt, Finding, Findings, Location};
use crate::model::names::DomainName;
use crate::model::record_set::relative;
use crate::model::zone::{Zone, file_name};
use crate::snapshot::Snapshot;
use crate::yaml;

/// By owner and type: each value as it is rendered, with its place.
type Values = BTreeMap<(String, String), Vec<(String, Location)>>;

/// The findings, each at its record where it quotes one.
pub fn at_records(findings: Findings, snapshot: &Snapshot) -> Findings {
    let mut read: BTreeMap<&str, Values> = BTreeMap::new();
    let mut place = |excerpt: &Excerpt| {
        let (file, name) = zone_of_path(snapshot, &excerpt.path)?;
        let values = read
            .entry(file)
            .or_insert_with(|| values(snapshot, file, &name).unwrap_or_default());
        place_of(values, &excerpt.text)
    };
    let placed = |mut finding: Finding| {
        finding.at = finding.excerpt.as_ref().and_then(&mut place).or(finding.at);
        finding
    };
    findings.into_iter().map(placed).collect()
}

/// The zone with the longest name that a rendered file is named after.
fn zone_of_path<'a>(snapshot: &'a Snapshot, path: &str) -> Option<(&'a str, DomainName)> {
    let zones = snapshot.entries.keys().filter_map(|file| {
        let name = file.strip_prefix("zones/")?.strip_suffix(".yaml")?;
        let name: DomainName = name.parse().ok()?;
        let is_named = path.contains(&file_name(&name));
        is_named.then_some((file.as_str(), name))
    });
    zones.max_by_key(|(file, _)| file.len())
}

fn values(snapshot: &Snapshot, file: &str, name: &DomainName) -> Option<Values> {
    let zone: Zone = yaml::parse(file, snapshot.file(file)?).ok()?;
    let mut values = Values::new();
    for record in &zone.records {
        let kind = record.kind.value;
        let owner = relative(&owner(&record.name, kind, name).ok()?, name);
        let own = values.entry((owner, kind.to_string())).or_default();
        for value in record.values() {
            own.push((rdata(kind, value, name).ok()?.text, value.location(file)));
        }
    }
    Some(values)
}

/// A line is `owner [ttl] [class] type value`. A long one is quoted up to a `…`.
fn place_of(values: &Values, line: &str) -> Option<Location> {
    let blank = |c: char| c.is_ascii_whitespace();
    let (owner, mut rest) = line.split_once(blank)?;
    for _ in 0..3 {
        let (kind, value) = rest.trim_start().split_once(blank)?;
        if let Some(own) = values.get(&(owner.to_owned(), kind.to_owned())) {
            let value = value.trim();
            let fits = |text: &str| match value.strip_suffix('…') {
                Some(start) => text.starts_with(start),
                None => text.trim() == value,
            };
            let found = own.iter().find(|(text, _)| fits(text));
            return found.map(|(_, place)| place.clone());
        }
        rest = value;
    }
    None
}
