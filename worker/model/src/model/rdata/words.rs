//! Splits a value as zone files do (RFC 1035 §5.1): parentheses group lines, `;` begins a comment,
//! and quotes and `\` take that meaning away. Only the words are written again, so nothing of a
//! value can end its line or swallow the next one.

use super::problem::{Problem, shown};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RdataWord<'a> {
    /// With its quotes and backslashes.
    pub(super) text: &'a str,
    /// Within parentheses.
    pub(super) grouped: bool,
}

pub(super) fn words(value: &str) -> Result<Vec<RdataWord<'_>>, Problem> {
    let broken =
        |what: &str, hint: &str| Problem::of_value(format!("`{}` has {what}", shown(value)), hint);
    let whole = "copy the whole value; put a multi-line value below `value: |`";
    let (mut words, mut depth, mut rest) = (Vec::new(), 0_usize, value);
    while let Some(first) = rest.bytes().next() {
        let length = match first {
            b'(' => {
                depth += 1;
                1
            }
            b')' => {
                let outer = depth.checked_sub(1);
                depth = outer.ok_or_else(|| broken("a `)` without its `(`", whole))?;
                1
            }
            b';' => rest.find(['\n', '\r']).unwrap_or(rest.len()),
            _ if first.is_ascii_whitespace() => 1,
            _ => {
                let length = word_length(rest).ok_or_else(|| {
                    broken("a quote that is not closed, or a `\\` at its end", whole)
                })?;
                let (text, after) = rest.split_at(length);
                // `a;b` is a comment to a name server, and seldom meant as one.
                if after.starts_with(';') && !text.ends_with('"') {
                    let hint = "put several values into `values`, a space before a comment, \
                                and quotes around a text";
                    return Err(broken("a `;` that would hide the rest", hint));
                }
                let grouped = depth > 0;
                words.push(RdataWord { text, grouped });
                length
            }
        };
        rest = &rest[length..];
    }
    match depth {
        0 => Ok(words),
        _ => Err(broken("a `(` that is not closed", whole)),
    }
}

fn word_length(text: &str) -> Option<usize> {
    let mut in_quotes = false;
    let mut bytes = text.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'\\' => drop(bytes.next()?),
            b'"' => in_quotes = !in_quotes,
            _ if in_quotes => {}
            b'(' | b')' | b';' => return Some(at),
            _ if byte.is_ascii_whitespace() => return Some(at),
            _ => {}
        }
    }
    (!in_quotes).then_some(text.len())
}

/// A word in printable ASCII, with the same meaning.
pub(super) fn printable(word: &str) -> String {
    let mut text = String::with_capacity(word.len());
    let mut is_escaped = false;
    for byte in word.bytes() {
        match byte {
            b' '..=b'~' => text.push(char::from(byte)),
            _ if is_escaped => text.push_str(&format!("{byte:03}")),
            _ => text.push_str(&format!("\\{byte:03}")),
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    text
}

/// Digits alone: `parse` also takes `+10`, which name servers refuse.
pub(super) fn number(word: &str, most: u32) -> Option<u32> {
    let number = word.parse().ok().filter(|_| !word.starts_with('+'));
    number.filter(|number| *number <= most)
}
