use std::ops::Range;
use std::thread;

use windlass_model::release::RolledFiles;

use super::branch::CLUSTER;
use super::checks::{Violation, play};
use super::script;
use super::world::{Bug, World};
use crate::follower::ReleaseOutcome::{Failed, Live};
use crate::follower::ReleaseStage::Released;
use crate::releases::{AppChange, LeftOutReason, RollCause, choices};

const HISTORIES: u64 = 10_000;

/// The first violation, with a short script for it.
fn search(mut seeds: Range<u64>, bug: Option<Bug>) -> Option<(Violation, String)> {
    seeds.find_map(|seed| {
        let script = script::random(seed);
        let violation = play(&script, bug).err()?;
        let fails = |steps: &[String]| play(steps, bug).err() == Some(violation);
        Some((violation, script::shortest(script, fails)))
    })
}

fn played(script: &str) -> World {
    let steps = Vec::from_iter(script.split(", "));
    play(&steps, None).unwrap_or_else(|violation| panic!("{violation:?}: {script}"))
}

#[test]
fn ten_thousand_histories_end_well() {
    let other = thread::spawn(|| search(HISTORIES / 2..HISTORIES, None));
    let found = [search(0..HISTORIES / 2, None), other.join().unwrap()];
    assert_eq!(found, [None, None]);
}

#[test]
fn planted_bugs_are_found() {
    for bug in [
        Bug::LocalNotes,
        Bug::PushesFailTogether,
        Bug::StaleRollback,
        Bug::NoCatchUp,
        Bug::AncestorIsDeployed,
        Bug::FailureIsFinal,
    ] {
        let found = search(0..HISTORIES, Some(bug));
        let (violation, script) = found.unwrap_or_else(|| panic!("{bug:?} was not found"));
        println!("{bug:?}: {violation:?} after {script}");
        played(&script);
    }
}

/// Each line has the versions that shop and wiki end with. Pushes are numbered from 1.
#[test]
fn scripts_end_with_their_versions() {
    let lines = include_str!("scripts.txt").lines();
    for line in lines.filter(|line| !line.starts_with('#')) {
        let (expected, script) = line.split_once(": ").unwrap();
        let [shop, wiki] = played(script).nodes.contents[0].tree.versions;
        assert_eq!(format!("{shop} {wiki}"), expected, "{script}");
    }
}

#[test]
fn invalid_choices_are_passed_over_and_statuses_name_their_reports() {
    for (script, outcomes) in [
        // Only the report tells the follower that it need not wait for the roll.
        (
            "push shop invalid, follow 0, roll 0, push shop good",
            vec![Failed(Some(1)), Live(Some(2))],
        ),
        // The wiki is invalid without the failed shop, so the second roll takes both.
        (
            "push shop bad, follow 0, roll 0, push wiki needs-shop, follow 0, roll 0, roll 0, push shop good",
            vec![Failed(Some(2)), Live(Some(3)), Live(Some(3))],
        ),
    ] {
        let world = played(script);
        let found = Vec::from_iter(world.versions[1..].iter().map(|it| it.status));
        let expected = Vec::from_iter(outcomes.into_iter().map(|it| Some(Released(it))));
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_forged_record_takes_no_other_node_back() {
    let world = played("edit, roll 0, edit");
    let old_file = RolledFiles {
        commit: "2".to_owned(),
        earlier: [(CLUSTER.to_owned(), "0".to_owned())].into(),
    };
    for live in [old_file, RolledFiles::whole("0")] {
        let (mut state, mut running) = (world.state(0), world.nodes.running());
        state.left_out.push(AppChange {
            areas: [CLUSTER.to_owned()].into(),
            head: "2".to_owned(),
            reason: LeftOutReason::Failed,
            ..AppChange::default()
        });
        (running[0], state.live) = (live.clone(), Some(live));
        let found = choices(&state, &running, &world.branch, "2", RollCause::DriftCheck);
        assert_eq!(world.branch.compose(&found[0].files), world.branch.tip());
    }
}
