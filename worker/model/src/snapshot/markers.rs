//! Finds Git's conflict markers. In a script or a template they would pass every other check, and
//! reach the nodes.

use memchr::memmem;

/// `=======` alone is left out: it also underlines headings.
const MARKERS: [&[u8]; 3] = [b"<<<<<<<", b"|||||||", b">>>>>>>"];
/// Notes for people, and what merge tools and editors leave behind.
const UNUSED_SUFFIXES: [&str; 5] = [".md", ".orig", ".rej", ".bak", "~"];

/// The line of the first marker; `None` for a binary file, and for a note or backup.
pub fn conflict_marker(path: &str, bytes: &[u8]) -> Option<u32> {
    let is_unused = UNUSED_SUFFIXES.iter().any(|suffix| path.ends_with(suffix));
    if is_unused { None } else { first_marker(bytes) }
}

/// The same whatever the file is called.
pub(crate) fn first_marker(bytes: &[u8]) -> Option<u32> {
    let first = MARKERS.iter().filter_map(|marker| {
        memmem::find_iter(bytes, marker).find(|start| {
            let (before, rest) = bytes.split_at(*start);
            let next = rest.get(marker.len());
            matches!(before.last(), None | Some(b'\n'))
                && matches!(next, None | Some(b' ' | b'\r' | b'\n'))
                && !is_banner(&rest[marker.len()..])
        })
    });
    let (before, _) = bytes.split_at(first.min().filter(|_| !bytes.contains(&0))?);
    u32::try_from(memchr::memchr_iter(b'\n', before).count() + 1).ok()
}

/// A banner closes its line with arrows or bars, which Git's labels do not.
fn is_banner(rest: &[u8]) -> bool {
    let label = rest.split(|byte| *byte == b'\n').next().unwrap_or_default();
    matches!(label.trim_ascii_end().last(), Some(b'<' | b'>' | b'|'))
}
