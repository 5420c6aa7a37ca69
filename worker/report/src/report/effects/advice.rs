//! What to do or know before a merge that follows from its effects alone, most of it because
//! resolvers remember records for some time.

use std::collections::BTreeSet;

use windlass_engine::effects::PublicChange;

use super::fact::fill;
use super::lasting::{another, lasting};
use super::sets::{ChangedSets, RecordUse, SetChange, changed_sets};
use super::sites::SiteChanges;
use crate::report::message::{Step, Text};

/// Further names are counted.
const MOST_NAMES: usize = 3;
const TWO_COMMITS: &str =
    "Use two commits: first take the address out of DNS, and stop serving there after the TTL.";

/// What to do first, then what to know: "Keep mail.example.net running for another hour: senders
/// remember the old record that long."
///
/// Without `keeps_serving`, the commit itself stops an old address, so nobody can keep it running.
pub(crate) fn advice(changes: &[PublicChange], keeps_serving: bool) -> Vec<Step> {
    let sets = changed_sets(changes);
    let sites = SiteChanges::new(changes);
    let mail = sets
        .iter()
        .filter(|((purpose, _), _)| *purpose == RecordUse::Mail);
    let gone: BTreeSet<&str> = sites.gone.iter().copied().collect();
    let addresses = sets
        .iter()
        .filter(|((purpose, name), _)| *purpose == RecordUse::Address && !gone.contains(name));
    let steps = [
        delegate(&sets),
        keep(mail, "senders cache the old record"),
        keep(addresses, "resolvers cache the old address").filter(|_| keeps_serving),
        (!keeps_serving).then(|| Text::from(TWO_COMMITS)),
        leave(&sets, &sites),
        wait(&sets, &sites),
        errors(&sets, &sites),
    ];
    steps.into_iter().flatten().map(Step::new).collect()
}

/// A zone's own NS records are only a copy of what the zone above says.
fn delegate(sets: &ChangedSets<'_>) -> Option<Text> {
    let changed = sets.iter().filter(|((purpose, _), set)| {
        let is_served = set.partial || !set.new.is_empty();
        *purpose == RecordUse::NameServer && set.apex && !set.is_same() && is_served
    });
    let zones: BTreeSet<&str> = changed.map(|((_, name), _)| *name).collect();
    let words = "Delegate {0} to the same name servers, at the registrar or in the parent zone: resolvers query it first.";
    (!zones.is_empty()).then(|| fill(words, &[Text::list(zones, MOST_NAMES)], false))
}

/// Who has the old value cached still comes to the old machine.
fn keep<'a, K: 'a>(
    sets: impl Iterator<Item = (&'a K, &'a SetChange<'a>)>,
    why: &str,
) -> Option<Text> {
    let left = sets.filter(|(_, set)| set.partial || !set.new.is_empty());
    let (mut machines, mut seconds) = (BTreeSet::new(), 0);
    for (_, set) in left {
        let new: BTreeSet<&str> = set.new.iter().map(|value| machine(value)).collect();
        let gone = set.gone.iter().map(|value| machine(value));
        let gone: Vec<&str> = gone
            .filter(|own| !new.contains(own) && *own != ".")
            .collect();
        if !gone.is_empty() {
            seconds = set.remembered.0.max(seconds);
            machines.extend(gone);
        }
    }
    let words = format!(
        "Keep {{0}} running for {}: {why} that long.",
        another(seconds)
    );
    (!machines.is_empty()).then(|| fill(&words, &[Text::list(machines, MOST_NAMES)], false))
}

/// A mail server without its preference.
fn machine(value: &str) -> &str {
    value.split_once(' ').map_or(value, |(_, host)| host)
}

/// A site that moves elsewhere is still asked for here.
fn leave(sets: &ChangedSets<'_>, sites: &SiteChanges<'_>) -> Option<Text> {
    let moved = sites.gone.iter().filter_map(|host| {
        let set = address(sets, host).filter(|set| set.is_moved())?;
        Some((*host, set.remembered.0))
    });
    let (hosts, seconds): (Vec<&str>, Vec<u32>) = moved.unzip();
    let words = format!(
        "To lose no visitor, change the address of {{0}} first, and remove the site {} later.",
        lasting(seconds.into_iter().max()?)
    );
    Some(fill(&words, &[Text::list(hosts, MOST_NAMES)], false))
}

/// Who asks for a new site too early is not told of it for some time.
fn wait(sets: &ChangedSets<'_>, sites: &SiteChanges<'_>) -> Option<Text> {
    let new = sites.new.iter().filter_map(|host| {
        let set = address(sets, host)?;
        Some((*host, set.unknown_for?))
    });
    let (hosts, seconds): (Vec<&str>, Vec<u32>) = new.unzip();
    let words = format!(
        "Open {{0}} only when [it is|they are] online: resolvers cache \"no such name\" for {}.",
        lasting(seconds.into_iter().max()?)
    );
    let several = hosts.len() > 1;
    Some(fill(&words, &[Text::list(hosts, MOST_NAMES)], several))
}

/// Who has the address of a removed site cached still comes to the edge.
fn errors(sets: &ChangedSets<'_>, sites: &SiteChanges<'_>) -> Option<Text> {
    // Where a wildcard answers, or it is not known who does, it is not so.
    let gone = sites.gone.iter().filter_map(|host| {
        let set = address(sets, host).filter(|set| set.is_whole(false))?;
        set.unknown_for.map(|_| (*host, set.remembered.0))
    });
    let (hosts, seconds): (Vec<&str>, Vec<u32>) = gone.unzip();
    let words = format!(
        "Visitors of {{0}} get \"no such name\"; for up to {}, some get an error page.",
        lasting(seconds.into_iter().max()?)
    );
    Some(fill(&words, &[Text::list(hosts, MOST_NAMES)], false))
}

fn address<'a, 'b>(sets: &'b ChangedSets<'a>, host: &'a str) -> Option<&'b SetChange<'a>> {
    sets.get(&(RecordUse::Address, host))
}
