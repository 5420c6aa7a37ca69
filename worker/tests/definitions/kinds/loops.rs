//! `each` with expressions and nested clauses.

use super::{COMPONENT, findings, repository};
use crate::definitions::fixture::Repository;

const SHOP: (&str, &str) = (
    "apps/shop.yaml",
    "services:\n  web: { ports: [9001, 9002] }\n  cron: {}\n",
);
const BLOG: (&str, &str) = ("apps/blog.yaml", "services:\n  web: { ports: [9003] }\n");

const NESTED: &str = "
      - app in definitions.apps
      - service in app.value.services
      - port in service.value.ports | default(value=[])";

fn ports() -> String {
    format!("offers:\n  ports:\n    - port: '{{{{ port }}}}'\n      each:{NESTED}\n")
}

fn inputs(repository: &Repository, path: &str) -> Vec<String> {
    let path: windlass_model::ids::NodePath = path.parse().unwrap();
    repository.bundle().releases["vps1"].meta.files[&path]
        .inputs
        .clone()
}

#[test]
fn files_ports_gates_and_watches_take_nested_clauses() {
    let entry = |list: &str, keys: &str| {
        format!(
            "{list}:\n  - {keys}\n    when: app.key == 'blog' or port > 9001\n    each:{NESTED}\n"
        )
    };
    let keys = [
        entry(
            "files",
            "path: /etc/apps/{{ port }}\n    content: '{{ app.key }} {{ service.key }}'",
        ),
        entry(
            "gates",
            "command: nc -z localhost {{ port }}\n    label: gate {{ port }}",
        ),
        entry(
            "watch",
            "command: nc -z localhost {{ port }}\n    label: watch {{ port }}",
        ),
        ports(),
    ];
    let repository = repository("{}", &keys.concat(), &[SHOP, BLOG]);
    let bundle = repository.bundle();
    let release = &bundle.releases["vps1"];
    let files = release.contents.iter();
    let files: Vec<String> = files
        .filter(|(path, _)| path.as_str().starts_with("/etc/apps/"))
        .map(|(path, text)| format!("{path}: {}", String::from_utf8_lossy(text)))
        .collect();
    assert_eq!(
        files,
        ["/etc/apps/9002: shop web", "/etc/apps/9003: blog web"]
    );
    let offered: Vec<u16> = (bundle.ports.iter())
        .filter(|port| port.component.as_str() == "apps" && port.node.as_str() == "vps1")
        .map(|port| port.first)
        .collect();
    assert_eq!(offered, [9003, 9001, 9002]);
    let meta = serde_json::to_string(&release.meta).unwrap();
    for list in ["gate", "watch"] {
        let found = [9001, 9002, 9003].map(|port| meta.contains(&format!("{list} {port}")));
        assert_eq!(found, [false, true, true], "{list}");
    }
    assert_eq!(inputs(&repository, "/etc/apps/9003"), [COMPONENT, BLOG.0]);
}

#[test]
fn a_file_comes_from_its_item_and_the_kinds_that_it_names() {
    let keys = "files:
  - each: app in definitions.apps | default(value={})
    path: /etc/apps/{{ app.key }}
    content: '{{ definitions.disks | length }}'
";
    let disks = [
        ("definitions/disks/schema.json", "{}"),
        ("definitions/disks/one.yaml", "a: 1"),
    ];
    let repository = repository("{}", keys, &[SHOP, BLOG]).with(&disks);
    assert_eq!(
        inputs(&repository, "/etc/apps/shop"),
        [COMPONENT, SHOP.0, disks[1].0]
    );
}

#[test]
fn a_missing_kind_needs_a_default() {
    let keys =
        |list: &str| format!("files:\n  - path: /etc/x\n    content: x\n    each: a in {list}\n");
    let with_default = keys("definitions.disks | default(value={})")
        + "  - path: /etc/y\n    content: '{{ definitions.disks | default(value={}) | length }}'\n";
    assert_eq!(
        repository("{}", &with_default, &[]).file("vps1", "/etc/y"),
        "0"
    );
    let found = findings(&repository("{}", &keys("definitions.disks"), &[]));
    assert!(
        found.contains("write `definitions.disks | default(value=[])`"),
        "{found}"
    );
}

#[test]
fn a_wrong_clause_is_reported_at_its_line() {
    for (clause, expected) in [
        ("b in later", "component.yaml:9 `later` is not a list"),
        (
            "b in later | sort",
            "component.yaml:9 there is no value `later`",
        ),
        ("b in a.value | | sort", "component.yaml:9 "),
        ("b in a.key", "component.yaml:9 `a.key` is not a list"),
        ("a in nodes", "two clauses name their item `a`"),
        ("nodes", "is not of the form"),
        ("b in secrets | values", "cannot use secrets"),
    ] {
        let keys = format!(
            "files:\n  - path: /etc/x\n    content: x\n    when: 'false'\n    each:\n      - a in definitions.apps\n      - {clause}\n      - later in nodes\n"
        );
        let found = findings(&repository("{}", &keys, &[SHOP]));
        assert!(
            found.starts_with("error") && found.contains(expected),
            "{clause}: {found}"
        );
    }
}

#[test]
fn two_items_cannot_have_one_port() {
    let blog = (BLOG.0, "services:\n  web: { ports: [9001] }\n");
    assert_eq!(
        findings(&repository("{}", &ports(), &[SHOP, blog]))
            .split_once(" apps/")
            .unwrap()
            .1,
        "shop.yaml:0 the port 9001/tcp is taken by apps/blog.yaml | choose another port\n"
    );
    let twice = (
        SHOP.0,
        "services:\n  a: { ports: [9001] }\n  b: { ports: [9001] }\n",
    );
    let found = findings(&repository("{}", &ports(), &[twice]));
    assert!(
        found.starts_with("error") && found.contains("is used twice"),
        "{found}"
    );
}

#[test]
fn a_single_path_may_still_offer_a_port_twice() {
    let files = [(SHOP.0, "port: 9001"), (BLOG.0, "port: 9001")];
    let with_port = |port: &str| {
        let keys =
            format!("offers:\n  ports: [{{ each: app in definitions.apps, port: {port} }}]\n");
        findings(&repository("{}", &keys, &files))
    };
    assert_eq!(with_port("2049"), "");
    assert!(with_port("'{{ app.value.port }}'").starts_with("warning"));
}

#[test]
fn a_throw_points_at_the_entry_that_it_quotes() {
    let app = ("apps/a.yaml", "size: 1\nusers:\n- name: b\n- name: 'c'\n");
    let keys = "files: [{ each: app in definitions.apps, path: /etc/x, template: x.tera }]";
    for (message, line) in [
        ("`size` is wrong", 1),
        ("`other` and `name: c` need `size`", 4),
        ("write `name: d` or size", 0),
    ] {
        let throw = format!("{{{{ throw(message='{message}') }}}}");
        let template = [("components/apps/x.tera", throw.as_str())];
        let found = findings(&repository("{}", keys, &[app]).with(&template));
        let expected = format!(" apps/a.yaml:{line} {message}");
        assert!(found.contains(&expected), "{found}");
    }
}

#[test]
fn a_throw_refuses_the_definition() {
    let throw = "{% if app.key == \"shop\" %}{{ throw(message=\"no shops\") }}{% endif %}";
    let each = "each: app in definitions.apps, when: app.key == 'shop'";
    for keys in [
        format!("files: [{{ {each}, path: /etc/x, template: x.tera }}]"),
        format!("files: [{{ {each}, path: /etc/x, content: '{throw}' }}]"),
        format!("gates: [{{ {each}, command: '{throw}' }}]"),
        format!("offers: {{ saves: [{{ {each}, name: '{throw}' }}] }}"),
    ] {
        let template = [("components/apps/x.tera", throw)];
        let template = if keys.contains("x.tera") {
            &template[..]
        } else {
            &[]
        };
        let found = findings(&repository("{}", &keys, &[SHOP, BLOG]).with(template));
        assert!(
            found.contains(" apps/shop.yaml:0 no shops"),
            "{keys}: {found}"
        );
    }
    let keys = format!("files: [{{ {each}, path: /etc/x, content: '{{{{ app.nothing }}}}' }}]");
    let (_, found) = repository("{}", &keys, &[SHOP]).render();
    let finding = found.iter().next().unwrap();
    assert_eq!(finding.at.as_ref().unwrap().file, COMPONENT);
    assert_eq!(finding.related[0].0.file, SHOP.0);
}
