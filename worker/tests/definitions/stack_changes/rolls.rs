//! Which changes of a stack are rolled as an application's alone.

use jiff::Timestamp;
use windlass_engine::observed::Observed;
use windlass_engine::plan::{self, Input, Outline, Plan};
use windlass_engine::regression::{Behaviour, Comparison, MachineFacts, TurnScope};
use windlass_model::model;
use windlass_model::release::Bundle;
use windlass_render::component;

use super::{FILE, cluster};
use crate::definitions::fixture::Repository;
use crate::definitions::together::everything;
use crate::definitions::topologies::holding;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;
const WIKI: &str = "services:
  web:
    image: wiki:1
    ports: ['8100:80']
    environment: { MODE: quiet, KEY: '${wiki_key}' }
x-secrets: [wiki_key]
";
const AGENT: (&str, &str) = (
    "stacks/agent/compose.yaml",
    "services: { agent: { image: 'agent:1', cap_add: [NET_ADMIN] } }\n",
);

pub(super) fn wiki() -> Repository {
    let site = "hosts: [wiki.example.org]\non: { role: swarm }\nport: 8100\n";
    cluster(&["vps1"], "swarm")
        .with(&[(FILE, WIKI), ("sites/wiki.yaml", site), AGENT])
        .with_secret("wiki_key", "the first key")
}

pub(super) fn plan(old: &Bundle, new: &Repository) -> (Plan, Bundle) {
    let held = old.releases.iter();
    let held = held.map(|(node, release)| (node.clone(), holding(release, NOW)));
    let observed = Observed {
        nodes: held.collect(),
        ..Observed::default()
    };
    let model = model::load(&new.snapshot).model.unwrap();
    let (outline, bundle) = (Outline::new(&model, None), new.bundle());
    let plan = plan::make(&Input::new(&outline, &bundle, "", &observed, None, NOW));
    assert!(!plan.turns.is_empty());
    (plan, bundle)
}

fn is_application_roll(old: &Bundle, new: &Repository) -> bool {
    plan(old, new).0.application_roll.is_some()
}

#[test]
fn a_release_a_variable_or_a_secret_is_an_application_roll_unless_more_changes() {
    let old = wiki();
    let (held, release) = (old.bundle(), old.clone().edited(FILE, "wiki:1", "wiki:2"));
    let more = |file: &str, from: &str, to: &str| release.clone().edited(file, from, to);
    let checker = "components/stacks/component.yaml";
    for (case, new, wanted) in [
        ("tag", release.clone(), true),
        ("variable", old.clone().edited(FILE, "quiet", "loud"), true),
        ("secret", old.with_secret("wiki_key", "another key"), true),
        ("port", more(FILE, "8100:80", "8100:81"), false),
        ("site", more("sites/wiki.yaml", "wiki.", "w."), false),
        ("privileged", more(AGENT.0, "agent:1", "agent:2"), false),
        (
            "check",
            more(checker, "stacks check", "stacks  check"),
            false,
        ),
    ] {
        assert_eq!(is_application_roll(&held, &new), wanted, "{case}");
    }
}

#[test]
fn new_sources_are_an_application_roll() {
    let dockerfile = ("stacks/wiki/Dockerfile", "FROM wiki:1\n");
    let old = wiki().edited(FILE, "image: wiki:1", "build: .");
    let old = old.with(&[dockerfile]);
    let new = old.clone().edited(dockerfile.0, "wiki:1", "wiki:2");
    assert!(is_application_roll(&old.bundle(), &new));
}

#[test]
fn no_component_makes_an_ordinary_roll_of_a_new_tag() {
    let old = everything().with(&[(FILE, "services: { web: { image: 'wiki:1' } }\n")]);
    let new = old.clone().edited(FILE, "wiki:1", "wiki:2");
    let plan = plan(&old.bundle(), &new).0;
    let changes = plan.turns.values().flat_map(|turn| &turn.changes);
    let paths = Vec::from_iter(changes.map(|file| file.path.as_str()));
    assert!(plan.application_roll.is_some(), "{paths:?}");
}

#[test]
fn a_stack_that_reaches_its_machine_is_never_rolled_so() {
    let device = "{ driver_opts: { type: none, o: bind, device: /srv } }";
    for (keys, volume, wanted) in [
        ("volumes: ['data:/data']", "{}", true),
        ("volumes: ['data:/data']", device, false),
        ("volumes: ['data:/data', '/etc:/host:ro']", "{}", false),
        ("volumes: ['data:/data'], network_mode: host", "{}", false),
    ] {
        let text = format!(
            "services: {{ agent: {{ image: 'agent:1', {keys} }} }}\nvolumes: {{ data: {volume} }}\n"
        );
        let old = wiki().with(&[(AGENT.0, &text)]);
        let new = old.clone().edited(AGENT.0, "agent:1", "agent:2");
        assert_eq!(is_application_roll(&old.bundle(), &new), wanted, "{text}");
    }
}

#[test]
fn it_compares_sites_and_services_but_no_ports_or_names() {
    let (old, node) = (wiki(), "vps1".parse().unwrap());
    let new = old.clone().edited(FILE, "wiki:1", "wiki:2");
    let (plan, bundle) = plan(&old.bundle(), &new);
    let model = model::load(&new.snapshot).model.unwrap();
    let components = component::load(&new.snapshot).0;
    let comparison = Comparison::new(&model, &components, &bundle, &plan);
    let behaviour = |unit: &str| {
        let facts = format!("address 192.0.2.11\nlisten * 53\nlisten * 25\n{unit}\nend");
        let mut behaviour = Behaviour::default();
        let facts = MachineFacts::parse(&facts).unwrap();
        behaviour.machines.insert("vps1".parse().unwrap(), facts);
        behaviour
    };
    let (before, after) = (behaviour("running cron"), behaviour("failed cron"));
    let queries = comparison.baseline_queries(&plan, &before);
    let dials = |port: u16| queries.iter().any(|(query, _)| query.to.port() == port);
    assert_eq!([80, 53, 25].map(dials), [true, false, false]);
    let scope = TurnScope::new(&plan, &node, [].into());
    assert_eq!(comparison.regressions(&scope, &before, &after).len(), 1);
}
