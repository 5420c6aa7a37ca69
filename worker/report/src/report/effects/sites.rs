//! Sites that go online or offline, and those that get or lose https.

use std::collections::BTreeMap;

use windlass_engine::effects::{PublicChange, PublicThing};

use super::certificates::newly_certified;
use super::fact::{FactPhrase, FactWeight, PublicFact};
use super::sets::{ChangedSets, RecordUse};
use crate::report::message::Text;

const OFFLINE: FactPhrase = FactPhrase([
    "takes {0} offline{1}",
    "{0} [goes|go] offline{2}",
    "{0} [is|are] offline{2}",
]);
const ONLINE: FactPhrase = FactPhrase([
    "puts {0} online",
    "{0} [goes|go] online",
    "{0} [is|are] online",
]);
const SECURED: FactPhrase = FactPhrase([
    "serves {0} over https",
    "{0} [changes|change] to https",
    "{0} [is|are] served over https",
]);
/// The certificate is ordered after the roll.
const SECURED_LATER: FactPhrase = FactPhrase([
    "serves {0} over https",
    "{0} [changes|change] to https",
    "{0} [is|are] served over https as soon as the certificate is issued",
]);
const UNSECURED: FactPhrase = FactPhrase([
    "serves {0} without https",
    "{0} [loses|lose] https",
    "{0} [is|are] served without https",
]);

/// Hosts of sites.
#[derive(Debug, Default)]
pub(super) struct SiteChanges<'a> {
    pub(super) gone: Vec<&'a str>,
    pub(super) new: Vec<&'a str>,
    pub(super) secured: Vec<&'a str>,
    pub(super) unsecured: Vec<&'a str>,
}

impl<'a> SiteChanges<'a> {
    pub(super) fn new(changes: &'a [PublicChange]) -> Self {
        // The scheme before and after.
        let mut hosts: BTreeMap<&str, (Option<&str>, Option<&str>)> = BTreeMap::new();
        for change in changes {
            if let PublicThing::Site { url } = &change.what
                && let Some((scheme, host)) = url.split_once("://")
            {
                let (before, after) = hosts.entry(host.trim_end_matches('/')).or_default();
                let side = if change.added { after } else { before };
                *side = Some(scheme);
            }
        }
        let mut sites = Self::default();
        for (host, schemes) in hosts {
            let list = match schemes {
                (_, None) => &mut sites.gone,
                (None, _) => &mut sites.new,
                (_, Some("https")) => &mut sites.secured,
                _ => &mut sites.unsecured,
            };
            list.push(host);
        }
        sites
    }

    /// All of them.
    pub(super) fn hosts(&self) -> impl Iterator<Item = &'a str> {
        let lists = [&self.gone, &self.new, &self.secured, &self.unsecured];
        lists.into_iter().flatten().copied()
    }

    /// Whether ports of the web may open for them, or close.
    pub(super) fn explain_ports(&self, added: bool) -> bool {
        let [first, second] = match added {
            true => [&self.new, &self.secured],
            false => [&self.gone, &self.unsecured],
        };
        !first.is_empty() || !second.is_empty()
    }

    /// Takes the sites' addresses out of the other records.
    pub(super) fn facts(
        &self,
        sets: &mut ChangedSets<'a>,
        changes: &[PublicChange],
    ) -> Vec<PublicFact> {
        let (gone, records) = take_addresses(&self.gone, sets, false);
        let (new, _) = take_addresses(&self.new, sets, true);
        let certified = newly_certified(changes);
        let is_later = self.secured.iter().any(|host| certified.covers(host));
        let secured = if is_later { SECURED_LATER } else { SECURED };
        let facts = [
            (FactWeight::TakenAway, OFFLINE, &gone),
            (FactWeight::TakenAway, UNSECURED, &self.unsecured),
            (FactWeight::Moved, secured, &self.secured),
            (FactWeight::New, ONLINE, &new),
        ];
        let facts = facts.into_iter().filter(|(_, _, hosts)| !hosts.is_empty());
        let facts = facts.map(|(weight, phrase, hosts)| {
            let [deletes, deleted] = deleted_records(records, hosts.len());
            PublicFact {
                weight,
                count: hosts.len(),
                phrase,
                parts: vec![Text::list(hosts, 3), deletes, deleted],
                several: hosts.len() > 1,
            }
        });
        facts.collect()
    }
}

/// " and deletes its 2 DNS records", ", and its 2 DNS records are deleted"; empty where there is none.
pub(super) fn deleted_records(records: usize, owners: usize) -> [Text; 2] {
    let its = if owners == 1 { "its" } else { "their" };
    let (what, are) = match records {
        0 => return [Text::default(), Text::default()],
        1 => (format!("{its} DNS record"), "is"),
        _ => (format!("{its} {records} DNS records"), "are"),
    };
    let deletes = format!(" and deletes {what}");
    [deletes, format!(", and {what} {are} deleted")].map(Text::from)
}

/// The hosts without those whose name leads elsewhere afterwards, which is told of the name; and how
/// many addresses went with them.
fn take_addresses<'a>(
    hosts: &[&'a str],
    sets: &mut ChangedSets<'a>,
    added: bool,
) -> (Vec<&'a str>, usize) {
    let (mut own, mut records) = (Vec::new(), 0);
    for host in hosts {
        let key = (RecordUse::Address, *host);
        let set = sets.get(&key);
        if set.is_some_and(|set| set.is_moved()) {
            continue;
        }
        if let Some(count) = set.filter(|set| set.is_whole(added)).map(|set| set.count()) {
            records += count;
            sets.remove(&key);
        }
        own.push(*host);
    }
    (own, records)
}
