//! Records and releases that root on one node has changed, or that a wrong clock has dated. `d` is a node
//! without the component.

use serde_json::{Value, json};
use windlass_engine::members::StoredRecord;
use windlass_engine::observed::NodeState;
use windlass_model::release::{Members, ReleaseComponent};

use super::*;

const OUT: [&str; 3] = [
    "out id=x position=7",
    "out id=x position=9",
    "out id=x position=8",
];
const RECOVERY: [&str; 3] = ["b bootstraps", "a starts", "c starts"];
const NOTHING: [&str; 0] = [];
/// Minutes from now: within what clocks may differ, and far beyond.
const SOON: i64 = 1;
const FAR: i64 = 1_000_000;

impl Scene {
    /// Founded an hour ago. Each machine has the address 10.0.0.N, and `d` has a copy of the record.
    fn founded() -> Self {
        let mut scene = Self::beside_d(IN);
        scene.after(60);
        scene
    }

    fn beside_d(said: [&str; 3]) -> Self {
        let mut scene = Self::new(said);
        let release = fixtures::release("d", "c", &[], vec![], vec![]);
        let state = Box::new(fixtures::state(Some(&release)));
        let nodes = &mut scene.observed.nodes;
        nodes.insert(node("d"), NodeObservation::State(state));
        scene.machines.order.push(node("d"));
        for (name, number) in ["a", "b", "c", "d"].into_iter().zip(1..) {
            let address = format!("10.0.0.{number}");
            let by_node = &mut scene.machines.addresses_by_node;
            by_node.insert(node(name), [address.parse().unwrap()].into());
            scene.machines.addresses.insert(address.clone(), node(name));
            if name != "d" {
                let own = scene.members(name);
                (own.address, own.forget) = (address, member("db").remove.pop());
            }
        }
        scene.with(|_| ());
        scene
    }

    fn state(&mut self, name: &str) -> &mut NodeState {
        match self.observed.nodes.get_mut(&node(name)) {
            Some(NodeObservation::State(state)) => state,
            _ => panic!("{name} does not answer"),
        }
    }

    /// A node that does not have the component claims to from now on.
    fn held(&mut self, name: &str) -> &mut ReleaseComponent {
        let all = &mut self.state(name).current.as_mut().unwrap().components;
        all.resize(1, member("db"));
        &mut all[0]
    }

    fn members(&mut self, name: &str) -> &mut Members {
        self.held(name).members.as_mut().unwrap()
    }

    fn claims(&mut self, name: &str, said: &str) {
        self.held(name);
        self.own(&node(name)).reply = Some(says(said));
    }

    /// Replaces a line of this node's record.
    fn forge(&mut self, name: &str, path: &[&str], minutes: i64, value: Value) {
        let at = self.now + SignedDuration::from_mins(minutes);
        let bytes = self
            .own(&node(name))
            .record
            .get_or_insert_with(|| b"{}".to_vec());
        let mut record: Value = serde_json::from_slice(bytes).unwrap();
        let line = path.iter().fold(&mut record, |own, key| &mut own[*key]);
        *line = json!({ "at": at, "value": value });
        *bytes = record.to_string().into_bytes();
    }

    fn forge_part(&mut self, (name, about): (&str, &str), minutes: i64, part: (bool, bool)) {
        let value = json!({ "took_part": part.0, "given_up": part.1 });
        self.forge(name, &["machines", about], minutes, value);
    }

    /// What is due at the third check, so that a line that checks have copied would count.
    fn in_the_end(&mut self) -> Vec<String> {
        self.due(true);
        self.due(true);
        self.due(true)
    }

    /// Does something while these machines cannot be reached.
    fn without(&mut self, names: &[&str], meanwhile: impl FnOnce(&mut Self)) {
        let away = |name: &&str| (node(name), NodeObservation::Unreachable("away".to_owned()));
        let before = self.observed.nodes.clone();
        self.observed.nodes.extend(names.iter().map(away));
        meanwhile(self);
        for name in names.iter().copied().map(node) {
            self.observed
                .nodes
                .insert(name.clone(), before[&name].clone());
        }
    }

    /// A person chooses `a`, which begins a cluster with the id y.
    fn begun_again_on_a(&mut self) {
        self.claims("a", OUT[0]);
        self.with(|check| check.choose(&node("a"))).unwrap();
        assert_eq!(self.due(false), ["a bootstraps"]);
        self.after(1);
        let step = self.with(|check| check.step(&node("a"), StepKind::Bootstrap));
        self.own(&node("a")).record = step.unwrap().after;
        self.claims("a", "in id=y");
        assert_eq!(self.due(true), NOTHING);
    }

    fn address_in(&mut self, kind: StepKind) -> String {
        let step = self.with(|check| check.step(&node("a"), kind)).unwrap();
        let mut variables = step.variables.into_iter();
        variables.find(|own| own.0 == "WINDLASS_ADDRESS").unwrap().1
    }
}

/// With a member and with `d` as the forger, and with both times.
fn each_forger(play: impl Fn(Scene, &str, i64)) {
    for forger in ["a", "d"] {
        for minutes in [SOON, FAR] {
            println!("{forger} forges, dated {minutes} minutes ahead");
            play(Scene::founded(), forger, minutes);
        }
    }
}

#[test]
fn forged_wanted_removes_nobody_and_invites_nobody() {
    each_forger(|mut scene, forger, minutes| {
        scene.claims("d", "none");
        for wanted in [json!(["a"]), json!(["a", "b", "c", "d"])] {
            scene.forge(forger, &["wanted"], minutes, wanted);
            assert_eq!(scene.in_the_end(), NOTHING);
        }
        // Nor does it keep a commit from having its effect.
        scene.forge(forger, &["wanted"], minutes, json!(["a", "b", "c"]));
        scene.wanted.pop();
        assert_eq!(scene.due(true), ["c leaves"]);
    });
}

#[test]
fn wanted_on_every_node_does_nothing_that_the_repository_does_not_say_too() {
    let mut scene = Scene::founded();
    scene.claims("d", "none");
    for name in ["a", "b", "c", "d"] {
        scene.forge(name, &["wanted"], SOON, json!(["a", "d"]));
    }
    assert_eq!(scene.in_the_end(), NOTHING);
    // A worker whose commit is behind still brings it back.
    scene.say(OUT);
    assert_eq!(scene.due(true), RECOVERY);
}

#[test]
fn wanted_that_a_wrong_clock_has_dated_yields_to_the_next_roll() {
    let mut scene = Scene::founded();
    for name in ["a", "b", "c", "d"] {
        scene.forge(name, &["wanted"], FAR, json!(["a", "b", "c"]));
    }
    scene.wanted.pop();
    assert_eq!(scene.in_the_end(), ["c leaves"]);
}

#[test]
fn forged_given_up_stops_nobody_and_fills_nobody_anew() {
    for took_part in [false, true] {
        each_forger(|mut scene, forger, minutes| {
            let forge = |scene: &mut Scene| {
                scene.forge_part((forger, "b"), minutes, (took_part, true));
                scene.forge_part((forger, "c"), minutes, (took_part, true));
            };
            forge(&mut scene);
            scene.say(["in id=y", "in id=x", "in id=x"]);
            assert_eq!(scene.in_the_end(), NOTHING);
            forge(&mut scene);
            scene.say(OUT);
            assert_eq!(scene.in_the_end(), RECOVERY);
        });
    }
}

#[test]
fn nodes_that_are_no_members_are_not_enough_together() {
    let mut scene = Scene::founded();
    scene.forge_part(("d", "b"), SOON, (false, true));
    scene.forge_part(("d", "d"), SOON, (true, false));
    let twin = scene.observed.nodes[&node("d")].clone();
    scene.observed.nodes.insert(node("e"), twin);
    scene.say(OUT);
    assert_eq!(scene.in_the_end(), RECOVERY);
}

#[test]
fn forged_took_part_founds_no_second_cluster() {
    each_forger(|mut scene, forger, minutes| {
        for name in ["a", "b", "c"] {
            let bytes = scene.own(&node(name)).record.as_mut().unwrap();
            *bytes = StoredRecord::read(Some(bytes)).unwrap().bytes(false);
            scene.forge_part((forger, name), minutes, (false, false));
        }
        scene.say(["none"; 3]);
        assert_eq!(scene.in_the_end(), NOTHING);
    });
}

#[test]
fn forged_begins_does_not_begin_with_older_data() {
    for by_a_person in [false, true] {
        each_forger(|mut scene, forger, minutes| {
            let value = json!({ "node": "a", "by_a_person": by_a_person });
            scene.forge(forger, &["begins"], minutes, value);
            scene.say(OUT);
            assert_eq!(scene.in_the_end(), RECOVERY);
        });
    }
}

#[test]
fn a_line_from_the_future_does_not_undo_a_persons_word() {
    let mut scene = Scene::founded();
    scene.without(&["b", "c"], Scene::begun_again_on_a);
    scene.forge_part(("b", "b"), FAR, (true, false));
    scene.say(["in id=y", OUT[1], OUT[2]]);
    assert_eq!(scene.in_the_end(), ["b joins", "c joins"]);
}

#[test]
fn a_keeper_whose_clock_is_behind_believes_the_same() {
    let mut scene = Scene::founded();
    scene.without(&["b", "c"], Scene::begun_again_on_a);
    scene.after(-FAR);
    scene.say(["in id=y", OUT[1], OUT[2]]);
    assert_eq!(scene.in_the_end(), ["b joins", "c joins"]);
}

#[test]
fn a_persons_word_without_a_witness_is_asked_for_again_on_its_side() {
    let mut scene = Scene::founded();
    scene.wanted.reverse();
    scene.without(&["b", "c", "d"], Scene::begun_again_on_a);
    scene.say(["in id=y", "in id=x", "in id=x"]);
    assert_eq!(scene.in_the_end(), NOTHING);
    scene.after(2);
    let told = scene.told();
    assert!(told.contains("windlass bootstrap db a"), "{told}");
    assert!(told.contains("no other machine confirms"), "{told}");
    scene.claims("a", "out id=y position=1");
    assert!(!scene.told().contains("windlass bootstrap"));
    scene.claims("a", "in id=y");
    scene.with(|check| check.choose(&node("a"))).unwrap();
    assert_eq!(scene.due(true)[..2], ["b leaves", "c leaves"]);
}

#[test]
fn a_word_outlasts_the_silence_of_its_witness() {
    let mut scene = Scene::founded();
    scene.without(&["b", "c"], Scene::begun_again_on_a);
    scene.say(["in id=y", OUT[1], OUT[2]]);
    scene.without(&["d"], |scene| assert_eq!(scene.in_the_end(), NOTHING));
    assert_eq!(scene.due(true), ["b joins", "c joins"]);
}

#[test]
fn those_given_up_do_not_count_again_while_the_chosen_one_is_out() {
    let mut scene = Scene::founded();
    scene.without(&["b", "c"], Scene::begun_again_on_a);
    scene.say(["out id=y position=1", "in id=x", "in id=x"]);
    assert_eq!(scene.in_the_end()[0], "a bootstraps");
    // A person may still prefer them.
    scene.with(|check| check.choose(&node("b"))).unwrap();
    assert_eq!(scene.due(true), ["a joins"]);
}

#[test]
fn a_node_that_only_claims_to_be_in_is_no_member() {
    let mut scene = Scene::founded();
    scene.claims("d", "in id=x");
    scene.members("d").settle = 0;
    scene.forge_part(("d", "d"), SOON, (true, false));
    assert_eq!(scene.in_the_end(), ["d leaves"]);
    scene.say(OUT);
    assert_eq!(scene.in_the_end(), NOTHING);
    scene.with(|check| check.choose(&node("b"))).unwrap();
    assert_eq!(scene.due(true), ["b bootstraps", "a joins", "c joins"]);
    let settle = scene.with(|check| check.settle());
    assert_eq!(settle, Some(SignedDuration::from_mins(1)));

    // Nobody joins it, and nothing is founded beside it unasked.
    let mut scene = Scene::beside_d(["none"; 3]);
    scene.claims("d", "in id=x");
    scene.forge_part(("d", "d"), SOON, (true, false));
    assert_eq!(scene.in_the_end(), NOTHING);
    scene.with(|check| check.choose(&node("a"))).unwrap();
    assert_eq!(scene.due(true)[0], "a bootstraps");
}

#[test]
fn the_record_of_another_node_keeps_new_machines_from_founding() {
    let mut scene = Scene::founded();
    for name in ["a", "b", "c"] {
        scene.own(&node(name)).record = None;
    }
    scene.say(["none"; 3]);
    scene.without(&["d"], |scene| assert_eq!(scene.in_the_end(), NOTHING));
    assert_eq!(scene.in_the_end(), NOTHING);
    assert!(scene.told().contains("none of its machines has the data"));
}

#[test]
fn forged_addresses_reach_no_step() {
    each_forger(|mut scene, forger, minutes| {
        scene.forge(forger, &["addresses", "c"], minutes, json!("10.0.0.2"));
        scene.forge(forger, &["addresses", "b"], minutes, json!("192.0.2.1"));
        scene.say(["in id=x", "", ""]);
        assert_eq!(scene.address_in(StepKind::Forget(node("c"))), "10.0.0.3");
        assert_eq!(scene.address_in(StepKind::Forget(node("b"))), "10.0.0.2");
    });
}

#[test]
fn a_release_that_names_another_members_address_has_nobody_forgotten() {
    for forger in ["c", "d"] {
        let mut scene = Scene::founded();
        scene.members(forger).address = "10.0.0.2".to_owned();
        scene.members("b").address.clear();
        scene.claims(forger, "none");
        scene.say(["in id=x members=10.0.0.1,10.0.0.2,10.0.0.3"; 3]);
        assert_eq!(scene.in_the_end(), NOTHING);
        assert!(scene.with(|check| check.decide(true).wait).is_none());
        assert_ne!(scene.address_in(StepKind::Forget(node(forger))), "10.0.0.2");
        assert_eq!(scene.address_in(StepKind::Invite(node(forger))), "");
    }
}

#[test]
fn only_a_nodes_own_addresses_are_probed() {
    let mut scene = Scene::founded();
    let gates = ["10.0.0.1:80", "10.0.0.2:80", "192.0.2.1:80"].map(|address| {
        let mut gate = fixtures::gate(address, "mesh");
        let connect = address.parse().unwrap();
        (gate.probe, gate.needs) = (Probe::Tcp { connect }, vec![node("b")]);
        gate
    });
    scene.held("a").watch = gates.to_vec();
    let asked = scene.with(|check| Vec::from_iter(check.watch().iter().map(|it| it.1.clone())));
    assert_eq!(asked, gates[..1]);
    assert!(
        scene
            .told()
            .contains("not queried: the definitions do not give a")
    );

    scene.members("a").after = vec!["mesh".parse().unwrap()];
    scene.state("a").current.as_mut().unwrap().gates = gates.to_vec();
    scene.say(OUT);
    let asked = scene.with(|check| Vec::from_iter(check.lines().iter().map(|it| it.1.clone())));
    assert_eq!(asked, gates[..1]);
}

#[test]
fn a_keeper_that_does_not_know_the_component_only_checks() {
    let mut scene = Scene::founded();
    scene.forge_part(("a", "b"), SOON, (false, true));
    scene.say(OUT);
    let seen = (&scene.machines, &scene.observed);
    let check = MembershipCheck::new(&scene.name, seen, None, scene.now);
    assert!(check.records().is_empty() && check.decide(true).steps.is_empty());
}
