//! Recognises YAML's own traps: text that looks right, and that YAML reads as something else. The
//! parser's message names what it expected; these name the character and what to write.

use serde_yaml::Error;

use super::at::{At, small};
use super::explain;
use super::tree::{Placed, Tree};
use super::typed::is_confidential;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};

const CURLY: [char; 7] = ['“', '”', '„', '‘', '’', '«', '»'];
const INVISIBLE: [char; 7] = [
    '\u{ad}', '\u{200b}', '\u{200c}', '\u{200d}', '\u{200e}', '\u{2060}', '\u{feff}',
];
/// A longer line is not repeated in a hint.
const LONGEST_LINE: usize = 200;

/// A trap in one line: its byte there, message and hint.
type Trap = (usize, String, String);

/// The finding for a text that is not YAML.
pub(super) fn finding(file: &str, text: &str, error: &Error) -> Finding {
    let general = explain::finding(file, text, error);
    let number = general.at.as_ref().map_or(0, |at| at.line as usize);
    if general.code != codes::BROKEN_YAML {
        return general;
    }
    let lines: Vec<&str> = text.lines().collect();
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    let is_private = words.any(is_confidential);
    // The parser often notices a line later, and sometimes names the line before.
    let near = [number, number.saturating_sub(1), number + 1];
    let conflict = lines.iter().position(|line| line.starts_with("<<<<<<< "));
    let mut numbers = conflict.map(|index| index + 1).into_iter().chain(near);
    let found = numbers.find_map(|number| {
        let line = *lines.get(number.checked_sub(1)?)?;
        let is_shown = !is_private && line.len() <= LONGEST_LINE;
        let (byte, message, hint) = in_line(line, text, is_shown)?;
        let column = line.get(..byte)?.chars().count() + 1;
        let at = Location::new(file, small(number as u64), small(column as u64));
        Some(
            Finding::error(codes::BROKEN_YAML, message)
                .at(at)
                .hint(hint),
        )
    });
    found.unwrap_or_else(|| Finding {
        message: format!("this is not valid YAML: {}", general.message),
        ..general
    })
}

fn in_line(line: &str, text: &str, is_shown: bool) -> Option<Trap> {
    let trap = |byte, message: &str, hint: &str| Some((byte, message.to_owned(), hint.to_owned()));
    let content = line.trim_start();
    let indent = &line[..line.len() - content.len()];
    if content.is_empty() || content.starts_with('#') {
        return None;
    }
    if line.starts_with("<<<<<<< ") {
        let hint = "keep one side, and delete the lines `<<<<<<<`, `=======` and `>>>>>>>`";
        return trap(0, "the file has an unresolved merge conflict", hint);
    }
    if let Some(byte) = indent.find('\t') {
        let hint = "indent with spaces, two for each level";
        return trap(byte, "the line is indented with a tab", hint);
    }
    if content.starts_with("```") {
        let message = "the fence of a Markdown code block is not YAML";
        return trap(indent.len(), message, "delete this line");
    }
    if content.starts_with("//") || content.starts_with(';') {
        let message = "YAML has no comments of this form";
        return trap(indent.len(), message, "begin a comment with `#`");
    }
    if let Some(byte) = line.find(CURLY) {
        let message = "curly quotes are not quotes in YAML";
        return trap(byte, message, "write straight quotes: `\"`");
    }
    if let Some(byte) = unknown_escape(line) {
        let message = "a backslash begins an escape between double quotes";
        return trap(byte, message, "put the value in single quotes: `'…'`");
    }
    special_start(line, text, is_shown)
        .or_else(|| no_space(line, is_shown))
        .or_else(|| second_colon(line, is_shown))
}

fn unknown_escape(line: &str) -> Option<usize> {
    let start = line.find('"')?;
    let mut chars = line.char_indices().skip_while(|(byte, _)| *byte <= start);
    while let Some((byte, _)) = chars.find(|(_, c)| *c == '\\') {
        if !"0abtnvfre \"/\\NLP_xuU".contains(chars.next()?.1) {
            return Some(byte);
        }
    }
    None
}

/// A value that begins with a character that YAML keeps for itself: `*.a.org`, `@`.
fn special_start(line: &str, text: &str, is_shown: bool) -> Option<Trap> {
    let starts = line.match_indices(['*', '@', '`', '%']).take(32);
    starts.into_iter().find_map(|(byte, first)| {
        let before = &line[..byte];
        let is_start = before.trim_end().ends_with(['[', ',', '{'])
            || before.ends_with(' ') && before.trim_end().ends_with([':', '-'])
            || before.trim().is_empty();
        let is_quoted = before.matches(['"', '\'']).count() % 2 == 1;
        let value = line[byte..].split([',', ']', '}', '#']).next()?.trim_end();
        let value = value.split(": ").next()?.trim_end_matches(':');
        let is_alias =
            first == "*" && value.len() > 1 && text.contains(&format!("&{}", &value[1..]));
        if !is_start || is_quoted || is_alias {
            return None;
        }
        let message = format!("a value that begins with `{first}` needs quotes in YAML");
        let hint = match is_shown {
            true => format!("write `\"{value}\"`"),
            false => "put the value in quotes".to_owned(),
        };
        Some((byte, message, hint))
    })
}

/// `port:8080`, `port = 8080`, `port 8080;`
fn no_space(line: &str, is_shown: bool) -> Option<Trap> {
    let content = line.trim_start();
    let is_key = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let (key, rest) = content.split_at(content.find(|c| !is_key(c))?);
    let value = rest.trim_start_matches([':', '=', ' ', '\t']);
    let value = value.trim_end().trim_end_matches(';');
    let is_fine = rest.trim_start().starts_with(": ") || rest.starts_with(":\t");
    let is_word = key.starts_with(|c: char| c.is_ascii_alphabetic());
    if is_fine || !is_word || value.is_empty() || !rest.starts_with([':', '=', ' ']) {
        return None;
    }
    let message = format!("`{key}` is not followed by a colon and a space");
    let value = if is_shown { value } else { "…" };
    let hint = format!("write `{key}: {value}`");
    Some((line.len() - rest.len(), message, hint))
}

/// `text: Back soon: 5 minutes`
fn second_colon(line: &str, is_shown: bool) -> Option<Trap> {
    let (key, value) = line.split(" #").next()?.split_once(": ")?;
    let start = line.find(value.trim_start())?.max(key.len());
    let value = value.trim();
    if value.starts_with(['"', '\'', '{', '[', '|', '>', '&']) || key.contains(['{', '[']) {
        return None;
    }
    if !value.contains(": ") && !value.ends_with(':') {
        return None;
    }
    let key = key.trim_start_matches([' ', '-']);
    let message = "a value with a colon before a space, or at its end, needs quotes in YAML";
    let (as_text, as_map) = (serde_json::Value::from(value), format!("{{ {value} }}"));
    let inner = value.split(':').next()?;
    let hint = if !is_shown {
        "put the value in quotes; if it is a key and its value, in braces".to_owned()
    } else if inner.chars().all(|c| c.is_ascii_lowercase() || c == '_') {
        format!("write `{key}: {as_map}`; if it is one text, `{key}: {as_text}`")
    } else {
        format!("write `{key}: {as_text}`")
    };
    Some((start, message.to_owned(), hint))
}

/// The hint for a refused value that has characters which only look right.
pub(super) fn in_value(value: &str) -> Option<String> {
    if value.starts_with(CURLY) || value.ends_with(CURLY) {
        let bare = value.trim_matches(CURLY);
        return Some(format!(
            "replace the curly quotes with straight ones: `\"{bare}\"`"
        ));
    }
    if let Some(c) = value.chars().find(|c| INVISIBLE.contains(c)) {
        let code = u32::from(c);
        return Some(format!(
            "type it again: it has the invisible character U+{code:04X}"
        ));
    }
    if value.contains("${") || value.contains("{{") {
        return Some("write the value itself: definitions have no variables".to_owned());
    }
    let is_item = value.starts_with('-') && value[1..].starts_with(char::is_alphabetic);
    let is_item = is_item || value.starts_with(['–', '—', '•']);
    is_item.then(|| "begin each item of a list with a plain `-` and a space".to_owned())
}

/// The same for an unknown key.
pub(super) fn in_key(key: &str) -> Option<String> {
    match key.split_once(':') {
        Some((key, value)) => Some(format!(
            "write `{key}: {value}`, with a space after the colon"
        )),
        None => in_value(key),
    }
}

/// Whether a comma comes directly before the key, as it does within a text.
pub(super) fn follows_comma(text: &str, key: &At<String>) -> bool {
    let line = (key.line as usize)
        .checked_sub(1)
        .and_then(|index| text.lines().nth(index));
    let before = (key.column as usize).checked_sub(2);
    line.zip(before)
        .and_then(|(line, index)| line.chars().nth(index))
        == Some(',')
}

/// In `{ value: a, b }` the comma ends the value, and `b` is a key without one.
pub(super) fn after_comma(text: &str, (key, value): &(At<String>, Placed)) -> Option<String> {
    let line = text.lines().nth((key.line as usize).checked_sub(1)?)?;
    let is_bare = value.is_blank(text) && !line.contains(&format!("{key}:"));
    let hint = "put the value before it in quotes, or a list in brackets: between braces a comma ends a value";
    is_bare.then(|| hint.to_owned())
}

/// The hint for a file that is YAML, but a text or a list.
pub(super) fn not_a_map(text: &str, tree: &Placed, keys: &[&str]) -> String {
    if matches!(**tree, Tree::List(_)) {
        return "write one definition per file, without `-` before its keys".to_owned();
    }
    let first = text
        .lines()
        .find(|line| !line.trim().is_empty() && !line.starts_with('#'));
    let is_ours = |line: &&str| keys.iter().any(|key| line.starts_with(key));
    match first.filter(is_ours).and_then(|line| no_space(line, false)) {
        Some((_, _, hint)) => format!("{hint}, with a colon and a space after each key"),
        None => format!(
            "write lines of `key: value` with these keys: {}",
            keys.join(", ")
        ),
    }
}
