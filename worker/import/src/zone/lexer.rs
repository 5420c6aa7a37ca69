//! Splits a zone file into entries (RFC 1035, 5.1). It works on bytes, because old files are often
//! not UTF-8.

use std::fmt::Write as _;

use crate::sources::{ImportError, InputFile, InputLine};

/// A record or a directive, which parentheses may spread over several lines.
pub(super) struct ZoneEntry {
    pub(super) at: InputLine,
    pub(super) is_indented: bool,
    /// Never empty. With quotes and escapes; bytes beyond printable ASCII are written as `\DDD`.
    pub(super) words: Vec<String>,
    pub(super) comment: String,
    pub(super) comments_above: Vec<String>,
}

pub(super) struct ZoneLexer<'a> {
    file: &'a InputFile,
    rest: &'a [u8],
    line: usize,
}

impl<'a> ZoneLexer<'a> {
    pub(super) fn new(file: &'a InputFile) -> Self {
        Self {
            file,
            rest: &file.bytes,
            line: 0,
        }
    }

    pub(super) fn entry(&mut self) -> Result<Option<ZoneEntry>, ImportError> {
        let file = self.file;
        let error = |line: usize, why: &str| InputLine::new(&file.name, line, "").error(why);
        let (mut words, mut comments_above) = (Vec::new(), Vec::new());
        let (mut depth, mut first, mut is_indented) = (0, 0, false);
        while !self.rest.is_empty() {
            let end = memchr::memchr(b'\n', self.rest).map_or(self.rest.len(), |at| at + 1);
            let (line, rest) = self.rest.split_at(end);
            self.rest = rest;
            self.line += 1;
            if depth == 0 {
                first = self.line;
                is_indented = matches!(line, [b' ' | b'\t', ..]);
            }
            let comment =
                split(line, &mut words, &mut depth).map_err(|why| error(self.line, why))?;
            if words.is_empty() {
                comments_above.extend((!comment.is_empty()).then_some(comment));
            } else if depth == 0 {
                let at = InputLine::new(&file.name, first, &words.join(" "));
                return Ok(Some(ZoneEntry {
                    at,
                    is_indented,
                    words,
                    comment,
                    comments_above,
                }));
            }
        }
        match depth {
            0 => Ok(None),
            _ => Err(error(first, "a `(` is not closed")),
        }
    }
}

/// Adds the words of one line, and returns its comment.
pub(super) fn split(
    line: &[u8],
    words: &mut Vec<String>,
    depth: &mut usize,
) -> Result<String, &'static str> {
    let (mut word, mut comment) = (String::new(), String::new());
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (index, &byte) in line.trim_ascii_end().iter().enumerate() {
        let is_separator = byte.is_ascii_whitespace() || matches!(byte, b'(' | b')' | b';');
        if is_separator && !is_quoted && !is_escaped {
            words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
            match byte {
                b'(' => *depth += 1,
                b')' => *depth = depth.checked_sub(1).ok_or("a `)` has no `(`")?,
                b';' => {
                    comment.push_str(
                        String::from_utf8_lossy(&line[index..])
                            .trim_start_matches(';')
                            .trim(),
                    );
                    break;
                }
                _ => {}
            }
            continue;
        }
        match byte {
            b' '..=b'~' => word.push(char::from(byte)),
            _ if is_escaped => _ = write!(word, "{byte:03}"),
            _ => _ = write!(word, "\\{byte:03}"),
        }
        is_quoted ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
    }
    if is_quoted || is_escaped {
        return Err("a quote is not closed, or the line ends in `\\`");
    }
    words.extend((!word.is_empty()).then_some(word));
    Ok(comment)
}
