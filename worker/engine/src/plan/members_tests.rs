//! Turns of components with `members`, and actions with `once`.

use windlass_model::codes::plan::{FOREIGN, MEMBER_REMOVED, MEMBERS_LEAVE};
use windlass_model::gate::Probe;
use windlass_model::model::Wave;
use windlass_model::release::{Apply, Command, Release, ReleaseComponent};
use windlass_model::yaml::At;

use super::fixtures::{PlanFixture, bundle, component, gate, member, node, release, says, state};
use super::{Plan, Turn};
use crate::members::shell;

const NAMES: [&str; 3] = ["a", "b", "c"];

fn with(name: &str, text: &str, components: Vec<ReleaseComponent>) -> Release {
    let paths: Vec<String> = components
        .iter()
        .map(|own| format!("/etc/{}", own.name))
        .collect();
    let names: Vec<String> = components.iter().map(|own| own.name.to_string()).collect();
    let files = paths.iter().zip(&names);
    let files: Vec<_> = files
        .map(|(path, own)| (path.as_str(), own.as_str(), text))
        .collect();
    let gates = names.iter().map(|own| gate(own, own)).collect();
    release(name, "c", &files, components, gates)
}

/// Three nodes that may all go at once. `None`: the node does not have `db` yet.
fn fixture(said: [Option<&str>; 3], new: impl Fn(&str) -> Vec<ReleaseComponent>) -> PlanFixture {
    let states = NAMES.into_iter().zip(said).map(|(name, said)| {
        let held = Vec::from_iter(said.map(|_| member("db")));
        let mut state = state(Some(&with(name, "old", held)));
        let own = state.components.entry("db".parse().unwrap()).or_default();
        own.reply = said.map(says);
        (name, state)
    });
    let releases = NAMES.map(|name| with(name, "new", new(name)));
    let mut fixture = PlanFixture::new(bundle("d", releases.to_vec()), states.collect());
    fixture.policy.serial = vec![At::nowhere(Wave::Count(3))];
    fixture
}

fn labels(commands: &[Command]) -> Vec<&str> {
    commands.iter().map(|own| own.label.as_str()).collect()
}

fn turn<'a>(plan: &'a Plan, name: &str) -> &'a Turn {
    &plan.turns[&node(name)]
}

fn skipped(plan: &Plan) -> Vec<String> {
    let all = plan.skipped.iter();
    all.map(|own| format!("{}: {}", own.node, own.why))
        .collect()
}

const IN: [Option<&str>; 3] = [Some("in"); 3];

#[test]
fn members_restart_one_at_a_time_while_the_others_are_in() {
    let plan = fixture(IN, |_| vec![member("db")]).plan();
    assert_eq!(plan.waves, NAMES.map(|name| vec![node(name)]));
    let own = turn(&plan, "b");
    assert_eq!(labels(&own.forward), ["reload db", "wait until db is up"]);
    assert_eq!(labels(&own.backward), labels(&own.forward));
    let company: Vec<&str> = own.company.iter().map(|(node, _)| node.as_str()).collect();
    assert_eq!(company, ["a", "c"]);
}

#[test]
fn a_member_that_is_listed_by_name_cannot_be_renamed() {
    for (former, said, is_refused) in [
        ("old", ["in members=old,b", "in members=old,b"], true),
        ("old", ["out", "in members=old,b"], true),
        ("old", ["out", "in members=older,b"], false),
        ("old", ["in members=10.0.0.1", "in"], false),
        ("a", ["in members=a,b", "in members=a,b"], false),
    ] {
        let mut fixture = fixture([Some(said[0]), Some(said[1]), None], |_| vec![member("db")]);
        fixture.state("a").current = state(Some(&with(former, "old", vec![member("db")]))).current;
        let plan = fixture.plan();
        let found = plan.findings.iter().any(|finding| finding.code == FOREIGN);
        assert_eq!(found, is_refused, "{former}: {said:?}");
    }
}

#[test]
fn a_members_gate_may_be_probed_from_a_node_that_is_no_member() {
    let mut fixture = fixture([Some("in"), Some("in"), None], |_| vec![member("db")]);
    let mut remote = gate("from c", "db");
    let (origin, probe) = (node("c"), remote.probe);
    remote.needs = vec![origin.clone()];
    remote.probe = Probe::From {
        node: origin,
        probe: Box::new(probe),
    };
    let mut releases = NAMES.map(|name| with(name, "old", vec![member("db")]));
    releases[0] = with("a", "old", vec![member("db"), component("app", &[])]);
    releases[0].meta.gates.push(remote.clone());
    releases[2] = with("c", "old", Vec::new());
    fixture.bundle = bundle("d", releases.to_vec());
    assert!(turn(&fixture.plan(), "a").gates.contains(&remote));
}

#[test]
fn a_first_roll_only_brings_files_also_of_what_comes_after() {
    let app = ReleaseComponent {
        needs: vec!["db".parse().unwrap()],
        ..component("app", &[])
    };
    let plan = fixture([None; 3], |_| vec![member("db"), app.clone()]).plan();
    assert_eq!(
        labels(&turn(&plan, "a").forward),
        [
            "after the last turn: db is bootstrapped here, if no machine has it",
            "after the last turn: app is applied"
        ]
    );
    assert_eq!(
        labels(&turn(&plan, "b").forward)[0],
        "after the last turn: it joins db"
    );
    assert!(plan.turns.values().all(|turn| turn.gates.is_empty()));
}

#[test]
fn a_rollback_leaves_nothing_due_of_a_new_component() {
    let app = ReleaseComponent {
        needs: vec!["db".parse().unwrap()],
        ..component("app", &[])
    };
    let components = |_: &str| vec![member("db"), app.clone(), component("web", &[])];
    let plan = fixture([None, Some("out"), None], components).plan();
    let unmarked = |name: &str| {
        let backward = turn(&plan, name).backward.iter();
        let removals =
            backward.filter(|it| it.run.body.starts_with("rm ") && it.run.body.contains("/due-"));
        Vec::from_iter(removals.map(|it| it.component.as_str()))
    };
    assert_eq!(unmarked("a"), ["db", "app"]);
    assert_eq!(unmarked("b"), ["app"]);
}

#[test]
fn a_restart_waits_where_no_majority_would_be_left() {
    let mut fixture = fixture(IN, |_| vec![member("db")]);
    let recorded = br#"{"machines":{"c":{"at":"2026-01-01T00:00:00Z","value":{"took_part":true,"given_up":false}}}}"#;
    let own = fixture.state("c").components.values_mut().next().unwrap();
    (own.record, own.reply) = (Some(recorded.to_vec()), Some(says("out")));
    let plan = fixture.plan();
    let why = "its turn waits for c: a restart here would leave 1 of 3 members of db";
    assert_eq!(skipped(&plan), [format!("a: {why}"), format!("b: {why}")]);
    // The one that is out gets its correction, and nothing there can fail.
    let own = turn(&plan, "c");
    assert_eq!(
        labels(&own.forward),
        ["after the last turn: db is restarted when that is safe"]
    );
    assert!(own.gates.is_empty() && own.drain.is_empty());
}

#[test]
fn a_node_that_only_claims_to_be_in_makes_no_majority() {
    let names = ["a", "b", "c", "d", "e"];
    let recorded = br#"{"machines":{"d":{"at":"2026-01-01T00:00:00Z","value":{"took_part":true,"given_up":false}}}}"#;
    let states = names.map(|name| {
        let mut state = state(Some(&with(name, "old", vec![member("db")])));
        let own = state.components.entry("db".parse().unwrap()).or_default();
        own.reply = Some(says(if name == "d" { "out" } else { "in" }));
        own.record = Some(recorded.to_vec());
        (name, state)
    });
    let new = |name| {
        with(
            name,
            "new",
            Vec::from_iter((name != "e").then(|| member("db"))),
        )
    };
    let plan = PlanFixture::new(bundle("d", names.map(new).to_vec()), states.to_vec()).plan();
    let why = "a: its turn waits for d: a restart here would leave 2 of 4 members of db";
    assert_eq!(skipped(&plan)[0], why);
}

#[test]
fn what_is_enough_alone_restarts_nobody() {
    let mut db = member("db");
    let mut live = db.apply[0].clone();
    (live.alone, live.when) = (true, vec!["/etc/db".to_owned()]);
    live.command.label = "set it live".to_owned();
    db.apply.push(live);
    let plan = fixture(IN, |_| vec![db.clone()]).plan();
    assert_eq!(plan.waves.len(), 1);
    let own = turn(&plan, "a");
    assert_eq!(labels(&own.forward), ["set it live"]);
    assert!(own.company.is_empty() && own.drain.is_empty());
}

#[test]
fn who_leaves_goes_before_any_turn_and_somebody_must_stay() {
    let kept = |names: &'static str| {
        move |name: &str| Vec::from_iter(names.contains(name).then(|| member("db")))
    };
    let mut leaving = fixture(IN, kept("ab"));
    // Once that is recorded, the others need not wait any more.
    assert_eq!(skipped(&leaving.plan()).len(), 1);
    let recorded = br#"{"wanted":{"at":"2026-01-01T00:00:00Z","value":["a","b","c"]}}"#;
    leaving
        .state("a")
        .components
        .values_mut()
        .next()
        .unwrap()
        .record = Some(recorded.to_vec());
    let plan = leaving.plan();
    assert!(plan.turns.is_empty() && !plan.findings.has_errors());
    assert_eq!(skipped(&plan)[0], "a: its turn waits until c has left db");
    let is_refused = |plan: Plan| plan.findings.iter().any(|own| own.code == MEMBERS_LEAVE);
    assert!(is_refused(fixture(IN, kept("")).plan()));
    assert!(is_refused(
        fixture([Some("in"), Some("in"), None], kept("bc")).plan()
    ));
    let last = fixture([Some("in"), None, None], kept("")).plan();
    assert_eq!(labels(&turn(&last, "a").forward), ["stop db"]);
    assert!(!is_refused(last));
}

#[test]
fn once_runs_in_the_last_turn_and_is_undone_there_and_when_the_first_has_gone_back() {
    let mut job = component("job", &[]);
    job.apply = vec![Apply {
        once: true,
        ..job.apply[0].clone()
    }];
    let old = NAMES.map(|name| (name, state(Some(&with(name, "old", vec![job.clone()])))));
    let new = NAMES.map(|name| with(name, "new", vec![job.clone()]));
    let plan = PlanFixture::new(bundle("d", new.to_vec()), old.to_vec()).plan();
    let counts = NAMES.map(|name| {
        (
            turn(&plan, name).forward.len(),
            turn(&plan, name).backward.len(),
        )
    });
    assert_eq!(counts, [(0, 1), (0, 0), (1, 1)]);
}

/// The nodes hold `db` and `other`, and the commit changes the files of these components.
fn changing(said: [&str; 3], other: &ReleaseComponent, changed: &[&str]) -> PlanFixture {
    let part = |name: &str, changed: &[&str]| {
        let text = |component| {
            if changed.contains(&component) {
                "new"
            } else {
                "old"
            }
        };
        let files = [
            ("/etc/db", "db", text("db")),
            ("/etc/other", other.name.as_str(), text("other")),
        ];
        let mut ping = gate("ping", other.name.as_str());
        ping.needs = NAMES
            .into_iter()
            .filter(|it| *it != name)
            .map(node)
            .collect();
        let mut db = member("db");
        db.members
            .iter_mut()
            .for_each(|it| it.after = vec!["mesh".parse().unwrap()]);
        release(name, "c", &files, vec![db, other.clone()], vec![ping])
    };
    let states = NAMES.into_iter().zip(said).map(|(name, said)| {
        let mut state = state(Some(&part(name, &[])));
        let db = state.components.entry("db".parse().unwrap()).or_default();
        db.reply = Some(says(said));
        (name, state)
    });
    let releases = NAMES.map(|name| part(name, changed));
    PlanFixture::new(bundle("d", releases.to_vec()), states.collect())
}

#[test]
fn a_node_whose_member_is_down_is_skipped_unless_the_turn_may_repair_it() {
    let app = ReleaseComponent {
        needs: vec!["db".parse().unwrap()],
        ..component("app", &[])
    };
    let plan = changing(["out", "in", "in"], &app, &["other"]).plan();
    assert_eq!(skipped(&plan), ["a: its turn waits until db is up there"]);
    assert_eq!(labels(&turn(&plan, "b").forward), ["reload app"]);
    let undone = &turn(&plan, "b").backward[0];
    assert_eq!(*undone, shell::undo_or_later(&turn(&plan, "b").forward[0]));
    let plan = changing(["out", "in", "in"], &app, &["db", "other"]).plan();
    for steps in [&turn(&plan, "a").forward, &turn(&plan, "a").backward] {
        assert!(labels(steps).contains(&"after the last turn: app is applied"));
        assert!(!labels(steps).contains(&"reload app"));
    }
}

#[test]
fn every_turn_must_leave_its_member_in_once_the_mesh_can_have_recovered() {
    let awaited = |plan: &Plan, name: &str| {
        let mut gates = turn(plan, name).gates.iter();
        let gate = gates.find(|gate| gate.label == format!("db: membership on {name}"))?;
        assert!(plan.known.has(&node(name), gate));
        Some(gate.needs.clone())
    };
    let plan = changing(["in", "in", "out"], &component("cron", &[]), &["other"]).plan();
    assert_eq!(awaited(&plan, "a"), Some(vec![]));
    assert_eq!(awaited(&plan, "c"), None, "it was out before");
    let plan = changing(["in"; 3], &component("mesh", &[]), &["other"]).plan();
    assert_eq!(awaited(&plan, "a"), Some(vec![node("b"), node("c")]));
}

#[test]
fn a_plan_that_removes_a_member_says_so() {
    let plan = fixture(IN, |name| {
        Vec::from_iter((name != "c").then(|| member("db")))
    })
    .plan();
    let removal = plan
        .findings
        .iter()
        .find(|found| found.code == MEMBER_REMOVED)
        .unwrap();
    assert_eq!(removal.message, "removes c from db: 3 members become 2");
    assert!(
        removal
            .hint
            .as_ref()
            .unwrap()
            .contains("one crash stops the service")
    );
    let kept = fixture(IN, |_| vec![member("db")]).plan();
    assert!(kept.findings.is_empty());
}
