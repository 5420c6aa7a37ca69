//! The compiler reports dead code only within a crate, so a function or constant is `pub` only if
//! another crate names it. Types also appear in signatures, and die with their functions.

use std::collections::BTreeSet;
use std::fs;

use super::sources::{CRATES, root, rust_files};

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.filter(|word| !word.is_empty())
}

fn exported(line: &str) -> Option<&str> {
    let mut words = words(line.trim_start().strip_prefix("pub ")?).peekable();
    let is_keyword = |word: &&str| ["async", "const", "fn", "static"].contains(word);
    words.next_if(is_keyword)?;
    words.find(|word| !is_keyword(word))
}

#[test]
fn another_crate_names_every_export() {
    let mut files = rust_files();
    let (mut named, mut unused) = (BTreeSet::new(), Vec::new());
    let folders = CRATES.map(|name| root().join("worker").join(name));
    let outside = files.extract_if(.., |file| !folders.iter().any(|it| file.starts_with(it)));
    for file in outside {
        let text = fs::read_to_string(file).expect("a source file");
        named.extend(words(&text).map(str::to_owned));
    }
    for folder in folders.iter().rev() {
        let mut own = BTreeSet::new();
        for file in files.iter().filter(|file| file.starts_with(folder)) {
            let text = fs::read_to_string(file).expect("a source file");
            let exports = text.lines().filter_map(exported);
            let exports = exports.filter(|name| !named.contains(*name));
            unused.extend(exports.map(|name| format!("{}: {name}", file.display())));
            own.extend(words(&text).map(str::to_owned));
        }
        named.append(&mut own);
    }
    assert!(unused.is_empty(), "write `pub(crate)`: {unused:#?}");
}

#[test]
fn functions_and_constants_count_as_exports() {
    for (line, name) in [
        ("    pub const fn of(kind: Kind) {", Some("of")),
        ("pub async fn run<T>() {", Some("run")),
        ("pub const MOST: u32 = 1;", Some("MOST")),
        ("pub(crate) fn own() {", None),
        ("    pub field: u32,", None),
        ("pub struct Site {", None),
    ] {
        assert_eq!(exported(line), name, "{line}");
    }
}
