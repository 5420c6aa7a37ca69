//! One fact about the outside, and its sentence in each tense.

use crate::report::message::Text;

/// When it is told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tense {
    /// After "Merging": "puts `blog.example.org` online".
    Merging,
    /// While it is rolled out: "`blog.example.org` goes online".
    Going,
    /// Afterwards: "`blog.example.org` is online".
    Done,
}

/// How much a fact matters, the most first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FactWeight {
    TakenAway,
    Opened,
    Moved,
    New,
    Closed,
    Remembered,
    Certified,
}

/// The sentence in the order of `Tense`. `{0}` stands for the first part; of `[goes|go]` the second
/// word is for several things.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FactPhrase(pub(super) [&'static str; 3]);

#[derive(Debug)]
pub(super) struct PublicFact {
    pub(super) weight: FactWeight,
    /// How many sites, names or ports it concerns.
    pub(super) count: usize,
    pub(super) phrase: FactPhrase,
    pub(super) parts: Vec<Text>,
    /// Whether its subject is several things.
    pub(super) several: bool,
}

impl PublicFact {
    pub(super) fn text(&self, tense: Tense) -> Text {
        let [merging, going, done] = self.phrase.0;
        let words = match tense {
            Tense::Merging => merging,
            Tense::Going => going,
            Tense::Done => done,
        };
        fill(words, &self.parts, self.several)
    }
}

/// Puts the parts into the words.
pub(super) fn fill(words: &str, parts: &[Text], several: bool) -> Text {
    let mut text = Text::default();
    for (index, piece) in words.split(['{', '[']).enumerate() {
        let Some((inside, after)) = piece.split_once(['}', ']']).filter(|_| index > 0) else {
            text = text.words(piece);
            continue;
        };
        text = match inside.split_once('|') {
            Some((_, many)) if several => text.words(many),
            Some((one, _)) => text.words(one),
            None => match inside.parse().ok().and_then(|at: usize| parts.get(at)) {
                Some(part) => text.join(part.clone()),
                None => text,
            },
        };
        text = text.words(after);
    }
    text
}
