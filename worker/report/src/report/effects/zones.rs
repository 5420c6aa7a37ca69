//! Zones that come or go as a whole.

use std::collections::BTreeSet;

use windlass_engine::effects::upwards;

use super::fact::{FactPhrase, FactWeight, PublicFact};
use super::sets::{ChangedSets, RecordUse};
use super::sites::deleted_records;
use crate::report::message::Text;

const REMOVED: FactPhrase = FactPhrase([
    "removes the zone[|s] {0}{1}",
    "the zone[|s] {0} [is|are] removed{2}",
    "the zone[|s] {0} [is|are] gone{2}",
]);
const ADDED: FactPhrase = FactPhrase([
    "adds the zone[|s] {0}{1}",
    "the zone[|s] {0} [is|are] added{1}",
    "the zone[|s] {0} [is|are] published{1}",
]);

/// Takes the zones' records out of the others.
pub(super) fn zones(sets: &mut ChangedSets<'_>, added: bool) -> Option<PublicFact> {
    let whole = sets.iter().filter(|((purpose, _), set)| {
        *purpose == RecordUse::NameServer && set.apex && set.is_whole(added)
    });
    let names: BTreeSet<&str> = whole.map(|((_, name), _)| *name).collect();
    if names.is_empty() {
        return None;
    }
    let mut records = 0;
    sets.retain(|(_, name), set| {
        let is_inside = set.is_whole(added) && upwards(name).any(|above| names.contains(above));
        if is_inside {
            records += set.count();
        }
        !is_inside
    });
    let count = names.len();
    let mut parts = vec![Text::list(&names, 3)];
    let (weight, phrase) = match added {
        true => {
            parts.push(with_records(records, count));
            (FactWeight::New, ADDED)
        }
        false => {
            parts.extend(deleted_records(records, count));
            (FactWeight::TakenAway, REMOVED)
        }
    };
    Some(PublicFact {
        weight,
        count,
        phrase,
        parts,
        several: count > 1,
    })
}

/// ", with its 3 DNS records"; empty where there is none.
fn with_records(records: usize, owners: usize) -> Text {
    let its = if owners == 1 { "its" } else { "their" };
    match records {
        0 => Text::default(),
        1 => format!(", with {its} DNS record").into(),
        _ => format!(", with {its} {records} DNS records").into(),
    }
}
