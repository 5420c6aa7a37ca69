//! Sites and forwards that lose `allow` and `auth`, or get them, and nodes that lose or get the firewall.

use windlass_engine::effects::{ALL_PORTS, PublicChange, PublicThing};

use super::fact::{FactPhrase, FactWeight, PublicFact};
use super::place::place;
use crate::report::message::Text;

const OPENED: FactPhrase = FactPhrase([
    "opens {0} to everyone",
    "{0} [opens|open] to everyone",
    "{0} [is|are] open to everyone",
]);
const GUARDED: FactPhrase = FactPhrase([
    "restricts access to {0}",
    "{0} [becomes|become] restricted",
    "{0} [is|are] restricted",
]);

const UNFILTERED: FactPhrase = FactPhrase([
    "removes the firewall and opens all ports to everyone{0}",
    "the firewall is removed and all ports open to everyone{0}",
    "the firewall is removed and all ports are open to everyone{0}",
]);
const FILTERED: FactPhrase = FactPhrase([
    "enables the firewall{0}",
    "the firewall is enabled{0}",
    "the firewall is active{0}",
]);

pub(super) fn firewall(changes: &[PublicChange]) -> impl Iterator<Item = PublicFact> {
    let is_firewall = |change: &&PublicChange| matches!(&change.what, PublicThing::Guard { of } if of == ALL_PORTS);
    changes.iter().filter(is_firewall).map(|change| {
        let (weight, phrase) = match change.added {
            true => (FactWeight::Moved, FILTERED),
            false => (FactWeight::Opened, UNFILTERED),
        };
        PublicFact {
            weight,
            count: 1,
            phrase,
            parts: vec![place(change).into()],
            several: false,
        }
    })
}

pub(super) fn guards(changes: &[PublicChange]) -> impl Iterator<Item = PublicFact> {
    let kinds = [
        (false, FactWeight::Opened, OPENED),
        (true, FactWeight::Closed, GUARDED),
    ];
    kinds.into_iter().filter_map(|(added, weight, phrase)| {
        let names = changes.iter().filter_map(|change| match &change.what {
            PublicThing::Guard { of } if change.added == added && of != ALL_PORTS => {
                Some(of.as_str())
            }
            _ => None,
        });
        let names: Vec<&str> = names.collect();
        (!names.is_empty()).then(|| PublicFact {
            weight,
            count: names.len(),
            phrase,
            parts: vec![Text::list(&names, 3)],
            several: names.len() > 1,
        })
    })
}
