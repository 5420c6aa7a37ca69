//! Over random placements, orders and networks: a good commit rolls out, and one that breaks an
//! instance rolls back in that node's turn.
//!
//! The planner and the roll are the real ones. The machines are simulated from the files that the
//! starter renders for them: where `hello` binds, whom the firewall lets in, and which servers
//! HAProxy has.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use jiff::Timestamp;
use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use windlass_engine::observed::{NodeObservation, NodeState, Observed};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{self, Input, InstanceChecks, Inventory, Outline, Plan};
use windlass_engine::roll::{JournalEntry, RollEvent, RollState, RollStep, TurnAction, next};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::{self, Model, OnNewerCommit};
use windlass_model::release::{Bundle, Release};

use crate::definitions::fixture::Repository;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd";
const NODES: u32 = 4;
const CASES: u8 = 40;

/// Nodes are `n0` to `n3`.
#[derive(Debug, Clone)]
struct Cluster {
    order: Vec<u32>,
    wave: u32,
    edges: BTreeSet<u32>,
    serving: BTreeSet<u32>,
    has_mesh: bool,
    /// It has only an address in the mesh.
    at_home: Option<u32>,
    port: u16,
    /// Added to the site's port, so that it misses the application's.
    typo: u16,
    policy: &'static str,
    text: &'static str,
    node_vars: BTreeMap<u32, &'static str>,
}

fn some_nodes(rng: &mut TestRng) -> BTreeSet<u32> {
    let chosen = rng.next_u32() % ((1 << NODES) - 1) + 1;
    (0..NODES).filter(|node| chosen >> node & 1 == 1).collect()
}

fn one_of(nodes: &BTreeSet<u32>, rng: &mut TestRng) -> u32 {
    let index = rng.next_u32() as usize % nodes.len();
    *nodes.iter().nth(index).unwrap()
}

impl Cluster {
    fn random(rng: &mut TestRng) -> Self {
        let mut order: Vec<u32> = (0..NODES).collect();
        order.sort_by_cached_key(|_| rng.next_u32());
        let (edges, has_mesh) = (some_nodes(rng), rng.next_u32().is_multiple_of(2));
        let at_home = Some(rng.next_u32() % NODES).filter(|node| has_mesh && !edges.contains(node));
        Self {
            order,
            wave: [1, 1, 2, 4][rng.next_u32() as usize % 4],
            edges,
            serving: some_nodes(rng),
            has_mesh,
            at_home,
            port: 8081,
            typo: 0,
            policy: "",
            text: "Hello",
            node_vars: BTreeMap::new(),
        }
    }

    fn node_file(&self, node: u32) -> String {
        let roles = [("edge", &self.edges), ("web", &self.serving)];
        let roles = roles.iter().filter(|(_, nodes)| nodes.contains(&node));
        let roles: Vec<&str> = roles.map(|(role, _)| *role).collect();
        let mesh = format!("mesh: 10.8.0.1{node}");
        let (addresses, network) = if self.at_home == Some(node) {
            (mesh, "mesh")
        } else {
            (format!("public: 192.0.2.1{node}, {mesh}"), "public")
        };
        let key = KEY.replace("Hdd", &format!("Hd{node}"));
        format!(
            "roles: {roles:?}\naddresses: {{ {addresses} }}\nssh: {{ network: {network}, host_keys: [{key}] }}\nvars: {{ {} }}\n",
            self.node_vars.get(&node).unwrap_or(&"")
        )
    }

    fn render(&self, starter: &Repository) -> (std::sync::Arc<Model>, Bundle) {
        let Self {
            port,
            text,
            wave,
            policy,
            ..
        } = self;
        let order: Vec<String> = self.order.iter().map(|node| format!("n{node}")).collect();
        let internal = if self.has_mesh { "internal: mesh" } else { "" };
        let cluster = format!(
            "name: test\ndomain: example.org\nnetworks: {{ public: 192.0.2.0/24, mesh: 10.8.0.0/24 }}\n{internal}\n\
             order: {order:?}\nedge: {{ role: edge, network: public }}\n\
             policy: {{ {policy} serial: [{wave}], limits: {{ backends: 100%, files: 100% }} }}\n\
             components: {{ hello: {{ vars: {{ port: {port}, text: {text} }} }} }}\n"
        );
        let mut repository = starter.clone().with(&[("cluster.yaml", &cluster)]);
        for node in 0..NODES {
            repository =
                repository.with(&[(&format!("nodes/n{node}.yaml"), &self.node_file(node))]);
        }
        if !self.serving.is_empty() {
            let port = port + self.typo;
            let site = format!(
                "hosts: [www.example.org]\non: {{ role: web }}\nport: {port}\ndns: {{ manage: false }}\n"
            );
            repository = repository.with(&[("sites/www.yaml", &site)]);
        }
        let bundle = repository.bundle();
        (model::load(&repository.snapshot).model.unwrap(), bundle)
    }
}

/// The release that each machine runs.
struct Machines<'a>(BTreeMap<NodeName, &'a Release>);

fn number(node: &NodeName) -> &str {
    node.as_str().trim_start_matches('n')
}

impl Machines<'_> {
    fn file(&self, node: &NodeName, path: &str) -> &str {
        let content = self.0[node]
            .contents
            .get(&path.parse::<NodePath>().unwrap());
        content.map_or("", |content| std::str::from_utf8(content).unwrap())
    }

    fn connects(&self, from: &NodeName, to: SocketAddr) -> bool {
        let address = to.ip().to_string();
        let target = match to.ip() {
            IpAddr::V4(ip) if !ip.is_loopback() => {
                format!("n{}", ip.octets()[3] % 10).parse().unwrap()
            }
            _ => from.clone(),
        };
        let (network, _) = address.rsplit_once('.').unwrap();
        let source = format!("-s {network}.1{}", number(from));
        let mut rules = self.file(&target, "/etc/windlass/firewall.v4").lines();
        let is_denied = rules
            .clone()
            .any(|rule| rule.contains(&format!("-s {network}.8/29 -j DROP")));
        let is_allowed =
            rules.any(|rule| rule.contains(&source) && rule.contains(&format!(" {} ", to.port())));
        let listens = self
            .file(&target, "/etc/hello/hello.cfg")
            .contains(&format!("bind {to}\n"));
        listens && (target == *from || is_allowed && !is_denied)
    }

    fn serves(&self, edge: &NodeName) -> bool {
        let config = self.file(edge, "/etc/haproxy/haproxy.cfg").lines();
        let mut servers = config.filter_map(|line| line.trim().strip_prefix("server n"));
        servers.any(|line| self.connects(edge, line.split(' ').nth(1).unwrap().parse().unwrap()))
    }

    fn passes(&self, node: &NodeName, gate: &Gate) -> bool {
        match &gate.probe {
            Probe::Http(_) => self.serves(node),
            Probe::Instance(instance) => self.connects(node, instance.address),
            _ => true,
        }
    }

    /// What the step comes to, after its `Begun`.
    fn perform(&self, plan: &Plan, step: &RollStep) -> RollEvent {
        if let RollStep::Precheck(precheck) = step {
            let result = |(node, gate): &(NodeName, Gate)| {
                let (ok, seen) = (self.passes(node, gate), "503".to_owned());
                Some(ProbeResult { ok, seen })
            };
            return precheck.judge(plan, &Vec::from_iter(precheck.gates.iter().map(result)));
        }
        let (node, act) = (step.node().unwrap().clone(), step.act().unwrap());
        let RollStep::Hold(hold) = step else {
            return RollEvent::done(node, act);
        };
        match hold
            .gates
            .iter()
            .find(|it| !self.passes(&it.node, &it.gate))
        {
            None => RollEvent::done(node, act),
            Some(failed) => RollEvent::Failed {
                culprit: (failed.node != node).then(|| failed.node.clone()),
                what: failed.gate.label.clone(),
                message: "503".to_owned(),
                log: Vec::new(),
                node,
                act,
            },
        }
    }
}

pub(crate) fn holding(release: &Release, now: Timestamp) -> NodeObservation {
    NodeObservation::State(Box::new(NodeState {
        clock: now.as_second(),
        cluster: Some(release.meta.cluster.clone()),
        current: Some(release.meta.clone()),
        ..NodeState::default()
    }))
}

/// The outcome, and the nodes that were activated. The steps of a wave are taken in random order.
fn roll(old: &Cluster, new: &Cluster, rng: &mut TestRng) -> (Outcome, Vec<NodeName>, Plan) {
    static STARTER: std::sync::LazyLock<Repository> = std::sync::LazyLock::new(|| {
        let mut starter = Repository::starter();
        let kept = ["base", "firewall", "netfilter", "haproxy", "hello"]
            .map(|name| format!("components/{name}/"));
        starter
            .snapshot
            .entries
            .retain(|path, _| kept.iter().any(|folder| path.starts_with(folder)));
        starter
    });
    let ((old_model, before), (model, after)) = (old.render(&STARTER), new.render(&STARTER));
    let at = Timestamp::UNIX_EPOCH;
    let held = before.releases.iter();
    let observed = Observed {
        nodes: held
            .clone()
            .map(|(node, release)| (node.clone(), holding(release, at)))
            .collect(),
        ..Observed::default()
    };
    let (outline, base) = (
        Outline::new(&model, None),
        Inventory::before(&old_model, &model),
    );
    let plan = plan::make(&Input {
        incomplete: false,
        base_instances: Some(&InstanceChecks::new(&old_model, None)),
        ..Input::new(&outline, &after, "", &observed, Some(&base), at)
    });
    let mut machines = Machines(
        held.map(|(node, release)| (node.clone(), release))
            .collect(),
    );
    let (mut state, mut activated) = (RollState::new(&plan, at), Vec::new());
    let note =
        |state: &mut RollState, event| state.apply(&plan, &JournalEntry { at, event }).unwrap();
    let (holder, tokens) = Default::default();
    note(&mut state, RollEvent::Opened { holder, tokens });
    loop {
        let mut steps = next(&plan, &state, at);
        let step = steps.swap_remove(rng.next_u32() as usize % steps.len());
        if let RollStep::Finish(outcome) = step {
            return (outcome, activated, plan);
        }
        if let (Some(node), Some(act)) = (step.node().cloned(), step.act()) {
            if act == TurnAction::Activate {
                machines.0.insert(node.clone(), &after.releases[&node]);
                activated.push(node.clone());
            }
            note(&mut state, RollEvent::Begun { node, act });
        }
        note(&mut state, machines.perform(&plan, &step));
    }
}

fn seeded(seed: u8) -> TestRng {
    TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32])
}

#[test]
fn good_commits_roll_out() {
    for seed in 0..CASES {
        let rng = &mut seeded(seed);
        let mut old = Cluster::random(rng);
        let mut new = old.clone();
        match seed % 5 {
            0 => old.serving.clear(),
            1 => new.port = 8082,
            2 => new.serving = some_nodes(rng),
            3 => new.edges.extend(
                some_nodes(rng)
                    .into_iter()
                    .filter(|node| old.at_home != Some(*node)),
            ),
            _ => {
                // An instance that was down before holds up nothing.
                old.node_vars
                    .insert(one_of(&old.serving, rng), "hello: { port: 9999 }");
                new = old.clone();
            }
        }
        new.text = "Goodbye";
        let (outcome, ..) = roll(&old, &new, rng);
        assert!(
            matches!(outcome, Outcome::RolledOut { .. }),
            "seed {seed}: {old:?}\n{new:?}\n{outcome:?}"
        );
    }
}

#[test]
fn a_commit_that_breaks_one_instance_rolls_back_and_no_later_wave_begins() {
    for seed in 0..CASES {
        let rng = &mut seeded(seed);
        let old = Cluster::random(rng);
        let (mut new, broken) = (old.clone(), one_of(&old.serving, rng));
        if seed % 3 == 0 && old.edges.iter().any(|edge| *edge != broken) {
            new.node_vars
                .insert(broken, "firewall: { deny: [10.8.0.8/29, 192.0.2.8/29] }");
        } else {
            new.node_vars.insert(broken, "hello: { port: 9999 }");
            match seed % 3 {
                1 => new.text = "Goodbye",
                2 => new.port = 8082,
                _ => {}
            }
        }
        let (outcome, activated, plan) = roll(&old, &new, rng);
        let told = format!("seed {seed}: {old:?}\n{new:?}\n{outcome:?} after {activated:?}");
        assert!(matches!(outcome, Outcome::RolledBack { .. }), "{told}");
        let wave = |node: &str| {
            plan.waves
                .iter()
                .position(|wave| wave.iter().any(|it| it.as_str() == node))
        };
        let last = activated
            .iter()
            .filter_map(|node| wave(node.as_str()))
            .max();
        assert_eq!(last, wave(&format!("n{broken}")), "{told}");
    }
}

#[test]
fn no_policy_leaves_an_edge_with_a_site_that_was_not_judged() {
    for seed in 0..CASES / 2 {
        let rng = &mut seeded(seed);
        let mut old = Cluster::random(rng);
        (old.policy, old.wave) = ("on_failure: stop, on_newer_commit: stop,", 1);
        old.serving = [old.order[3]].into();
        let mut new = old.clone();
        (new.typo, new.text) = (1, "Goodbye");
        let (outcome, _, plan) = roll(&old, &new, rng);
        let told = format!("seed {seed}: {new:?}\n{outcome:?}");
        let Outcome::RolledBack { kept, .. } = outcome else {
            panic!("{told}");
        };
        let is_edge = |node: &NodeName| new.edges.contains(&number(node).parse().unwrap());
        assert!(!kept.iter().any(is_edge), "{told}");
        let waits = plan.on_newer_commit == OnNewerCommit::Wait;
        assert_eq!(waits, new.edges != new.serving, "{told}");
    }
}

#[test]
fn an_instance_that_is_asked_at_a_new_address_is_not_excused() {
    let rng = &mut seeded(0);
    let mut old = Cluster::random(rng);
    (old.edges, old.serving, old.at_home) = ([0, 1].into(), [0, 1].into(), None);
    let mut new = old.clone();
    let moved = "haproxy: { local_address: 127.0.0.2 }";
    new.node_vars.insert(0, moved);
    let (outcome, ..) = roll(&old, &new, rng);
    assert!(matches!(outcome, Outcome::RolledBack { .. }), "{outcome:?}");
}
