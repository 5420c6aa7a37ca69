//! Checks that every changed command and gate is shown, and changes the bundle's digest for
//! reviews.

use std::collections::BTreeMap;

use windlass_engine::plan::fixtures::{bundle, component, gate, release};
use windlass_model::gate::{HttpLeeway, HttpProbe, Probe};
use windlass_model::release::{Check, CheckOn, Release};

use super::*;

const CFG: &str = "/etc/haproxy/haproxy.cfg";

fn haproxy(name: &str) -> Release {
    let mut haproxy = component("haproxy", &["/etc/haproxy/**"]);
    let again = haproxy.apply[0].clone();
    haproxy.apply.push(again);
    haproxy.apply[1].command.run.body = "systemctl restart other\n".to_owned();
    let command = haproxy.apply[0].command.clone();
    haproxy.checks.push(Check {
        command,
        fail_on: Some("ALERT".to_owned()),
        finding: None,
        on: CheckOn::Both,
        scripts: BTreeMap::from([("syntax.sh".to_owned(), "exit 0\n".to_owned())]),
    });
    let mut gates = vec![
        gate(&format!("haproxy: https://blog/ on {name}"), "haproxy"),
        gate("haproxy: certificate for blog", "haproxy"),
        gate("haproxy: ask it", "haproxy"),
    ];
    gates[0].probe = Probe::Http(HttpProbe {
        leeway: HttpLeeway::default(),
        url: "https://blog/".to_owned(),
        connect: "127.0.0.1:443".parse().unwrap(),
        status: vec![200],
        body: None,
        verify: true,
    });
    gates[1].probe = tls(7, "01");
    gates[2].probe = Probe::Command {
        run: "true".to_owned(),
        timeout: 30,
    };
    release(name, "c", &[(CFG, "haproxy", "x")], vec![haproxy], gates)
}

fn tls(days_left: u32, serial: &str) -> Probe {
    Probe::Tls {
        connect: "127.0.0.1:443".parse().unwrap(),
        name: "blog".to_owned(),
        days_left,
        serial: Some(serial.to_owned()),
    }
}

/// The differences that this change makes on both nodes, and whether it needs another review.
fn changed(change: impl Fn(&mut Release)) -> (Vec<CommandDiff>, bool) {
    let nodes = ["vps1", "vps2"];
    let old = bundle("c", nodes.map(haproxy).to_vec());
    let new = nodes.map(|name| {
        let mut release = haproxy(name);
        change(&mut release);
        release
    });
    let new = bundle("d", new.to_vec());
    assert_eq!(old.reviewed(), new.reviewed(), "no file changes");
    let differs = !old.reviewable().is(&new.reviewable());
    (changes(&of_bundle(&old), &of_bundle(&new)), differs)
}

type Change = fn(&mut Release);

/// Each change is reported once for both nodes, with these words, and needs another review.
fn assert_told(changes: &[(Change, &str)]) {
    for (change, words) in changes {
        let (reported, counts) = changed(change);
        assert!(counts && reported.len() == 1, "{words}: {reported:#?}");
        assert_eq!(reported[0].nodes.len(), 2, "{reported:#?}");
        let text = text_of(&reported, false);
        assert!(text.contains(words), "{words}: {text}");
    }
}

#[test]
fn every_command_is_shown_and_counts() {
    assert_told(&[
        (
            |it| it.meta.components[0].apply[0].command.run = "evil\n".into(),
            "+evil",
        ),
        (
            |it| it.meta.components[0].drain[0].run = "evil\n".into(),
            "+evil",
        ),
        (
            |it| it.meta.components[0].undrain[0].run = "evil\n".into(),
            "+evil",
        ),
        (
            |it| it.meta.components[0].remove[0].run = "evil\n".into(),
            "+evil",
        ),
        (
            |it| it.meta.components[0].checks[0].command.run = "true".into(),
            "+true",
        ),
        (
            |it| {
                drop(
                    it.meta.components[0].checks[0]
                        .scripts
                        .insert("syntax.sh".into(), "evil".into()),
                )
            },
            "+evil",
        ),
        (
            |it| it.meta.components[0].checks[0].fail_on = None,
            "fail_on: ",
        ),
        (|it| it.meta.components[0].apply[0].when.clear(), "when: "),
        (
            |it| it.meta.components[0].apply[0].command.timeout = 1,
            "timeout: 30 s → 1 s",
        ),
        (
            |it| it.meta.components[0].apply.swap(0, 1),
            "in a different order",
        ),
    ]);
}

#[test]
fn every_condition_is_shown_and_counts() {
    assert_told(&[
        (|it| it.meta.gates[0].hold = 0, "hold: 5 s → 0 s"),
        (
            |it| {
                if let Probe::Http(http) = &mut it.meta.gates[0].probe {
                    http.status.push(503);
                }
            },
            "+status: [200, 503]",
        ),
        (
            |it| it.meta.gates[1].probe = tls(30, "01"),
            "days_left: 7 → 30",
        ),
        (
            |it| {
                it.meta.gates[2].probe = Probe::Command {
                    run: "evil".into(),
                    timeout: 30,
                };
            },
            "+evil",
        ),
    ]);
    let (reported, counts) = changed(|it| drop(it.meta.gates.remove(0)));
    assert!(
        counts && reported.len() == 1 && reported[0].kind == ChangeKind::Remove,
        "{reported:#?}"
    );
    assert_eq!(reported[0].label, "haproxy: https://blog/");
}

#[test]
fn what_a_worker_knows_of_its_certificates_is_not_another_thing_to_review() {
    let (reported, counts) = changed(|it| it.meta.gates[1].probe = tls(7, "02"));
    assert!(!counts && reported.is_empty(), "{reported:#?}");
    let (reported, counts) = changed(|it| it.meta.gates[1].probe = tls(0, "01"));
    assert!(
        !counts && reported.len() == 1,
        "a person may have written it: {reported:#?}"
    );
    let (reported, counts) =
        changed(|it| it.meta.components[0].apply[0].command.label = "x".into());
    assert!(
        !counts && reported.is_empty(),
        "a name runs nothing: {reported:#?}"
    );
}

#[test]
fn a_new_component_shows_its_commands_where_no_node_ran_them_before() {
    let empty = |name| release(name, "c", &[], vec![], vec![]);
    let old = bundle("c", vec![empty("vps1"), empty("vps2")]);
    let first = bundle("d", vec![haproxy("vps1"), empty("vps2")]);
    let reported = changes(&of_bundle(&old), &of_bundle(&first));
    assert!(
        reported
            .iter()
            .all(|it| it.runs && it.kind == ChangeKind::Create),
        "{reported:#?}"
    );
    assert!(text_of(&reported, false).contains("+do drain haproxy"));
    let second = bundle("e", vec![haproxy("vps1"), haproxy("vps2")]);
    assert_eq!(changes(&of_bundle(&first), &of_bundle(&second)), []);
    // A component that leaves takes its commands along.
    assert_eq!(changes(&of_bundle(&second), &of_bundle(&old)), []);
}

#[test]
fn more_text_than_anyone_reads_is_named() {
    let (reported, _) = changed(|it| {
        it.meta.components[0].drain[0].run.body = "evil\n".repeat(MOST_BYTES);
    });
    assert!(reported[0].diff.is_none(), "{}", reported.len());
    let note = reported[0].note.as_deref();
    assert_eq!(note, Some("its diff is too long to be shown"));
}
