//! Each type, in a component of the owner's.

use serde_json::{Value, json};
use windlass_render::render::component_test_runner::run_component_tests;

use super::{app, assert_one, in_cluster, on_vps1, said, seen_by_app};
use crate::definitions::fixture::{Repository, lines};

const PEER: &str = "{ keys: { name: { type: text, required: true }, port: { type: port, default: 80 }, via: address } }";

fn typed(var_type: &str, value: &str) -> Repository {
    let component = app(&format!(
        "vars: {{ x: null }}\nvar_types: {{ x: {var_type} }}"
    ));
    in_cluster(component, "app", &format!("x: {value}"))
}

#[test]
fn ordinary_spellings_reach_the_template_in_one_form() {
    let cases: [(&str, &[&str], Value); 27] = [
        ("boolean", &["no", "Off", "'false'", "0"], json!(false)),
        ("boolean", &["yes", "ON", "true"], json!(true)),
        ("integer", &["8", "'8'", "8.0"], json!(8)),
        ("number", &["0.5", "'0.5'"], json!(0.5)),
        ("duration", &["300", "'300'", "5m", "5 min"], json!("300s")),
        ("duration", &["7200", "1h 60m"], json!("2h")),
        ("duration", &["500ms", "0.5"], json!("500ms")),
        ("{ type: duration, unit: s }", &["2m", "120"], json!(120)),
        (
            "size",
            &["1536M", "1.5G", "1536 mb", "1.5GiB"],
            json!("1536M"),
        ),
        ("{ type: size, unit: B }", &["2k", "2048"], json!(2048)),
        ("port", &["25", "'25'"], json!(25)),
        ("port_range", &["60-70", "'60:70'"], json!("60:70")),
        ("ports", &["53", "53/TCP"], json!("53/tcp")),
        ("address", &["'[2001:DB8:0::1]'"], json!("2001:db8::1")),
        (
            "{ type: address, brackets: true }",
            &["'::'"],
            json!("[::]"),
        ),
        (
            "network",
            &["10.0.0.0/255.0.0.0", "10.0.0.0/8"],
            json!("10.0.0.0/8"),
        ),
        ("network", &["10.0.0.1", "10.0.0.1/32"], json!("10.0.0.1")),
        ("hostname", &["Example.ORG."], json!("example.org")),
        ("endpoint", &["'[::1]:80'"], json!("[::1]:80")),
        ("text", &["7", "\"7\\n\""], json!("7")),
        ("lines", &["[a, b]", "\"a\\nb\""], json!("a\nb")),
        ("{ choice: [ROW, 301] }", &["row"], json!("ROW")),
        (
            "{ list: port }",
            &["[80, 443]", "'80, 443'", "80 443"],
            json!([80, 443]),
        ),
        ("{ list: text }", &["a b"], json!(["a b"])),
        ("{ map: boolean }", &["{ a: no }"], json!({ "a": false })),
        ("{ either: [port, hostname] }", &["'80'"], json!(80)),
        (
            PEER,
            &["{ name: a, via: ~ }"],
            json!({ "name": "a", "port": 80 }),
        ),
    ];
    for (var_type, spellings, expected) in cases {
        for value in spellings {
            let seen = seen_by_app(&typed(var_type, value), "vps2");
            assert_eq!(seen["x"], expected, "{var_type}: {value}");
        }
    }
}

const MISFITS: &[(&str, &str, &str)] = &[
    ("boolean", "maybe", "`x: false`"),
    ("boolean", "[true]", "not a list"),
    ("{ type: integer, min: 1, max: 9 }", "10", "from 1 to 9"),
    ("integer", "1.5", "a whole number"),
    ("integer", "99999999999999999999999", "a whole number"),
    ("duration", "-5", "`x: 90s`"),
    ("duration", "1 month", "a duration"),
    ("duration", "''", "an empty string"),
    ("{ type: duration, unit: s }", "1500ms", "in steps of 1s"),
    (
        "{ type: duration, unit_from: 100 }",
        "500",
        "`x: 500s` or `x: 500ms`",
    ),
    ("{ type: size, min: 1M }", "512", "`x: 512M`"),
    ("size", "3X", "a size"),
    ("port", "65536", "a port"),
    ("port_range", "53/udp", "port range"),
    ("ports", "90-80", "port range"),
    ("address", "10.0.0.0/8", "an IP address"),
    ("network", "10.0.0.0/33", "network"),
    ("hostname", "10.0.0.256", "a host name"),
    ("endpoint", "'2001:db8::1:80'", "with a port"),
    ("network_name", "pubic", "did you mean `public`?"),
    ("text", "\"a\\nb\"", "one line"),
    ("text", "\"a\\rb\"", "one line"),
    ("text", "1.10", "quotes"),
    ("{ type: text, pattern: 'a|b' }", "ab", "not `ab`"),
    (
        "{ choice: [debug, info] }",
        "debg",
        "did you mean `x: debug`?",
    ),
    ("{ list: port }", "[80, ~]", "an item of `x`"),
    ("{ list: port }", "\"80 \\n443\"", "a port"),
    ("{ map: text }", "{ \"a\\nb\": c }", "there is no key"),
    ("{ map: boolean }", "{ a: ~ }", "`a` has no value"),
    (
        "{ either: [port, address] }",
        "x",
        "a port, or an IP address",
    ),
    (
        PEER,
        "{ nmae: a }",
        "did you mean `name`? allowed: name, port, via",
    ),
    (PEER, "{ port: 1 }", "needs the key `name`"),
    (
        "{ keys: { password: port } }",
        "{ password: hunter2 }",
        "not this value",
    ),
];

#[test]
fn any_other_value_is_an_error_that_says_what_to_write() {
    for (var_type, value, words) in MISFITS {
        assert_one(
            &typed(var_type, value),
            "error WL230 cluster.yaml:1 ",
            words,
        );
    }
}

#[test]
fn each_error_is_at_its_own_line() {
    let component = app(&format!(
        "vars: {{ x: [] }}\nvar_types: {{ x: {{ list: {PEER} }} }}"
    ));
    let node = "vars:\n  app:\n    x:\n      - name: a\n        port: http\n      - port: 1\n";
    let node = format!("{node}{}", component.text("nodes/vps2.yaml"));
    let said = said(&component.with(&[("nodes/vps2.yaml", &node)]));
    let places = Vec::from_iter(said.lines().map(|line| line.split(' ').nth(2).unwrap()));
    assert_eq!(places, ["nodes/vps2.yaml:5", "nodes/vps2.yaml:6"], "{said}");
}

#[test]
fn defaults_are_read_by_their_type_too() {
    let with = |default: &str| {
        app(&format!(
            "vars:\n  x: {default}\nvar_types: {{ x: duration }}"
        ))
    };
    assert_eq!(seen_by_app(&with("90"), "vps1")["x"], "90s");
    let emptied = on_vps1(in_cluster(with("90"), "app", "x: 5"), "app", "x: ~");
    assert_eq!(seen_by_app(&emptied, "vps1")["x"], "90s");
    assert_one(
        &with("soon"),
        "error WL230 components/app/component.yaml:4 ",
        "`x: 90s`",
    );
}

#[test]
fn sites_forwards_and_zones_are_read_by_the_same_types() {
    let forward = "listen: 2222\non: { role: edge }\nto: { address: 10.0.0.9 }\n";
    for (kind, file) in [
        ("sites", "sites/www.yaml"),
        ("forwards", "forwards/git.yaml"),
        ("zones", "zones/example.org.yaml"),
    ] {
        let list = if kind == "zones" { kind } else { "routes" };
        let value = "{{ it.vars?.app?.x | default(value=\"\") }}";
        let content = format!("{{% for it in {list} %}}{value}{{% endfor %}}");
        let component = format!(
            "name: app\non: all\ncarries: [http, tcp]\ndefinition_vars: {{ {kind}: {{ x: {{}} }} }}\nvar_types: {{ x: duration }}\n\
             files: [{{ path: /etc/app, content: '{content}' }}]\n"
        );
        let with = |value: &str| {
            let repository = app("").with(&[
                ("components/app/component.yaml", &component),
                ("forwards/git.yaml", forward),
            ]);
            let text = format!(
                "vars: {{ app: {{ x: {value} }} }}\n{}",
                repository.text(file)
            );
            repository.with(&[(file, &text)])
        };
        assert_eq!(with("2m").file("vps1", "/etc/app"), "120s", "{kind}");
        assert_one(
            &with("soon"),
            &format!("error WL230 {file}:1 "),
            "a duration",
        );
    }
}

#[test]
fn a_wrong_value_in_a_component_test_is_reported_at_its_line() {
    let test = "name: it works
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars:
        app:
          x:
            - 80
            - www
expect: [{ file: /etc/app, contains: [x] }]
";
    let repository = app("vars: { x: [] }\nvar_types: { x: { list: port } }")
        .with(&[("components/app/tests/one.yaml", test)]);
    let said = lines(&run_component_tests(&repository.snapshot));
    assert!(
        said.starts_with("error WL216 components/app/tests/one.yaml:12 "),
        "{said}"
    );
    assert!(said.contains("takes a port, not `www`"), "{said}");
}

const MISTAKES: &[(&str, u32, &str)] = &[
    ("x: duraton", 5, "did you mean `duration`?"),
    ("x: list", 5, "`{ list: text }`"),
    ("x:", 5, "the name of a type"),
    ("xx: text", 5, "did you mean `x`?"),
    (
        "x:\n    description: a\n    tpye: text",
        7,
        "did you mean `type`?",
    ),
    (
        "x:\n    type: text\n    patern: a",
        7,
        "did you mean `pattern`?",
    ),
    ("x:\n    type: text\n    min: 1", 7, "no key `min`"),
    (
        "x:\n    type: text\n    list: text",
        7,
        "exclude each other",
    ),
    (
        "x:\n    type: text\n    pattern: '('",
        7,
        "not a regular expression",
    ),
    (
        "x:\n    type: text\n    default: a",
        7,
        "its default in `vars`",
    ),
    (
        "x:\n    type: text\n    refuse: [{ pattern: a }]",
        7,
        "`pattern` and `hint`",
    ),
    (
        "x:\n    type: size\n    min: 2M\n    max: 1M",
        8,
        "not above",
    ),
    (
        "x:\n    type: duration\n    unit: M",
        7,
        "allowed: d, h, m, s, ms",
    ),
    ("x:\n    choice: []", 6, "a list of single values"),
    (
        "x:\n    list: text\n    unique: name",
        7,
        "one of the `keys`",
    ),
    (
        "x:\n    keys:\n      a: { type: port, default: www }",
        7,
        "a port",
    ),
    (
        "x:\n    either:\n      - port\n      - adress",
        8,
        "did you mean `address`?",
    ),
];

#[test]
fn a_mistake_in_a_declaration_is_an_error_at_its_line() {
    for (entry, line, words) in MISTAKES {
        let repository = app(&format!("vars: {{ x: null }}\nvar_types:\n  {entry}"));
        let start = format!("error WL232 components/app/component.yaml:{line} ");
        assert_one(&repository, &start, words);
    }
    for (key, near) in [("var_type", "`var_types`"), ("pakages", "`packages`")] {
        let repository = app(&format!("vars: {{}}\n{key}: {{}}"));
        assert_one(&repository, "error WL", "components/app/component.yaml:4 ");
        assert_one(&repository, "error WL", near);
    }
}
