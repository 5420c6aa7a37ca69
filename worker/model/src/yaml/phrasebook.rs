//! Answers the words of other tools with ours, from `phrasebook.txt`. They are answered and not
//! accepted: a hint can improve with every release, an alias would have to stay for ever.

use std::sync::LazyLock;

use super::typed::Typed;

/// The conditions of a key that must not be empty, and of one that must not be `null` either.
const EMPTY: &str = "@empty";
pub(super) const NULL: &str = "@null";
/// Between the lines of an example.
pub(super) const AND: &str = " ++ ";

/// One row; the file's head explains the columns.
#[derive(Clone, Copy)]
pub(super) struct Phrase {
    pub(super) kind: &'static str,
    pub(super) key: &'static str,
    pub(super) when: &'static str,
    pub(super) words: &'static str,
    pub(super) example: &'static str,
    pub(super) note: &'static str,
}

pub(super) static PHRASES: LazyLock<Vec<Phrase>> = LazyLock::new(|| {
    let mut phrases: Vec<Phrase> = Vec::new();
    let mut kinds = "";
    let mut above = "";
    let lines = include_str!("phrasebook.txt").lines();
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(heading) = line.strip_prefix('[') {
            kinds = heading.trim_end_matches(']');
            continue;
        }
        let mut columns = line.split('|').map(str::trim);
        let [key, when, words, example, note] = [(); 5].map(|()| columns.next().unwrap_or(""));
        if words != "\"" {
            above = words;
        }
        phrases.extend(kinds.split(' ').map(|kind| Phrase {
            kind,
            key,
            when,
            words: above,
            example,
            note,
        }));
    }
    phrases
});

/// Every valid file asks for these.
static SWITCHES: LazyLock<Vec<Phrase>> = LazyLock::new(|| {
    let phrases = PHRASES.iter().copied();
    phrases
        .filter(|phrase| [EMPTY, NULL].contains(&phrase.when))
        .collect()
});

/// The keys of a kind of file that must not be empty.
pub(super) fn switches(kind: &str) -> impl Iterator<Item = &'static Phrase> {
    SWITCHES.iter().filter(move |phrase| phrase.kind == kind)
}

/// A word without what tells `strip_path`, `StripPath` and `strip-path` apart.
pub(super) fn plain(word: &str) -> String {
    let letters = word.chars().filter(|c| !"_- ".contains(*c));
    letters.flat_map(char::to_lowercase).collect()
}

/// A path's last key, and the path above it.
pub(super) fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('.').unwrap_or(("", path))
}

/// The rows of one kind of file.
#[derive(Clone, Copy)]
pub(super) struct Phrasebook<'k>(pub(super) &'k str);

impl Phrasebook<'_> {
    fn find(self, typed: &Typed<'_>, fits: impl Fn(&Phrase) -> bool) -> Option<&'static Phrase> {
        let mut own = PHRASES.iter().filter(|phrase| phrase.kind == self.0);
        own.find(|phrase| fits(phrase) && phrase.applies(typed))
    }

    /// For a key that does not exist; `path` is where it was written.
    pub(super) fn word(self, path: &str, typed: &Typed<'_>) -> Option<&'static Phrase> {
        let path = plain(path);
        self.find(typed, |phrase| {
            phrase.words().any(|word| plain(word) == path)
        })
    }

    /// For a word that is known at another level only.
    pub(super) fn word_elsewhere(self, key: &str, typed: &Typed<'_>) -> Option<&'static Phrase> {
        let key = plain(key);
        let is_it = |word: &str| plain(split(word).1) == key;
        self.find(typed, |phrase| phrase.words().any(is_it))
    }

    /// For a refused value of a key that exists.
    pub(super) fn value(self, path: &str, typed: &Typed<'_>) -> Option<&'static Phrase> {
        let word = format!("{path}:");
        self.find(typed, |phrase| phrase.words().any(|own| own == word))
    }

    /// How a key is written.
    pub(super) fn key(self, path: &str) -> Option<&'static Phrase> {
        let is_it = |phrase: &Phrase| phrase.key == path && phrase.when.is_empty();
        self.find(&Typed::default(), is_it)
    }
}

impl Phrase {
    pub(super) fn words(&self) -> impl Iterator<Item = &'static str> {
        self.words.split_whitespace()
    }

    pub(super) fn last_key(&self) -> &'static str {
        split(self.key).1
    }

    /// Any of the alternatives, each with all its `+`.
    fn applies(&self, typed: &Typed<'_>) -> bool {
        let holds = |all: &str| all.split('+').all(|condition| typed.is(condition));
        self.when.is_empty() || self.when.split(' ').any(holds)
    }

    /// Whether the example has this key, as a path.
    pub(super) fn writes(&self, path: &str) -> bool {
        let (above, key) = split(path);
        let mut lines = self.example.split(AND);
        let has = above == split(self.key).0 && lines.any(|line| line.starts_with(key));
        has || self
            .key
            .strip_prefix(path)
            .is_some_and(|rest| rest.starts_with('.'))
    }

    /// What to write instead of what was typed below the keys `at`.
    pub(super) fn hint(&self, at: &str, typed: &Typed<'_>) -> String {
        self.advice(at, typed, filled(self.example, typed).1)
    }

    /// The same where only the key is known, and not what the owner meant by the value.
    pub(super) fn sample(&self, at: &str, typed: &Typed<'_>) -> String {
        self.advice(at, typed, self.is_filled(typed))
    }

    /// Whether the example is made of what was typed.
    pub(super) fn is_filled(&self, typed: &Typed<'_>) -> bool {
        self.example.contains('<') && filled(self.example, typed).1
    }

    fn advice(&self, at: &str, typed: &Typed<'_>, is_own: bool) -> String {
        let (note, _) = filled(self.note, typed);
        if self.example.is_empty() {
            return note;
        }
        let (example, _) = filled(self.example, typed);
        let example = example.replace(AND, "` and `");
        let opening = if is_own {
            "write"
        } else {
            "write, for example,"
        };
        let is_replaced = at.split('.').next() == Some(self.key);
        let place = match split(self.key).0 {
            above if above == at || is_replaced => String::new(),
            "" => " at the top level".to_owned(),
            above => format!(" below `{above}:`"),
        };
        let separator = if note.is_empty() { "" } else { "; " };
        format!("{opening} `{example}`{place}{separator}{note}")
    }
}

/// Replaces each `<kind=default>`, and says whether no default was needed.
pub(super) fn filled(template: &str, typed: &Typed<'_>) -> (String, bool) {
    let mut parts = template.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut is_own = true;
    for part in parts {
        let (gap, after) = part.split_once('>').unwrap_or((part, ""));
        let (kind, default) = gap.split_once('=').unwrap_or((gap, ""));
        let own = typed.fill(kind);
        is_own &= own.is_some();
        text.extend([own.as_deref().unwrap_or(default), after]);
    }
    (text, is_own)
}
