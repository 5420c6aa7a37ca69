//! What a membership check adds to the table: records on the nodes, and what must not be done here.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

mod forged;

use windlass_engine::members::{Answer, Machines, MembershipCheck, StepKind, Wait};
use windlass_engine::observed::{DueMark, NodeObservation, Observed, UnusableRelease};
use windlass_engine::plan::fixtures::{self, member, node, now, says};
use windlass_model::gate::Probe;
use windlass_model::ids::{ComponentName, NodeName};

use crate::report;

struct Scene {
    name: ComponentName,
    machines: Machines,
    wanted: Vec<NodeName>,
    observed: Observed,
    now: Timestamp,
}

impl Scene {
    /// Three machines that said this at a first check.
    fn new(said: [&str; 3]) -> Self {
        let order = ["a", "b", "c"].map(node).to_vec();
        let seen = order.iter().map(|name| {
            let release = fixtures::release(name.as_str(), "c", &[], vec![member("db")], vec![]);
            let state = Box::new(fixtures::state(Some(&release)));
            (name.clone(), NodeObservation::State(state))
        });
        let mut scene = Self {
            name: "db".parse().unwrap(),
            wanted: order.clone(),
            observed: Observed {
                nodes: seen.collect(),
                found: BTreeMap::new(),
            },
            machines: Machines {
                cluster: vec![fixtures::cluster()],
                order,
                ..Machines::default()
            },
            now: now(),
        };
        scene.say(said);
        scene.with(|_| ());
        scene
    }

    fn own(&mut self, name: &NodeName) -> &mut windlass_engine::observed::ComponentState {
        let Some(NodeObservation::State(state)) = self.observed.nodes.get_mut(name) else {
            panic!("{name} does not answer");
        };
        state.components.entry(self.name.clone()).or_default()
    }

    fn say(&mut self, said: [&str; 3]) {
        for (name, said) in self.machines.order.clone().iter().zip(said) {
            self.own(name).reply = Some(says(said));
        }
    }

    /// Runs a check, and stores the records.
    fn with<T>(&mut self, ask: impl FnOnce(&mut MembershipCheck<'_>) -> T) -> T {
        let wanted = Some((self.wanted.as_slice(), self.now));
        let mut check = MembershipCheck::new(
            &self.name,
            (&self.machines, &self.observed),
            wanted,
            self.now,
        );
        let (answer, records) = (ask(&mut check), check.records());
        for (name, _, bytes) in records {
            self.own(&name).record = Some(bytes);
        }
        answer
    }

    fn due(&mut self, settled: bool) -> Vec<String> {
        self.with(|check| {
            check
                .standing(settled, &check.due(settled, |_, _| true))
                .next
        })
    }

    fn told(&mut self) -> String {
        let standing = self.with(|check| check.standing(true, &[]));
        let message = report::members::message(
            &standing,
            &self.now.to_zoned_datetime(jiff::tz::TimeZone::UTC),
        );
        report::terminal::Layout::default().message(&message)
    }

    fn after(&mut self, minutes: i64) {
        self.now += SignedDuration::from_mins(minutes);
    }
}

const IN: [&str; 3] = ["in id=x"; 3];

#[test]
fn only_the_three_words_with_their_keys_are_answers() {
    let parse = |line| Answer::parse(line, |name| (name != "stranger").then(|| name.to_owned()));
    for silent in [
        "",
        "ok",
        "lost",
        "in id",
        "in id=",
        "out position=-1",
        "out colour=red",
    ] {
        assert_eq!(parse(silent), None, "{silent}");
    }
    let members = parse("in id=1 members=a,stranger").unwrap().members;
    assert_eq!(Vec::from_iter(members.unwrap()), ["a"]);
}

#[test]
fn a_member_with_a_newer_release_is_not_taken_for_lost() {
    let mut state = Scene::new(IN).observed.state(&node("c")).unwrap().clone();
    let release = state.current.as_mut().unwrap();
    release.format.0 += 1;
    let newer = UnusableRelease::of(&state).unwrap().to_string();
    for (why, acts) in [("another host key", true), (newer.as_str(), false)] {
        let scene = |said| {
            let mut scene = Scene::new(IN);
            scene.say(said);
            let refused = NodeObservation::Refused(why.to_owned());
            scene.observed.nodes.insert(node("c"), refused);
            scene
        };
        let steps = scene(["in id=x", "out id=x", ""]).due(true);
        assert_eq!(!steps.is_empty(), acts, "{steps:?}");
        scene(["out id=x position=7", "out id=x position=9", ""]).with(|check| {
            assert_eq!(check.decide(true).choice.is_some(), acts);
            assert_eq!(check.choose(&node("b")).is_some(), acts);
            assert_eq!(!check.records().is_empty(), acts);
        });
    }
}

#[test]
fn after_a_power_cut_it_waits_for_a_silent_machine_and_offers_the_line_late() {
    let mut scene = Scene::new(IN);
    scene.say(["out id=x position=7", "out id=x position=9", ""]);
    assert_eq!(scene.due(true), [""; 0]);
    let early = scene.told();
    assert!(
        early.starts_with("db has been DOWN since 20:00 and waits for c."),
        "{early}"
    );
    assert!(!early.contains("windlass bootstrap"), "{early}");
    scene.after(2);
    assert!(scene.told().contains("windlass bootstrap db b"));
    scene.say([
        "out id=x position=7",
        "out id=x position=9",
        "out id=x position=9",
    ]);
    assert_eq!(scene.due(false), [""; 0]);
    assert_eq!(scene.due(true), ["b bootstraps", "a starts", "c starts"]);
}

#[test]
fn empty_disks_found_nothing_where_it_was_founded_before() {
    let mut scene = Scene::new(IN);
    scene.say(["none"; 3]);
    assert_eq!(scene.due(true), [""; 0]);
    assert!(scene.told().contains("the disk is mounted"));
    assert_eq!(
        Scene::new(["none"; 3]).due(false),
        ["a bootstraps", "b joins", "c joins"]
    );
}

#[test]
fn a_persons_word_names_who_is_given_up_and_lasts_an_hour() {
    let mut scene = Scene::new(IN);
    scene.say(["out id=x position=7", "out id=x position=9", ""]);
    assert_eq!(scene.with(|check| check.choose(&node("c"))), None);
    scene.own(&node("c")).reply.as_mut().unwrap().busy = true;
    assert_eq!(scene.with(|check| check.choose(&node("a"))), None);
    scene.own(&node("c")).reply.as_mut().unwrap().busy = false;
    assert_eq!(
        scene.with(|check| check.choose(&node("a"))).unwrap(),
        ["b", "c"].map(node)
    );
    assert_eq!(scene.due(false), ["a bootstraps", "b joins"]);
    let step = scene
        .with(|check| check.step(&node("a"), StepKind::Bootstrap))
        .unwrap();
    assert!(
        step.variables
            .contains(&("WINDLASS_GIVEN_UP", "b c".to_owned()))
    );
    scene.after(61);
    assert_eq!(scene.due(true), [""; 0]);
    scene.say(["out id=x", "in id=x", ""]);
    assert_eq!(scene.with(|check| check.choose(&node("a"))), None);
}

#[test]
fn what_a_person_stopped_is_not_started_and_what_runs_gets_time() {
    let mut scene = Scene::new(IN);
    scene.say(["in id=x", "out id=x", "out id=x"]);
    scene.own(&node("b")).reply.as_mut().unwrap().by_hand = true;
    scene.own(&node("c")).reply.as_mut().unwrap().runs = true;
    assert_eq!(scene.due(false), [""; 0]);
    assert_eq!(scene.due(true), ["c starts"]);
    let wait = scene.with(|check| check.decide(true).wait);
    assert_eq!(wait, Some(Wait::ByHand(vec![node("b")])));
    scene.say(["out"; 3]);
    scene.own(&node("c")).reply.as_mut().unwrap().runs = true;
    assert_eq!(scene.due(true), ["a starts", "b starts"]);
}

#[test]
fn a_restart_that_a_turn_left_waits_until_all_are_in() {
    let mut scene = Scene::new(IN);
    scene.own(&node("b")).due.insert(DueMark::Apply);
    assert_eq!(scene.due(true), ["b applies its files"]);
    scene.own(&node("a")).reply.as_mut().unwrap().awaits_turn = true;
    assert_eq!(scene.due(true), [""; 0]);
    scene.say(["in id=x", "in id=x", ""]);
    assert_eq!(scene.due(true), [""; 0]);
}

#[test]
fn deferred_actions_wait_for_a_rolling_task_but_members_start() {
    let mut scene = Scene::new(IN);
    scene.own(&node("b")).due.insert(DueMark::Once);
    assert_eq!(scene.due(true).len(), 1);
    for seen in scene.observed.nodes.values_mut() {
        if let NodeObservation::State(state) = seen {
            state.rolling_task = Some("upgrades.now".to_owned());
        }
    }
    scene.say(["in id=x", "in id=x", "out id=x"]);
    assert_eq!(scene.due(true), ["c starts"]);
}

#[test]
fn a_machines_own_line_outlives_an_older_copy_and_a_broken_record_stays() {
    let mut scene = Scene::new(["in id=x", "none", "none"]);
    scene.with(|check| check.prepare(&node("b"), &StepKind::Join));
    let step = scene
        .with(|check| check.step(&node("b"), StepKind::Join))
        .unwrap();
    scene.own(&node("b")).record = step.after;
    scene.say(["out id=x position=1", "out id=x position=2", "none"]);
    assert_eq!(scene.due(true)[0], "b bootstraps");
    scene.own(&node("b")).record = Some(b"{".to_vec());
    assert!(
        scene
            .told()
            .contains("b: not responding: its membership record cannot be read")
    );
    assert_eq!(scene.own(&node("b")).record.as_deref(), Some(&b"{"[..]));
}

#[test]
fn one_that_is_forgotten_and_still_says_in_is_stopped_only_if_it_is_to_leave() {
    for own in ["in id=x members=a,b", "in id=x members=a,b,c"] {
        let mut scene = Scene::new(["in id=x members=a,b,c"; 3]);
        scene.say(["in id=x members=a,b", "in id=x members=a,b", own]);
        assert!(scene.told().contains("two clusters"));
        scene.after(1);
        scene.wanted.pop();
        assert_eq!(scene.due(false), ["c leaves"]);
    }
}

#[test]
fn postponing_a_step_leaves_the_others_due() {
    let mut scene = Scene::new(IN);
    scene.say(["in id=x", "out id=x position=7", "out id=x position=7"]);
    let mut view = scene.with(|check| check.view(&[]));
    let starts = ["b", "c"].map(|name| (node(name), StepKind::Start));
    assert_eq!(view.early_steps, starts);
    assert_eq!(view.settled_steps, starts);
    view.postpone(&starts[0]);
    assert_eq!(view.early_steps, starts[1..]);
    assert_eq!(view.settled_steps, starts[1..]);
}

#[test]
fn links_count_only_in_the_members_mesh_and_to_those_that_are_in() {
    let mesh = |name: &str| {
        let mut mesh = fixtures::component(name, &[]);
        for (peer, link) in [("b", true), ("c", true), ("b", false)] {
            let mut gate = fixtures::gate(&format!("{name} to {peer}"), name);
            gate.needs = vec![node(peer)];
            gate.watch.link = link;
            gate.probe = Probe::Command {
                run: "ping".to_owned(),
                timeout: 5,
            };
            mesh.watch.push(gate);
        }
        mesh
    };
    let mut db = member("db");
    db.members.as_mut().unwrap().after = vec!["mesh".parse().unwrap()];
    let mut scene = Scene::new(IN);
    let Some(NodeObservation::State(state)) = scene.observed.nodes.get_mut(&node("a")) else {
        panic!("a does not answer");
    };
    state.current.as_mut().unwrap().components = vec![mesh("mesh"), mesh("vpn"), db];
    let mut links = |said: [&str; 3]| {
        scene.say(said);
        scene.with(|check| {
            let gates = check.links_to_members(&node("a"));
            Vec::from_iter(gates.iter().map(|gate| gate.label.clone()))
        })
    };
    let out = "out id=x position=7";
    assert_eq!(
        links([out, "in id=x", "in id=x"]),
        ["mesh to b", "mesh to c"]
    );
    assert_eq!(links([out, "in id=x", out]), ["mesh to b"]);
    assert_eq!(links([out; 3]), [""; 0]);
}

#[test]
fn a_step_that_is_not_done_says_why_first() {
    use windlass_engine::members::policy::StepError::{Failed, NotYet};
    for (error, wanted) in [
        (
            NotYet("pull images: not yet: shop:2 is missing".to_owned()),
            "a has to wait: shop:2 is missing (pull images)",
        ),
        (
            Failed("replace containers: shop 2 crashed on a; cause: KeyError".to_owned()),
            "shop 2 crashed on a: KeyError",
        ),
        (
            Failed("reload: exit status 1".to_owned()),
            "a could not finish its setup: reload: exit status 1",
        ),
    ] {
        let kind = StepKind::Apply;
        assert_eq!(super::not_done(&node("a"), &kind, &error), wanted);
    }
}
