//! Which lines of the nodes' records are believed. Root on a node can write any record, and no key is
//! shared by all who keep members, so a line counts by who holds it:
//!
//! - A member must hold it: one that the repository names, or that a believed line does.
//! - What costs another machine its place or its data, and what is dated in the future, a second
//!   machine must hold too. Keepers write to all that answer, so a true line has that witness.
//! - Where only one machine with a record answers, there is nobody to ask, and it is believed.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::stored_record::{Membership, RecordLine, StoredRecord};

/// By so much the clocks of those who write records may differ.
pub(super) const SKEW: SignedDuration = SignedDuration::from_mins(5);

/// The records of the machines that answer and have one.
pub(crate) type Copies<'a> = BTreeMap<&'a NodeName, StoredRecord>;

pub(crate) struct Witnesses<'a> {
    copies: Copies<'a>,
    members: BTreeSet<NodeName>,
    /// What is dated later is in the future.
    horizon: Timestamp,
    /// The same, if two records do not show that it is later than the clock says.
    horizon_by_clock: Timestamp,
}

/// The latest time that two have reached, which no single machine can move.
pub(super) fn second_latest(times: impl Iterator<Item = Timestamp>) -> Timestamp {
    let mut times: Vec<Timestamp> = times.collect();
    times.sort_unstable();
    times.into_iter().nth_back(1).unwrap_or_default()
}

impl<'a> Witnesses<'a> {
    /// `defined`: who has the component in the repository, and whether all of these answer. Returns the believed record too.
    pub(crate) fn hear(
        copies: Copies<'a>,
        (defined, all_answer): (&[NodeName], bool),
        now: Timestamp,
    ) -> (Self, StoredRecord) {
        let written = second_latest(copies.values().map(StoredRecord::latest));
        let after = |at: Timestamp| at.checked_add(SKEW).unwrap_or(Timestamp::MAX);
        let mut all = Self {
            copies,
            members: defined.iter().cloned().collect(),
            horizon: after(now.max(written)),
            horizon_by_clock: after(now),
        };
        loop {
            let mut believed = all.believed();
            let (record, before) = (believed.record(), all.members.len());
            all.members.extend(record.took_part);
            all.members.extend(record.begins);
            if all.members.len() == before {
                all.add_hearsay(&mut believed, if all_answer { defined } else { &[] });
                return (all, believed);
            }
        }
    }

    pub(super) fn is_member(&self, node: &NodeName) -> bool {
        self.members.contains(node)
    }

    pub(super) fn is_future(&self, at: Timestamp) -> bool {
        at > self.horizon_by_clock
    }

    /// The newest copy of a line that counts. `is_enough`: its holder needs no witness for this value.
    fn newest<T: Ord + Clone>(
        &self,
        line: impl Fn(&StoredRecord) -> Option<&RecordLine<T>>,
        is_enough: impl Fn(&NodeName, &T) -> bool,
    ) -> Option<RecordLine<T>> {
        let copies = self.copies.iter();
        let held = copies.filter_map(|(node, copy)| Some((*node, line(copy)?)));
        let held: Vec<(&NodeName, &RecordLine<T>)> = held.collect();
        let counts = held.iter().filter(|(node, own)| {
            let has_witness = || held.iter().any(|(other, it)| other != node && it == own);
            let is_enough = || own.at <= self.horizon && is_enough(node, &own.value);
            self.is_member(node) && (self.copies.len() == 1 || is_enough() || has_witness())
        });
        counts.map(|(_, own)| *own).max().cloned()
    }

    /// The machines about which members have a line of this kind.
    fn named<T: 'static>(
        &self,
        lines: fn(&StoredRecord) -> &BTreeMap<NodeName, T>,
    ) -> BTreeSet<&NodeName> {
        let own = self.copies.iter().filter(|(node, _)| self.is_member(node));
        own.flat_map(|(_, copy)| lines(copy).keys()).collect()
    }

    fn believed(&self) -> StoredRecord {
        let parts = self.named(|copy| &copy.machines).into_iter();
        let parts = parts.filter_map(|node| Some((node.clone(), self.part(node)?)));
        let addresses = self
            .named(|copy| &copy.addresses)
            .into_iter()
            .filter_map(|node| {
                let line = self.newest(|copy| copy.addresses.get(node), |_, _| false);
                Some((node.clone(), line?))
            });
        let begins = self.newest(|copy| Some(&copy.begins), |_, first| first.is_none());
        let founded = self.newest(|copy| Some(&copy.founded), |_, founded| *founded);
        let waits = self.newest(|copy| Some(&copy.waits), |_, _| true);
        StoredRecord {
            machines: parts.collect_map(),
            addresses: addresses.collect_map(),
            begins: begins.unwrap_or_default(),
            wanted: self.wanted().unwrap_or_default(),
            founded: founded.unwrap_or_default(),
            waits: waits.unwrap_or_default(),
            holds_data: false,
        }
    }

    fn part(&self, node: &NodeName) -> Option<RecordLine<Membership>> {
        let mut lines = self.copies.values().filter_map(|it| it.machines.get(node));
        let was_in = lines.any(|line| line.value == Membership::MEMBER);
        // That a machine took part only makes the others wait for it, also while it is still joining.
        let only_holds_up = |part: &Membership| part.took_part && !(part.given_up && was_in);
        self.newest(
            |copy| copy.machines.get(node),
            |holder, part| holder == node || only_holds_up(part),
        )
    }

    /// Its time is that of a roll, so one in the future would outlast all later rolls.
    fn wanted(&self) -> Option<RecordLine<Vec<NodeName>>> {
        let present = self.newest(
            |copy| Some(&copy.wanted).filter(|line| !self.is_future(line.at)),
            |_, _| false,
        );
        let present = present.filter(|line| !line.value.is_empty());
        present.or_else(|| self.newest(|copy| Some(&copy.wanted), |_, _| false))
    }

    /// Where all members are new machines, only the others remember that there was a cluster. That is
    /// believed as far as it keeps a second one from being founded, and yields to any line of a member.
    fn add_hearsay(&self, believed: &mut StoredRecord, defined: &[NodeName]) {
        if !believed.machines.is_empty() || believed.begins.value.is_some() {
            return;
        }
        let mut told = BTreeSet::new();
        for (_, copy) in self.copies.iter().filter(|(own, _)| !self.is_member(own)) {
            told.extend(copy.record().members().cloned());
            if copy.founded.value && !believed.founded.value && copy.founded.at <= self.horizon {
                believed.founded.clone_from(&copy.founded);
            }
        }
        let are_others = !told.is_empty() && !defined.iter().any(|node| told.contains(node));
        for node in defined.iter().filter(|it| are_others || told.contains(*it)) {
            let line = believed.machines.entry(node.clone()).or_default();
            line.value = Membership::MEMBER;
        }
    }

    /// The lines of one machine that are newer than the believed ones: their witness may be silent.
    fn doubted<'s>(
        &'s self,
        holder: &NodeName,
        believed: &'s StoredRecord,
    ) -> impl Iterator<Item = (&'s NodeName, &'s RecordLine<Membership>)> + use<'s, 'a> {
        let copy = self.copies.get(holder).into_iter();
        copy.flat_map(|copy| &copy.machines).filter(|(node, line)| {
            let known = believed.machines.get(*node);
            line.at <= self.horizon && known.is_none_or(|known| line.at > known.at)
        })
    }

    /// Whom a person gave up, if this member alone is to be believed.
    pub(super) fn given_up_by(&self, holder: &NodeName, believed: &StoredRecord) -> Vec<NodeName> {
        let lines = self.doubted(holder, believed).filter(|(node, line)| {
            line.value == Membership::GIVEN_UP && self.is_member(holder) && self.is_member(node)
        });
        lines.map(|(node, _)| node.clone()).collect()
    }

    /// What one machine is to store: the believed record, and its own doubted lines about those machines
    /// of which `is_open` holds.
    pub(super) fn copy_for(
        &self,
        holder: &NodeName,
        believed: &StoredRecord,
        is_open: impl Fn(&NodeName) -> bool,
    ) -> StoredRecord {
        let mut copy = believed.clone();
        let open = self.doubted(holder, believed).filter(|it| is_open(it.0));
        let open = open.map(|(node, line)| (node.clone(), line.clone()));
        copy.machines.extend(open);
        if let Some(own) = self.copies.get(holder).map(|own| &own.begins)
            && own.value.as_ref().is_some_and(|first| is_open(&first.node))
            && own.at > copy.begins.at
            && own.at <= self.horizon
        {
            copy.begins.clone_from(own);
        }
        copy
    }
}
