//! DNS records that come, go or change by themselves.

use std::collections::{BTreeMap, BTreeSet};

use super::fact::{FactPhrase, FactWeight, PublicFact};
use super::lasting::lasting;
use super::sets::{ChangedSets, RecordUse, SetChange};
use crate::report::message::Text;

const REMOVED: FactPhrase =
    FactPhrase(["removes {0}", "{0} [is|are] removed", "{0} [is|are] gone"]);
const ADDED: FactPhrase = FactPhrase(["adds {0}", "{0} [is|are] added", "{0} [is|are] published"]);
const REMEMBERED: FactPhrase = FactPhrase([
    "makes resolvers cache {0} for {1} instead of {2}",
    "resolvers will cache {0} for {1} instead of {2}",
    "resolvers cache {0} for {1} instead of {2}",
]);
const MOVED: FactPhrase = FactPhrase([
    "moves {0} to {1}",
    "{0} [moves|move] to {1}",
    "{0} [resolves|resolve] to {1}",
]);
const MAIL_MOVED: FactPhrase = FactPhrase([
    "moves the mail of {0} to {1}",
    "the mail of {0} moves to {1}",
    "the mail of {0} goes to {1}",
]);
/// A dot as the only mail server: RFC 7505.
const MAIL_STOPPED: FactPhrase = FactPhrase([
    "stops the mail of {0}",
    "the mail of {0} stops",
    "{0} [accepts|accept] no mail",
]);
const MAIL_ORDER: FactPhrase = FactPhrase([
    "changes the order of the mail servers of {0}",
    "the order of the mail servers of {0} changes",
    "the mail servers of {0} have another order",
]);
const SERVERS_MOVED: FactPhrase = FactPhrase([
    "gives {0} other name servers: {1}",
    "{0} [gets|get] other name servers: {1}",
    "{0} [has|have] other name servers: {1}",
]);
/// In these three `{1}` is what comes, `{3}` what goes.
const REPLACED: FactPhrase = FactPhrase([
    "replaces {3} by {1} among the {2} of {0}",
    "{1} will replace {3} among the {2} of {0}",
    "{1} replaced {3} among the {2} of {0}",
]);
const JOINED: FactPhrase = FactPhrase([
    "adds {1} to the {2} of {0}",
    "the {2} of {0} gain {1}",
    "the {2} of {0} include {1}",
]);
const LEFT: FactPhrase = FactPhrase([
    "removes {3} from the {2} of {0}",
    "the {2} of {0} lose {3}",
    "the {2} of {0} are without {3}",
]);
const VALUE: FactPhrase = FactPhrase([
    "changes {0} to {1}",
    "{0} [becomes|become] {1}",
    "{0} [is|are] {1}",
]);
const CHANGED: FactPhrase = FactPhrase([
    "changes {0}",
    "{0} [changes|change]",
    "{0} [has|have] changed",
]);

/// Longer values are cut in a sentence.
const LONGEST_VALUE: usize = 40;
/// Further names are counted.
const MOST_NAMES: usize = 3;

/// One name's records, as a key of `ChangedSets` and its value.
type Named<'a> = (RecordUse<'a>, &'a str, SetChange<'a>);

/// The same change of several names is one: a node that comes is added to all sites.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Exchange<'a> {
    purpose: RecordUse<'a>,
    gone: BTreeSet<&'a str>,
    new: BTreeSet<&'a str>,
    partial: bool,
}

pub(super) fn records(sets: ChangedSets<'_>) -> Vec<PublicFact> {
    let (mut gone, mut new) = (Vec::new(), Vec::new());
    let mut exchanged: BTreeMap<Exchange<'_>, Vec<&str>> = BTreeMap::new();
    let mut remembered: BTreeMap<(u32, u32), BTreeSet<&str>> = BTreeMap::new();
    let servers = name_servers(&sets);
    for ((purpose, name), set) in sets {
        let is_one_way = set.gone.is_empty() != set.new.is_empty();
        if is_one_way && purpose == RecordUse::Address && servers.contains(name) {
            continue;
        }
        let counts_alone = matches!(purpose, RecordUse::Other(_)) || !set.partial;
        if set.is_same() {
            remembered.entry(set.remembered).or_default().insert(name);
        } else if counts_alone && set.new.is_empty() {
            gone.push((purpose, name, set));
        } else if counts_alone && set.gone.is_empty() {
            new.push((purpose, name, set));
        } else {
            let exchange = Exchange {
                purpose,
                gone: set.gone,
                new: set.new,
                partial: set.partial,
            };
            exchanged.entry(exchange).or_default().push(name);
        }
    }
    let mut facts = Vec::new();
    facts.extend(alone(&gone, FactWeight::TakenAway, REMOVED));
    let exchanged = exchanged.iter();
    facts.extend(exchanged.map(|(exchange, names)| exchange.fact(names)));
    facts.extend(alone(&new, FactWeight::New, ADDED));
    facts.extend(remembered.into_iter().map(|((before, after), names)| {
        let times = [after, before].map(|seconds| lasting(seconds).into());
        PublicFact {
            weight: FactWeight::Remembered,
            count: names.len(),
            phrase: REMEMBERED,
            several: names.len() > 1,
            parts: [Text::list(names, MOST_NAMES)]
                .into_iter()
                .chain(times)
                .collect(),
        }
    }));
    facts
}

/// Name servers that come or go: their addresses do so with them.
fn name_servers<'a>(sets: &ChangedSets<'a>) -> BTreeSet<&'a str> {
    let sets = sets.iter();
    let sets = sets.filter(|((purpose, _), _)| *purpose == RecordUse::NameServer);
    sets.flat_map(|(_, set)| set.gone.union(&set.new).copied())
        .collect()
}

/// Records that only come, or only go: "the SPF record of `example.org`".
fn alone(sets: &[Named<'_>], weight: FactWeight, phrase: FactPhrase) -> Option<PublicFact> {
    let (purpose, _, first) = sets.first()?;
    let values: usize = sets.iter().map(|(_, _, set)| set.count()).sum();
    let (one, several) = match sets.iter().all(|(other, _, _)| other == purpose) {
        true => nouns(*purpose),
        false => ("DNS record".to_owned(), "DNS records".to_owned()),
    };
    let words = match values {
        1 if !first.partial => format!("the {one} of "),
        1 if weight == FactWeight::New => format!("another {one} of "),
        1 => format!("one {one} of "),
        _ if sets.len() > 1 => format!("the {several} of "),
        _ => format!("{values} {several} of "),
    };
    let names: BTreeSet<&str> = sets.iter().map(|(_, name, _)| *name).collect();
    Some(PublicFact {
        weight,
        count: sets.len(),
        phrase,
        parts: vec![Text::from(words).join(Text::list(names, MOST_NAMES))],
        several: values > 1,
    })
}

fn nouns(purpose: RecordUse<'_>) -> (String, String) {
    let record = |kind: &str| (format!("{kind} record"), format!("{kind} records"));
    match purpose {
        RecordUse::Address => ("address".to_owned(), "addresses".to_owned()),
        RecordUse::Mail => record("MX"),
        RecordUse::NameServer => record("NS"),
        RecordUse::Other(kind) => record(kind),
    }
}

impl Exchange<'_> {
    fn fact(&self, names: &[&str]) -> PublicFact {
        let list = Text::list(names, MOST_NAMES);
        let several = names.len() > 1;
        let (phrase, parts, several) = match self.purpose {
            RecordUse::Other(kind) => self.values(kind, list, several),
            RecordUse::Address => (self.phrase(MOVED), self.parts(list, "addresses"), several),
            RecordUse::Mail => (self.mail(), self.parts(list, "mail servers"), several),
            RecordUse::NameServer => {
                let parts = self.parts(list, "name servers");
                (self.phrase(SERVERS_MOVED), parts, several)
            }
        };
        PublicFact {
            weight: if phrase == MAIL_STOPPED {
                FactWeight::TakenAway
            } else {
                FactWeight::Moved
            },
            count: names.len(),
            phrase,
            parts,
            several,
        }
    }

    /// `whole` is for names of which no value stays.
    fn phrase(&self, whole: FactPhrase) -> FactPhrase {
        match (self.gone.is_empty(), self.new.is_empty()) {
            (true, _) => JOINED,
            (_, true) => LEFT,
            _ if self.partial => REPLACED,
            _ => whole,
        }
    }

    fn mail(&self) -> FactPhrase {
        let (gone, new) = (hosts(&self.gone), hosts(&self.new));
        if gone == new {
            MAIL_ORDER
        } else if !self.partial && new.iter().eq(&["."]) {
            MAIL_STOPPED
        } else {
            self.phrase(MAIL_MOVED)
        }
    }

    fn parts(&self, names: Text, noun: &str) -> Vec<Text> {
        let list = |values: &BTreeSet<&str>| match self.purpose {
            RecordUse::Mail => Text::list(hosts(values), MOST_NAMES),
            _ => Text::list(values, MOST_NAMES),
        };
        vec![names, list(&self.new), noun.into(), list(&self.gone)]
    }

    /// Texts and the like: one value is said, several are not.
    fn values(&self, kind: &str, names: Text, several: bool) -> (FactPhrase, Vec<Text>, bool) {
        let noun = |words: String| Text::from(words).join(names);
        let mut new = self.new.iter();
        match (new.next(), new.next()) {
            (Some(value), None) if self.gone.len() == 1 => {
                let words = match (self.partial, several) {
                    (true, _) => format!("one of the {kind} records of "),
                    (_, true) => format!("the {kind} records of "),
                    _ => format!("the {kind} record of "),
                };
                let value = Text::default().name(short(value));
                (VALUE, vec![noun(words), value], several && !self.partial)
            }
            _ => (CHANGED, vec![noun(format!("the {kind} records of "))], true),
        }
    }
}

/// Mail servers without their preference.
fn hosts<'a>(values: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
    let values = values.iter();
    let hosts = values.map(|value| value.split_once(' ').map_or(*value, |(_, host)| host));
    hosts.collect()
}

fn short(value: &str) -> String {
    let end = value.char_indices().nth(LONGEST_VALUE).map(|(end, _)| end);
    match end.and_then(|end| value.get(..end)) {
        Some(start) => format!("{start}…"),
        None => value.to_owned(),
    }
}
