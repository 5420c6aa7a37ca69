//! Parses the commands in a comment. People type them on phones and among other words, so whatever
//! could mean a hold is one: a missed hold would let a roll begin. Quotes and code are no commands.

use windlass_adapters::ports::forge::Comment;
use windlass_model::ids::ClusterName;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PullRequestCommand {
    /// Preview the pull request, whoever its author is; with a commit, only that head.
    Preview(Option<String>),
    /// Do not roll the pull request, merged or not.
    Hold,
    /// Allow the roll again, as the comment shows it.
    Release,
    /// Roll again what was rolled back.
    Retry,
    /// Accept the differences that the comment reports, and roll again.
    Accept,
    /// Explain a finding's code.
    Explain(String),
    /// Not a command that Windlass has.
    Unknown,
}

/// The limit of commands in one comment, apart from holds and releases, because one reply answers
/// them all.
const MOST: usize = 10;
/// From this indentation on, a line is code.
const CODE: usize = 4;
/// Characters that people and phones put before our name.
const BEFORE: [char; 14] = [
    '@', '*', '_', '"', '\'', '“', '”', '„', '‟', '‘', '’', '‚', '«', '»',
];

/// This cluster, and the others that the same pull requests belong to.
pub(super) type Among<'a> = (&'a ClusterName, &'a [ClusterName]);

impl PullRequestCommand {
    /// The author's commands, a hold or release first; `None` if there is none. Of holds and
    /// releases the last one counts. In an edited comment only a hold counts: people who may only
    /// write can edit the comment of one who may merge, and a hold rolls nothing.
    pub(super) fn typed(comment: &Comment, among: Among<'_>) -> Option<Vec<Self>> {
        let is_edited = comment.is_edited();
        let (mut ruling, mut others) = (None, Vec::new());
        let lines = comment.body.split(Comment::APART).flat_map(spoken);
        for command in lines.filter_map(|line| Self::parse_line(line, among)) {
            match command {
                Self::Hold => ruling = Some(command),
                _ if is_edited => {}
                Self::Release => ruling = Some(command),
                _ if others.len() < MOST && !others.contains(&command) => others.push(command),
                _ => {}
            }
        }
        let commands: Vec<Self> = ruling.into_iter().chain(others).collect();
        (!commands.is_empty()).then_some(commands)
    }

    /// Parses a line that begins with our name. A command that names another cluster is for that
    /// one only, and one that names none is for all. If it only asks something, the first cluster
    /// replies alone.
    fn parse_line(line: &str, (own, others): Among<'_>) -> Option<Self> {
        let line: String = line.chars().filter(|c| !is_invisible(*c)).collect();
        let line = line.trim().trim_start_matches(BEFORE);
        let (name, rest) = line.split_at_checked("windlass".len())?;
        let is_ours = name.eq_ignore_ascii_case("windlass")
            && rest.starts_with(|c: char| c.is_whitespace() || [':', ','].contains(&c));
        if !is_ours {
            return None;
        }
        let words = rest.split(|c: char| c.is_whitespace() || [':', ','].contains(&c));
        let words = words.map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()));
        let mut words = words.filter(|word| !word.is_empty());
        let verb = words.next()?.to_lowercase();
        let words: Vec<&str> = words.collect();
        let is_named = |name: &ClusterName| {
            let first = words.first();
            first.is_some_and(|word| word.eq_ignore_ascii_case(name.as_str()))
        };
        // "hold one, two" is for both clusters: in doubt a hold counts.
        let is_meant = words
            .iter()
            .any(|word| word.eq_ignore_ascii_case(own.as_str()));
        if others.iter().any(is_named) && !(verb == "hold" && is_meant) {
            return None;
        }
        let is_own = is_named(own);
        let command = Self::verb(&verb, &words[usize::from(is_own)..]);
        let is_question = matches!(command, Self::Explain(_) | Self::Unknown);
        let is_first = others.iter().all(|other| own < other);
        (is_own || is_first || !is_question).then_some(command)
    }

    fn verb(verb: &str, words: &[&str]) -> Self {
        match (verb, words) {
            ("preview", []) => Self::Preview(None),
            ("preview", [commit]) if is_named(commit) => {
                Self::Preview(Some(commit.to_ascii_lowercase()))
            }
            // Any words may follow: "until monday".
            ("hold", _) => Self::Hold,
            ("release", []) => Self::Release,
            ("retry", []) => Self::Retry,
            ("accept", []) => Self::Accept,
            ("explain", [code]) => Self::Explain((*code).to_owned()),
            _ => Self::Unknown,
        }
    }
}

/// Whether the word is a full or shortened commit, as Git writes them.
fn is_named(commit: &str) -> bool {
    (7..=64).contains(&commit.len()) && commit.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Characters without width: joiners, direction marks, soft hyphens.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// The lines that are neither quotes nor code in Markdown. In doubt a line is text, because a
/// missed hold does harm.
fn spoken(text: &str) -> Vec<&str> {
    let mut spoken = Vec::new();
    let mut fence: Option<&str> = None;
    // An indented line after text continues it. In a list, code is indented relative to the item's
    // text.
    let (mut after_text, mut item) = (false, 0);
    for line in text.lines() {
        let (indent, rest) = indented(line);
        if let Some(open) = fence {
            let end = rest.trim_end();
            let is_end = end.starts_with(open) && end.trim_start_matches(&open[..1]).is_empty();
            if is_end && indent < item + CODE {
                fence = None;
            }
            continue;
        }
        if rest.trim().is_empty() {
            after_text = false;
            continue;
        }
        if !after_text && indent >= item + CODE {
            continue;
        }
        let text = beyond_markers(rest);
        if text.len() < rest.len() {
            item = indent + rest.len() - text.len();
        } else if !after_text && indent < item {
            item = 0;
        }
        fence = opened(text);
        after_text = fence.is_none() && !rest.starts_with('#');
        if after_text && !rest.starts_with('>') {
            spoken.push(rest);
        }
    }
    spoken
}

/// A line's indentation in columns, and the rest of it.
fn indented(line: &str) -> (usize, &str) {
    let rest = line.trim_start_matches([' ', '\t']);
    let blank = &line[..line.len() - rest.len()];
    let columns = blank.chars().fold(0, |at, c| match c {
        '\t' => (at / CODE + 1) * CODE,
        _ => at + 1,
    });
    (columns, rest)
}

/// The text after list markers, also those of nested lists.
fn beyond_markers(mut line: &str) -> &str {
    loop {
        let digits = line.trim_start_matches(|c: char| c.is_ascii_digit());
        let rest = if digits.len() < line.len() {
            digits.strip_prefix(['.', ')'])
        } else {
            digits.strip_prefix(['-', '*', '+'])
        };
        match rest {
            Some(rest) if rest.starts_with([' ', '\t']) => {
                line = rest.trim_start_matches([' ', '\t'])
            }
            _ => return line,
        }
    }
}

/// The fence, if a code block begins with this line.
fn opened(line: &str) -> Option<&str> {
    let mark = line.chars().next().filter(|c| ['`', '~'].contains(c))?;
    let rest = line.trim_start_matches(mark);
    let fence = &line[..line.len() - rest.len()];
    // Inline code may have as many backticks.
    (fence.len() >= 3 && !(mark == '`' && rest.contains('`'))).then_some(fence)
}

#[cfg(test)]
#[path = "comment_commands_tests.rs"]
mod tests;
