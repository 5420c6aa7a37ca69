//! The membership record as each node stores it. Every line has its time, and of two copies the newer *line* counts:
//! a machine records by itself that its step is done, while a worker may still write what it saw before.
//! Whose copy of a line is believed at all, `witnesses` says.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::record::MembershipRecord;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredRecord {
    pub(super) machines: BTreeMap<NodeName, RecordLine<Membership>>,
    /// By which the system knew each machine when it was in last. One that left is in no release.
    pub(super) addresses: BTreeMap<NodeName, RecordLine<String>>,
    pub(super) begins: RecordLine<Option<Beginner>>,
    /// Of the commit that was rolled out last, which a keeper's own may be behind.
    pub(super) wanted: RecordLine<Vec<NodeName>>,
    /// Whether somebody was in, and since when.
    pub(super) founded: RecordLine<bool>,
    /// Whether something is waited for, and since when.
    pub(super) waits: RecordLine<bool>,
    /// This machine was in. It is the only line that is not copied to the others.
    pub(super) holds_data: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct RecordLine<T> {
    pub(super) at: Timestamp,
    pub(super) value: T,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Membership {
    pub(super) took_part: bool,
    pub(super) given_up: bool,
}

impl Membership {
    pub(super) const MEMBER: Self = Self {
        took_part: true,
        given_up: false,
    };
    /// By a person.
    pub(super) const GIVEN_UP: Self = Self {
        took_part: false,
        given_up: true,
    };
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Beginner {
    pub(super) node: NodeName,
    pub(super) by_a_person: bool,
}

impl<T: Ord + Clone> RecordLine<T> {
    fn merge(&mut self, other: &Self) {
        if other > self {
            self.clone_from(other);
        }
    }

    /// Later than what it replaces, whatever the clocks say.
    fn write(&mut self, value: T, now: Timestamp) {
        let later = self.at.checked_add(SignedDuration::from_millis(1));
        self.at = now.max(later.unwrap_or(now));
        self.value = value;
    }

    fn change(&mut self, value: T, now: Timestamp) {
        if value != self.value {
            self.write(value, now);
        }
    }
}

impl StoredRecord {
    /// Empty where a node has none.
    pub fn read(bytes: Option<&[u8]>) -> Result<Self, serde_json::Error> {
        bytes.map_or_else(|| Ok(Self::default()), serde_json::from_slice)
    }

    /// Believes every line of the other, which a record from a node does not deserve.
    pub fn merge(&mut self, other: &Self) {
        for (node, line) in &other.machines {
            self.machines.entry(node.clone()).or_default().merge(line);
        }
        for (node, line) in &other.addresses {
            self.addresses.entry(node.clone()).or_default().merge(line);
        }
        self.begins.merge(&other.begins);
        self.wanted.merge(&other.wanted);
        self.founded.merge(&other.founded);
        self.waits.merge(&other.waits);
    }

    /// The time of its newest line.
    pub(super) fn latest(&self) -> Timestamp {
        let parts = self.machines.values().map(|line| line.at);
        let addresses = self.addresses.values().map(|line| line.at);
        let others = [
            self.begins.at,
            self.wanted.at,
            self.founded.at,
            self.waits.at,
        ];
        parts
            .chain(addresses)
            .chain(others)
            .max()
            .unwrap_or_default()
    }

    pub fn record(&self) -> MembershipRecord<NodeName> {
        let those = |is: fn(Membership) -> bool| {
            let lines = self.machines.iter().filter(|(_, line)| is(line.value));
            lines.map(|(node, _)| node.clone()).collect()
        };
        MembershipRecord {
            took_part: those(|part| part.took_part),
            given_up: those(|part| part.given_up),
            begins: self.begins.value.as_ref().map(|own| own.node.clone()),
        }
    }

    /// Writes anew the lines that differ.
    pub(super) fn update(&mut self, record: &MembershipRecord<NodeName>, now: Timestamp) {
        let known = self.machines.keys().chain(&record.took_part);
        let all: BTreeSet<NodeName> = known.chain(&record.given_up).cloned().collect();
        for node in all {
            let part = Membership {
                took_part: record.took_part.contains(&node),
                given_up: record.given_up.contains(&node),
            };
            self.machines.entry(node).or_default().change(part, now);
        }
        if record.begins.as_ref() != self.begins.value.as_ref().map(|own| &own.node) {
            self.begins.write(beginner(record, false), now);
        }
    }

    /// The same for a person's word, whose time counts from now even if it is repeated.
    pub(super) fn choose(&mut self, record: &MembershipRecord<NodeName>, now: Timestamp) {
        self.update(record, now);
        self.begins.write(beginner(record, true), now);
    }

    /// When a person said who is to begin.
    pub(super) fn chosen_at(&self) -> Option<Timestamp> {
        let begins = self.begins.value.as_ref();
        begins?.by_a_person.then_some(self.begins.at)
    }

    pub fn wanted(&self) -> &[NodeName] {
        &self.wanted.value
    }

    /// `rolled_out`: when the roll ended. Another worker may have recorded a later one meanwhile.
    pub(super) fn want(&mut self, nodes: &[NodeName], rolled_out: Timestamp) {
        if rolled_out > self.wanted.at {
            self.wanted.change(nodes.to_vec(), rolled_out);
        }
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = (&NodeName, &str)> {
        let lines = self.addresses.iter();
        lines.map(|(node, line)| (node, line.value.as_str()))
    }

    pub(super) fn seen_in(&mut self, node: &NodeName, address: Option<&str>, now: Timestamp) {
        if let Some(address) = address {
            let line = self.addresses.entry(node.clone()).or_default();
            line.change(address.to_owned(), now);
        }
        self.founded.change(true, now);
    }

    pub(super) fn founded(&self) -> Option<Timestamp> {
        self.founded.value.then_some(self.founded.at)
    }

    pub(super) fn set_waiting(&mut self, waits: bool, now: Timestamp) {
        self.waits.change(waits, now);
    }

    pub(super) fn waits_since(&self) -> Option<Timestamp> {
        self.waits.value.then_some(self.waits.at)
    }

    /// The copy for one machine.
    pub fn bytes(&self, holds_data: bool) -> Vec<u8> {
        let copy = Self {
            holds_data,
            ..self.clone()
        };
        serde_json::to_vec_pretty(&copy).unwrap_or_default()
    }
}

fn beginner(record: &MembershipRecord<NodeName>, by_a_person: bool) -> Option<Beginner> {
    let node = record.begins.clone()?;
    Some(Beginner { node, by_a_person })
}
