//! What people read, as data. Terminal, comment, web UI and notification write the same sentences,
//! each in its own way, so that they cannot disagree.

use super::escape::clean;
use super::public::{Public, public_reason};

/// Characters of a subject; the rest is cut.
const LONGEST_SUBJECT: usize = 72;
/// How our own sentences begin. Others begin with a name, which stays as it is.
const OPENINGS: [&str; 13] = [
    "the ", "a ", "an ", "this ", "it ", "there ", "no ", "nothing ", "nobody ", "every ",
    "request ", "merging ", "cannot ",
];

/// One thing to tell: first the state or the effect, then what a person must do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub level: Level,
    /// The state or the effect, as a whole sentence with its full stop.
    pub headline: Text,
    /// Whole sentences that follow it: whether a site is down, whether something is taken away.
    pub about: Vec<Text>,
    /// What a person must do, in this order.
    pub steps: Vec<Step>,
    /// What a person may do.
    pub options: Vec<Step>,
}

/// How much it needs a person.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    #[default]
    Fine,
    /// Refused, waiting, a node away, a file changed by hand.
    Attention,
    /// Stuck, rolled back, a site down.
    Trouble,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Step {
    pub text: Text,
    /// What to type, complete.
    pub command: Option<String>,
    /// Lines of others that explain it: an error, a log. They are private.
    pub evidence: Vec<String>,
}

/// A text of ours that names things of others. Each output shows the names in a way that keeps
/// them text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text {
    spans: Vec<Span>,
    /// What others than the owner read, if the text has private parts.
    public: Option<Box<Self>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Span {
    /// Our own words, with names that cannot contain anything special, such as those of nodes.
    Words(String),
    /// A host, a path, a message, a login: from a definition, a forge or a node.
    Name(String),
}

impl Message {
    pub fn new(level: Level, headline: impl Into<Text>) -> Self {
        Self {
            level,
            headline: headline.into(),
            about: Vec::new(),
            steps: Vec::new(),
            options: Vec::new(),
        }
    }

    #[must_use]
    pub fn about(mut self, sentence: impl Into<Text>) -> Self {
        self.about.push(sentence.into());
        self
    }

    #[must_use]
    pub fn step(mut self, step: impl Into<Step>) -> Self {
        self.steps.push(step.into());
        self
    }

    #[must_use]
    pub fn option(mut self, step: impl Into<Step>) -> Self {
        self.options.push(step.into());
        self
    }
}

impl Step {
    pub fn new(text: impl Into<Text>) -> Self {
        Self {
            text: text.into(),
            ..Self::default()
        }
    }

    #[must_use]
    pub fn command(mut self, command: impl Into<String>) -> Self {
        self.command = Some(command.into());
        self
    }

    #[must_use]
    pub fn evidence(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(lines);
        self
    }
}

impl<T: Into<Text>> From<T> for Step {
    fn from(text: T) -> Self {
        Self::new(text)
    }
}

impl Text {
    /// Puts each name in the place of the next `{}` of the words.
    pub fn fill<N: AsRef<str>>(words: &str, names: impl IntoIterator<Item = N>) -> Self {
        let mut text = Self::default();
        let mut names = names.into_iter();
        let mut parts = words.split("{}");
        text = text.words(parts.next().unwrap_or_default());
        for part in parts {
            if let Some(name) = names.next() {
                text = text.name(name.as_ref());
            }
            text = text.words(part);
        }
        text
    }

    /// A text that only the owner reads, and what all others read in its place.
    pub fn private(whole: Self, public: impl Into<Self>) -> Self {
        let public = public.into().public();
        Self {
            public: (public.spans != whole.spans).then(|| Box::new(public)),
            spans: whole.spans,
        }
    }

    /// A sentence that was put together elsewhere, with names of others in it, such as a stored
    /// reason. What it quotes is private.
    pub fn told(sentence: &str) -> Self {
        Self::private(Self::split(sentence), Self::split(&public_reason(sentence)))
    }

    /// Only plain words become ours, so that a line can end between them.
    fn split(sentence: &str) -> Self {
        let mut text = Self::default();
        let mut rest = sentence;
        while !rest.is_empty() {
            let (word, more) = rest.split_at(word_end(rest));
            if is_plain(word) {
                text = text.words(word);
            } else {
                text = text.name(word);
            }
            rest = more;
            if let Some(more) = rest.strip_prefix(' ') {
                text = text.words(" ");
                rest = more;
            }
        }
        text
    }

    /// What may follow a colon, as a sentence of its own: with a capital letter, unless it begins with
    /// a name, and with an end.
    pub fn sentence(told: &str) -> Self {
        Self::told(&capital(told)).ended()
    }

    /// A commit as people name it: seven digits and the subject.
    pub fn commit(id: &str, subject: &str) -> Self {
        let is_id = id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let id = id.get(..7).filter(|_| is_id).unwrap_or(id);
        let text = Self::default().name(id);
        if subject.is_empty() {
            return text;
        }
        let mut shown: String = subject.chars().take(LONGEST_SUBJECT).collect();
        if shown.len() < subject.len() {
            shown.push('…');
        }
        text.words(" \"").join(Self::split(&shown)).words("\"")
    }

    /// With a full stop, unless it has an end.
    #[must_use]
    pub fn ended(mut self) -> Self {
        let public = self.public.take().map(|public| Box::new(public.ended()));
        if !self.plain().ends_with(['.', '!', '?']) {
            self = self.words(".");
        }
        Self { public, ..self }
    }

    #[must_use]
    pub fn words(mut self, words: impl Into<String>) -> Self {
        self.push(Span::Words(words.into()));
        self
    }

    #[must_use]
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.push(Span::Name(name.into()));
        self
    }

    #[must_use]
    pub fn join(mut self, other: Self) -> Self {
        let is_private = self.public.is_some() || other.public.is_some();
        let public = is_private.then(|| Box::new(self.public().join(other.public())));
        self.public = None;
        other.spans.into_iter().for_each(|span| self.push(span));
        Self { public, ..self }
    }

    fn push(&mut self, span: Span) {
        if let Some(public) = &mut self.public {
            public.push(span.clone());
        }
        match (self.spans.last_mut(), span) {
            (_, Span::Words(words)) if words.is_empty() => {}
            (Some(Span::Words(last)), Span::Words(words)) => last.push_str(&words),
            (_, span) => self.spans.push(span),
        }
    }

    /// Names separated by commas, the last by "and"; more than `most` are counted.
    pub fn list<N: AsRef<str>>(names: impl IntoIterator<Item = N>, most: usize) -> Self {
        let names: Vec<N> = names.into_iter().collect();
        let rest = names.len().saturating_sub(most);
        let shown = names.len() - rest;
        let mut text = Self::default();
        for (index, name) in names.iter().take(shown).enumerate() {
            text = match index {
                0 => text,
                _ if rest == 0 && index + 1 == shown => text.words(" and "),
                _ => text.words(", "),
            };
            text = text.name(name.as_ref());
        }
        if rest > 0 {
            text = text.words(format!(" and {rest} more"));
        }
        text
    }

    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// With its private parts, for a terminal or a log. Hidden characters are written out.
    pub fn plain(&self) -> String {
        let spans = self.spans.iter();
        let spans = spans.map(|span| match span {
            Span::Words(words) => words.clone(),
            Span::Name(name) => clean(name),
        });
        spans.collect()
    }
}

impl Public for Text {
    fn public(&self) -> Self {
        self.public.as_deref().unwrap_or(self).clone()
    }
}

impl Public for Step {
    fn public(&self) -> Self {
        Self {
            text: self.text.public(),
            command: self.command.clone(),
            evidence: Vec::new(),
        }
    }
}

impl Public for Message {
    fn public(&self) -> Self {
        let mut about = self.about.public();
        about.retain(|sentence| !sentence.is_empty());
        Self {
            level: self.level,
            headline: self.headline.public(),
            about,
            steps: self.steps.public(),
            options: self.options.public(),
        }
    }
}

fn capital(sentence: &str) -> String {
    let is_ours = OPENINGS.iter().any(|words| sentence.starts_with(words));
    let (first, rest) = sentence.split_at(usize::from(is_ours));
    first.to_ascii_uppercase() + rest
}

/// Where the first word ends. What stands in backticks belongs together.
fn word_end(text: &str) -> usize {
    let mut quoted = false;
    for (index, c) in text.char_indices() {
        match c {
            '`' => quoted = !quoted && text[index + 1..].contains('`'),
            ' ' if !quoted => return index,
            _ => {}
        }
    }
    text.len()
}

/// Letters or digits, which no output interprets.
fn is_plain(word: &str) -> bool {
    let word = word.trim_end_matches([',', '.', ';', ':', '?', '!']);
    let within = |c: char| c.is_ascii_alphabetic() || matches!(c, '\'' | '-');
    let is_letter = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphabetic());
    let mut chars = word.chars();
    word.bytes().all(|byte| byte.is_ascii_digit())
        || (chars.all(within) && is_letter(word.chars().next()) && is_letter(word.chars().last()))
}

impl From<&str> for Text {
    fn from(words: &str) -> Self {
        Self::default().words(words)
    }
}

impl From<String> for Text {
    fn from(words: String) -> Self {
        Self::default().words(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_take_their_places() {
        let text = Text::fill("{} answers {}.", ["http://a.example/", "503\u{202e}"]);
        assert_eq!(text.plain(), "http://a.example/ answers 503\\u{202e}.");
        assert_eq!(text.spans().len(), 4);
    }

    #[test]
    fn of_a_sentence_from_elsewhere_only_plain_words_are_ours() {
        let told = "the site's host *x* is down: run `windlass adopt a` 2 times, `or";
        let text = Text::told(told);
        assert_eq!(text.plain(), told);
        let names = text.spans().iter().filter_map(|span| match span {
            Span::Name(name) => Some(name.as_str()),
            Span::Words(_) => None,
        });
        let names: Vec<&str> = names.collect();
        assert_eq!(names, ["*x*", "`windlass adopt a`", "`or"]);
    }

    #[test]
    fn a_name_that_begins_a_sentence_stays_as_it_is() {
        let said =
            ["the key is missing", "vps1 is away.", ""].map(|told| Text::sentence(told).plain());
        assert_eq!(said, ["The key is missing.", "vps1 is away.", "."]);
    }

    #[test]
    fn a_commit_is_named_by_seven_digits_and_its_subject() {
        let id = "0123456789".repeat(4);
        let named = |id: &str, subject: &str| Text::commit(id, subject).plain();
        assert_eq!(named(&id, "Add <b>\u{1b}"), "0123456 \"Add <b>\\u{1b}\"");
        assert_eq!(named("worktree", ""), "worktree");
        assert_eq!(named(&id, &"é".repeat(80)).chars().count(), 7 + 3 + 73);
    }

    #[test]
    fn a_list_reads_as_people_write_it() {
        let list = |count: usize| Text::list(["a", "b", "c", "d"].iter().take(count), 3).plain();
        let lists = [0, 1, 2, 3, 4].map(list);
        assert_eq!(
            lists,
            ["", "a", "a and b", "a, b and c", "a, b, c and 1 more"]
        );
    }
}
