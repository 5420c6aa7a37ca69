//! Turns a file's bytes into the text that an editor shows: UTF-8 with LF. Otherwise a script saved
//! on Windows reaches a node as `#!/bin/sh\r`, and a checkout differs from its commit.

use std::borrow::Cow;

use encoding_rs::UTF_8;

use crate::finding::Location;

/// The bytes as UTF-8 without a byte order mark and with LF. What is not text stays as it is. That
/// includes UTF-32, which has zeros also where it is decoded as UTF-16.
pub fn as_text(bytes: &[u8]) -> Cow<'_, [u8]> {
    // A byte order mark overrides the encoding. Some tools add one mark at each save.
    let (decoded, _, is_malformed) = UTF_8.decode(bytes);
    let text = match is_malformed {
        true => bytes,
        false => decoded.trim_start_matches('\u{feff}').as_bytes(),
    };
    let is_plain = text == bytes && memchr::memchr(b'\r', text).is_none();
    if is_plain || !is_text(text) {
        return Cow::Borrowed(bytes);
    }
    Cow::Owned(with_lf(text))
}

/// The text without a byte order mark, and with its own line ends.
pub fn decode(bytes: &[u8]) -> String {
    let (decoded, ..) = UTF_8.decode(bytes);
    decoded.trim_start_matches('\u{feff}').to_owned()
}

/// Stricter than Git, because a changed byte breaks a key or an image. A script is text in any
/// encoding.
fn is_text(bytes: &[u8]) -> bool {
    let is_binary = |byte: &u8| matches!(byte, 0..=6 | 0x0e..=0x19 | 0x1c..=0x1f);
    !bytes.iter().any(is_binary) && (bytes.starts_with(b"#!") || str::from_utf8(bytes).is_ok())
}

/// A CR within a line of a file that has LF is meant, as in `tr -d '^M'`.
fn with_lf(text: &[u8]) -> Vec<u8> {
    if !text.contains(&b'\n') {
        let lf = |byte: &u8| if *byte == b'\r' { b'\n' } else { *byte };
        return text.iter().map(lf).collect();
    }
    let mut lines = Vec::with_capacity(text.len());
    for byte in text {
        while *byte == b'\n' && lines.last() == Some(&b'\r') {
            lines.pop();
        }
        lines.push(*byte);
    }
    lines
}

/// Why a file is not UTF-8 text, where it shows first, and what to do.
pub struct NotText {
    pub message: String,
    pub at: Location,
    pub hint: &'static str,
}

/// `None` for UTF-8 text.
pub fn not_text(file: &str, bytes: &[u8]) -> Option<NotText> {
    let invalid = str::from_utf8(bytes).err().map(|error| error.valid_up_to());
    let zero = memchr::memchr(0, bytes);
    let first = invalid.into_iter().chain(zero).min()?;
    let (before, rest) = bytes.split_at(first);
    let before = String::from_utf8_lossy(before);
    let count = |count: usize| u32::try_from(count + 1).unwrap_or(u32::MAX);
    let line = count(before.matches('\n').count());
    let column = count(before.chars().rev().take_while(|c| *c != '\n').count());
    let byte = rest.first().copied().unwrap_or_default();
    let (cause, hint) = if zero.is_some() {
        (
            "it has zero bytes, as UTF-16 and binary files have".to_owned(),
            "save it as UTF-8; PowerShell's `>>` appends UTF-16, so write such lines again in an editor",
        )
    } else {
        (
            format!(
                "the byte 0x{byte:02X} is from another encoding, such as Latin-1 or Windows-1252"
            ),
            "save it as UTF-8, or convert it with `iconv -f WINDOWS-1252 -t UTF-8`",
        )
    };
    Some(NotText {
        message: format!("the file is not UTF-8 text: {cause}"),
        at: Location::new(file, line, column),
        hint,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_the_same_however_it_was_saved() {
        let text = "grüße 🙂\n\nend\n";
        let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let units = || marked.encode_utf16();
        let saved: [Vec<u8>; 7] = [
            text.into(),
            text.replace('\n', "\r").into(),
            text.replace('\n', "\r\r\n").into(),
            marked.clone().into(),
            format!("\u{feff}{marked}").into(),
            units().flat_map(u16::to_le_bytes).collect(),
            units().flat_map(u16::to_be_bytes).collect(),
        ];
        for bytes in saved {
            assert_eq!(as_text(&bytes), text.as_bytes(), "{bytes:?}");
        }
        assert_eq!(
            *as_text(b"#!/bin/sh\r\n# \xfc\r\n"),
            *b"#!/bin/sh\n# \xfc\n"
        );
    }

    #[test]
    fn decoding_drops_the_mark_and_keeps_the_line_ends() {
        let marked = "\u{feff}grüße\r\n";
        let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(decode(marked.as_bytes()), "grüße\r\n");
        assert_eq!(decode(&wide), "grüße\r\n");
    }

    #[test]
    fn other_bytes_stay() {
        let kept: [&[u8]; 5] = [
            b"\x89PNG\r\n\x1a\n",
            b"a\r\n\0",
            b"\xff\xfe\x01\x00\r\x00",
            b"\xff\xfea",
            b"tr -d '\r'\n",
        ];
        for bytes in kept {
            assert_eq!(as_text(bytes), bytes);
        }
    }
}
