//! Tries to break the table: every sequence of some events, in a model of four machines (three of them
//! wanted at first), the system on them, and a worker that remembers nothing. From each situation all is
//! mended, and then all must come in. Tables and rules that are known to be wrong must be caught.
//!
//! Not in the model: a `state` that says something wrong, clocks that differ, lines cut into three
//! parts, two workers at once, and the order of a whole roll.

mod events;
mod plant;
mod rules;
mod stories;
mod worker;

use plant::Kind;
use rules::Flaw;
use stories::search;

fn holds(kind: Kind, events: usize, at_least: usize) {
    let (situations, broken) = search(kind, None, events);
    assert_eq!(broken, None);
    assert!(situations > at_least, "only {situations} situations");
}

#[test]
fn nothing_breaks_with_two_events() {
    for kind in [Kind::ByHand, Kind::Elects, Kind::NoIds] {
        holds(kind, 2, 3_000);
    }
}

#[test]
fn with_three_events_nothing_breaks_that_is_begun_by_hand() {
    holds(Kind::ByHand, 3, 50_000);
}

#[test]
fn with_three_events_nothing_breaks_that_elects() {
    holds(Kind::Elects, 3, 50_000);
}

#[test]
fn with_three_events_nothing_breaks_that_has_no_ids() {
    holds(Kind::NoIds, 3, 50_000);
}

fn are_caught(flaws: &[(Flaw, Kind)], events: usize) {
    for (flaw, kind) in flaws {
        let (_, broken) = search(*kind, Some(*flaw), events);
        assert!(broken.is_some(), "{flaw:?} is not caught");
        println!("{flaw:?}: {}", broken.unwrap_or_default());
    }
}

#[test]
fn wrong_tables_and_rules_are_caught_with_two_events() {
    let flaws = [
        (Flaw::FirstBegins, Kind::ByHand),
        (Flaw::FounderTookPart, Kind::ByHand),
        (Flaw::IdStays, Kind::ByHand),
        (Flaw::WaitsWithoutPosition, Kind::Elects),
        (Flaw::FailureHoldsUpOthers, Kind::Elects),
        (Flaw::StoppedBeforeForgotten, Kind::Elects),
        (Flaw::IdsAlone, Kind::NoIds),
    ];
    are_caught(&flaws, 2);
}

#[test]
fn with_three_events_the_other_wrong_tables_and_rules_are_caught() {
    let flaws = [
        Flaw::SilenceIsANo,
        Flaw::NoNote,
        Flaw::NoSecondLook,
        Flaw::LinesUnasked,
        Flaw::NotAskedAgain,
        Flaw::NoneIsBelieved,
        Flaw::WholeNoteCounts,
        Flaw::OnlyWorkerNotes,
        Flaw::WordLapses,
    ];
    are_caught(&flaws.map(|flaw| (flaw, Kind::ByHand)), 3);
}
