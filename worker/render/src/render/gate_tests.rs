//! Each form of a gate with the probes that follow from it, and what is reported of wrong ones.

use std::fmt::Write as _;

use windlass_model::gate::{Gate, HealthRequest, Probe};

use super::RenderCache;
use super::example::{FILE, edited, errors, rendered};

const GATES: &str = r#"before:
  - tcp: { port: 22 }
    deadline: 1m
gates:
  - http: { url: "https://{{ node.name }}.example.org:8443/a", status: [204], body: ok, verify: false }
  - http: { site: blog, on: public6, status: [301] }
    when: node.name == "vps1"
  - tls: { certificate: every, port: 8443, days_left: 3 }
  - tcp: { port: 22, on: public6 }
    when: node.name == "vps1"
  - dns: { name: www.example.org, type: A, answer: [10.80.0.11], port: 5353 }
  - dns: { zone: example.org, expect: authoritative }
"#;

const WRONG: [&str; 15] = [
    "http: { site: blgo }",
    "http: { url: \"ftp://{{ node.name }}/\" }",
    "http: { url: \"https://{{ nodde.name }}/\" }",
    "http: { site: every, url: http://a.example/ }",
    "http: { body: a }",
    "tls: { certificate: nothing }",
    "tcp: { port: 22, on: public6 }",
    "closed: { tcp: 22, on: public6 }",
    "dns: { zone: example.og, expect: serial }",
    "dns: { zone: every }",
    "dns: { port: 5353 }",
    "dns: { zone: every, name: a.example, type: A, answer: [10.0.0.1] }",
    "command: cat {{ secrets.stats_password }}",
    "command: \"true\"\n    tcp: { port: 22 }",
    "hold: 3s",
];

#[test]
fn each_form_of_a_gate_becomes_a_probe() {
    let snapshot = edited(FILE, "gates:\n", GATES);
    let result = rendered(&snapshot, &mut RenderCache::default());
    let Some(bundle) = result.bundle else {
        panic!("{:#?}", errors(&result.findings));
    };
    let mut text = String::new();
    for release in bundle.releases.values() {
        for gate in &release.meta.gates {
            writeln!(text, "{}", serde_json::to_string(gate).unwrap()).unwrap();
        }
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_wrong_gate_is_reported_where_it_is_written() {
    let mut text = String::new();
    for gate in WRONG {
        let snapshot = edited(FILE, "gates:\n", &format!("gates:\n  - {gate}\n"));
        let result = rendered(&snapshot, &mut RenderCache::default());
        writeln!(text, "{gate}").unwrap();
        for error in errors(&result.findings) {
            writeln!(text, "  {error}").unwrap();
        }
    }
    insta::assert_snapshot!(text);
}

/// The gates of vps1 that these entries add.
fn added(entries: &str) -> Vec<Gate> {
    let of_vps1 = |entries: &str| {
        let snapshot = edited(FILE, "gates:\n", &format!("gates:\n{entries}"));
        let result = rendered(&snapshot, &mut RenderCache::default());
        let Some(bundle) = result.bundle else {
            panic!("{:#?}", errors(&result.findings));
        };
        bundle.releases["vps1"].meta.gates.clone()
    };
    let (mut gates, usual) = (of_vps1(entries), of_vps1(""));
    gates.retain(|gate| !usual.contains(gate));
    gates
}

#[test]
fn a_template_gives_the_same_gate_as_its_result_written_out() {
    // Each value is marked, and is written once as it is and once as a template.
    let marked = "  - http: { site: <blog>, status: [<301>, 302], verify: <false>, on: <public> }
    hold: <1m>
    deadline: <90>
    scope: <cluster>
    label: site
  - tls: { certificate: <wildcard>, port: <8443>, days_left: <3>, on: <public> }
    label: certificate
  - tcp: { port: <23>, on: <public> }
    from: <vps2>
  - closed: { tcp: <24>, on: <public> }
  - dns: { name: www.example.org, type: <A>, answer: [10.80.0.11], port: <5353> }
  - dns: { zone: <example.org>, expect: <authoritative>, on: <public> }
";
    let plain = added(&marked.replace(['<', '>'], ""));
    let templates = marked.replace('<', "\"{{ '").replace('>', "' }}\"");
    assert_eq!(plain.len(), 6, "{plain:#?}");
    assert_eq!(added(&templates), plain);
}

#[test]
fn a_template_may_give_a_whole_list_and_sees_the_items_of_each() {
    let templates = r#"  - http: { url: "http://a.example/", status: ["{{ [200, 302] }}"] }
  - dns: { name: a.example, type: A, answer: ["{{ [node.addresses.public, '10.0.0.2'] | json }}"] }
  - { each: "port in [23, 24, 0]", when: port > 0, closed: { tcp: "{{ port }}" } }
"#;
    let plain = r#"  - http: { url: "http://a.example/", status: [200, 302] }
  - dns: { name: a.example, type: A, answer: [10.80.0.11, 10.0.0.2] }
  - closed: { tcp: 23 }
  - closed: { tcp: "24" }
"#;
    assert_eq!(added(templates), added(plain));
}

#[test]
fn an_owners_command_with_the_text_of_another_probe_stays_a_command() {
    let node = "vps2".parse().unwrap();
    let request = HealthRequest {
        scheme: Default::default(),
        host: "a.example.org".to_owned(),
        path: "/".to_owned(),
        forwarded_https: false,
        statuses: Vec::new(),
    };
    let instance = request.to("192.0.2.1:81".parse().unwrap());
    let mut other = added("  - command: 'true'\n").remove(0);
    for probe in [Probe::Login { node }, Probe::Instance(instance)] {
        other.probe = probe;
        let stored = serde_json::json!(other);
        let text = &stored["probe"]["command"]["run"];
        let gates = added(&format!("  - command: {text}\n"));
        let read: Gate = serde_json::from_value(serde_json::json!(gates[0])).unwrap();
        let run = text.as_str().unwrap().to_owned();
        assert_eq!(read.probe, Probe::Command { run, timeout: 30 });
    }
}

#[test]
fn a_gate_from_another_node_waits_for_that_node() {
    let gates = added(
        "  - { each: \"name in ['vps1', 'vps2', 'worker']\", closed: { tcp: 24 }, from: \"{{ name }}\" }\n",
    );
    let shown = gates.iter().map(|gate| {
        let origin = gate.probe.origin().cloned().map(String::from);
        (gate.label.as_str(), origin, gate.needs.len())
    });
    let from = |name: &str| Some(name.to_owned());
    assert_eq!(
        shown.collect::<Vec<_>>(),
        [
            (
                "edge: 10.80.0.11:24 is closed from vps1 on vps1",
                from("vps1"),
                0
            ),
            (
                "edge: 10.80.0.11:24 is closed from vps2 on vps1",
                from("vps2"),
                1
            ),
            ("edge: 10.80.0.11:24 is closed on vps1", None, 0),
        ]
    );
}

#[test]
fn a_wrong_template_or_origin_is_reported_at_its_value() {
    let mut text = String::new();
    for gate in [
        "tcp: { port: \"{{ 70000 }}\" }",
        "tcp: { port: 70000 }",
        "tcp: { port: http }",
        "tcp: { port: {{ vars.port }} }",
        "tcp: { port: \"{{ nodde.port }}\" }",
        "tcp: { port: \"{{ secrets.stats_password }}\" }",
        "closed: { tcp: 22, on: \"{{ '' }}\" }",
        "{ tcp: { port: 22 }, hold: \"{{ 'long' }}\" }",
        "{ tcp: { port: 22 }, scope: clustr }",
        "{ tcp: { port: 22 }, from: vps22 }",
        "{ tcp: { port: 22 }, form: vps2 }",
        "{ command: \"true\", from: vps2 }",
        "http: { site: blog, from: vps2 }",
        "http: { site: blog, status: [\"{{ [] }}\"] }",
        "dns: { name: a.example, type: A, answer: [\"{{ [] | json }}{{ node.name[:0] }}\"] }",
    ] {
        let snapshot = edited(FILE, "gates:\n", &format!("gates:\n  - {gate}\n"));
        let result = rendered(&snapshot, &mut RenderCache::default());
        assert!(result.bundle.is_none(), "{gate}");
        writeln!(text, "{gate}\n  {}", errors(&result.findings).join("\n  ")).unwrap();
    }
    insta::assert_snapshot!(text);
}
