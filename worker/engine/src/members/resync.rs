//! `windlass resync`: discards the data of one member, which then joins like a new node. It is
//! refused unless the other members serve as one cluster, so that it never erases the last copy.

use windlass_model::ids::NodeName;
use windlass_model::shell::shell_quote;

use super::answer::AnswerWord;
use super::check::MembershipCheck;
use super::record::MembershipRecord;
use super::table::{Table, Wait};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResyncRefusal {
    NoMember,
    NoAnswer,
    Healthy,
    NoSource,
    SplitBrain,
    Busy,
}

impl<N: Ord + Clone> Table<N> {
    fn resynced(&self, node: &N) -> Result<MembershipRecord<N>, ResyncRefusal> {
        if !self.wanted.contains(node) {
            return Err(ResyncRefusal::NoMember);
        }
        let answer = self.answers.get(node).and_then(Option::as_ref);
        let word = answer.ok_or(ResyncRefusal::NoAnswer)?.word;
        if matches!(self.decide(true).wait, Some(Wait::Two(_))) {
            return Err(ResyncRefusal::SplitBrain);
        }
        if word == AnswerWord::In {
            return Err(ResyncRefusal::Healthy);
        }
        let mut record = self.learned().left(node);
        if self.inside().iter().all(|up| record.given_up.contains(*up)) {
            return Err(ResyncRefusal::NoSource);
        }
        record.given_up.insert(node.clone());
        Ok(record)
    }
}

impl MembershipCheck<'_> {
    /// Records that the node's data no longer counts. The records must be written afterwards.
    pub fn resync(&mut self, node: &NodeName) -> Result<(), ResyncRefusal> {
        if !self.defined.contains(node) {
            return Err(ResyncRefusal::NoMember);
        }
        if self.is_busy() {
            return Err(ResyncRefusal::Busy);
        }
        self.table.record = self.table.resynced(node)?;
        self.stored.update(&self.table.record, self.now);
        Ok(())
    }

    /// A script after which the agent no longer reports the node's units as stopped manually.
    pub fn allow_start(&self, node: &NodeName) -> Option<String> {
        let heard = self.heard.get(node)?;
        heard.reply().filter(|reply| reply.by_hand)?;
        let units: Vec<String> = heard
            .held?
            .units
            .iter()
            .map(|unit| shell_quote(unit))
            .collect();
        Some(format!(
            "systemctl show -p InactiveEnterTimestampMonotonic --value -- {} >>/run/windlass-{}.stopped",
            units.join(" "),
            self.component
        ))
    }

    /// Whether `other` may have writes that `source` lacks.
    pub fn may_be_ahead(&self, other: &NodeName, source: &NodeName) -> bool {
        let answer = |node: &NodeName| self.table.answers.get(node)?.as_ref();
        let (Some(other), Some(source)) = (answer(other), answer(source)) else {
            return true;
        };
        let positions = other.position.zip(source.position);
        let is_contained = other.id == source.id && positions.is_some_and(|(a, b)| a <= b);
        other.word != AnswerWord::None && !is_contained
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::members::{Answer, Verb};

    fn table(answers: [&str; 3]) -> Table<usize> {
        let answers = answers.map(|line| Answer::parse(line, |_| None));
        Table {
            wanted: vec![0, 1, 2],
            answers: answers.into_iter().enumerate().collect(),
            record: [0, 1, 2]
                .iter()
                .fold(MembershipRecord::default(), MembershipRecord::came_in),
        }
    }

    #[test]
    fn only_the_named_member_loses_its_data() {
        let mut table = table(["in id=a", "out id=b", "out id=c"]);
        table.record = table.resynced(&2).unwrap();
        let steps = table.decide(true).steps.into_iter();
        let steps: Vec<_> = steps.map(|step| (step.node, step.verb)).collect();
        assert_eq!(steps, [(2, Verb::Join(0))]);
    }

    #[test]
    fn it_needs_a_broken_member_and_one_serving_cluster() {
        for (answers, refusal) in [
            (["in id=a", "in id=a", "in id=a"], ResyncRefusal::Healthy),
            (["in id=a", "in id=a", "silent"], ResyncRefusal::NoAnswer),
            (
                ["in id=a", "in id=b", "out id=a"],
                ResyncRefusal::SplitBrain,
            ),
            (["out id=a", "silent", "out id=a"], ResyncRefusal::NoSource),
        ] {
            assert_eq!(table(answers).resynced(&2), Err(refusal));
        }
    }
}
