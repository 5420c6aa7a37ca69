//! A Rust program written against an earlier release still compiles: each public path, signature,
//! field, variant and trait implementation is there, and no literal, `match` or `impl` needs more.

mod crates;
mod describe;
mod macros;
mod spelling;

use std::collections::BTreeMap;
use std::path::Path;

use super::record::{self, Lines};
use crates::Crates;
use describe::{TYPE, describe};

fn breaks(then: &Lines, now: &Lines) -> Vec<String> {
    let then = with_current_names(then, now);
    [record::gone(&then, now), record::stricter(&then, now)].concat()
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
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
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
    let worker = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut crates = Crates::default();
    crates.read("windlass_core", &worker.join("core/src"));
    crates.read("windlass", &worker.join("src"));
    let now = describe(&crates);
    let then = record::recorded("library.txt.gz", &record::packed(&record::text(&now)));
    let broken = then.into_iter().map(|(release, bytes)| {
        let then = record::lines(&record::unpacked(&bytes));
        (release, breaks(&then, &now))
    });
    record::hold(&broken.collect::<Vec<_>>());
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
";

fn breaks_after(edits: &[(&str, &str)]) -> Vec<String> {
    let lines = |source: &str| describe(&Crates::of_text("example", source));
    let edited = edits.iter().fold(EXAMPLE.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from}");
        text.replace(from, to)
    });
    breaks(&lines(EXAMPLE), &lines(&edited))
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
