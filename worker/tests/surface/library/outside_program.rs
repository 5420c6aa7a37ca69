//! A program written against release 0.3.0. If it stops compiling, so do the programs of others:
//! fix the library, not this file.

use std::collections::BTreeMap;

use windlass::cli::Exit;
use windlass::overview::concern::ConcernKind;
use windlass::ports::Prober;
use windlass_core::gate::{Gate, GateScope, Probe, ProbeResult};
use windlass_core::observed::{HeldAddresses, NodeObservation, NodeState, Observed};
use windlass_core::plan::{self, ChangeKind, Input, Outline, Plan};
use windlass_core::release::{Bundle, ReleaseMeta};
use windlass_core::render::{Inputs, RenderCache, RenderResult, render};
use windlass_core::secrets::{RenderSecrets, SecretText};
use windlass_core::snapshot::Snapshot;
use windlass_core::{component, model};

const NOW: i64 = 1_800_000_000;

const CLUSTER: &str = "
name: example
domain: example.org
networks: { public: 192.0.2.0/24 }
edge: { role: web, network: public }
order: [vps1]
";

const NODE: &str = "
roles: [web]
addresses: { public: 192.0.2.11 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd]
";

const COMPONENT: &str = "
name: motd
description: Greets whoever logs in.
on: { role: web }
files: [{ path: /etc/motd, template: motd.tera }]
gates: [{ command: test -s /etc/motd }]
";

fn load_and_render(template: &str) -> (Outline, Bundle) {
    let files = [
        ("cluster.yaml", CLUSTER),
        ("nodes/vps1.yaml", NODE),
        ("components/motd/component.yaml", COMPONENT),
        ("components/motd/motd.tera", template),
    ];
    let snapshot = Snapshot::of_texts(&"1".repeat(40), files);
    let model::Loaded { model, findings } = model::load(&snapshot);
    let model = model.unwrap_or_else(|| panic!("{findings:?}"));
    let (components, findings) = component::load(&snapshot);
    assert!(!findings.has_errors(), "{findings:?}");
    let inputs = Inputs {
        snapshot: &snapshot,
        model: &model,
        components: &components,
        materials: &RenderSecrets::none(SecretText::new("placeholder")),
    };
    let RenderResult { bundle, findings } = render(inputs, &mut RenderCache::default());
    let bundle = bundle.unwrap_or_else(|| panic!("{findings:?}"));
    (Outline::from_model(&model), bundle)
}

fn plan_against(current: &ReleaseMeta, outline: &Outline, bundle: &Bundle) -> Plan {
    let state = NodeState {
        boot_id: String::new(),
        clock: NOW,
        cluster: Some(current.cluster.clone()),
        fence: 0,
        holder: String::new(),
        current: Some(current.clone()),
        previous: None,
        attempt: None,
        standing: None,
        drift: BTreeMap::new(),
        rolled_back: Vec::new(),
        components: BTreeMap::new(),
        failed: Vec::new(),
        addresses: HeldAddresses::default(),
    };
    let observed = Observed {
        nodes: [(current.node.clone(), NodeObservation::State(state.into()))].into(),
        found: BTreeMap::new(),
    };
    let now = jiff::Timestamp::from_second(NOW).unwrap();
    plan::make(&Input::new(outline, bundle, "Greet", &observed, None, now))
}

/// Answers with what it was asked to probe.
struct EchoProber;

impl Prober for EchoProber {
    async fn probe(&self, gate: &Gate) -> ProbeResult {
        let seen = match &gate.probe {
            Probe::Command { run, timeout: _ } => run.clone(),
            Probe::Tcp { connect } | Probe::Closed { connect } => connect.to_string(),
            Probe::Dns { name, .. } | Probe::Tls { name, .. } => name.clone(),
            Probe::Http(request) => format!("{request:?}"),
        };
        let ok = match gate.scope {
            GateScope::Node => true,
            GateScope::Cluster => false,
        };
        ProbeResult { ok, seen }
    }
}

/// Only has to compile.
const _: fn(ConcernKind) -> Exit = |kind| match kind {
    ConcernKind::Stuck => Exit::Stuck,
    ConcernKind::BrokerAway
    | ConcernKind::Certificate
    | ConcernKind::DeadEvents
    | ConcernKind::Drift
    | ConcernKind::Members
    | ConcernKind::NodeAway
    | ConcernKind::Refused
    | ConcernKind::RepositoryAway
    | ConcernKind::RolledBack
    | ConcernKind::SiteDown => Exit::Findings,
};

#[tokio::test]
async fn it_loads_renders_and_plans() {
    let (outline, before) = load_and_render("Hello\n");
    let current = &before.releases["vps1"].meta;
    assert!(plan_against(current, &outline, &before).turns.is_empty());

    let (outline, after) = load_and_render("Welcome to {{ node.name }}\n");
    let plan = plan_against(current, &outline, &after);
    assert!(!plan.findings.has_errors(), "{:?}", plan.findings);
    let turn = &plan.turns["vps1"];
    let [change] = &turn.changes[..] else {
        panic!("{:?}", turn.changes);
    };
    assert_eq!(change.kind, ChangeKind::Replace);
    let content = &after.releases["vps1"].contents[&change.path];
    assert_eq!(content[..], *b"Welcome to vps1\n");

    let ProbeResult { ok, seen } = EchoProber.probe(&turn.gates[0]).await;
    assert_eq!((ok, seen.as_str()), (true, "test -s /etc/motd"));
}
