//! What a release offered, as `tests/compat` stores it, and what of it is missing.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read as _, Write as _};
use std::path::PathBuf;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

/// Names the release whose files are written before the tests compare.
const RELEASE: &str = "RELEASE";

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../tests/compat")
}

/// The file of this name from every release, with the release's name; the current one is written
/// first where `RELEASE` names a release.
pub(crate) fn releases(file: &str, today: &[u8]) -> Vec<(String, Vec<u8>)> {
    if let Some(release) = std::env::var_os(RELEASE) {
        let own = folder().join(release);
        fs::create_dir_all(&own).unwrap();
        // What a release offered never changes.
        if !own.join(file).exists() {
            fs::write(own.join(file), today).unwrap();
        }
    }
    let mut found = Vec::new();
    for entry in fs::read_dir(folder()).unwrap() {
        let entry = entry.unwrap();
        if let Ok(bytes) = fs::read(entry.path().join(file)) {
            found.push((entry.file_name().to_string_lossy().into_owned(), bytes));
        }
    }
    assert!(
        found.len() >= 3,
        "tests/compat lacks {file} of the releases"
    );
    // Callers pair the files of one release by position.
    found.sort();
    found
}

/// Rendered files that were wrong in that release, from lines of `NODE/PATH: why`.
pub(crate) fn mended(release: &str) -> Vec<String> {
    let text = fs::read_to_string(folder().join(release).join("mended.txt")).unwrap_or_default();
    let paths = text.lines().filter_map(|line| line.split_once(": "));
    paths.map(|(path, _)| path.to_owned()).collect()
}

pub(crate) fn packed(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

pub(crate) fn unpacked(bytes: &[u8]) -> String {
    let mut text = String::new();
    GzDecoder::new(bytes).read_to_string(&mut text).unwrap();
    text
}

/// A set of lines. `PLACE needs KEY` says that the key must be there, any other line says what may
/// be.
pub(crate) type Lines = BTreeSet<String>;

pub(crate) fn text(lines: &Lines) -> String {
    lines.iter().map(|line| format!("{line}\n")).collect()
}

pub(crate) fn lines(text: &str) -> Lines {
    text.lines().map(str::to_owned).collect()
}

const NEEDS: &str = " needs ";

/// What was offered and is missing.
pub(crate) fn gone(then: &Lines, now: &Lines) -> Vec<String> {
    let offered = then.difference(now).filter(|line| !line.contains(NEEDS));
    offered.map(|line| format!("gone: {line}")).collect()
}

/// What was always present and is optional.
pub(crate) fn unsure(then: &Lines, now: &Lines) -> Vec<String> {
    let sure = then.difference(now).filter(|line| line.contains(NEEDS));
    sure.map(|line| format!("not always there any more: {line}"))
        .collect()
}

/// What was accepted without a key that is required.
pub(crate) fn stricter(then: &Lines, now: &Lines) -> Vec<String> {
    let needed = now.difference(then).filter(|line| {
        let place = line.split_once(NEEDS).map(|(place, _)| place);
        place.is_some_and(|place| {
            let below = format!("{place} ");
            then.contains(place)
                || then
                    .range(below.clone()..)
                    .next()
                    .is_some_and(|line| line.starts_with(&below))
        })
    });
    needed.map(|line| format!("needed now: {line}")).collect()
}

/// Fails with everything that is wrong, by release.
#[track_caller]
pub(crate) fn hold(broken: &[(String, Vec<String>)]) {
    let mut words = String::new();
    for (release, lines) in broken.iter().filter(|(_, lines)| !lines.is_empty()) {
        words.push_str(&format!(
            "\n{release} promised more:\n  {}",
            lines.join("\n  ")
        ));
    }
    assert!(words.is_empty(), "{words}");
}

#[test]
fn what_is_gone_or_needed_now_is_found() {
    let then = lines("roll --yes\nroll needs NODE\nstatus\n");
    let now = lines("roll --yes\nstatus\nstatus --all\nstatus needs --all\nnew\nnew needs X\n");
    assert_eq!(gone(&then, &now), [] as [String; 0]);
    assert_eq!(gone(&now, &then), ["gone: new", "gone: status --all"]);
    assert_eq!(stricter(&then, &now), ["needed now: status needs --all"]);
    assert_eq!(
        unsure(&then, &now),
        ["not always there any more: roll needs NODE"]
    );
}
