//! What a machine says of itself: the last line of `members.state`.

use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnswerWord {
    /// It holds nothing.
    None,
    /// It holds data and takes no part.
    Out,
    In,
    /// It said `none`, and has recorded that it holds data: a disk is missing.
    Lost,
}

impl AnswerWord {
    /// Whether this line is an answer, and says `in`.
    pub fn is_in(line: &str) -> bool {
        Answer::parse(line, |_| None::<()>).is_some_and(|answer| answer.word == Self::In)
    }
}

/// `N` names a machine.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Answer<N> {
    pub word: AnswerWord,
    pub id: Option<String>,
    /// How far its data got.
    pub position: Option<u64>,
    /// Whom the system itself counts; `None` where it does not say.
    pub members: Option<BTreeSet<N>>,
}

impl<N: Ord> Answer<N> {
    pub fn new(word: AnswerWord) -> Self {
        Self {
            word,
            id: None,
            position: None,
            members: None,
        }
    }

    /// `None` for any other line, which counts as silence. `machine` knows a member by its name or
    /// address; those that it does not know are left out, so that nobody forgets a stranger.
    pub fn parse(line: &str, machine: impl Fn(&str) -> Option<N>) -> Option<Self> {
        let mut words = line.split_whitespace();
        let mut answer = Self::new(match words.next()? {
            "none" => AnswerWord::None,
            "out" => AnswerWord::Out,
            "in" => AnswerWord::In,
            _ => return None,
        });
        for pair in words {
            match pair.split_once('=')? {
                ("id", id) if !id.is_empty() => answer.id = Some(id.to_owned()),
                ("position", number) => answer.position = Some(number.parse().ok()?),
                ("members", all) => {
                    answer.members = Some(all.split(',').filter_map(&machine).collect());
                }
                _ => return None,
            }
        }
        Some(answer)
    }

    /// Whether the system counts this machine, as far as it tells.
    pub(super) fn counts(&self, machine: &N) -> bool {
        self.members
            .as_ref()
            .is_none_or(|all| all.contains(machine))
    }
}
