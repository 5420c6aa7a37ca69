//! Where a failed gate leads: to the owner's line if this roll changed that file, else to what it
//! changed.

use windlass_model::finding::Location;
use windlass_model::gate::{Probe, Source, SourceKind};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};

use super::*;
use crate::outcome::{Cause, RollFailure};
use crate::plan::FileChange;
use crate::roll::blame::{of_action, of_gate, of_turn};
use crate::roll::edited_lines::reordered;
use crate::roll::history::{ChangeFate, narrow_reasons};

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

#[test]
fn a_first_release_blames_no_file_for_being_new() {
    let mut plan = plan();
    for turn in plan.turns.values_mut() {
        turn.base = None;
        turn.changes[0].because = vec![("stacks/cms/compose.yaml".to_owned(), "new".to_owned())];
    }
    for (turn_of, seen) in [("a", "refused"), ("a", "exit status 1"), ("b", "500")] {
        let failure = RollFailure::new(&node("a"), "gates", "up", seen);
        let causes = of_gate(&plan, &node(turn_of), TurnAction::Gates, &failure);
        assert!(causes.is_empty(), "{seen}: {causes:?}");
    }
}

#[test]
fn the_stack_that_a_failed_action_names_comes_first() {
    let mut plan = plan();
    let turn = plan.turns.get_mut(&node("a")).unwrap();
    let new = [
        "forwards/git-ssh.yaml",
        "sites/gitea.yaml",
        "stacks/cms/compose.yaml",
        "stacks/gitea/compose.yaml",
    ];
    turn.base = Some(turn.target);
    turn.changes[0].because = new.map(|file| (file.to_owned(), "new".to_owned())).into();
    turn.forward = vec![windlass_model::release::Command {
        component: turn.changes[0].component.clone(),
        label: "switch".to_owned(),
        run: "".into(),
        timeout: 1,
    }];
    for seen in [
        "switch: gitea 1.25 crashed at start",
        "switch: gitea_server: Permission denied",
    ] {
        let failure = RollFailure::new(&node("a"), "activate", "activate", seen);
        assert_eq!(
            of_action(&plan, &failure)[0].at.file,
            "stacks/gitea/compose.yaml"
        );
    }
}

fn files(files: &[(&str, &str)]) -> Snapshot {
    let entry = |(path, text): &(&str, &str)| {
        (
            (*path).to_owned(),
            SnapshotEntry::File(text.as_bytes().into()),
        )
    };
    Snapshot {
        entries: files.iter().map(entry).collect(),
        ..Snapshot::default()
    }
}

#[test]
fn only_files_that_the_commit_edits_are_blamed_and_for_what_it_did() {
    let template = "components/x/a";
    let mut plan = plan();
    let because = [
        (SITE, "changed"),
        (template, "removed"),
        ("components/x/b", "removed"),
    ];
    for change in plan.turns.values_mut().flat_map(|turn| &mut turn.changes) {
        change.because = because
            .map(|(file, how)| (file.to_owned(), how.to_owned()))
            .into();
    }
    let with = |text| files(&[(SITE, "1"), (template, text), ("components/x/b", "1")]);
    // Without an edit the node only catches up.
    for (text, blamed) in [("2", template), ("1", SITE)] {
        let mut plan = plan.clone();
        narrow_reasons(&mut plan, &with("1"), &with(text));
        let causes = Vec::from_iter(of_turn(&plan, &node("a")).iter().map(Cause::to_string));
        assert_eq!(causes, [format!("{blamed}: changed in this roll")]);
    }
}

#[test]
fn a_change_is_followed_through_other_edits_of_its_file() {
    use ChangeFate::{Edited, Kept, Reverted};
    for (versions, fate) in [
        (["a: 1", "a: 2", "a: 2\nb: 1"], Kept),
        (["a: 1", "a: 2", "a: 1\nb: 1"], Reverted),
        (["a: 1", "a: 2", "a: 3"], Edited),
        (["a: 1", "a: 1\nb: 1", "a: 1\nc: 1"], Reverted),
        (["a: 1", "a: 1\nb: 1", "a: 1\nb: 2"], Edited),
        (["a: 1\nb: 1", "a: 1", "a: 2"], Kept),
        (["a\nb", "b\na", "a\nb"], Reverted),
        (["a\nb", "b\na", "b\na\nc"], Edited),
    ] {
        let [before, after, later] = versions.map(|text| files(&[(SITE, text)]));
        assert_eq!(
            ChangeFate::of(&before, &after, &later),
            fate,
            "{versions:?}"
        );
    }
    let (none, both) = (files(&[]), files(&[("a", "1"), ("b", "1")]));
    assert_eq!(ChangeFate::of(&none, &both, &none), Reverted);
    assert_eq!(ChangeFate::of(&none, &both, &files(&[("a", "1")])), Edited);
}

#[test]
fn an_edited_line_comes_before_an_unchanged_port() {
    let old = "on: { role: web }\nport: 8083\nhealth: { path: /up }\n";
    let guess = [Cause {
        at: Location::new(SITE, 2, 7),
        why: "the port".to_owned(),
    }];
    for (new, lines) in [
        (
            format!("{old}vars: {{ haproxy: {{ backend: deny }} }}\n"),
            &[4][..],
        ),
        (old.replace("/up", "/down"), &[3]),
        (old.replace("web", "edge"), &[1, 2]),
        (old.replace("8083", "8084").replace("/up", "/down"), &[2]),
        (format!("{old}# A comment.\n"), &[2]),
    ] {
        let causes = reordered(&guess, &files(&[(SITE, old)]), &files(&[(SITE, &new)]));
        let causes = causes.unwrap_or_else(|| guess.to_vec());
        assert_eq!(
            Vec::from_iter(causes.iter().map(|it| it.at.line)),
            lines,
            "{new}"
        );
    }
}
