//! Tries to break the table and the policy: every sequence of three events, in a model of four machines (three of them
//! wanted at first), the system on them, and a worker that remembers nothing. From each situation all is
//! mended, and then all must come in. Tables and rules that are known to be wrong must be caught.
//!
//! Not in the model: a `state` or a record that says something wrong, clocks that differ, lines cut into three
//! parts, two workers at once, and the order of a whole roll.

mod events;
mod plant;
mod records;
mod rules;
mod stories;
mod worker;

use plant::Kind;
use rules::Flaw;
use stories::search;

const EVENTS: usize = 3;

fn holds(kind: Kind) {
    let (situations, broken) = search(kind, None, EVENTS);
    assert_eq!(broken, None);
    assert!(situations > 50_000, "only {situations} situations");
}

#[test]
fn nothing_breaks_a_system_that_is_begun_by_hand() {
    holds(Kind::ByHand);
}

#[test]
fn nothing_breaks_a_system_that_elects() {
    holds(Kind::Elects);
}

#[test]
fn nothing_breaks_a_system_without_ids() {
    holds(Kind::NoIds);
}

fn are_caught(flaws: &[Flaw], kind: Kind) {
    for flaw in flaws {
        let (_, broken) = search(kind, Some(*flaw), EVENTS);
        assert!(broken.is_some(), "{flaw:?} is not caught");
        println!("{flaw:?}: {}", broken.unwrap_or_default());
    }
}

#[test]
fn wrong_tables_are_caught() {
    are_caught(&[Flaw::FirstBegins, Flaw::FounderTookPart], Kind::ByHand);
    let flaws = [
        Flaw::WaitsWithoutPosition,
        Flaw::FailureHoldsUpOthers,
        Flaw::StoppedBeforeForgotten,
    ];
    are_caught(&flaws, Kind::Elects);
    are_caught(&[Flaw::IdsAlone], Kind::NoIds);
}

#[test]
fn whole_series_of_wrong_tables_and_rules_is_caught() {
    let flaws = [
        Flaw::SilenceIsANo,
        Flaw::IdStays,
        Flaw::NoRecord,
        Flaw::NoSecondCheck,
        Flaw::LinesUnasked,
        Flaw::NotAskedAgain,
        Flaw::NoneIsBelieved,
        Flaw::WholeRecordCounts,
        Flaw::OnlyWorkerRecords,
        Flaw::WordLapses,
    ];
    are_caught(&flaws, Kind::ByHand);
}
