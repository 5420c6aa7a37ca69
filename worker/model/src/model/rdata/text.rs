//! The texts of TXT and CAA records. A text in quotes is read as zone files have it. One without is
//! taken whole, because providers' pages show `v=DMARC1; p=none` so.

use super::problem::Problem;
use super::words::{RdataWord, number, words};

const MOST: usize = 4096;

/// Strings of at most 255 bytes each.
pub(super) fn txt(value: &str) -> Result<String, Problem> {
    let strings = if begins_quoted(value) {
        let strings = words(value)?.into_iter().map(strings);
        let strings = strings.collect::<Option<Vec<_>>>().ok_or_else(|| {
            Problem::of_value(
                "the text is only partly in quotes, or has a `\\` before fewer than three digits",
                "put each part in quotes, and write a quote within as `\\\"`, a backslash as `\\\\`",
            )
        })?;
        strings.concat()
    } else {
        // YAML's `|` and `>` end a text with a line break.
        let text = value.trim_end_matches(['\n', '\r']);
        vec![text.replace("\\;", ";").into_bytes()]
    };
    let length: usize = strings.iter().map(Vec::len).sum();
    if length > MOST || strings.len() > MOST {
        let message = format!("the text has more than {MOST} bytes");
        let hint = "shorten it; several records go into `values`";
        return Err(Problem::of_value(message, hint));
    }
    let pieces = strings.iter().flat_map(|string| {
        let empty = string.is_empty().then(|| quoted(b""));
        string.chunks(255).map(quoted).chain(empty)
    });
    Ok(pieces.collect::<Vec<String>>().join(" "))
}

/// What is probably not meant in a text that `txt` takes.
pub(super) fn doubt(value: &str, written: &str) -> Option<Problem> {
    let is_whole = !begins_quoted(value);
    let (what, hint) = if written.contains("\\010") && value.trim_end().contains('\n') {
        (
            "a line break",
            "write it on one line, or put each line in quotes of its own: they are joined",
        )
    } else if is_whole && value.starts_with(['“', '„', '”']) {
        ("curly quotes", "remove them")
    } else if is_whole && value.starts_with('\'') && value.ends_with('\'') {
        ("single quotes", "remove them")
    } else if is_whole && (value.contains("\" \"") || value.matches('"').count() % 2 == 1) {
        (
            "quotes",
            "remove them, or write each part in quotes: `'\"first\" \"second\"'`",
        )
    } else {
        return None;
    };
    let message = format!("the text is published with {what} in it");
    Some(Problem::of_value(message, hint))
}

/// Whether a quote comes first, after parentheses and comments.
fn begins_quoted(value: &str) -> bool {
    let mut lines = value.lines().map(|line| {
        let is_blank = |c: char| c == '(' || c.is_ascii_whitespace();
        line.trim_start_matches(is_blank)
    });
    let first = lines.find(|line| !line.is_empty() && !line.starts_with(';'));
    first.is_some_and(|line| line.starts_with('"'))
}

/// Outside of parentheses a word without quotes is refused: in `"v=spf1" mx -all` the spaces would
/// be lost.
fn strings(word: RdataWord<'_>) -> Option<Vec<Vec<u8>>> {
    if word.grouped && !word.text.contains('"') {
        return unquoted(&format!("\"{}\"", word.text));
    }
    unquoted(word.text)
}

/// `flags tag "text"`.
pub(super) fn caa(value: &str) -> Option<String> {
    let spaced: Vec<&str> = value.split_ascii_whitespace().collect();
    let (flags, tag, text) = match (words(value).as_deref(), spaced.as_slice()) {
        (Ok([flags, tag, word]), _) if word.grouped || word.text.starts_with('"') => {
            let parts: Vec<&str> = word.text.split_ascii_whitespace().collect();
            let (text, grouped) = (&parts.join(" "), word.grouped);
            let [text] = <[_; 1]>::try_from(strings(RdataWord { text, grouped })?).ok()?;
            (flags.text, tag.text, text)
        }
        (_, [flags, tag, rest @ ..]) if !rest.is_empty() => {
            let text = rest.join(" ").replace("\\;", ";");
            if text.starts_with(['"', '(', '“', '„']) || text.matches('"').count() % 2 == 1 {
                return None;
            }
            (*flags, *tag, text.into_bytes())
        }
        _ => return None,
    };
    number(flags, 255)?;
    let is_tag = tag.len() <= 255 && tag.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let tag = tag.to_ascii_lowercase();
    (is_tag && text.len() <= MOST).then(|| format!("{flags} {tag} {}", quoted(&text)))
}

/// The strings of a checked value as their readers join them.
pub fn joined(value: &str) -> String {
    String::from_utf8_lossy(&unquoted(value).unwrap_or_default().concat()).into_owned()
}

pub fn unquoted(value: &str) -> Option<Vec<Vec<u8>>> {
    let mut strings = Vec::new();
    let mut bytes = value.bytes();
    loop {
        match bytes.next() {
            None => return Some(strings),
            Some(b' ' | b'\t') => {}
            Some(b'"') => {
                let mut string = Vec::new();
                loop {
                    match bytes.next()? {
                        b'"' => break,
                        b'\\' => string.push(escaped(&mut bytes)?),
                        byte => string.push(byte),
                    }
                }
                strings.push(string);
            }
            Some(_) => return None,
        }
    }
}

/// What follows a backslash: three decimal digits, or the character itself.
fn escaped(bytes: &mut impl Iterator<Item = u8>) -> Option<u8> {
    let first = bytes.next()?;
    if !first.is_ascii_digit() {
        return Some(first);
    }
    let digits = [first, bytes.next()?, bytes.next()?];
    std::str::from_utf8(&digits).ok()?.parse().ok()
}

pub fn quoted(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() + 2);
    text.push('"');
    for byte in bytes {
        match byte {
            b'"' | b'\\' => text.extend(['\\', char::from(*byte)]),
            b' '..=b'~' => text.push(char::from(*byte)),
            other => text.push_str(&format!("\\{other:03}")),
        }
    }
    text.push('"');
    text
}
