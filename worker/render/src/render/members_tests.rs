//! Components whose nodes know of each other: `members`, keys of each node, gates about others.

use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::model::example::{self, put};
use windlass_model::release::Bundle;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;

use super::example::{errors, materials};
use super::{Inputs, RenderCache, RenderResult, render};
use crate::component;

const FILE: &str = "components/link/component.yaml";
const LINK: &str = r#"name: link
on: { role: edge }
secrets: [{ name: link, make: wireguard, each: node }, { name: word, make: random }]
files:
  - { path: /etc/own, content: "{{ secrets | json }}", secret: true }
  - path: /etc/others
    content: "{% for other in members %}{{ other.name }} {{ keys.link[other.name] }};{% endfor %}"
"#;
const HALF: &str = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=";

fn snapshot(more: &str) -> Snapshot {
    let mut snapshot = example::snapshot();
    put(&mut snapshot, FILE, &format!("{LINK}{more}"));
    put(&mut snapshot, "keys/link.vps1.pub", &format!("{HALF}\r\n"));
    snapshot
}

fn rendered(snapshot: &Snapshot, cache: &mut RenderCache) -> RenderResult {
    let mut materials = materials();
    for name in ["link.vps1", "link.vps2", "word"] {
        let secret = SecretText::new(&format!("of {name}"));
        materials.secrets.insert(name.to_owned(), secret);
    }
    let (components, found) = component::load(snapshot);
    assert_eq!(found, Findings::default());
    let inputs = Inputs {
        snapshot,
        model: &model::load(snapshot).model.unwrap(),
        components: &components,
        materials: &materials,
    };
    render(inputs, cache)
}

fn bundle(snapshot: &Snapshot, cache: &mut RenderCache) -> Bundle {
    let result = rendered(snapshot, cache);
    assert_eq!(errors(&result.findings), [""; 0]);
    result.bundle.unwrap()
}

fn file(bundle: &Bundle, node: &str, path: &str) -> String {
    let release = &bundle.releases[&node.parse::<windlass_model::ids::NodeName>().unwrap()];
    let path: windlass_model::ids::NodePath = path.parse().unwrap();
    String::from_utf8_lossy(&release.contents[&path]).into_owned()
}

/// The gates of vps1, each with the nodes that it needs.
fn gates(written: &str) -> Vec<String> {
    let bundle = bundle(&snapshot(written), &mut RenderCache::default());
    let mut releases = bundle.releases.values();
    let own = releases.find(|own| own.meta.node.as_str() == "vps1");
    let gates = own.unwrap().meta.gates.iter();
    let line = |gate: &windlass_model::gate::Gate| {
        let needs = gate.needs.iter().map(|node| format!(", after {node}"));
        gate.label.clone() + &needs.collect::<String>()
    };
    gates.map(line).collect()
}

#[test]
fn a_node_gets_its_own_secret_and_the_public_halves_of_all() {
    let (mut snapshot, mut cache) = (snapshot(""), RenderCache::default());
    let first = bundle(&snapshot, &mut cache);
    for node in ["vps1", "vps2"] {
        let own = format!(r#"{{"link":"of link.{node}","word":"of word"}}"#);
        assert_eq!(file(&first, node, "/etc/own"), own);
    }
    assert!(file(&first, "vps2", "/etc/others").starts_with(&format!("vps1 {HALF};vps2 ")));
    let missing: Vec<&str> = first.incomplete.iter().map(|own| &*own.message).collect();
    assert_eq!(missing, ["keys/link.vps2.pub is missing"]);

    let other = HALF.replace('h', "H");
    put(&mut snapshot, "keys/link.vps2.pub", &other);
    let second = bundle(&snapshot, &mut cache);
    let both = format!("vps1 {HALF};vps2 {other};");
    assert_eq!(file(&second, "vps1", "/etc/others"), both);
    assert!(second.incomplete.is_empty());
}

#[test]
fn what_is_no_public_half_reaches_no_file() {
    let private = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
    let with_more = format!("{HALF}\nendpoint 192.0.2.1:1");
    for (half, code) in [
        ("", "WL171"),
        (&with_more, "WL171"),
        (private, "WL170"),
        ("of link.vps2", "WL170"),
    ] {
        let mut snapshot = snapshot("");
        put(&mut snapshot, "keys/link.vps2.pub", half);
        let result = rendered(&snapshot, &mut RenderCache::default());
        let found = errors(&result.findings).join("\n");
        assert!(result.bundle.is_none(), "{half}");
        assert!(found.contains(code) && found.contains("keys/link.vps2.pub"));
    }
}

#[test]
fn another_file_among_the_public_halves_is_reported() {
    let mut snapshot = snapshot("");
    assert_eq!(model::load(&snapshot).findings.len(), 0);
    put(&mut snapshot, "keys/id_ed25519", "private");
    assert_eq!(model::load(&snapshot).findings.len(), 1);
}

#[test]
fn a_gate_about_another_node_waits_for_its_turn() {
    let written = "gates:\n  - each: other in members\n    label: '{{ other.name }} answers'\n    \
        command: ping {{ other.addresses.public }}\n";
    let both = [
        "link: vps1 answers on vps1",
        "link: vps2 answers on vps1, after vps2",
    ];
    assert_eq!(gates(written), both);
    let others = format!("{written}    when: other.name != node.name\n");
    assert_eq!(gates(&others), both[1..]);
}

#[test]
fn gates_with_one_label_are_all_asked_unless_they_ask_the_same() {
    let written = r#"vars: { ports: [1, 2, 1] }
gates:
  - { each: port in vars.ports, label: "it\n answers", command: "nc -z localhost {{ port }}" }
  - { label: it answers, tcp: { port: 22 } }
  - command: "set -u\none"
  - command: "set -u\ntwo"
"#;
    let labels = [
        "it answers",
        "it answers (2)",
        "it answers (3)",
        "set -u",
        "set -u (2)",
    ];
    let labels = labels.map(|label| format!("link: {label} on vps1"));
    assert_eq!(gates(written), labels);
}

#[test]
fn a_wrong_declaration_is_reported_at_its_line() {
    let mut text = String::new();
    for entry in [
        "{ name: a, make: wiregaurd }",
        "{ name: a, each: site }",
        "{ name: a, mkae: rsa }",
        "{ make: rsa }",
        "{ name: sites.auth, make: random }",
        "{ name: link, make: rsa, each: node }",
        "link",
        "word",
    ] {
        let mut snapshot = snapshot("");
        let other = format!("name: other\non: all\nsecrets:\n  - {entry}\n");
        put(&mut snapshot, "components/other/component.yaml", &other);
        let found = errors(&component::load(&snapshot).1);
        text += &format!("{entry}\n  {}\n", found.join("\n  "));
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_component_precedes_others_that_do_not_know_it() {
    let order = |precedes: &str| {
        let mut snapshot = snapshot(precedes);
        for name in ["first", "following"] {
            let file = format!("components/{name}/component.yaml");
            put(&mut snapshot, &file, &format!("name: {name}\non: all\n"));
        }
        let (components, found) = component::load(&snapshot);
        let names: Vec<String> = components.iter().map(|it| it.name().to_string()).collect();
        (names.join(" "), found.len())
    };
    assert_eq!(order(""), ("first following link".to_owned(), 0));
    let earlier = ("link first following".to_owned(), 0);
    assert_eq!(order("precedes: [first, absent]\n"), earlier);
    assert_eq!(order("precedes: [first]\nafter: [first]\n").1, 1);
}

#[test]
fn templates_see_what_all_nodes_promise() {
    let more = r#"  - path: /etc/monitor
    content: "{% for g in gates %}{% if g.component == 'link' %}{{ g.node }} {{ g.kind }} {{ g.watch }} {{ g.connect | default(value='') }};{% endif %}{% endfor %}"
before: [{ command: "true" }]
gates: [{ tcp: { port: 7 }, when: node.name == "vps2" }]
watch: [{ command: "true", when: node.name == "vps1" }]
"#;
    let bundle = bundle(&snapshot(more), &mut RenderCache::default());
    let mut seen: Vec<String> = file(&bundle, "vps1", "/etc/monitor")
        .split_terminator(';')
        .map(str::to_owned)
        .collect();
    seen.sort();
    assert_eq!(seen, ["vps1 command true ", "vps2 tcp false 10.80.0.12:7"]);
}

/// The first error of the component with these further lines.
fn refused(more: &str) -> String {
    let snapshot = snapshot(more);
    let mut findings = component::load(&snapshot).1;
    if !findings.has_errors() {
        findings = rendered(&snapshot, &mut RenderCache::default()).findings;
    }
    errors(&findings).first().cloned().unwrap_or_default()
}

#[test]
fn mistakes_with_urls_members_and_once_lead_to_their_lines() {
    let digest = "a".repeat(64);
    let url = |keys: &str| format!("  - {{ path: /opt/x, {} }}\n", keys.replace("SUM", &digest));
    for (more, words) in [
        (url("url: 'https://a.example/x'"), "needs `sha256`"),
        (url("content: x, inside: y"), "only with `url`"),
        (
            url("url: 'file:///etc/x', sha256: SUM"),
            "not an http or https URL",
        ),
        (
            url("url: 'https://me:word@a.example/', sha256: SUM"),
            "without a password",
        ),
        (
            url("url: \"https://a.example/\\nsha256 0\", sha256: SUM"),
            "not an http",
        ),
        (
            url("url: 'https://a.example/{{ secrets.word }}', sha256: SUM"),
            "cannot use secrets",
        ),
        (
            url("url: 'https://a.example/', sha256: abc"),
            "64 hexadecimal digits",
        ),
        (
            url("url: 'https://a.example/', sha256: SUM, inside: --help"),
            "one file in an archive",
        ),
        (
            "members: { state: echo none }\n".to_owned(),
            "needs `units`",
        ),
        (
            "remove: [{ run: x, once: true }]\n".to_owned(),
            "only in `apply`",
        ),
        (
            "watch: [{ command: '{{ gates }}' }]\n".to_owned(),
            "no value `gates`",
        ),
    ] {
        let told = refused(&more);
        assert!(
            told.contains(words) && told.contains(":8:"),
            "{more}: {told}"
        );
    }
    assert_eq!(refused(&url("url: 'https://a.example/x', sha256: SUM")), "");
}

#[test]
fn a_command_changes_only_if_it_runs_a_script_of_the_folder() {
    let mut snapshot = snapshot("apply: [{ run: cat a.sh }, { run: sh a.sh }]\n");
    put(
        &mut snapshot,
        "components/link/a.sh",
        "echo 'from the folder'",
    );
    let bundle = bundle(&snapshot, &mut RenderCache::default());
    let link = bundle.releases["vps1"]
        .meta
        .component(&"link".parse().unwrap());
    let apply = &link.unwrap().apply;
    assert_eq!(apply[0].command.run.body, "cat a.sh");
    assert!(apply[1].command.run.body.contains("from the folder"));
}
