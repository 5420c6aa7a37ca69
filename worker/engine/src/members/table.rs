//! The decision table: from the answers of all machines and their record to what each has to do next.
//! Silence is never a no: while a machine that may know more does not answer, nothing is begun.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use super::answer::{Answer, AnswerWord};
use super::record::MembershipRecord;

/// All that the table decides from.
#[derive(Debug, Clone)]
pub struct Table<N> {
    /// The machines that are to have the component, in the cluster's order.
    pub wanted: Vec<N>,
    /// Every machine of the repository, with `None` for silence.
    pub answers: BTreeMap<N, Option<Answer<N>>>,
    pub record: MembershipRecord<N>,
}

/// A step as the table decides it. A `MembershipStep` adds the commands.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableStep<N> {
    /// Where it runs.
    pub node: N,
    pub verb: Verb<N>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verb<N> {
    Bootstrap,
    /// It holds no data, or none that counts; this member invites it.
    Join(N),
    /// With its data.
    Start,
    Forget(N),
    Remove,
}

/// What is not done, and for whom it waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "why", content = "nodes")]
#[schemars(rename = "MembersWait")]
pub enum Wait<N> {
    /// These serve apart from the others.
    Two(Vec<N>),
    /// These hold the data of another cluster.
    Foreign(Vec<N>),
    /// These have recorded data, and find none.
    Lost(Vec<N>),
    /// These do not come in.
    Late(Vec<N>),
    /// These do not answer, and may have newer data.
    Silent(Vec<N>),
    /// These took part, and are empty machines now.
    Emptied(Vec<N>),
    /// These do not answer, and their records may tell of a cluster.
    Unfounded(Vec<N>),
    /// It was to begin, and cannot any more.
    Beginner(N),
    /// It begins, if no answer changes for a while.
    Settling(N),
    /// The machines elect by themselves, and find no majority.
    NoMajority,
    /// The machines hold the data of different clusters, or do not all tell how far it got.
    Histories,
    /// A person stopped its service on these.
    ByHand(Vec<N>),
    /// The gates of what it comes after do not hold on these.
    Unconnected(Vec<N>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision<N> {
    /// The first that changes something is done, then all are asked again.
    pub steps: Vec<TableStep<N>>,
    pub wait: Option<Wait<N>>,
    /// With whom a person could go on: the node for `windlass bootstrap`.
    pub choice: Option<N>,
}

impl<N: Ord + Clone> Table<N> {
    fn word(&self, node: &N) -> Option<AnswerWord> {
        Some(self.answer(node)?.word)
    }

    fn answer(&self, node: &N) -> Option<&Answer<N>> {
        self.answers.get(node)?.as_ref()
    }

    pub(crate) fn saying(&self, word: AnswerWord) -> impl Iterator<Item = &N> {
        let all = self.answers.keys();
        all.filter(move |node| self.word(node) == Some(word))
    }

    /// Those that say `in`, without strangers: machines that are not wanted, that the record does not name,
    /// and that no member counts. Any node can claim to hold the component and to be in.
    pub(super) fn inside(&self) -> Vec<&N> {
        let is_named = |node: &N| {
            let begins = self.record.begins.as_ref() == Some(node);
            begins || self.wanted.contains(node) || self.record.took_part.contains(node)
        };
        let named = only(self.saying(AnswerWord::In), is_named);
        let is_counted = |node: &N| {
            let mut lists = named
                .iter()
                .filter_map(|own| self.answer(own)?.members.as_ref());
            lists.any(|list| list.contains(node))
        };
        only(self.saying(AnswerWord::In), |node| {
            named.contains(&node) || is_counted(node)
        })
    }

    fn strangers(&self) -> Vec<&N> {
        let inside = self.inside();
        only(self.saying(AnswerWord::In), |node| !inside.contains(&node))
    }

    /// Whether the two serve together, or all who are wanted do. What one has recorded of the other is past then.
    pub(super) fn are_united(&self, one: &N, other: &N) -> bool {
        let is_in = |node: &N| self.word(node) == Some(AnswerWord::In);
        let serve = |one: &N, other: &N| is_in(one) && is_in(other) && self.together(one, other);
        let all = |first: &N| self.wanted.iter().all(|node| serve(first, node));
        serve(one, other) || self.wanted.first().is_some_and(all)
    }

    /// Whether it takes no part by the record, and a member rests with the data of another cluster.
    fn has_other_data(&self, node: &N) -> bool {
        let id = |own: &N| self.answer(own).map(|answer| &answer.id);
        let rests = |own: &N| self.word(own) == Some(AnswerWord::Out) && id(own) != id(node);
        !self.record.took_part.contains(node) && self.record.members().any(rests)
    }

    /// Two who are in: they name one id, and each counts the other.
    fn together(&self, one: &N, other: &N) -> bool {
        let both = self.answer(one).zip(self.answer(other));
        both.is_some_and(|(a, b)| a.id == b.id && a.counts(other) && b.counts(one))
    }

    /// Whom the system counts, according to these.
    fn listed(&self, nodes: &[&N]) -> BTreeSet<N> {
        let lists = nodes.iter();
        let lists = lists.filter_map(|node| self.answer(node)?.members.as_ref());
        lists.flatten().cloned().collect()
    }

    /// What the machines have to remember after this check.
    pub fn learned(&self) -> MembershipRecord<N> {
        let mut record = self.record.clone();
        let inside = self.inside();
        let mut counts = inside.clone();
        counts.retain(|node| !record.given_up.contains(node));
        // Given up, but in while surely nobody else is: it counts after all.
        let is_alone = counts.is_empty() && record.members().all(|node| self.word(node).is_some());
        if is_alone {
            // Not if a person gave it up for one that is only out.
            counts = only(inside.clone(), |node| !self.has_other_data(node));
        }
        let is_one = |first: &&&N| counts.iter().all(|node| self.together(first, node));
        let Some(first) = counts.first().filter(is_one) else {
            return record;
        };
        let mut cluster = inside.clone();
        cluster.retain(|node| self.together(first, node));
        let listed = self.listed(&cluster);
        record.took_part.retain(|node| {
            let is_out = self.word(node) == Some(AnswerWord::Out);
            listed.is_empty() || listed.contains(node) || self.wanted.contains(node) || is_out
        });
        let is_empty =
            |node: &N| matches!(self.word(node), Some(AnswerWord::None | AnswerWord::Lost));
        let overtaken = record.begins.take().filter(is_empty);
        record.given_up.extend(overtaken);
        cluster.into_iter().fold(record, MembershipRecord::came_in)
    }

    /// A person's word: what `node` holds counts, also if that is nothing, and nobody else is waited
    /// for. `None` if it does not answer, or others serve without it.
    pub fn chosen(&self, node: &N) -> Option<MembershipRecord<N>> {
        let (mut record, word) = (self.learned(), self.word(node)?);
        if word == AnswerWord::In {
            // Who is silent may be in.
            let heard = self.answers.keys().filter(|own| self.word(own).is_some());
            let is_kept =
                |own: &N| self.word(own) == Some(AnswerWord::In) && self.together(node, own);
            for other in heard.filter(|own| *own != node && !is_kept(own)) {
                record.took_part.remove(other);
                record.given_up.insert(other.clone());
            }
            record
                .took_part
                .retain(|own| self.answers.contains_key(own));
            return Some(record.came_in(node));
        }
        let serves = |own: &N| record.took_part.contains(own) || !record.given_up.contains(own);
        if self.inside().into_iter().any(serves) {
            return None;
        }
        let all = self.answers.keys().chain(&record.took_part);
        Some(MembershipRecord {
            took_part: BTreeSet::from_iter((word == AnswerWord::Out).then(|| node.clone())),
            given_up: all.filter(|own| *own != node).cloned().collect(),
            begins: Some(node.clone()),
        })
    }

    /// `settled`: no answer has changed for a while.
    pub fn decide(&self, settled: bool) -> Decision<N> {
        let mut table = self.clone();
        table.record = self.learned();
        // A person has said that these may be empty.
        for node in table.record.given_up.iter().chain(&table.record.begins) {
            if let Some(Some(answer)) = table.answers.get_mut(node)
                && answer.word == AnswerWord::Lost
            {
                answer.word = AnswerWord::None;
            }
        }
        Rows::new(&table, settled).decide()
    }
}

/// The machines by what they said, without those whose data does not count.
struct Rows<'a, N> {
    table: &'a Table<N>,
    settled: bool,
    /// Wanted, or took part.
    everybody: Vec<&'a N>,
    inside: Vec<&'a N>,
    out: Vec<&'a N>,
    lost: Vec<&'a N>,
    silent: Vec<&'a N>,
}

fn owned<N: Clone>(nodes: &[&N]) -> Vec<N> {
    nodes.iter().copied().cloned().collect()
}

fn only<'a, N>(nodes: impl IntoIterator<Item = &'a N>, is: impl Fn(&N) -> bool) -> Vec<&'a N> {
    nodes.into_iter().filter(|node| is(node)).collect()
}

fn step<N: Clone>(node: &N, verb: Verb<N>) -> TableStep<N> {
    let node = node.clone();
    TableStep { node, verb }
}

impl<'a, N: Ord + Clone> Rows<'a, N> {
    fn new(table: &'a Table<N>, settled: bool) -> Self {
        let (record, wanted) = (&table.record, &table.wanted);
        let others = record.took_part.iter().filter(|own| !wanted.contains(own));
        let everybody: Vec<&N> = wanted.iter().chain(others).collect();
        let counts = |node: &N| !record.given_up.contains(node);
        let says = |node: &N, word| table.word(node) == Some(word);
        let is_silent = |node: &N| {
            table.word(node).is_none() && (record.took_part.contains(node) || counts(node))
        };
        let all = || everybody.iter().copied();
        Self {
            inside: only(table.inside(), counts),
            out: only(all(), |node| says(node, AnswerWord::Out) && counts(node)),
            lost: only(all(), |node| says(node, AnswerWord::Lost)),
            silent: only(all(), is_silent),
            table,
            settled,
            everybody,
        }
    }

    fn decide(&self) -> Decision<N> {
        let staying = self.table.wanted.iter().find(|n| self.inside.contains(n));
        if let Some(member) = staying.or_else(|| self.inside.first().copied()) {
            return self.around(member);
        }
        let begins = self.table.record.begins.as_ref();
        let chosen = begins.and_then(|first| self.with_beginner(first));
        chosen.unwrap_or_else(|| self.without_anybody())
    }

    fn is_wanted(&self, node: &N) -> bool {
        self.table.wanted.contains(node)
    }

    fn position(&self, node: &N) -> Option<u64> {
        self.table.answer(node)?.position
    }

    /// Of equal ones the first in order.
    fn furthest(&self) -> Option<&'a N> {
        let heard = only(&self.table.wanted, |node| self.table.word(node).is_some());
        let among = if self.out.is_empty() {
            &heard
        } else {
            &self.out
        };
        let reversed = among.iter().copied().rev();
        reversed.max_by_key(|node| self.position(node).unwrap_or(0))
    }

    fn waits(&self, wait: Wait<N>) -> Decision<N> {
        Decision {
            steps: Vec::new(),
            wait: Some(wait),
            choice: self.furthest().cloned(),
        }
    }

    /// Everybody else comes in.
    fn following(&self, first: &N) -> Vec<TableStep<N>> {
        let starts = self.out.iter().filter(|node| **node != first);
        let known = [&self.inside, &self.out, &self.lost];
        let joins = self.table.wanted.iter().filter(|node| {
            let is_known = known.iter().any(|some| some.contains(node));
            self.table.word(node).is_some() && *node != first && !is_known
        });
        let joins = joins.map(|node| step(node, Verb::Join(first.clone())));
        let starts = starts.map(|node| step(*node, Verb::Start));
        starts.chain(joins).collect()
    }

    fn begun_by(&self, first: &N) -> Decision<N> {
        let mut steps = vec![step(first, Verb::Bootstrap)];
        steps.extend(self.following(first));
        Decision {
            steps,
            wait: None,
            choice: None,
        }
    }

    /// Somebody is in: the others come in, and who leaves goes last.
    fn around(&self, member: &N) -> Decision<N> {
        let table = self.table;
        let id = |node: &N| table.answer(node).map(|answer| &answer.id);
        let all_in = table.wanted.iter().all(|node| self.inside.contains(&node));
        // One that was forgotten in order to leave may say `in` until it is stopped.
        let is_forgotten = |node: &N| {
            let is_counted = table.answer(member).is_some_and(|own| own.counts(node));
            all_in && !self.is_wanted(node) && id(node) == id(member) && !is_counted
        };
        let counted = only(self.inside.clone(), |node| !is_forgotten(node));
        let apart = only(counted.clone(), |node| !table.together(member, node));
        let foreign = only(self.out.clone(), |node| id(node) != id(member));
        let late = only(self.out.clone(), |n| self.settled && self.is_wanted(n));
        let steps = match apart.is_empty() {
            true => self.steps_around(member, &table.listed(&counted), &foreign),
            false => Vec::new(),
        };
        let some = |nodes: &[&N]| Some(owned(nodes)).filter(|nodes| !nodes.is_empty());
        let wait = some(&apart).map(Wait::Two);
        let wait = wait.or_else(|| some(&foreign).map(Wait::Foreign));
        let wait = wait.or_else(|| some(&self.lost).map(Wait::Lost));
        let wait = wait.or_else(|| some(&late).map(Wait::Late));
        Decision {
            steps,
            choice: wait.is_some().then(|| member.clone()),
            wait,
        }
    }

    fn steps_around(&self, member: &N, listed: &BTreeSet<N>, foreign: &[&N]) -> Vec<TableStep<N>> {
        let table = self.table;
        let forget = |node: &N| step(member, Verb::Forget(node.clone()));
        // These serve on apart from those who count, or might elect with an empty machine.
        let given_up = only(table.saying(AnswerWord::In), |n| {
            table.record.given_up.contains(n)
        });
        let unwanted = only(self.out.clone(), |node| !self.is_wanted(node));
        let stopped = given_up.into_iter().chain(unwanted);
        let mut steps: Vec<_> = stopped.map(|node| step(node, Verb::Remove)).collect();
        let is_gone =
            |node: &N| !self.is_wanted(node) || table.word(node) == Some(AnswerWord::None);
        let gone = only(listed, |node| !self.inside.contains(&node) && is_gone(node));
        steps.extend(gone.into_iter().map(forget));
        let following = self.following(member).into_iter();
        steps.extend(
            following.filter(|it| self.is_wanted(&it.node) && !foreign.contains(&&it.node)),
        );
        if table.wanted.iter().all(|node| self.inside.contains(&node)) {
            let leaves = |node: &N| !self.is_wanted(node) && self.inside.contains(&node);
            for node in only(self.everybody.clone(), leaves) {
                steps.extend(listed.contains(node).then(|| forget(node)));
                steps.push(step(node, Verb::Remove));
            }
            let strangers = only(table.strangers(), |n| !table.record.given_up.contains(n));
            steps.extend(strangers.into_iter().map(|node| step(node, Verb::Remove)));
        }
        steps
    }

    fn missing(&self) -> Option<Wait<N>> {
        if !self.silent.is_empty() {
            return Some(Wait::Silent(owned(&self.silent)));
        }
        (!self.lost.is_empty()).then(|| Wait::Lost(owned(&self.lost)))
    }

    /// Somebody was chosen to begin, and it is not done. `None` if that choice has lapsed.
    fn with_beginner(&self, first: &N) -> Option<Decision<N>> {
        let record = &self.table.record;
        let Some(word) = self.table.word(first) else {
            return Some(self.waits(Wait::Silent(vec![first.clone()])));
        };
        if word == AnswerWord::None && record.took_part.contains(first) {
            return Some(self.waits(Wait::Beginner(first.clone())));
        }
        if let Some(wait) = self.missing() {
            return Some(self.waits(wait));
        }
        if word != AnswerWord::None || self.is_wanted(first) {
            return Some(self.begun_by(first));
        }
        // What a person gave up was given up for this one alone.
        (!record.given_up.is_empty()).then(|| self.waits(Wait::Beginner(first.clone())))
    }

    /// Strangers that serve, or hold another cluster's data. Their word is not taken, but it may be true.
    fn rivals(&self) -> Vec<&'a N> {
        let table = self.table;
        let is_given_up = |node: &N| table.record.given_up.contains(node);
        let mut all = table.strangers();
        all.retain(|node| !(is_given_up(node) && table.has_other_data(node)));
        all.extend(table.saying(AnswerWord::Out).filter(|node| {
            !self.everybody.contains(node) && !is_given_up(node) && table.has_other_data(node)
        }));
        all
    }

    fn without_anybody(&self) -> Decision<N> {
        let (table, out) = (self.table, &self.out);
        let untold = only(out.clone(), |node| self.position(node).is_none());
        if !out.is_empty() && untold.len() == out.len() {
            // They elect by themselves, so to start them founds nothing.
            let starts = out.iter().filter(|_| self.settled);
            return Decision {
                steps: starts.map(|node| step(*node, Verb::Start)).collect(),
                ..self.waits(Wait::NoMajority)
            };
        }
        if let Some(wait) = self.missing() {
            return self.waits(wait);
        }
        let strangers = self.rivals();
        if !strangers.is_empty() {
            return self.waits(Wait::Foreign(owned(&strangers)));
        }
        let emptied = only(table.record.members(), |n| {
            table.word(n) == Some(AnswerWord::None)
        });
        if !emptied.is_empty() {
            return self.waits(Wait::Emptied(owned(&emptied)));
        }
        let ids = out.iter().filter_map(|node| Some(&table.answer(node)?.id));
        if ids.collect::<BTreeSet<_>>().len() > 1 || !untold.is_empty() {
            return self.waits(Wait::Histories);
        }
        let unheard = only(table.answers.keys(), |node| table.word(node).is_none());
        if out.is_empty() && !unheard.is_empty() {
            return self.waits(Wait::Unfounded(owned(&unheard)));
        }
        match self.furthest() {
            Some(first) if out.is_empty() || self.settled => self.begun_by(first),
            first => Decision {
                steps: Vec::new(),
                wait: first.cloned().map(Wait::Settling),
                choice: None,
            },
        }
    }
}
