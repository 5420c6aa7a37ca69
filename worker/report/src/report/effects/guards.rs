//! Sites and forwards that lose `allow` and `auth`, or get them.

use windlass_engine::effects::{PublicChange, PublicThing};

use super::fact::{FactPhrase, FactWeight, PublicFact};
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

pub(super) fn guards(changes: &[PublicChange]) -> impl Iterator<Item = PublicFact> {
    let kinds = [
        (false, FactWeight::Opened, OPENED),
        (true, FactWeight::Closed, GUARDED),
    ];
    kinds.into_iter().filter_map(|(added, weight, phrase)| {
        let names = changes.iter().filter_map(|change| match &change.what {
            PublicThing::Guard { of } if change.added == added => Some(of.as_str()),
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
