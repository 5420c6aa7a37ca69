//! Small releases for the tests of plan, roll and reports.

#![expect(clippy::unwrap_used, reason = "only tests use this")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use windlass_model::gate::{Gate, GateScope, Probe, WatchOptions};
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};
use windlass_model::model::Policy;
use windlass_model::model::scalars::Percent;
use windlass_model::release::{
    Apply, Bundle, Command, FileMeta, Members, Release, ReleaseComponent, ReleaseMeta,
};
use windlass_model::stored::release_digest;

use super::{Adopt, Input, InstanceChecks, Inventory, Outline, Plan, RollbackCount, make};
use crate::observed::{NodeObservation, NodeState, Observed, StateReply};

pub fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

pub fn path(text: &str) -> NodePath {
    text.parse().unwrap()
}

pub fn cluster() -> ClusterName {
    "example".parse().unwrap()
}

fn command(component: &ComponentName, label: &str) -> Command {
    Command {
        component: component.clone(),
        label: label.to_owned(),
        run: format!("do {label}").into(),
        timeout: 30,
    }
}

/// A component that reloads, stops, drains and undrains under its own name.
pub fn component(name: &str, when: &[&str]) -> ReleaseComponent {
    let name: ComponentName = name.parse().unwrap();
    let one = |verb: &str| vec![command(&name, &format!("{verb} {name}"))];
    ReleaseComponent {
        packages: vec![format!("{name}-package")],
        checks: Vec::new(),
        apply: vec![Apply {
            alone: false,
            once: false,
            when: when.iter().map(|glob| (*glob).to_owned()).collect(),
            command: command(&name, &format!("reload {name}")),
        }],
        drain: one("drain"),
        undrain: one("undrain"),
        remove: one("stop"),
        units: vec![format!("{name}.service")],
        takeover: Vec::new(),
        members: None,
        needs: Vec::new(),
        watch: Vec::new(),
        name,
    }
}

/// The same with `members`.
pub fn member(name: &str) -> ReleaseComponent {
    let members = Members {
        state: "ask".into(),
        address: String::new(),
        bootstrap: Vec::new(),
        invite: None,
        join: None,
        forget: None,
        settle: 60,
        deadline: 600,
        after: Vec::new(),
    };
    ReleaseComponent {
        members: Some(members),
        ..component(name, &[])
    }
}

/// An empty text is silence.
pub fn says(said: &str) -> StateReply {
    StateReply {
        said: Some(said.to_owned())
            .filter(|own| !own.is_empty())
            .ok_or_else(|| "no answer".to_owned()),
        runs: false,
        by_hand: false,
        busy: false,
        awaits_turn: false,
    }
}

pub fn gate(label: &str, component: &str) -> Gate {
    Gate {
        label: label.to_owned(),
        component: component.parse().unwrap(),
        probe: Probe::Tcp {
            connect: "127.0.0.1:1".parse().unwrap(),
        },
        hold: 5,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
        watch: WatchOptions::default(),
    }
}

/// A release of files given as (path, component, content).
pub fn release(
    name: &str,
    commit: &str,
    files: &[(&str, &str, &str)],
    components: Vec<ReleaseComponent>,
    gates: Vec<Gate>,
) -> Release {
    let mut metas = BTreeMap::new();
    let mut contents: BTreeMap<NodePath, Arc<[u8]>> = BTreeMap::new();
    let mut sources = BTreeMap::new();
    for (at, component, content) in files {
        let source = format!("components/{component}/{}", at.replace('/', "_"));
        sources.insert(source.clone(), Digest::of(content.as_bytes()));
        let meta = FileMeta {
            digest: Digest::of(content.as_bytes()),
            mode: "0644".to_owned(),
            owner: "root:root".to_owned(),
            component: component.parse().unwrap(),
            secret: false,
            serial: false,
            fetched: false,
            inputs: vec![source],
        };
        metas.insert(path(at), meta);
        contents.insert(path(at), Arc::from(content.as_bytes()));
    }
    let mut meta = ReleaseMeta {
        commit: commit.to_owned(),
        files: metas,
        components,
        gates,
        sources,
        ..ReleaseMeta::empty(cluster(), node(name))
    };
    meta.digest = release_digest(&meta, &meta.files);
    Release { meta, contents }
}

pub fn bundle(commit: &str, releases: Vec<Release>) -> Bundle {
    let releases = releases.into_iter().map(|r| (r.meta.node.clone(), r));
    Bundle::new(commit.to_owned(), releases.collect())
}

pub fn state(current: Option<&Release>) -> NodeState {
    NodeState {
        boot_id: "boot".to_owned(),
        clock: now().as_second(),
        cluster: current.map(|_| cluster()),
        fence: 6,
        holder: "worker".to_owned(),
        current: current.map(|release| release.meta.clone()),
        ..NodeState::default()
    }
}

/// 2026-11-22T20:00:00Z, without the parsing that searches would do a million times.
pub fn now() -> jiff::Timestamp {
    jiff::Timestamp::constant(1_795_377_600, 0)
}

/// The defaults, with nothing limited.
pub fn policy() -> Policy {
    let mut policy = Policy::default();
    policy.limits.dns_records = Percent::new(100);
    policy.limits.backends = Percent::new(100);
    policy.limits.files = Percent::new(100);
    policy
}

/// All that `make` takes, owned, so that a test changes one thing and plans.
pub struct PlanFixture {
    pub renamed_from: Option<ClusterName>,
    pub policy: Policy,
    pub bundle: Bundle,
    pub observed: Observed,
    pub incomplete: bool,
    pub base: Option<Inventory>,
    pub target: Inventory,
    pub quarantined: BTreeSet<Digest>,
    pub tried: Option<RollbackCount>,
    pub settled: bool,
    pub retry: bool,
    pub adopt: Adopt,
    pub retired: BTreeSet<NodeName>,
    pub jumps: BTreeMap<NodeName, Vec<NodeName>>,
    pub comes_after: BTreeMap<ComponentName, Vec<ComponentName>>,
    pub tunnels: Vec<ComponentName>,
    pub release_fences: BTreeMap<NodeName, u64>,
}

impl PlanFixture {
    pub fn new(bundle: Bundle, states: Vec<(&str, NodeState)>) -> Self {
        let seen = |(name, state)| (node(name), NodeObservation::State(Box::new(state)));
        Self {
            renamed_from: None,
            policy: policy(),
            bundle,
            observed: Observed {
                nodes: states.into_iter().map(seen).collect(),
                found: BTreeMap::new(),
            },
            incomplete: false,
            base: Some(Inventory::default()),
            target: Inventory::default(),
            quarantined: BTreeSet::new(),
            tried: None,
            settled: false,
            retry: false,
            adopt: Adopt::default(),
            retired: BTreeSet::new(),
            jumps: BTreeMap::new(),
            comes_after: BTreeMap::new(),
            tunnels: Vec::new(),
            release_fences: BTreeMap::new(),
        }
    }

    pub fn state(&mut self, name: &str) -> &mut NodeState {
        match self.observed.nodes.get_mut(&node(name)) {
            Some(NodeObservation::State(state)) => state,
            other => panic!("{name} is {other:?}"),
        }
    }

    pub fn plan(&self) -> Plan {
        let order: Vec<NodeName> = self.bundle.releases.keys().cloned().collect();
        let edge = |name: &NodeName| (name.clone(), BTreeSet::from(["edge".to_owned()]));
        let outline = Outline {
            cluster: cluster(),
            renamed_from: self.renamed_from.clone(),
            roles: order.iter().map(edge).collect(),
            order,
            retired: self.retired.clone(),
            jumps: self.jumps.clone(),
            addresses: BTreeMap::new(),
            policy: self.policy.clone(),
            inventory: self.target.clone(),
            instances: InstanceChecks::default(),
            traffic: BTreeMap::new(),
            comes_after: self.comes_after.clone(),
            tunnels: self.tunnels.clone(),
        };
        make(&Input {
            outline: &outline,
            bundle: &self.bundle,
            incomplete: self.incomplete,
            subject: "Add a site",
            observed: &self.observed,
            base: self.base.as_ref(),
            base_instances: None,
            release_fences: &self.release_fences,
            quarantined: &self.quarantined,
            tried: self.tried,
            settled: self.settled,
            retry: self.retry,
            adopt: &self.adopt,
            now: now(),
        })
    }
}
