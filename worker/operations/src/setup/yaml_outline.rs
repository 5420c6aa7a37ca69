//! Finds the bytes of a YAML text's entries and comments. It knows only indentation and brackets,
//! so whoever edits by it must parse the result.

use std::ops::Range;

pub(super) struct YamlOutline<'a> {
    text: &'a str,
    /// The text with spaces for comments and `x` for what is quoted.
    masked: Vec<u8>,
    comments: Vec<Range<usize>>,
}

/// The place of a value.
pub(super) struct ValueSlot {
    /// Just behind its key's colon, or its anchor.
    pub(super) after_key: usize,
    pub(super) value: Range<usize>,
}

impl<'a> YamlOutline<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut outline = Self {
            text,
            masked: text.as_bytes().to_vec(),
            comments: Vec::new(),
        };
        let mut at = 0;
        while at < text.len() {
            at = outline.mask(at);
        }
        outline
    }

    /// Masks the token that starts here, and returns where to continue.
    fn mask(&mut self, at: usize) -> usize {
        let bytes = self.text.as_bytes();
        let before = at.checked_sub(1).map_or(b'\n', |before| bytes[before]);
        let (end, filler) = match bytes[at] {
            b'#' if before.is_ascii_whitespace() => {
                let end = self.line_end(at);
                self.comments.push(at..end);
                (end, b' ')
            }
            b'-' if before == b'\n' && bytes[at..].starts_with(b"---") => (at + 3, b' '),
            b'"' | b'\'' if b" \t\n[{,'".contains(&before) => {
                let length = quoted_length(&bytes[at..self.line_end(at)]);
                (at + length.unwrap_or(1), b'x')
            }
            _ => return at + 1,
        };
        self.masked[at..end].fill(filler);
        end
    }

    /// Follows the keys; the empty path is the document.
    pub(super) fn find(&self, path: &[&str]) -> Option<ValueSlot> {
        let root = ValueSlot {
            after_key: 0,
            value: self.trimmed(0..self.text.len()),
        };
        path.iter().try_fold(root, |map, key| {
            let entries = self.entries(&map.value);
            entries.iter().find_map(|entry| self.value_of(entry, key))
        })
    }

    /// The value of a map's entry, if it has this key.
    pub(super) fn value_of(&self, entry: &Range<usize>, key: &str) -> Option<ValueSlot> {
        let colon = entry.clone().find(|at| self.masked[*at] == b':')?;
        let written = self.text[entry.start..colon].trim_matches([' ', '"', '\'']);
        let mut value = self.trimmed(colon + 1..entry.end);
        let after_key = if self.masked[value.clone()].starts_with(b"&") {
            value.find(|at| self.masked[*at].is_ascii_whitespace())?
        } else {
            colon + 1
        };
        (written == key).then(|| ValueSlot {
            after_key,
            value: self.trimmed(after_key..entry.end),
        })
    }

    pub(super) fn is_flow(&self, value: &Range<usize>) -> bool {
        value.len() > 1 && b"[{".contains(&self.masked[value.start])
    }

    /// The entries of a map or list, each with its key or dash.
    pub(super) fn entries(&self, value: &Range<usize>) -> Vec<Range<usize>> {
        let parts = if self.is_flow(value) {
            self.between_commas(value.start + 1..value.end - 1)
        } else {
            self.by_indentation(value)
        };
        let entries = parts.into_iter().map(|part| self.trimmed(part));
        entries.filter(|entry| !entry.is_empty()).collect()
    }

    fn between_commas(&self, inner: Range<usize>) -> Vec<Range<usize>> {
        let (mut parts, mut start, mut depth) = (Vec::new(), inner.start, 0);
        for at in inner.clone() {
            match self.masked[at] {
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth -= 1,
                b',' if depth == 0 => {
                    parts.push(start..at);
                    start = at + 1;
                }
                _ => {}
            }
        }
        parts.push(start..inner.end);
        parts
    }

    fn by_indentation(&self, value: &Range<usize>) -> Vec<Range<usize>> {
        let column = self.column(value.start);
        let is_list = self.masked.get(value.start) == Some(&b'-');
        let (mut parts, mut start) = (Vec::new(), value.start);
        for newline in value.clone().filter(|at| self.masked[*at] == b'\n') {
            let line = self.trimmed(newline + 1..self.line_end(newline + 1));
            if line.is_empty() || self.column(line.start) != column {
                continue;
            }
            // A list may stand at the indentation of its key, and so may a closing bracket.
            let first = self.masked[line.start];
            if (first == b'-') == is_list && !b"]}".contains(&first) {
                parts.push(start..newline);
                start = line.start;
            }
        }
        parts.push(start..value.end);
        parts
    }

    /// Without white space and comments at both ends.
    pub(super) fn trimmed(&self, range: Range<usize>) -> Range<usize> {
        let bytes = self.masked[range.clone()].trim_ascii_end();
        let end = range.start + bytes.len();
        end - bytes.trim_ascii_start().len()..end
    }

    pub(super) fn comments_in(&self, range: &Range<usize>) -> Vec<&'a str> {
        let (text, all) = (self.text, self.comments.iter());
        all.filter(|comment| range.contains(&comment.start))
            .map(|comment| &text[comment.clone()])
            .collect()
    }

    pub(super) fn column(&self, at: usize) -> usize {
        at - self.text[..at].rfind('\n').map_or(0, |newline| newline + 1)
    }

    pub(super) fn line_end(&self, at: usize) -> usize {
        let rest = &self.text[at..];
        at + rest.find('\n').unwrap_or(rest.len())
    }
}

/// The length of the quoted text that a line starts with, if it ends there.
pub(super) fn quoted_length(line: &[u8]) -> Option<usize> {
    let quote = *line.first()?;
    let mut at = 1;
    while *line.get(at)? != quote {
        at += 1 + usize::from(quote == b'"' && line[at] == b'\\');
    }
    Some(at + 1)
}
