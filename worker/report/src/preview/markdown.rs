//! Writes Markdown with hostile text. Text of a pull request is always in code spans or fences,
//! where no forge makes mentions, links, images, references to issues or HTML. The delimiters are
//! longer than any in the text, so that it cannot end the code early. No line begins with text of a
//! request, because forges read commands there.

use super::marks::HIDDEN;
use crate::report::escape::clean;
use crate::report::message::{Span, Text};

/// Longer names and lines are cut, so that one of them cannot exceed the comment's limit.
const LONGEST_SPAN: usize = 300;
const LONGEST_LINE: usize = 500;
/// In the first line, of which telephones show the beginning.
const LONGEST_AT_FIRST: usize = 120;
const EMPTY: &str = "`(empty)`";
/// A hidden line's beginning in a text of others. None gets into a comment as it is, so that nobody
/// can forge one.
const SHOWN: &str = "<\\u{21}-- windlass:";

/// A sentence with its names in code spans.
pub(super) fn text(text: &Text) -> String {
    written(text, code)
}

/// The same for the first line. Mails and chats take it over as it is, and read its Markdown in
/// their own ways or not at all.
pub(super) fn first(text: &Text) -> String {
    written(text, plain_code)
}

/// A sentence whose beginning, up to its first colon, is bold.
pub(super) fn led(whole: &Text) -> String {
    let (mut lead, mut rest) = (Text::default(), None::<Text>);
    for span in whole.spans() {
        rest = match (span, rest) {
            (Span::Words(words), Some(rest)) => Some(rest.words(words.as_str())),
            (Span::Name(name), Some(rest)) => Some(rest.name(name.as_str())),
            (Span::Name(name), None) => {
                lead = lead.name(name.as_str());
                None
            }
            (Span::Words(words), None) => {
                let (before, after) = match words.split_once(": ") {
                    Some((before, after)) => (before, Some(after)),
                    None => (words.as_str(), None),
                };
                lead = lead.words(before);
                after.map(Text::from)
            }
        };
    }
    match rest {
        Some(rest) => format!("**{}:** {}", text(&lead), text(&rest)),
        None => text(&lead),
    }
}

fn written(text: &Text, name: fn(&str) -> String) -> String {
    let mut markdown = String::new();
    for span in text.spans() {
        match span {
            Span::Words(words) => markdown.push_str(words),
            Span::Name(span) => {
                // Two code spans that touch would be one.
                if markdown.ends_with('`') {
                    markdown.push(' ');
                }
                markdown.push_str(&name(span));
            }
        }
    }
    markdown
}

/// A code span of any text.
pub(super) fn code(text: &str) -> String {
    let text = shown(text, LONGEST_SPAN);
    if text.trim().is_empty() {
        return EMPTY.to_owned();
    }
    let fence = "`".repeat(longest_run(&text, '`') + 1);
    // The forge strips the spaces at both ends. Without them a backtick would join the delimiter.
    let pad = if text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']) {
        " "
    } else {
        ""
    };
    format!("{fence}{pad}{text}{pad}{fence}")
}

/// A code span that every chat ends where we do, and in which nobody is called, also where code is
/// not read.
fn plain_code(text: &str) -> String {
    let text = shown(text, LONGEST_AT_FIRST);
    let mut plain = String::new();
    let mut before = ' ';
    for c in text.trim().chars() {
        let calls = c == '@' && !before.is_alphanumeric();
        if calls || matches!(c, '`' | '<' | '>') {
            plain.extend(c.escape_unicode());
        } else {
            plain.push(c);
        }
        before = c;
    }
    match plain.is_empty() {
        true => EMPTY.to_owned(),
        false => format!("`{plain}`"),
    }
}

/// A fenced block of lines. The caller begins each line with a character of its own.
pub(super) fn fence<'a>(kind: &str, lines: impl Iterator<Item = &'a str>) -> String {
    let mut body = String::new();
    for line in lines {
        body.push_str(&shown(&line.replace('\t', "    "), LONGEST_LINE));
        body.push('\n');
    }
    let fence = "`".repeat(longest_run(&body, '`').max(2) + 1);
    format!("{fence}{kind}\n{body}{fence}\n\n")
}

/// A link to one of our own addresses; `None` for one that would break out of `<…>`.
pub(super) fn link(words: &str, address: &str) -> Option<String> {
    let web = address.starts_with("https://") || address.starts_with("http://");
    let safe = |c: char| c.is_ascii_graphic() && !"<>()[]`\"'\\".contains(c);
    (web && address.chars().all(safe)).then(|| format!("[{words}](<{address}>)"))
}

fn shown(text: &str, longest: usize) -> String {
    let text = match text.char_indices().nth(longest) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    };
    clean(&text).replace(HIDDEN, SHOWN)
}

fn longest_run(text: &str, of: char) -> usize {
    let (mut longest, mut run) = (0, 0);
    for c in text.chars() {
        run = if c == of { run + 1 } else { 0 };
        longest = longest.max(run);
    }
    longest
}
