//! Puts the changed values of DNS records together: what one name had for one purpose, and what it
//! gets.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::effects::{PublicChange, PublicThing};

/// What records are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RecordUse<'a> {
    /// Where the name leads: A, AAAA and CNAME.
    Address,
    Mail,
    NameServer,
    /// "TXT", "SPF": each value counts by itself.
    Other(&'a str),
}

#[derive(Debug, Default)]
pub(super) struct SetChange<'a> {
    pub(super) gone: BTreeSet<&'a str>,
    pub(super) new: BTreeSet<&'a str>,
    /// Other values stay as they are.
    pub(super) partial: bool,
    pub(super) apex: bool,
    /// For how many seconds resolvers remember what there was, and what there will be.
    pub(super) remembered: (u32, u32),
    pub(super) unknown_for: Option<u32>,
}

/// By purpose and name.
pub(super) type ChangedSets<'a> = BTreeMap<(RecordUse<'a>, &'a str), SetChange<'a>>;

impl<'a> SetChange<'a> {
    /// Whether all values come, or all go.
    pub(super) fn is_whole(&self, added: bool) -> bool {
        let (some, none) = match added {
            true => (&self.new, &self.gone),
            false => (&self.gone, &self.new),
        };
        !self.partial && !some.is_empty() && none.is_empty()
    }

    /// Whether all values are replaced by others.
    pub(super) fn is_moved(&self) -> bool {
        !self.partial && !self.gone.is_empty() && !self.new.is_empty()
    }

    /// Whether resolvers only remember it for another time.
    pub(super) fn is_same(&self) -> bool {
        self.gone.is_empty() && self.new.is_empty()
    }

    /// How many values come or go.
    pub(super) fn count(&self) -> usize {
        self.gone.len() + self.new.len()
    }

    /// A value on both sides has only another TTL.
    fn keep_what_stays(&mut self) {
        let same: Vec<&'a str> = self.gone.intersection(&self.new).copied().collect();
        for value in same {
            self.gone.remove(value);
            self.new.remove(value);
            self.partial = true;
        }
    }
}

pub(super) fn changed_sets(changes: &[PublicChange]) -> ChangedSets<'_> {
    let mut sets = ChangedSets::new();
    for change in changes {
        let PublicThing::Record {
            rtype,
            name,
            value,
            ttl,
        } = &change.what
        else {
            continue;
        };
        let purpose = purpose(rtype, name, value);
        let set = sets.entry((purpose, name.as_str())).or_default();
        let (values, remembered) = match change.added {
            true => (&mut set.new, &mut set.remembered.1),
            false => (&mut set.gone, &mut set.remembered.0),
        };
        values.insert(value);
        *remembered = (*remembered).max(*ttl);
        // Of a text with a purpose of its own there is only one.
        let is_only = matches!(purpose, RecordUse::Other(other) if other != rtype);
        set.partial |= change.extent.partial && !is_only;
        set.apex |= change.extent.apex;
        set.unknown_for = set.unknown_for.max(change.extent.unknown_for);
    }
    for set in sets.values_mut() {
        set.keep_what_stays();
    }
    sets
}

fn purpose<'a>(rtype: &'a str, name: &str, value: &str) -> RecordUse<'a> {
    match rtype {
        _ if name.contains("._domainkey.") => RecordUse::Other("DKIM"),
        _ if name.starts_with("_dmarc.") => RecordUse::Other("DMARC"),
        "TXT" if value.starts_with("v=spf1") => RecordUse::Other("SPF"),
        "MX" => RecordUse::Mail,
        "NS" => RecordUse::NameServer,
        // Names with `_` are for programs: nobody visits them.
        "A" | "AAAA" | "CNAME" if !name.starts_with('_') => RecordUse::Address,
        other => RecordUse::Other(other),
    }
}
