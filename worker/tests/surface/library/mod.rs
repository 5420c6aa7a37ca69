//! A Rust program written against an earlier release still compiles: each public path, signature,
//! field, variant and trait implementation is there, and no literal, `match` or `impl` needs more.
//! Nothing is added either, because it could never be changed again.

mod compiler;
mod crates;
mod describe;
mod macros;
mod outside_program;
mod reachable;
mod spelling;

use std::collections::{BTreeMap, BTreeSet};

use super::record::{self, Lines};
use super::workspace;
use crates::Crates;
use describe::{TYPE, describe};
use reachable::{is_separator, reachable};

const RECORD: &str = "library.txt.gz";
const FACADES: [&str; 2] = ["windlass", "windlass_core"];

fn breaks(then: &Lines, now: &Lines) -> Vec<String> {
    let then = with_current_names(then, now);
    [record::gone(&then, now), record::stricter(&then, now)].concat()
}

fn additions<'a>(releases: impl IntoIterator<Item = &'a Lines>, now: &Lines) -> Vec<String> {
    let released = releases
        .into_iter()
        .flat_map(|then| with_current_names(then, now));
    now.difference(&released.collect()).cloned().collect()
}

/// A type may be renamed if its old path stays as an alias.
fn with_current_names(then: &Lines, now: &Lines) -> Lines {
    let current: BTreeMap<_, _> = now
        .iter()
        .filter_map(|line| line.split_once(TYPE))
        .collect();
    let renamed: BTreeMap<&str, &str> = then
        .iter()
        .filter_map(|line| line.split_once(TYPE))
        .filter_map(|(path, old)| Some((old, *current.get(path)?)))
        .filter(|(old, _)| !now.contains(&format!("{old} is declared")))
        .filter(|(old, _)| then.contains(&format!("{old} is declared")))
        .collect();
    let rename = |line: &String| {
        let mut text = String::new();
        for piece in line.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            let new = renamed.get(word).filter(|_| !text.ends_with("::"));
            text += new.unwrap_or(&word);
            text += &piece[word.len()..];
        }
        text
    };
    then.iter().map(rename).collect()
}

#[test]
fn the_public_items_of_earlier_releases_are_unchanged() {
    let mut crates = Crates::default();
    for (name, src) in workspace::crates() {
        crates.read(&name, &src);
    }
    let now = describe(&crates, &FACADES);
    let records = record::recorded(RECORD, &record::packed(&record::text(&now)));
    let releases: BTreeMap<String, Lines> = records
        .into_iter()
        .map(|(release, bytes)| {
            (
                release,
                reachable(&record::lines(&record::unpacked(&bytes))),
            )
        })
        .collect();
    let broken = releases
        .iter()
        .map(|(release, then)| (release.clone(), breaks(then, &now)));
    record::hold(&broken.collect::<Vec<_>>());
    let added = additions(releases.values(), &now);
    assert!(
        added.is_empty(),
        "no release has these; make them `pub(crate)`, free functions or `#[easy_ext::ext]`:\n  {}",
        added.join("\n  ")
    );
}

#[test]
fn the_compiler_finds_every_recorded_path() {
    let records = record::stored(RECORD);
    let text: String = records
        .iter()
        .map(|(_, bytes)| record::unpacked(bytes))
        .collect();
    for facade in FACADES {
        let prefix = format!("{facade}::");
        let lines = text.lines().filter(|line| line.starts_with(&prefix));
        let paths: BTreeSet<&str> = lines
            .filter_map(|line| Some(line.split_once(": ")?.0))
            .collect();
        assert!(paths.len() > 400, "only {} paths of {facade}", paths.len());
        if let Some(errors) = compiler::import_errors(facade, &paths) {
            panic!("{errors}");
        }
    }
    let internal = BTreeSet::from(["windlass_core::health"]);
    let errors = compiler::import_errors("windlass_core", &internal).unwrap();
    assert!(errors.contains("unresolved import"), "{errors}");
}

/// Its test binary links the internal crates too, so the compiler would accept them.
#[test]
fn the_outside_program_names_only_the_facades() {
    let words: BTreeSet<&str> = include_str!("outside_program.rs")
        .split(is_separator)
        .collect();
    let is_ours = |word: &&str| word.starts_with("windlass") || ["crate", "super"].contains(word);
    assert_eq!(Vec::from_iter(words.into_iter().filter(is_ours)), FACADES);
}

const EXAMPLE: &str = r"
    use std::time::Duration;
    pub use inner::*;
    pub use inner::deep::roll;
    mod inner {
        pub mod deep { pub fn roll(plan: &crate::Plan, dry: bool) -> Option<super::Step> { None } }
        #[derive(Clone, Debug)]
        pub enum Step { Drain, Wait { seconds: u32 } }
        pub(crate) fn helper() {}
    }
    pub struct Plan { pub limit: Duration }
    impl Plan { pub const fn new(limit: Duration) -> Self { Self { limit } } }
    impl From<Plan> for String { fn from(_: Plan) -> Self { Self::new() } }
    pub struct Store { pub name: String, rows: u8 }
    #[non_exhaustive] pub enum Kind { Push }
    pub trait Probe: Send { fn ask(&self) -> bool; fn label(&self) {} }
    pub const LIMIT: usize = 5;
    pub type Handle = Store;
    macro_rules! id { ($name:ident) => { pub struct $name(String); impl $name { pub fn len(&self) -> u8 { 0 } } }; }
    id!(NodeId);
    #[doc(hidden)] pub fn internal() {}
    pub use layer::{Queue, open};
";

/// An internal crate. `Lease`, `Receipt` and `Entry` have no released path, but can be reached.
const LAYER: &str = r#"
    pub struct Queue<T>(T);
    pub fn open() -> impl Future<Output = Queue<u8>> {}
    impl<T> Queue<T> where T: Sealed { pub fn lease(&self) -> Lease {} pub(crate) fn purge() {} }
    pub trait Sealed {}
    pub struct Lease { pub receipt: Receipt, cursor: Cursor }
    pub enum Receipt { Accepted }
    impl Iterator for Lease { type Item = Entry; }
    pub struct Entry(pub i8);
    pub struct Cursor { pub offset: i16 }
    pub struct Output<T>(pub i32, T);
    impl<T: Sealed> Output<T> { pub fn flush() {} }
    #[easy_ext::ext(LeaseExt)] impl Lease { pub fn renew(&self) {} }
    #[cfg(any(test, feature = "fixtures"))] impl Lease { pub fn sample() {} }
"#;

fn example_after(edits: &[(&str, &str)]) -> Lines {
    let mut sources = [EXAMPLE, LAYER].map(str::to_owned);
    for (from, to) in edits {
        assert!(sources.concat().contains(from), "{from}");
        sources = sources.map(|source| source.replace(from, to));
    }
    let mut crates = Crates::default();
    crates.read_text("example", &sources[0]);
    crates.read_text("layer", &sources[1]);
    describe(&crates, &["example"])
}

fn breaks_after(edits: &[(&str, &str)]) -> Vec<String> {
    breaks(&example_after(&[]), &example_after(edits))
}

fn additions_after(edits: &[(&str, &str)]) -> Vec<String> {
    additions([&example_after(&[])], &example_after(edits))
}

#[test]
fn each_change_that_breaks_a_caller_is_found() {
    for (from, to, named) in [
        ("pub use inner::deep::roll;", "", "example::roll"),
        ("pub use inner::*;", "use inner::*;", "example::Step"),
        ("dry: bool", "dry: u8", "roll"),
        ("pub fn roll", "pub async fn roll", "roll"),
        ("std::time::Duration", "jiff::Duration", "Plan.limit"),
        ("pub limit", "pub more: u8, pub limit", "needs more"),
        ("pub limit", "more: u8, pub limit", "Plan literal"),
        (
            "pub struct Plan",
            "#[non_exhaustive] pub struct Plan",
            "Plan literal",
        ),
        ("pub name", "pub(crate) name", "Store.name"),
        ("Drain,", "Drain, Soak,", "needs Step::Soak"),
        ("Drain,", "Drain(u8),", "Step::Drain"),
        ("seconds: u32", "seconds: u32, why: u8", "needs why"),
        ("Clone, Debug", "Debug", "impl Clone for Step"),
        ("From<Plan>", "From<u8>", "From<Plan>"),
        ("pub const fn new", "pub fn new", "Plan::new"),
        ("-> bool;", "-> bool; fn more(&self);", "needs more"),
        ("fn label(&self) {}", "fn label(&self);", "needs label"),
        ("Probe: Send", "Probe: Send + Sync", "Probe"),
        ("LIMIT: usize", "LIMIT: u64", "LIMIT"),
        ("pub const LIMIT", "#[doc(hidden)] pub const LIMIT", "LIMIT"),
        ("Handle = Store", "Handle = Plan", "example::Handle"),
        ("pub fn len", "fn len", "NodeId::len"),
        ("Queue, open", "Queue", "example::open"),
        ("fn open()", "fn open(size: u8)", "example::open"),
        ("Accepted", "Accepted, Refused", "needs Receipt::Refused"),
        ("pub i8", "pub u8", "Entry.0"),
        (
            "impl Plan",
            "#[easy_ext::ext(PlanExt)] impl Plan",
            "Plan::new",
        ),
    ] {
        let found = breaks_after(&[(from, to)]);
        assert!(
            found.iter().any(|line| line.contains(named)),
            "{to}: {found:?}"
        );
    }
}

#[test]
fn changes_that_no_caller_notices_are_accepted() {
    let alias = "#[deprecated] pub type Plan = Schedule; pub struct Store";
    for edits in [
        &[("dry: bool", "is_dry: bool")][..],
        &[("inner", "moved")],
        &[("limit: Duration", "limit: std::time::Duration")],
        &[("-> Self { Self { limit", "-> Plan { Self { limit")],
        &[("rows: u8", "rows: u64, more: u8")],
        &[("Push", "Push, Sweep")],
        &[("-> bool;", "-> bool { true } fn more(&self) {}")],
        &[
            ("fn helper()", "fn other()"),
            ("fn internal()", "fn added()"),
        ],
        &[("Plan", "Schedule"), ("pub struct Store", alias)],
    ] {
        assert_eq!(breaks_after(edits), [] as [String; 0], "{edits:?}");
    }
}

#[test]
fn each_addition_is_found() {
    for (from, to, named) in [
        ("Queue, open", "Cursor, Queue, open", "example::Cursor"),
        ("{Queue, open}", "*", "example::Lease"),
        ("pub(crate) fn purge", "pub fn purge", "::purge"),
        ("cursor: Cursor", "pub cursor: Cursor", "Cursor.offset"),
        ("#[easy_ext::ext(LeaseExt)]", "", "Lease::renew"),
        (
            "pub enum Receipt",
            "#[derive(Clone)] pub enum Receipt",
            "Clone for Receipt",
        ),
        ("Push", "Push, Sweep", "Kind::Sweep"),
        ("-> bool;", "-> bool; fn more(&self) {}", "Probe::more"),
    ] {
        let found = additions_after(&[(from, to)]);
        assert!(
            found.iter().any(|line| line.contains(named)),
            "{to}: {found:?}"
        );
    }
}

#[test]
fn what_no_outside_program_reaches_is_free_to_change() {
    for edit in [
        ("offset: i16", "position: u64"),
        ("pub i32", "pub u64"),
        ("fn flush", "fn close"),
        ("fn renew", "fn extend"),
        ("fn sample", "fn example"),
        ("pub fn open", "pub fn close() {} pub fn open"),
        ("pub fn open", "impl From<Cursor> for Lease {} pub fn open"),
        ("-> bool;", "-> bool; #[doc(hidden)] fn more(&self) {}"),
    ] {
        assert_eq!(example_after(&[edit]), example_after(&[]), "{edit:?}");
    }
}
