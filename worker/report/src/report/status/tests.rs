//! Each state that a cluster can be in, as a terminal of 80 columns shows it.

use std::collections::BTreeSet;

use windlass_engine::observed::{DriftKind, Observed, TurnRecord, TurnRecordPhase};
use windlass_engine::plan::fixtures::{node, path, release, state};
use windlass_model::ids::Digest;

use super::*;
use crate::report::site_health::{DownSite, SiteHealth};
use crate::report::terminal::Layout;

const OLD: &str = "fe1751a0000000000000000000000000000000ab";
const NEW: &str = "2345e6b0000000000000000000000000000000ab";
const NAMES: [&str; 4] = ["homelab", "vps1", "vps2", "vps3"];

/// All is well; homelab's files did not change with the newest commit.
fn well() -> ClusterFacts {
    let seen = NAMES.map(|name| {
        let commit = if name == "homelab" { OLD } else { NEW };
        let held = release(
            name,
            commit,
            &[("/etc/x", "app", "x")],
            Vec::new(),
            Vec::new(),
        );
        (
            node(name),
            NodeObservation::State(Box::new(state(Some(&held)))),
        )
    });
    ClusterFacts {
        observed: Observed {
            nodes: seen.into_iter().collect(),
            ..Observed::default()
        },
        order: NAMES.map(node).to_vec(),
        logins: NAMES
            .map(|name| (node(name), format!("ssh root@{name}")))
            .into_iter()
            .collect(),
        held: Some(HeldCommit {
            commit: NEW.to_owned(),
            subject: "Add the blog".to_owned(),
            nodes: NAMES.map(node).into_iter().collect(),
            since: Some("17:19".to_owned()),
        }),
        sites: SiteHealth {
            answered: 3,
            ..SiteHealth::default()
        },
        retry: "windlass roll --retry".to_owned(),
        ..ClusterFacts::default()
    }
}

fn silent(facts: &mut ClusterFacts, name: &str, why: &str) {
    let why = NodeObservation::Unreachable(why.to_owned());
    facts.observed.nodes.insert(node(name), why);
    if let Some(held) = &mut facts.held {
        held.nodes.remove(&node(name));
    }
}

fn changed(
    facts: &mut ClusterFacts,
    name: &str,
    change: impl FnOnce(&mut windlass_engine::observed::NodeState),
) {
    match facts.observed.nodes.get_mut(&node(name)) {
        Some(NodeObservation::State(state)) => change(state),
        other => panic!("{name} is {other:?}"),
    }
}

fn turn(phase: TurnRecordPhase, reason: &str) -> Option<TurnRecord> {
    Some(TurnRecord {
        token: "t".to_owned(),
        fence: 7000,
        base: None,
        target: Digest::of(b"new"),
        phase,
        reason: reason.to_owned(),
    })
}

const TIMED_OUT: &str = "ssh: connect to host 192.0.2.13 port 22: Connection timed out (ssh to 192.0.2.13 port 22: \
                         check that the machine is up, the address is right and the port is open)";

/// Each case with its name, as one text.
fn shown(cases: &[(&str, ClusterFacts)]) -> String {
    let layout = Layout {
        width: Some(80),
        ..Layout::default()
    };
    let cases = cases.iter().map(|(name, facts)| {
        let (head, rows) = table(facts);
        let message = layout.message(&message(facts));
        format!("## {name}\n{message}\n{}", layout.table(head, &rows))
    });
    cases.collect::<Vec<_>>().join("\n")
}

fn with(change: impl FnOnce(&mut ClusterFacts)) -> ClusterFacts {
    let mut facts = well();
    change(&mut facts);
    facts
}

#[test]
fn a_cluster_that_needs_little() {
    let in_turn = with(|facts| {
        changed(facts, "vps1", |state| {
            state.latest_turn = turn(TurnRecordPhase::Activated, "")
        });
        facts.unfinished = Some((NEW.to_owned(), "Add the blog".to_owned()));
    });
    let unknown = with(|facts| facts.held = None);
    let behind = with(|facts| {
        facts.roller = RolledBy::Worker;
        let held = facts.held.as_mut().unwrap();
        held.nodes.remove(&node("homelab"));
    });
    let alone = with(|facts| {
        facts.order.truncate(1);
        facts
            .observed
            .nodes
            .retain(|name, _| name.as_str() == "homelab");
    });
    let cases = [
        ("all well", well()),
        ("the commit is not in the checkout", unknown),
        ("a roll is under way", in_turn),
        ("a node missed the last roll", behind),
        ("one node", alone),
    ];
    insta::assert_snapshot!(shown(&cases));
}

#[test]
fn a_cluster_that_needs_a_person() {
    let away = with(|facts| {
        silent(facts, "vps3", TIMED_OUT);
        facts.roller = RolledBy::Worker;
        facts.sites.incomplete = true;
    });
    let by_hand = with(|facts| {
        changed(facts, "vps1", |state| {
            state.drift.insert(path("/etc/x"), DriftKind::Modified);
        });
    });
    let stuck = with(|facts| {
        let reason = "rollback: tar: keep.tar: Cannot open: No such file or directory";
        changed(facts, "vps1", |state| {
            state.latest_turn = turn(TurnRecordPhase::Stuck, reason)
        });
    });
    let down = with(|facts| {
        facts.sites.down.push(DownSite {
            url: "http://shop.example.org/".to_owned(),
            seen: "503 Service Unavailable".to_owned(),
        });
    });
    let locked = with(|facts| {
        for name in NAMES {
            silent(
                facts,
                name,
                "the SSH key for the nodes cannot be used: key has a passphrase",
            );
        }
    });
    let several = with(|facts| {
        silent(facts, "vps2", TIMED_OUT);
        silent(
            facts,
            "vps3",
            &TIMED_OUT.replace("192.0.2.13", "192.0.2.12"),
        );
        changed(facts, "vps1", |state| {
            state.drift.insert(path("/etc/x"), DriftKind::Missing);
        });
        let held = facts.held.as_mut().unwrap();
        held.nodes.remove(&node("homelab"));
    });
    let cases = [
        ("a node is away", away),
        ("files were changed by hand", by_hand),
        ("a node is stuck", stuck),
        ("a site is down", down),
        ("the key cannot be used", locked),
        ("several at once", several),
    ];
    insta::assert_snapshot!(shown(&cases));
}

#[test]
fn a_dead_node_comes_before_the_site_that_is_down_with_it() {
    let facts = with(|facts| {
        silent(facts, "homelab", TIMED_OUT);
        facts.sites.down.push(DownSite {
            url: "http://wiki.example.org/".to_owned(),
            seen: "503 Service Unavailable".to_owned(),
        });
    });
    let text = shown(&[("both", facts)]);
    assert!(text.contains("1. homelab does not answer"), "{text}");
    assert!(text.contains("2. Check that the application"), "{text}");
}

#[test]
fn a_cluster_at_its_beginning() {
    let empty = with(|facts| {
        for name in NAMES {
            changed(facts, name, |state| state.current = None);
        }
        (facts.held, facts.sites) = (None, SiteHealth::default());
    });
    let starter = with(|facts| {
        let todo = "192.0.2.11 is an example address: put your machine's into nodes/x.yaml";
        facts.examples = NAMES
            .map(|name| (node(name), todo.to_owned()))
            .into_iter()
            .collect();
        for name in NAMES {
            silent(facts, name, todo);
        }
        (facts.held, facts.sites) = (None, SiteHealth::default());
    });
    let cases = [("nothing was ever rolled", empty), ("the starter", starter)];
    insta::assert_snapshot!(shown(&cases));
}

#[test]
fn a_roll_that_went_back_comes_first() {
    let told = with(|facts| {
        let message = Message::new(Level::Trouble, "Rolled back: it answered 503 on vps1.");
        facts.last = Some(LastRoll {
            message: message.step("Commit a correction."),
            nodes: BTreeSet::new(),
        });
        silent(facts, "vps3", TIMED_OUT);
    });
    let reason = "haproxy: http://shop.example.org/ on vps1: vps1: 503 Service Unavailable";
    let by_others = with(|facts| {
        changed(facts, "vps1", |state| {
            state.latest_turn = turn(TurnRecordPhase::RolledBack, reason)
        });
    });
    let cases = [("by this machine", told), ("by another", by_others)];
    insta::assert_snapshot!(shown(&cases));
    for ended_by_hand in [
        "a person asked for it",
        "cancelled: a newer commit is rolled instead",
    ] {
        let facts = with(|facts| {
            changed(facts, "vps1", |state| {
                state.latest_turn = turn(TurnRecordPhase::RolledBack, ended_by_hand);
            });
        });
        assert_eq!(message(&facts).level, Level::Fine, "{ended_by_hand}");
    }
}

#[test]
fn the_order_is_that_of_the_turns() {
    let facts = with(|facts| facts.order.reverse());
    let rows = table(&facts).1;
    let names: Vec<NodeName> = rows.iter().map(|[name, ..]| node(name)).collect();
    assert_eq!(names, facts.order);
}
