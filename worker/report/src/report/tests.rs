//! Checks how plans, differences and outcomes read. The texts are snapshots, so that a review shows
//! every changed word.

use std::collections::BTreeMap;

use windlass_engine::observed::{DriftKind, NodeObservation};
use windlass_engine::outcome::{Cause, ConnectAttempts, Outcome, RollFailure, StuckNode};
use windlass_engine::plan::fixtures::{
    PlanFixture, bundle, component, gate, node, path, release, state,
};
use windlass_engine::plan::{Plan, Skipped};
use windlass_engine::roll::{JournalEntry, RollEvent, RollState, TurnAction, TurnRecordStatus};
use windlass_model::codes::plan::LOCKED;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::cluster::Lock;
use windlass_model::release::Release;

use super::alike::NodeAddresses;
use super::diff::{self, Fingerprints};
use super::message::Step;
use super::plan::{self, PlanSubject};
use super::progress;
use super::roll::{self, RollSubject};
use super::site_health::{DownSite, SiteHealth};
use super::terminal::Layout;

const CFG: &str = "/etc/haproxy/haproxy.cfg";
const KEY: &str = "/etc/haproxy/certs/site.pem";

fn haproxy(name: &str, cfg: &str, key: &str) -> Release {
    let files = [(CFG, "haproxy", cfg), (KEY, "haproxy", key)];
    let gates = vec![gate("haproxy: https://blog.example.org/", "haproxy")];
    let mut made = release(
        name,
        "0123456789abcdef",
        &files,
        vec![component("haproxy", &[])],
        gates,
    );
    if let Some(file) = made.meta.files.get_mut(&path(KEY)) {
        file.secret = true;
    }
    made
}

const OLD: &str = "global\n  maxconn 1000\n\nfrontend web\n  bind :80\n";
const NEW: &str = "global\n  maxconn 2000\n\nfrontend web\n  bind :80\n  bind :443\n";

fn world() -> PlanFixture {
    let names = ["vps1", "vps2", "vps3"];
    let new = names.map(|name| haproxy(name, NEW, "new secret")).to_vec();
    let old = |name: &'static str| (name, state(Some(&haproxy(name, OLD, "old secret"))));
    PlanFixture::new(bundle("fedcba9876543210", new), names.map(old).to_vec())
}

fn planned(change: impl FnOnce(&mut PlanFixture)) -> Plan {
    let mut world = world();
    change(&mut world);
    world.plan()
}

const TERMINAL: Layout = Layout {
    width: Some(80),
    colour: false,
    given: "",
};

fn shown(plan: &Plan, of: &PlanSubject<'_>) -> String {
    plan::text(plan, of, &TERMINAL)
}

#[test]
fn a_plan_tells_what_changes_and_what_nodes_share_once() {
    let plan = planned(|world| {
        let away = NodeObservation::Unreachable("connection timed out".into());
        world.observed.nodes.insert(node("vps3"), away);
    });
    let uncommitted = ["sites/blog.yaml".to_owned()];
    let options = [
        Step::new("Show the lines:").command("windlass plan --diff"),
        Step::new("Roll it out:").command("windlass roll"),
    ];
    insta::assert_snapshot!(shown(
        &plan,
        &PlanSubject {
            taken_back: 3,
            uncommitted: &uncommitted,
            options: &options,
            ..PlanSubject::default()
        }
    ));
}

#[test]
fn a_plan_without_turns_is_one_sentence() {
    let plan = planned(|world| {
        for name in ["vps1", "vps2", "vps3"] {
            let held = world.bundle.releases[&node(name)].meta.clone();
            world.state(name).current = Some(held);
        }
    });
    let text = shown(&plan, &PlanSubject::default());
    assert_eq!(
        text,
        "Nothing to do: 3 of 3 nodes run fedcba9 \"Add a site\" already.\n"
    );
}

#[test]
fn many_files_are_counted_and_nodes_that_begin_together_have_one_number() {
    let long = "a".repeat(63);
    let files: Vec<String> = (0..9).map(|n| format!("/etc/haproxy/{n}.cfg")).collect();
    let of = |name: &str, text: &str| {
        let files: Vec<_> = files
            .iter()
            .map(|at| (at.as_str(), "haproxy", text))
            .collect();
        release(name, "c", &files, vec![component("haproxy", &[])], vec![])
    };
    let names = ["vps1", "vps2", long.as_str()];
    let new = names.map(|name| of(name, "new")).to_vec();
    let old = names.map(|name| (name, state(Some(&of(name, "old")))));
    let mut plan = PlanFixture::new(bundle("fedcba9876543210", new), old.to_vec()).plan();
    plan.waves = vec![vec![node(&long)], vec![node("vps1"), node("vps2")]];
    insta::assert_snapshot!(shown(&plan, &PlanSubject::default()));
}

#[test]
fn a_refused_plan_begins_with_why_and_what_to_type() {
    let by_hand = |world: &mut PlanFixture| {
        let drifted = (path(CFG), DriftKind::Modified);
        world.state("vps2").drift.extend([drifted]);
        let drifted = (path(KEY), DriftKind::Missing);
        world.state("vps3").drift.extend([drifted]);
    };
    let one = planned(by_hand);
    let several = planned(|world| {
        by_hand(world);
        world.policy.lock = Some(Lock {
            reason: "audit".into(),
        });
    });
    let texts = [one, several].map(|plan| shown(&plan, &PlanSubject::default()));
    insta::assert_snapshot!(texts.join("\n---\n"));
}

fn nodes() -> NodeAddresses {
    let names = ["vps1", "vps2", "vps3"].map(node);
    names.map(|name| (name, Vec::new())).into()
}

#[test]
fn equal_differences_are_shown_once_and_secrets_never() {
    let world = world();
    let files = |name: &str| {
        let old = haproxy(name, OLD, "old secret");
        let new = &world.bundle.releases[&node(name)];
        (
            node(name),
            diff::releases(Some(&old), Some(new), &Fingerprints(b"key")),
        )
    };
    let text = diff::text(&["vps1", "vps2"].map(files).into(), &nodes(), false);
    assert!(!text.contains("old secret") && !text.contains("new secret"));
    insta::assert_snapshot!(text);
    let other = diff::releases(
        Some(&haproxy("vps1", OLD, "old secret")),
        world.bundle.releases.get(&node("vps1")),
        &Fingerprints(b"another key"),
    );
    assert_ne!(
        files("vps1").1,
        other,
        "a fingerprint does not depend on its key"
    );
}

#[test]
fn a_plans_differences_come_from_what_the_nodes_hold() {
    let world = world();
    let plan = world.plan();
    let old: BTreeMap<NodePath, Vec<u8>> =
        [(path(CFG), OLD.into()), (path(KEY), b"old secret".into())].into();
    let held: BTreeMap<NodeName, _> = [(node("vps1"), old)].into();
    let diffs = diff::of_plan(&plan, &held, &world.bundle, &Fingerprints(b"key"));
    let text = diff::text(&diffs, &nodes(), false);
    assert!(!text.contains("old secret") && text.contains("changed (fingerprint "));
    insta::assert_snapshot!(text);
}

fn failure(step: &str) -> RollFailure {
    let what = "haproxy: https://blog.example.org/";
    let mut failure = RollFailure::new(&node("vps2"), step, what, "503 Service Unavailable\u{7}");
    failure.log = vec!["backend blog has no server \u{1b}[2Javailable!".into()];
    failure.attempts.push(ConnectAttempts {
        times: 3,
        message: "connection refused \u{1b}[2J".into(),
    });
    failure.causes.push(Cause {
        at: Location::new("sites/blog.yaml", 3, 7),
        why: "probably this port".into(),
    });
    failure
}

/// One of each, and of some two.
fn outcomes() -> Vec<Outcome> {
    let (vps1, vps2) = (node("vps1"), node("vps2"));
    let skipped = vec![Skipped {
        node: vps2.clone(),
        why: "it cannot be reached: timed \u{7}out".into(),
    }];
    let locked = Finding::error(LOCKED, "the cluster is locked: audit").hint("remove the lock");
    vec![
        Outcome::Unchanged {
            skipped: skipped.clone(),
        },
        Outcome::RolledOut {
            nodes: vec![vps1.clone()],
            skipped,
            uncounted: [(
                vps1.clone(),
                "HAProxy's log did not reach the journal".into(),
            )]
            .into(),
        },
        Outcome::RolledBack {
            failure: failure("gates"),
            nodes: vec![vps1.clone(), vps2.clone()],
            kept: Vec::new(),
            deferred: Vec::new(),
        },
        Outcome::RolledBack {
            failure: failure("cancel"),
            nodes: vec![vps2.clone()],
            kept: vec![vps1],
            deferred: Vec::new(),
        },
        Outcome::Overtaken {
            by: "0123456789abcdef".repeat(2),
            nodes: vec![node("vps1")],
            left: vec![node("vps2")],
        },
        Outcome::TakenBack {
            nodes: vec![vps2.clone()],
            deferred: Vec::new(),
        },
        Outcome::TakenBack {
            nodes: Vec::new(),
            deferred: Vec::new(),
        },
        Outcome::Refused {
            findings: [locked].into_iter().collect(),
        },
        Outcome::Stuck {
            nodes: vec![StuckNode {
                node: vps2,
                why: "it does not answer any more: timed out".into(),
                mend: "look at vps2".into(),
            }],
            failure: Some(failure("gates")),
        },
    ]
}

fn told(outcome: &Outcome, retry: &str) -> String {
    let sites = SiteHealth {
        answered: 2,
        ..SiteHealth::default()
    };
    let message = roll::message(
        outcome,
        &RollSubject {
            commit: "fedcba9876543210",
            subject: "Add a site",
            nodes: 3,
            roll: retry.strip_suffix(" --retry"),
            retry,
            sites: Some(&sites),
        },
    );
    let text = TERMINAL.message(&message);
    assert!(
        !text.contains(['\u{1b}', '\u{7}']),
        "a log moves the terminal's cursor"
    );
    text
}

#[test]
fn outcomes_say_what_the_nodes_hold_and_what_to_do() {
    let texts = outcomes();
    let texts = texts.iter().map(|outcome| {
        let (code, text) = (outcome.exit_code(), told(outcome, "windlass roll --retry"));
        format!("[exit {code}]\n{text}")
    });
    insta::assert_snapshot!(texts.collect::<Vec<_>>().join("\n"));
}

#[test]
fn with_a_worker_another_command_fits() {
    let outcomes = outcomes();
    let texts = outcomes[1..3].iter();
    let texts: Vec<String> = texts
        .map(|outcome| told(outcome, "windlass retry example"))
        .collect();
    assert!(
        texts[0]
            .replace('\n', " ")
            .contains("The worker brings the rest up to date later.")
    );
    assert!(
        texts[1].ends_with("windlass retry example\n"),
        "{}",
        texts[1]
    );
}

#[test]
fn a_site_that_is_down_is_trouble_whatever_else_went_well() {
    let down = DownSite {
        url: "http://blog.example.org/".to_owned(),
        seen: "refused".to_owned(),
    };
    let sites = SiteHealth {
        down: vec![down],
        ..SiteHealth::default()
    };
    let of = RollSubject {
        sites: Some(&sites),
        ..RollSubject::default()
    };
    let outcome = Outcome::Unchanged {
        skipped: Vec::new(),
    };
    let message = roll::message(&outcome, &of);
    assert_eq!(message.level, super::message::Level::Trouble);
    assert!(
        message.about[0]
            .plain()
            .contains("http://blog.example.org/")
    );
}

#[test]
fn the_journal_does_not_push_out_what_a_failed_step_printed() {
    let journal = (0..20).map(|n| format!("sshd: line {n}")).collect();
    let log = roll::action_log(vec!["the cause".to_owned()], journal);
    let shown = roll::service_log(&log);
    assert_eq!(shown[0], "the cause");
    assert_eq!(shown.last().unwrap(), "sshd: line 19");
}

#[test]
fn a_services_log_is_shown_without_times_and_bounded() {
    let line = |n| format!("2026-12-18T17:20:17+0000 vps1 app[{n}]: line {n}");
    let mut log: Vec<String> = (0..20).map(line).collect();
    log.push("not from journalctl ".repeat(50));
    let shown = roll::service_log(&log);
    assert_eq!(shown[0], "(9 more lines are in the JSON output)");
    assert_eq!(shown[1], "app: line 9");
    assert_eq!(shown.last().unwrap().len(), 300);
}

/// What the terminal shows of a roll: lines that stay, and what is waited for.
#[test]
fn steps_that_are_over_stay_and_what_is_waited_for_is_named() {
    let plan = planned(|_| {});
    let at = windlass_engine::plan::fixtures::now();
    let mut state = RollState::new(&plan, at);
    let mut lines = Vec::new();
    let mut note = |event: RollEvent| {
        let entry = JournalEntry { at, event };
        state.apply(&plan, &entry).unwrap();
        let of = |node: Option<&NodeName>| node.map_or("-", NodeName::as_str).to_owned();
        let finished = progress::finished(&plan, &state, &entry.event);
        lines.extend(finished.map(|(node, text)| format!("{}  {}", of(node), text.plain())));
        let awaited = progress::awaited(&state, &entry.event);
        lines.extend(awaited.map(|(node, text)| format!("  ({} {text})", of(node))));
    };
    let (holder, tokens) = ("w".to_owned(), BTreeMap::new());
    note(RollEvent::Opened { holder, tokens });
    for act in [TurnAction::Stage, TurnAction::Check] {
        for node in ["vps1", "vps2", "vps3"].map(node) {
            let done = node.clone();
            note(RollEvent::Begun { node, act });
            note(RollEvent::done(done, act));
        }
    }
    let vps1 = || node("vps1");
    for act in [TurnAction::Drain, TurnAction::Activate] {
        note(RollEvent::Begun { node: vps1(), act });
        note(RollEvent::done(vps1(), act));
    }
    let act = TurnAction::Extend;
    note(RollEvent::Begun { node: vps1(), act });
    let message = "vps1 cannot be reached: connection \u{1b}timed out".to_owned();
    note(RollEvent::Lost {
        node: vps1(),
        act,
        message,
    });
    let reason = "the release was not confirmed in time".to_owned();
    let fate = TurnRecordStatus::WentBack { reason };
    note(RollEvent::Learned { node: vps1(), fate });
    insta::assert_snapshot!(lines.join("\n"));
    let (vps1, vps2) = (node("vps1"), node("vps2"));
    let label = "haproxy: http://blog.example.org/ on vps1";
    assert_eq!(
        progress::waits_for(&vps2, &vps1, label, "503 Service Unavailable"),
        "checking: http://blog.example.org/ on vps1: 503 Service Unavailable"
    );
}

#[test]
fn a_roll_that_ran_pending_steps_had_something_to_do() {
    let outcome = Outcome::Unchanged {
        skipped: Vec::new(),
    };
    let message = roll::message_after_steps(&outcome, &RollSubject::default());
    assert_eq!(
        message.headline.plain(),
        "Ran the pending steps: every node runs the new release."
    );
}

#[test]
fn a_deferred_rollback_names_its_nodes_and_claims_nothing_for_them() {
    let mut seen = 0;
    for mut outcome in outcomes() {
        let (Outcome::RolledBack { deferred, .. } | Outcome::TakenBack { deferred, .. }) =
            &mut outcome
        else {
            continue;
        };
        *deferred = vec![node("vps2")];
        let text = told(&outcome, "windlass retry");
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.contains("vps2 has its previous files, but"), "{text}");
        assert!(!text.contains("node runs"), "{text}");
        assert!(text.contains("windlass status"), "{text}");
        assert_eq!(outcome.exit_code(), 1);
        seen += 1;
    }
    assert_eq!(seen, 4);
}
