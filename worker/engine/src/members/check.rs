//! A membership check of one component: from what the nodes told to the table, and back to their
//! records. It needs only a commit's definitions and the nodes, which have the record and the texts
//! of their confirmed releases. So it works while the Git server is down, and never runs a text of a
//! pull request.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::{Members, ReleaseComponent};

use super::answer::{Answer, AnswerWord};
use super::machines::Machines;
use super::stored_record::{RecordLine, StoredRecord};
use super::table::Table;
use super::witnesses::{Copies, SKEW, Witnesses, second_latest};
use crate::observed::{
    ComponentState, DueMark, NodeObservation, NodeState, Observed, StateReply, UnusableRelease,
};

/// A machine that answered, and whose record can be read.
pub(super) struct Heard<'a> {
    pub(super) state: &'a NodeState,
    /// Of its confirmed release.
    pub(super) held: Option<&'a ReleaseComponent>,
    own: Option<&'a ComponentState>,
    /// The record on its disk.
    pub(super) stored: Option<Vec<u8>>,
    pub(super) holds_data: bool,
}

impl<'a> Heard<'a> {
    /// With its record; or why it counts as silent.
    fn new(
        component: &ComponentName,
        machines: &Machines,
        seen: &'a NodeObservation,
    ) -> Result<(Self, StoredRecord), String> {
        let state = match seen {
            NodeObservation::State(state) => state,
            NodeObservation::Unreachable(why) | NodeObservation::Refused(why) => {
                return Err(why.clone());
            }
        };
        let cluster = state.cluster.as_ref();
        if let Some(other) = cluster.filter(|own| !machines.cluster.contains(own)) {
            return Err(format!("it belongs to the cluster {other}"));
        }
        let own = state.components.get(component);
        let stored = own.and_then(|own| own.record.clone());
        let record = StoredRecord::read(stored.as_deref())
            .map_err(|error| format!("its membership record cannot be read: {error}"))?;
        let heard = Self {
            state,
            held: state.component(component),
            own,
            stored,
            holds_data: record.holds_data,
        };
        Ok((heard, record))
    }

    pub(super) fn members(&self) -> Option<&'a Members> {
        self.held?.members.as_ref()
    }

    pub(super) fn reply(&self) -> Option<&'a StateReply> {
        self.own?.reply.as_ref()
    }

    pub(super) fn is_due(&self, due: DueMark) -> bool {
        self.held.is_some() && self.own.is_some_and(|own| own.due.contains(&due))
    }
}

pub struct MembershipCheck<'a> {
    pub component: &'a ComponentName,
    pub(super) machines: &'a Machines,
    pub(super) heard: BTreeMap<&'a NodeName, Heard<'a>>,
    /// Why the others are silent.
    pub(super) unheard: BTreeMap<&'a NodeName, String>,
    /// Who is wanted in the keeper's commit. The table has who was when a roll ended last.
    pub(super) defined: Vec<NodeName>,
    pub(super) witnesses: Witnesses<'a>,
    /// What is believed of the records, and what this check adds.
    pub(super) stored: StoredRecord,
    pub(super) table: Table<NodeName>,
    pub(super) now: Timestamp,
    /// The fence of the roll that brought each node its release, where that was asked.
    pub(super) release_fences: BTreeMap<NodeName, u64>,
    /// Some node has a release that this version does not understand. It may be serving, so it
    /// must not be treated as a lost one: nothing is recorded, advised or done.
    pub(super) is_read_only: bool,
}

impl<'a> MembershipCheck<'a> {
    /// The components that some node holds and that need membership checks, in the order in which
    /// they are applied.
    pub fn components(observed: &Observed) -> Vec<&ComponentName> {
        let held = observed.states().filter_map(|state| state.current.as_ref());
        let all = held.flat_map(|release| &release.components);
        let names = all
            .filter(|own| own.needs_membership_checks())
            .map(|own| &own.name);
        let mut seen = BTreeSet::new();
        names.filter(|name| seen.insert(*name)).collect()
    }

    /// `wanted`: who has the component in the keeper's commit, and when that was seen rolled out; the
    /// epoch if it was not. If that is nobody, all who hold it are believed, and so no record is written
    /// and no member gets a step.
    pub fn new(
        component: &'a ComponentName,
        (machines, observed): (&'a Machines, &'a Observed),
        wanted: Option<(&[NodeName], Timestamp)>,
        now: Timestamp,
    ) -> Self {
        let (mut heard, mut unheard, mut copies) =
            (BTreeMap::new(), BTreeMap::new(), Copies::new());
        for (node, seen) in &observed.nodes {
            match Heard::new(component, machines, seen) {
                Ok((own, record)) => {
                    copies.extend(own.stored.is_some().then_some((node, record)));
                    heard.insert(node, own);
                }
                Err(why) => drop(unheard.insert(node, why)),
            }
        }
        let (defined, rolled_out) = wanted.unwrap_or_default();
        let holders = heard.iter().filter(|(_, own)| own.members().is_some());
        let members = match defined {
            [] => holders.map(|(node, _)| (*node).clone()).collect(),
            some => some.to_vec(),
        };
        // The keeper's own clock may be behind.
        let clocks = heard
            .values()
            .map(|own| Timestamp::from_second(own.state.clock));
        let latest = now.max(second_latest(clocks.flatten()));
        let all_answer = members.iter().all(|node| heard.contains_key(node));
        let (witnesses, mut stored) = Witnesses::hear(copies, (&members, all_answer), latest);
        // What a wrong clock has dated yields to a roll that has just ended.
        if witnesses.is_future(stored.wanted.at) && now.duration_since(rolled_out) < SKEW {
            stored.wanted = RecordLine::default();
        }
        stored.want(defined, rolled_out);
        let mut check = Self {
            component,
            machines,
            heard,
            unheard,
            defined: defined.to_vec(),
            witnesses,
            table: Table {
                wanted: stored.wanted().to_vec(),
                answers: BTreeMap::new(),
                record: stored.record(),
            },
            stored,
            now,
            release_fences: BTreeMap::new(),
            is_read_only: UnusableRelease::among(observed).is_some(),
        };
        let answers = observed.nodes.keys();
        check.table.answers = answers.map(|n| (n.clone(), check.answer(n))).collect_map();
        check.learn();
        check
    }

    fn answer(&self, node: &NodeName) -> Option<Answer<NodeName>> {
        let heard = self.heard.get(node)?;
        if heard.members().is_none() {
            // A wanted one cannot be asked before it had its turn.
            return (!self.table.wanted.contains(node)).then(|| Answer::new(AnswerWord::None));
        }
        let said = heard.reply()?.said.as_ref().ok()?;
        let mut answer = Answer::parse(said, |member| self.machine(member))?;
        if answer.word == AnswerWord::None && heard.holds_data {
            answer.word = AnswerWord::Lost;
        }
        Some(answer)
    }

    fn learn(&mut self) {
        self.table.record = self.table.learned();
        self.stored.update(&self.table.record, self.now);
        for node in self.table.inside() {
            let address = self.held_address(node);
            self.stored.seen_in(node, address, self.now);
            if let Some(heard) = self.heard.get_mut(node) {
                heard.holds_data = true;
            }
        }
        let waits = self.decide(true).wait.is_some();
        self.stored.set_waiting(waits, self.now);
    }

    fn members(&self) -> Option<&'a Members> {
        self.heard.values().find_map(Heard::members)
    }

    /// For how long answers must stay the same before they count as settled.
    pub fn settle(&self) -> Option<SignedDuration> {
        let heard = self.heard.iter();
        let members = heard.filter(|(node, _)| self.witnesses.is_member(node));
        let longest = members
            .filter_map(|(_, own)| Some(own.members()?.settle))
            .max();
        let seconds = longest.or_else(|| Some(self.members()?.settle))?;
        Some(SignedDuration::from_secs(seconds.into()))
    }

    pub fn answers(&self) -> &BTreeMap<NodeName, Option<Answer<NodeName>>> {
        &self.table.answers
    }

    pub fn is_in(&self, node: &NodeName) -> bool {
        self.table.inside().contains(&node)
    }

    /// Whether a machine can be reached and gives no answer, as it does between two states.
    pub fn is_changing(&self) -> bool {
        let mut asked = self.heard.iter().filter(|(_, own)| own.members().is_some());
        asked.any(|(node, _)| matches!(self.table.answers.get(*node), Some(None)))
    }

    /// Without one nothing is believed, and so nothing can be recorded.
    fn hears_a_member(&self) -> bool {
        self.defined.iter().any(|own| self.heard.contains_key(own))
    }

    /// Records a person's word, and returns whose data is given up. `None` if the node does not answer,
    /// others serve without it, or a step is under way.
    pub fn choose(&mut self, node: &NodeName) -> Option<Vec<NodeName>> {
        self.heard
            .get(node)?
            .members()
            .filter(|_| self.hears_a_member() && !self.is_read_only)?;
        let mut record = self.table.chosen(node).filter(|_| !self.is_busy())?;
        let known = self.everybody();
        // One that answers and has nothing to do with it keeps what it may bring along later.
        record
            .given_up
            .retain(|own| known.contains(own) || !self.heard.contains_key(own));
        let given_up = known
            .into_iter()
            .filter(|own| record.given_up.contains(own));
        let given_up = given_up.collect();
        self.stored.choose(&record, self.now);
        self.table.record = record;
        Some(given_up)
    }

    /// The records that differ from what their machines store, each with the digest of that.
    pub fn records(&self) -> Vec<(NodeName, Option<Digest>, Vec<u8>)> {
        let is_kept = self.members().is_some() && self.hears_a_member() && !self.is_read_only;
        let ours = self
            .heard
            .iter()
            .filter(|(_, own)| is_kept && own.state.cluster.is_some() && !own.state.is_changing());
        let records = ours.filter_map(|(node, own)| {
            let bytes = self.copy_for(node, &self.stored).bytes(own.holds_data);
            let seen = own.stored.as_deref().map(Digest::of);
            (own.stored.as_ref() != Some(&bytes)).then(|| ((*node).clone(), seen, bytes))
        });
        records.collect()
    }

    pub(super) fn copy_for(&self, node: &NodeName, believed: &StoredRecord) -> StoredRecord {
        let is_open = |about: &NodeName| !self.table.are_united(node, about);
        self.witnesses.copy_for(node, believed, is_open)
    }

    pub fn set_stored(&mut self, node: &NodeName, bytes: Vec<u8>) {
        if let Some(heard) = self.heard.get_mut(node) {
            heard.stored = Some(bytes);
        }
    }
}
