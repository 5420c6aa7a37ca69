//! Where a failed gate leads: to the owner's line if this roll changed that file, else to what it
//! changed.

use windlass_model::finding::Location;
use windlass_model::gate::{Probe, Source, SourceKind};

use super::*;
use crate::outcome::{Cause, RollFailure};
use crate::plan::FileChange;
use crate::roll::blame::{of_gate, of_turn};

const SITE: &str = "sites/blog.yaml";

/// The gate asks for a site; `changed` is what the turn of node a changes.
fn causes(changed: &str, act: TurnAction, seen: &str) -> Vec<String> {
    let mut plan = plan();
    let source = |kind, line| Source {
        kind,
        at: Location::new(SITE, line, 1),
    };
    let sources = vec![source(SourceKind::Port, 3), source(SourceKind::Health, 4)];
    plan.sources.insert("up".to_owned(), sources);
    let turns = plan.turns.values_mut();
    for change in turns.flat_map(|turn| &mut turn.changes) {
        change.because = vec![(changed.to_owned(), "changed".to_owned())];
    }
    let failure = RollFailure::new(&node("a"), act.word(), "up", seen);
    let causes = of_gate(&plan, &node("a"), act, &failure);
    causes.iter().map(Cause::to_string).collect()
}

#[test]
fn a_site_that_the_roll_changed_is_named_with_the_line_that_fits() {
    for (seen, lines) in [
        ("503 Service Unavailable", &[3, 4][..]),
        ("no answer within 5 s", &[3, 4]),
        ("404 Not Found", &[4]),
    ] {
        let causes = causes(SITE, TurnAction::Gates, seen);
        let places: Vec<String> = lines
            .iter()
            .map(|line| format!("{SITE}:{line}: "))
            .collect();
        let fit = causes
            .iter()
            .zip(&places)
            .all(|(cause, place)| cause.starts_with(place));
        assert!(fit && causes.len() == places.len(), "{seen}: {causes:?}");
        assert!(causes[0].contains("probably"), "{causes:?}");
    }
}

#[test]
fn a_site_that_the_roll_left_alone_is_not_blamed() {
    let template = "components/x/x.cfg.tera";
    let causes = causes(template, TurnAction::Gates, "503 Service Unavailable");
    assert_eq!(causes, [format!("{template}: changed in this roll")]);
}

#[test]
fn no_application_is_blamed_where_none_was_asked() {
    for seen in ["refused", "the host cannot be reached"] {
        let of_roll = causes(SITE, TurnAction::Gates, seen);
        assert_eq!(of_roll, [format!("{SITE}: changed in this roll")], "{seen}");
        assert_eq!(
            causes(SITE, TurnAction::Before, seen),
            [] as [&str; 0],
            "{seen}"
        );
    }
}

#[test]
fn a_condition_that_fails_before_a_turn_is_not_the_turns_fault() {
    let causes = causes(
        "components/x/x.cfg.tera",
        TurnAction::Before,
        "404 Not Found",
    );
    assert_eq!(causes.len(), 1);
    assert!(causes[0].starts_with(&format!("{SITE}:4: ")), "{causes:?}");
}

#[test]
fn a_node_that_shut_itself_off_did_so_with_its_own_file_or_what_serves_nobody() {
    let mut plan = plan();
    let turn = plan.turns.get_mut(&node("a")).unwrap();
    turn.gates[0].probe = Probe::Tcp {
        connect: "192.0.2.1:80".parse().unwrap(),
    };
    let change = turn.changes[0].clone();
    let of = |component: &str, files: &[&str]| FileChange {
        component: component.parse().unwrap(),
        because: files
            .iter()
            .map(|file| ((*file).to_owned(), "changed".to_owned()))
            .collect(),
        ..change.clone()
    };
    turn.changes = vec![
        of("x", &["cluster.yaml", "components/x/a", "components/x/b"]),
        of("login", &["components/login/a", "components/login/b"]),
        of("filter", &["nodes/a.yaml", "components/filter/a"]),
    ];
    let causes = of_turn(&plan, &node("a"));
    let named: Vec<&str> = causes.iter().map(|cause| &*cause.at.file).collect();
    let wanted = [
        "nodes/a.yaml",
        "components/filter/a",
        "components/login/a",
        "components/login/b",
        "cluster.yaml",
    ];
    assert_eq!(named, wanted);
    assert_eq!(causes[4].why, "changed in this roll, and 2 more files");
}
