//! The table and the rules of the record as the model asks them, as they are or with a flaw.

use std::collections::BTreeSet;

use super::plant::{ALL, Kind, Plant, Service, Set, each, has};
use crate::members::table::TableStep;
use crate::members::{Answer, AnswerWord, Decision, MembershipRecord, Table, Verb, Wait};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flaw {
    SilenceIsANo,
    /// The first in order, not the furthest.
    FirstBegins,
    NoRecord,
    /// It begins again without waiting for the answers to settle.
    NoSecondCheck,
    /// No gate proves the lines, and who starts looks for its old company.
    LinesUnasked,
    /// A machine does not answer `state` once more before its step.
    NotAskedAgain,
    /// Also where a disk is missing.
    NoneIsBelieved,
    /// The newest copy counts as a whole, not line by line.
    WholeRecordCounts,
    /// A machine does not record by itself that its step is done.
    OnlyWorkerRecords,
    /// After a person's word.
    IdStays,
    /// And what it gave up stays given up.
    WordLapses,
    /// Who is to found is recorded as one who took part.
    FounderTookPart,
    WaitsWithoutPosition,
    FailureHoldsUpOthers,
    StoppedBeforeForgotten,
    /// Two clusters are told apart by nothing else.
    IdsAlone,
}

/// A record as a node stores it: (time, value) for each machine, and last for who begins.
pub(super) type Lines = [(u8, u8); 5];

pub(super) fn record(lines: Lines) -> MembershipRecord<usize> {
    let with = |bit: u8| each(ALL).filter(|i| lines[*i].1 & bit != 0).collect();
    MembershipRecord {
        took_part: with(1),
        given_up: with(2),
        begins: usize::from(lines[4].1).checked_sub(1),
    }
}

pub(super) fn values(record: &MembershipRecord<usize>) -> [u8; 5] {
    let is = |set: &BTreeSet<usize>, i| u8::from(set.contains(&i));
    std::array::from_fn(|i| match i {
        4 => record.begins.map_or(0, |first| first as u8 + 1),
        _ => is(&record.took_part, i) + 2 * is(&record.given_up, i),
    })
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Rules {
    pub(super) kind: Kind,
    pub(super) flaw: Option<Flaw>,
}

impl Rules {
    pub(super) fn has(self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }

    pub(super) fn answer(self, plant: &Plant, i: usize) -> Answer<usize> {
        let machine = plant.machines[i];
        let Some(data) = machine.data else {
            let is_lost = machine.marked && !self.has(Flaw::NoneIsBelieved);
            return Answer::new(if is_lost {
                AnswerWord::Lost
            } else {
                AnswerWord::None
            });
        };
        let is_in = machine.service == Service::In;
        let at = if self.has(Flaw::FirstBegins) {
            0
        } else {
            data.at
        };
        Answer {
            word: if is_in {
                AnswerWord::In
            } else {
                AnswerWord::Out
            },
            id: (self.kind != Kind::NoIds).then(|| data.id.to_string()),
            position: (!is_in && self.kind == Kind::ByHand).then_some(at.into()),
            members: (is_in && !self.has(Flaw::IdsAlone)).then(|| each(data.group).collect()),
        }
    }

    pub(super) fn table(
        self,
        plant: &Plant,
        heard: Set,
        wanted: Set,
        lines: Lines,
    ) -> Table<usize> {
        let silence = || {
            self.has(Flaw::SilenceIsANo)
                .then(|| Answer::new(AnswerWord::None))
        };
        let answer = |i| {
            has(heard, i)
                .then(|| self.answer(plant, i))
                .or_else(silence)
        };
        Table {
            wanted: each(wanted).collect(),
            answers: each(ALL).map(|i| (i, answer(i))).collect(),
            record: if self.has(Flaw::NoRecord) {
                MembershipRecord::default()
            } else {
                record(lines)
            },
        }
    }

    pub(super) fn decide(self, mut table: Table<usize>, calm: bool) -> Decision<usize> {
        let mut decision = table.decide(calm || self.has(Flaw::NoSecondCheck));
        match (self.flaw, &decision.wait) {
            (Some(Flaw::WordLapses), Some(Wait::Beginner(first)))
                if !table.wanted.contains(first) =>
            {
                table.record.begins = None;
                return table.decide(calm);
            }
            (Some(Flaw::WaitsWithoutPosition), Some(Wait::NoMajority)) => decision.steps.clear(),
            (Some(Flaw::StoppedBeforeForgotten), _) => {
                let is_in = |node: &usize| table.saying(AnswerWord::In).any(|own| own == node);
                let is_early = |verb: &_| matches!(verb, Verb::Forget(other) if is_in(other));
                decision.steps.retain(|step| !is_early(&step.verb));
            }
            _ => {}
        }
        decision
    }

    pub(super) fn before(
        self,
        step: &TableStep<usize>,
        mut record: MembershipRecord<usize>,
    ) -> MembershipRecord<usize> {
        match step.verb {
            Verb::Bootstrap if self.has(Flaw::FounderTookPart) => {
                record.took_part.insert(step.node);
                record
            }
            Verb::Bootstrap => record.before_bootstrap(&step.node),
            Verb::Join(_) => record.before_join(&step.node),
            _ => record,
        }
    }
}
