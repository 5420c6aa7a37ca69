//! Decides which of the choices is rolled, from what planning finds out about each.

use super::choice::{RollChoice, RollPurpose};

/// How many lists of choices are tried while the nodes differ from what each had assumed.
const READINGS: usize = 3;

/// The choices in their order. The nodes can be queried only for valid definitions, so the first
/// list rests on what the worker has seen there last.
#[derive(Debug)]
pub struct ChoiceSearch {
    choices: Vec<RollChoice>,
    index: usize,
    readings: usize,
}

/// What planning has found out about a choice, in the order of its stages.
#[derive(Debug, Clone)]
pub enum ChoiceFinding {
    /// Its definitions have errors.
    Invalid,
    /// The nodes' state leads to these choices instead.
    Outdated(Vec<RollChoice>),
    /// Its plan has errors, such as a hold or the quarantine.
    Refused,
    /// No node gets a turn, and no abandoned roll must be ended.
    Idle,
    HasWork,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChoiceVerdict {
    Roll,
    /// The choice is recorded, but its report would hide the failure that it follows.
    RollQuietly,
    /// The refusal is the result, and no further choice is tried.
    Refuse,
    /// The next choice is tried. If none is left, this reason is the result.
    PassOver(PassOverReason),
    /// The search continues with the first of the new choices.
    StartAgain,
    /// The nodes' releases keep changing.
    GiveUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PassOverReason {
    /// A later choice may bring what its definitions lack.
    Invalid,
    /// A refused catch-up must not hold back the release that follows it.
    CatchUpRefused,
    NothingToCatchUp,
}

impl ChoiceSearch {
    pub fn new(choices: Vec<RollChoice>) -> Self {
        Self {
            choices,
            index: 0,
            readings: 1,
        }
    }

    /// The choice to examine. `None` once all are passed over.
    pub fn current(&self) -> Option<&RollChoice> {
        self.choices.get(self.index)
    }

    /// Compares the choices with those that follow from a fresh reading of the nodes.
    pub fn outdated_by(&self, fresh: &[RollChoice]) -> Option<ChoiceFinding> {
        (self.choices.as_slice() != fresh).then(|| ChoiceFinding::Outdated(fresh.to_vec()))
    }

    /// Takes the finding about the current choice, and moves on if the verdict says so.
    pub fn judge(&mut self, finding: ChoiceFinding) -> ChoiceVerdict {
        use ChoiceFinding::{HasWork, Idle, Invalid, Outdated, Refused};
        use RollPurpose::{CatchUp, Upkeep};
        let purpose = self.current().map(|choice| choice.purpose);
        match (finding, purpose) {
            (Invalid, _) => self.pass_over(PassOverReason::Invalid),
            (Outdated(_), _) if self.readings == READINGS => ChoiceVerdict::GiveUp,
            (Outdated(fresh), _) => self.start_again(fresh),
            (Refused, Some(CatchUp)) => self.pass_over(PassOverReason::CatchUpRefused),
            (Refused, _) => ChoiceVerdict::Refuse,
            (Idle, Some(CatchUp)) => self.pass_over(PassOverReason::NothingToCatchUp),
            (Idle, Some(Upkeep)) => ChoiceVerdict::RollQuietly,
            (Idle | HasWork, _) => ChoiceVerdict::Roll,
        }
    }

    fn pass_over(&mut self, reason: PassOverReason) -> ChoiceVerdict {
        self.index += 1;
        ChoiceVerdict::PassOver(reason)
    }

    fn start_again(&mut self, fresh: Vec<RollChoice>) -> ChoiceVerdict {
        self.choices = fresh;
        self.index = 0;
        self.readings += 1;
        ChoiceVerdict::StartAgain
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::release::RolledFiles;

    use super::ChoiceFinding::{HasWork, Idle, Invalid, Refused};
    use super::ChoiceVerdict::{GiveUp, PassOver, Refuse, Roll, RollQuietly, StartAgain};
    use super::PassOverReason::{CatchUpRefused, NothingToCatchUp};
    use super::*;
    use crate::releases::RollPurpose::{Alone, CatchUp, Deploy, Upkeep};

    fn choice(commit: &str, purpose: RollPurpose) -> RollChoice {
        RollChoice {
            files: RolledFiles::whole(commit),
            purpose,
            tried: Vec::new(),
            left_out: Vec::new(),
            next: None,
        }
    }

    #[test]
    fn the_verdict_follows_from_the_purpose_and_the_finding() {
        let invalid = PassOver(PassOverReason::Invalid);
        for (purpose, verdicts) in [
            (Deploy, [invalid, Refuse, Roll, Roll]),
            (Alone, [invalid, Refuse, Roll, Roll]),
            (Upkeep, [invalid, Refuse, RollQuietly, Roll]),
            (
                CatchUp,
                [
                    invalid,
                    PassOver(CatchUpRefused),
                    PassOver(NothingToCatchUp),
                    Roll,
                ],
            ),
        ] {
            for (finding, verdict) in [Invalid, Refused, Idle, HasWork].into_iter().zip(verdicts) {
                let case = format!("{purpose:?} {finding:?}");
                let mut search = ChoiceSearch::new(vec![choice("a", purpose)]);
                assert_eq!(search.judge(finding), verdict, "{case}");
                let is_passed_over = matches!(verdict, PassOver(_));
                assert_eq!(search.current().is_none(), is_passed_over, "{case}");
            }
        }
    }

    #[test]
    fn other_choices_start_the_search_again_but_not_for_ever() {
        let list = |last: &str| vec![choice("live", CatchUp), choice(last, Deploy)];
        let mut search = ChoiceSearch::new(list("a"));
        assert!(search.outdated_by(&list("a")).is_none());
        for (last, verdict) in [("b", StartAgain), ("c", StartAgain), ("d", GiveUp)] {
            assert_eq!(search.judge(Idle), PassOver(NothingToCatchUp), "{last}");
            let finding = search.outdated_by(&list(last)).unwrap();
            assert_eq!(search.judge(finding), verdict, "{last}");
        }
    }
}
