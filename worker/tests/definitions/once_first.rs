//! Where plans put `once: first`, and what they leave to the steps after the roll.

use jiff::Timestamp;
use windlass_engine::members::{Machines, MembershipCheck, StepKind};
use windlass_engine::observed::{DueMark, NodeObservation, Observed};
use windlass_engine::plan::{self, Input, Outline, Plan};
use windlass_model::fence::next_generation;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model;
use windlass_model::release::Command;
use windlass_render::component;

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, lines};
use crate::definitions::topologies::holding;

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
const NOW: Timestamp = Timestamp::UNIX_EPOCH;
const FILE: &str = "components/shop/component.yaml";
const SHOP: &str = "name: shop
on: { nodes: [vps1, vps2, vps3] }
wants: [ring]
files: [{ path: /etc/shop, content: VERSION }]
offers: { ports: [{ port: 9001, on: local }] }
apply:
  - { label: switch, run: a }
  - { label: prepare, run: b, once: first }
  - { label: prune, run: c, once: true }
";
const RING: (&str, &str) = (
    "components/ring/component.yaml",
    "name: ring\non: { nodes: [vps1, vps2, vps3] }\nunits: [ring]\nmembers: { state: echo none }\n",
);
const SITE: (&str, &str) = (
    "sites/shop.yaml",
    "hosts: [shop.example.org]\non: { nodes: [vps1, vps2, vps3] }\nport: 9001\n",
);

fn shop(version: u8) -> Repository {
    Repository::starter().with(&[(FILE, &SHOP.replace("VERSION", &format!("v{version}")))])
}

/// What the nodes hold, where each version came with a roll of its own.
struct Held {
    observed: Observed,
    fences: Vec<(NodeName, u64)>,
}

impl Held {
    fn of(repository: &Repository) -> Self {
        let releases = repository.bundle().releases.into_iter();
        let nodes = releases.map(|(node, release)| (node, holding(&release, NOW)));
        let observed = Observed {
            nodes: nodes.collect(),
            ..Observed::default()
        };
        let fences = Vec::new();
        Self { observed, fences }
    }

    fn versions(versions: [u8; 3]) -> Self {
        let mut held = Self::of(&Repository::starter());
        for (name, version) in NODES.into_iter().zip(versions) {
            let node: NodeName = name.parse().unwrap();
            let seen = holding(&shop(version).bundle().releases[name], NOW);
            held.observed.nodes.insert(node.clone(), seen);
            let fence = (0..version).fold(1, |fence, _| next_generation(fence));
            held.fences.push((node, fence));
        }
        held
    }

    fn mark(&mut self, names: &[&str]) {
        for (node, seen) in &mut self.observed.nodes {
            if let NodeObservation::State(state) = seen {
                let component = state.components.entry("shop".parse().unwrap());
                let due = &mut component.or_default().due;
                due.clear();
                due.extend(names.contains(&node.as_str()).then_some(DueMark::Apply));
            }
        }
    }

    fn plan(&self, target: &Repository) -> Plan {
        let model = model::load(&target.snapshot).model.unwrap();
        let (outline, bundle) = (Outline::new(&model, None), target.bundle());
        plan::make(&Input {
            release_fences: &self.fences.iter().cloned().collect(),
            ..Input::new(&outline, &bundle, "", &self.observed, None, NOW)
        })
    }
}

fn labels(commands: &[Command]) -> String {
    let of_shop = commands.iter().filter(|it| it.component.as_str() == "shop");
    Vec::from_iter(of_shop.map(|command| command.label.as_str())).join(" ")
}

/// A line for each turn, in order: forward, then backward.
fn turns(plan: &Plan) -> Vec<String> {
    let turns = plan.waves.iter().flatten().map(|node| &plan.turns[node]);
    let line = |turn: &plan::Turn| {
        let (forward, backward) = (labels(&turn.forward), labels(&turn.backward));
        format!("{}: {forward} / {backward}", turn.node)
    };
    turns
        .filter(|turn| NODES.contains(&turn.node.as_str()))
        .map(line)
        .collect()
}

fn machines(repository: &Repository) -> Machines {
    Machines::from_model(&model::load(&repository.snapshot).model.unwrap())
}

#[test]
fn it_runs_in_the_first_turn_and_on_every_way_back() {
    let wanted = [
        "vps1: prepare switch / prepare switch prune",
        "vps2: switch / prepare switch",
        "vps3: switch prune / prepare switch prune",
    ];
    assert_eq!(turns(&Held::versions([3, 3, 3]).plan(&shop(4))), wanted);
}

#[test]
fn a_node_that_is_behind_neither_begins_nor_undoes_it() {
    let wanted = [
        "vps2: prepare switch / prepare switch prune",
        "vps1: switch / switch",
        "vps3: switch prune / prepare switch prune",
    ];
    assert_eq!(turns(&Held::versions([2, 3, 3]).plan(&shop(4))), wanted);
    let catching_up = Held::versions([2, 3, 3]).plan(&shop(3));
    assert_eq!(turns(&catching_up), ["vps1: prepare switch prune / switch"]);
}

#[test]
fn the_next_node_runs_it_for_one_that_is_unreachable() {
    let mut held = Held::versions([3, 3, 3]);
    let away = NodeObservation::Unreachable("timeout".to_owned());
    held.observed.nodes.insert("vps1".parse().unwrap(), away);
    assert!(turns(&held.plan(&shop(4)))[0].starts_with("vps2: prepare switch /"));
}

#[test]
fn files_that_were_never_applied_are_not_applied_by_a_rollback() {
    let mut held = Held::versions([3, 3, 3]);
    held.mark(&NODES);
    let wanted = "vps1: prepare switch / after the rollback: shop is applied";
    assert_eq!(turns(&held.plan(&shop(4)))[0], wanted);
}

#[test]
fn after_the_roll_a_node_that_is_behind_waits_and_leaves_it_out() {
    let (name, machines): (ComponentName, _) = ("shop".parse().unwrap(), machines(&shop(3)));
    let mut held = Held::versions([2, 3, 3]);
    for (marked, wanted) in [
        (&["vps1", "vps2"][..], "vps2: prepare switch"),
        (&["vps1"], "vps1: switch"),
    ] {
        held.mark(marked);
        let mut check = MembershipCheck::new(&name, (&machines, &held.observed), None, NOW);
        check.set_release_fences(held.fences.iter().cloned().collect());
        let steps = check
            .due(true, |_, _| true)
            .into_iter()
            .map(|(node, kind)| {
                let step = check.step(&node, kind).unwrap();
                format!("{node}: {}", labels(&step.commands))
            });
        assert_eq!(Vec::from_iter(steps), [wanted]);
    }
}

#[test]
fn a_new_site_is_judged_after_the_deferred_step_of_its_own_node() {
    let target = shop(1).with(&[RING, SITE]);
    let plan = Held::of(&Repository::starter()).plan(&target);
    let (node, name): (NodeName, ComponentName) =
        ("vps1".parse().unwrap(), "shop".parse().unwrap());
    let is_site = |label: &str| label.contains("//shop.example.org");
    let turn = &plan.turns[&node];
    assert!(!turn.gates.iter().any(|gate| is_site(&gate.label)));

    let (held, machines) = (Held::of(&target), machines(&target));
    let check = MembershipCheck::new(&name, (&machines, &held.observed), None, NOW);
    let mut step = check.deferred(&node, &StepKind::Apply).unwrap();
    let words = turn.forward.iter().flat_map(|it| it.run.body.split(' '));
    let noted = words.filter(|word| word.parse::<Digest>().is_ok());
    step.restore(&String::from_iter(
        noted.map(|it| format!("awaited {it}\n")),
    ));
    for (name, gate) in step.gates() {
        let counts = *name == node && is_site(&gate.label);
        assert_eq!(step.may_excuse(&gate.label), !counts, "{}", gate.label);
        step.excuse(&gate.label);
    }
    let counting = step.gates().into_iter();
    let counting = counting.map(|(node, gate)| (node.as_str(), is_site(&gate.label)));
    assert_eq!(Vec::from_iter(counting), [("vps1", true)]);
}

#[test]
fn a_replaced_edge_is_not_judged_by_a_site_that_waits_for_it() {
    let site = SITE.1.replace("vps1, vps2, vps3", "vps1");
    let target = shop(1).with(&[RING, (SITE.0, &site)]);
    let mut held = Held::of(&target);
    if let Some(NodeObservation::State(state)) = held.observed.nodes.get_mut("vps1") {
        state.current = None;
    }
    let plan = held.plan(&target);
    let probes = |host| {
        plan.turns["vps1"]
            .gates
            .iter()
            .any(|gate| gate.label.contains(host))
    };
    assert!(!probes("//shop.example.org") && probes("//example.org"));
}

#[test]
fn a_majority_rolls_back_only_the_newest_commit() {
    let mut observed = Held::of(&shop(1)).observed;
    for seen in observed.nodes.values_mut() {
        if let NodeObservation::State(state) = seen {
            let release = state.current.as_mut().unwrap();
            release.commit = "new".to_owned();
            let turn = serde_json::json!({ "token": "t", "fence": 1, "target": release.digest, "phase": "confirmed", "reason": "" });
            state.latest_turn = serde_json::from_value(turn).unwrap();
        }
    }
    let order = NODES.map(|name| name.parse::<NodeName>().unwrap());
    for (lost, latest, expected) in [(0, "new", Some(2)), (0, "newer", None), (1, "new", None)] {
        observed.nodes.insert(
            order[lost].clone(),
            NodeObservation::Unreachable(String::new()),
        );
        let taking = plan::taken_back_by_majority(&observed, &order, &[].into(), latest);
        assert_eq!(taking.ok().map(|it| it.turns.len()), expected);
    }
}

/// The labels of the gates that judge vps1's deferred step with this mark, and the mark it writes.
fn judge(repository: &Repository, mark: &str) -> (Vec<String>, String) {
    let (held, machines) = (Held::of(repository), machines(repository));
    let (node, name) = ("vps1".parse().unwrap(), "shop".parse().unwrap());
    let check = MembershipCheck::new(&name, (&machines, &held.observed), None, NOW);
    let mut step = check.deferred(&node, &StepKind::Apply).unwrap();
    step.restore(mark);
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(root.path().join("components/shop")).unwrap();
    let script = step.conclusion(false).commands.remove(0).run.body + &step.read_mark();
    let output = std::process::Command::new("sh")
        .args(["-euc", &script])
        .env("WINDLASS_ROOT", root.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let labels = step.gates().into_iter().map(|(_, gate)| gate.label.clone());
    (labels.collect(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn a_gate_that_a_later_roll_adds_judges_only_the_step_that_it_awaits() {
    let (counted, mark) = judge(&shop(1), "");
    let later = shop(1).with(&[SITE]);
    let (all, _) = judge(&later, "");
    let added = all.iter().find(|label| !counted.contains(label)).unwrap();
    assert_eq!(judge(&later, &mark).0, counted);

    let awaiting = format!("{mark}awaited {}\n", Digest::of(added.as_bytes()));
    assert!(judge(&later, &awaiting).0.contains(added));
    assert_eq!(judge(&later, "ran\n").0, all, "a mark of 0.3.0");
}

#[test]
fn a_site_that_has_not_started_yet_does_not_fail_a_roll_that_changes_its_gate() {
    let before = shop(1).with(&[SITE]);
    let after = before
        .clone()
        .edited(SITE.0, "port:", "health: { status: [204] }\nport:");
    let mut held = Held::of(&before);
    let is_probed = |held: &Held| {
        let plan = held.plan(&after);
        let mut gates = plan.turns.values().flat_map(|turn| &turn.gates);
        gates.any(|gate| gate.label.contains("//shop.example.org"))
    };
    assert!(is_probed(&held));
    held.mark(&NODES);
    assert!(!is_probed(&held));
}

#[test]
fn a_wanted_component_comes_first_if_it_exists() {
    let wanting = shop(1).edited(FILE, "[ring]", "[zoo]");
    let last = |repository: &Repository| {
        let (components, findings) = component::load(&repository.snapshot);
        assert!(!findings.has_errors(), "{findings:?}");
        let names = components.iter().map(|folder| folder.name().to_string());
        names.filter(|name| name == "shop" || name == "zoo").last()
    };
    assert_eq!(last(&wanting).unwrap(), "shop");
    let zoo = ("components/zoo/component.yaml", "name: zoo\non: all\n");
    assert_eq!(last(&wanting.with(&[zoo])).unwrap(), "shop");
}

#[test]
fn mistakes_in_these_keys_are_reported_at_their_lines() {
    for (keys, wanted) in [
        ("apply: [{ run: a, once: last }]", "…first"),
        ("apply: [{ run: a, findng: a }]", "…finding"),
        (
            "apply: [{ run: a, finding: '(.+)' }]",
            "…no group named `message`",
        ),
        ("remove: [{ run: a, once: first }]", "…only in `apply`"),
        ("want: [a]", "…wants"),
        ("packages: ['ab | ']", "…Debian package"),
    ] {
        let text = format!("name: shop\non: all\n{keys}\n");
        let findings = Repository::starter().with(&[(FILE, &text)]).render().1;
        let line = format!("error WL…{FILE}:3 {wanted}");
        assert_lines(&lines(&findings), &[&line], keys);
    }
}
