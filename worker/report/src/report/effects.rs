//! Says what a commit changes for the outside, in the owner's words: first what is taken away, then
//! what is opened, moved and new.

mod advice;
mod certificates;
mod fact;
mod guards;
mod lasting;
mod lines;
mod place;
mod ports;
mod records;
mod sets;
mod shown;
mod sites;
mod zones;

pub(crate) use advice::advice;
pub use fact::Tense;
pub use lines::lines;

use windlass_engine::effects::{PublicChange, ShownChange};

use self::certificates::certificates;
use self::fact::{FactWeight, PublicFact};
use self::guards::{firewall, guards};
use self::ports::ports;
use self::records::records;
use self::sets::changed_sets;
use self::shown::shown;
use self::sites::SiteChanges;
use self::zones::zones;
use super::message::Text;

/// The strongest fact without a full stop, others counted ("and 3 more changes"); `None` where
/// nothing changes outside.
pub fn describe(changes: &[PublicChange], tense: Tense) -> Option<Text> {
    let facts = facts(changes);
    let (first, others) = facts.split_first()?;
    let text = first.text(tense);
    let more: usize = others.iter().map(|fact| fact.count).sum();
    Some(match more {
        0 => text,
        1 => text.words(", and 1 more change"),
        _ => text.words(format!(", and {more} more changes")),
    })
}

/// Whether visitors, senders or clients lose something.
pub(crate) fn takes_away(changes: &[PublicChange]) -> bool {
    let facts = facts(changes);
    facts
        .first()
        .is_some_and(|fact| fact.weight == FactWeight::TakenAway)
}

/// Whether a port or site opens to everyone, and nobody loses anything.
pub fn opens(changes: &[PublicChange]) -> bool {
    let facts = facts(changes);
    facts
        .first()
        .is_some_and(|fact| fact.weight == FactWeight::Opened)
}

/// The strongest first. What follows from another fact, such as the addresses of a new site, is
/// none of its own.
fn facts(changes: &[PublicChange]) -> Vec<PublicFact> {
    let mut sets = changed_sets(changes);
    let sites = SiteChanges::new(changes);
    let mut facts = Vec::new();
    facts.extend(zones(&mut sets, false));
    facts.extend(sites.facts(&mut sets, changes));
    facts.extend(zones(&mut sets, true));
    facts.extend(shown(&ShownChange::among(changes)));
    facts.extend(firewall(changes));
    facts.extend(ports(changes, &sites));
    facts.extend(guards(changes));
    facts.extend(records(sets));
    facts.extend(certificates(changes, sites.hosts()));
    facts.sort_by_key(|fact| fact.weight);
    facts
}

#[cfg(test)]
mod property_tests;
#[cfg(test)]
mod tests;
