use serde_json::{Value, json};
use windlass_model::model;

use super::{FILE, findings, rendered, shop, web};

const SHOP: &str = r#"
x-secrets: [shop_key]
x-shared: &app
  image: registry.example.org:5000/shop:1.10
  environment: { KEY: "${SHOP_KEY}", MODE: 0440, RATE: 1.10, SSH: 22:22, DEBUG: True, HEX: 0x1F }
services:
  web:
    <<: *app
    container_name: front
    ports: ["9001-9002:80-81", { target: 53, published: "9053", protocol: udp }]
    depends_on: { migrate: { condition: service_completed_successfully } }
  migrate:
    <<: *app
    command: sh -c 'echo $$HOME && true' "" a\ b
    depends_on: { store: { condition: service_healthy } }
  store:
    image: postgres:17
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: { test: pg_isready, interval: 1m30s }
    deploy: { resources: { limits: { cpus: 0.5, memory: 1g } } }
  clean:
    extends: migrate
    environment: [MODE=slow]
    x-schedule: "*/30 3 * * fri-7 Europe/Berlin"
volumes:
  data: { x-node: vps2 }
"#;

#[test]
fn a_stack_reaches_templates_in_its_normal_form() {
    let repository = shop(SHOP);
    assert_eq!(findings(&repository), "");
    let stack = rendered(&repository);
    let environment = json!({ "KEY": "${shop_key}", "MODE": "0440", "RATE": "1.10",
        "SSH": "22:22", "DEBUG": "true", "HEX": "0x1F" });
    let expected = json!({
        "/version": "1.10",
        "/secrets": ["shop_key"],
        "/order": ["store", "migrate", "clean", "web"],
        "/services/web/kind": "published",
        "/services/web/nodes": ["vps1", "vps2", "vps3"],
        "/services/web/environment": environment,
        "/services/web/ports/1": { "published": 9002, "target": 81, "protocol": "tcp" },
        "/services/web/ports/2": { "published": 9053, "target": 53, "protocol": "udp" },
        "/services/web/networks": [{ "name": "shop_default", "aliases": ["front", "web"], "internal": false }],
        "/services/migrate/kind": "job",
        "/services/migrate/command": ["sh", "-c", "echo $$HOME && true", "", "a b"],
        "/services/store/kind": "internal",
        "/services/store/nodes": ["vps2"],
        "/services/store/pinned": true,
        "/services/store/wait_healthy": true,
        "/services/store/limits": { "memory": 1 << 30, "cpus": 500 },
        "/services/store/healthcheck": { "test": ["CMD-SHELL", "pg_isready"], "interval": 90_000 },
        "/services/store/mounts": [{ "type": "volume", "source": "shop_data", "options": {},
            "target": "/var/lib/postgresql/data", "read_only": false, "nocopy": false }],
        "/services/clean/schedule": "Fri,Sat,Sun *-*-* 03:00,30:00 Europe/Berlin",
        "/services/clean/environment/MODE": "slow",
        "/services/clean/environment/RATE": "1.10",
    });
    for (pointer, value) in expected.as_object().unwrap() {
        assert_eq!(stack.pointer(pointer), Some(value), "{pointer}");
    }
    assert_eq!(rendered(&shop(&format!("# moved\n\n{SHOP}"))), stack);
}

#[test]
fn variables_follow_the_rules_of_compose() {
    let dotenv = "# comment\nexport A = one # note\nEMPTY=\nRAW='$A # b'\r\nLONG=\"$A\\n\\$A\ntwo\"\nHASH=a#b\n";
    let cases = [
        ("$A/${A}x", "one/onex"),
        ("${EMPTY:-d}|${EMPTY-d}|${NONE-d}", "d||d"),
        ("${NONE:-${NEITHER:-${A}}}", "one"),
        (
            "${A:+yes}|${EMPTY:+yes}|${EMPTY+yes}|${NONE+$NEITHER}",
            "yes||yes|",
        ),
        ("${A:?must-be set}${A:-$NONE}", "oneone"),
        ("$$A 5$ $1", "$$A 5$$ $$1"),
        ("${NONE:-{a}}", "{a}"),
        ("$RAW", "$$A # b"),
        ("$LONG", "one\n$$A\ntwo"),
        ("$HASH $COMPOSE_PROJECT_NAME", "a#b shop"),
    ];
    let written: Vec<String> = cases.iter().map(|(text, _)| format!("'{text}'")).collect();
    let keys = format!(
        "command: [{}], environment: [A, NONE, PATH]",
        written.join(", ")
    );
    let stack = rendered(&web(&keys).with(&[("stacks/shop/.env", dotenv)]));
    let service = &stack["services"]["web"];
    assert_eq!(service["command"], json!(cases.map(|(_, value)| value)));
    assert_eq!(service["environment"], json!({ "A": "one" }));
}

#[test]
fn literal_passwords_are_only_in_private() {
    let keys = "env_file: [a.env], environment: { URL: 'x://u:${DB_PASSWORD}@db', ADMIN_PASSWORD: 'tw$$o' }";
    let repository = web(keys).with(&[
        ("stacks/shop/.env", "DB_PASSWORD=one\nUNUSED_TOKEN=four\n"),
        ("stacks/shop/a.env", "API_TOKEN=three\nTOKEN_FILE=/x\n"),
    ]);
    let stack = rendered(&repository);
    let private = json!({ "private/_env/DB_PASSWORD": "one", "private/web/ADMIN_PASSWORD": "tw$o",
        "private/web/API_TOKEN": "three" });
    assert_eq!(stack["private"], private);
    let environment = json!({ "URL": "x://u:${private/_env/DB_PASSWORD}@db", "TOKEN_FILE": "/x",
        "ADMIN_PASSWORD": "${private/web/ADMIN_PASSWORD}", "API_TOKEN": "${private/web/API_TOKEN}" });
    assert_eq!(stack["services"]["web"]["environment"], environment);
    assert!(findings(&repository).contains("warning WL191 stacks/shop/a.env:1 `API_TOKEN`"));
}

const FILES: &str = "x-node: vps3
x-secrets: api_key
services:
  web:
    image: shop:1
    volumes: [./conf:/etc/shop:ro, ./run.sh:/run.sh:ro, ./data/:/data]
    configs: [{ source: motd, target: /etc/motd, mode: 0440, uid: 33 }]
    secrets: [api-key]
configs:
  motd: { content: 'key ${API_KEY}' }
secrets:
  api-key: { external: true }
";

#[test]
fn files_beside_a_stack_are_mounted_and_count_as_its_inputs() {
    let repository = shop(FILES).with(&[
        ("stacks/shop/conf/a/b.ini", "cost=$5"),
        ("stacks/shop/conf/logo", "\0\u{1}"),
        ("stacks/shop/run.sh", "#!/bin/sh"),
        ("stacks/shop/data/.gitkeep", ""),
        ("stacks/shop/unused.txt", ""),
    ]);
    assert_eq!(findings(&repository), "");
    let service = &rendered(&repository)["services"]["web"];
    let files = service["files"].as_array().unwrap().iter();
    let files = files.map(|it| {
        json!([
            it["target"],
            it["text"],
            it["base64"],
            it["mode"],
            it["secret"]
        ])
    });
    let expected = json!([
        ["/etc/shop/a/b.ini", "cost=$$5", null, 0o444, false],
        ["/etc/shop/logo", null, "AAE=", 0o444, false],
        ["/run.sh", "#!/bin/sh", null, 0o555, false],
        ["/etc/motd", "key ${api_key}", null, 0o440, true],
        ["/run/secrets/api-key", "${api_key}", null, 0o444, true],
    ]);
    assert_eq!(files.collect::<Value>(), expected);
    let mounts = json!([{ "type": "tmpfs", "target": "/etc/shop" }, { "type": "bind", "target": "/data",
        "source": "/var/lib/windlass-stacks/data/shop/data", "read_only": false, "create": true }]);
    assert_eq!(service["mounts"], mounts);
    let bundle = format!("{:?}", repository.bundle());
    assert!(bundle.contains("stacks/shop/run.sh") && !bundle.contains("unused.txt"));
}

#[test]
fn a_site_leads_to_the_nodes_and_the_port_of_its_stack() {
    let site = "hosts: [shop.example.org]\non: { stack: shop }\n";
    let several = "x-node: vps2, ports: ['9001:80', '9002:81']";
    for (keys, more, nodes, port) in [
        ("ports: ['9001:80', '9002:53/udp']", "", 3, 9001),
        (several, "port: 9002", 1, 9002),
        ("network_mode: host", "port: 8123", 3, 8123),
    ] {
        let repository = web(keys).with(&[("sites/shop.yaml", &format!("{site}{more}"))]);
        assert_eq!(findings(&repository), "");
        let model = model::load(&repository.snapshot).model.unwrap();
        let site = &model.sites["shop"];
        assert_eq!(
            (model.instances(site).len(), site.port.unwrap().get()),
            (nodes, port)
        );
        let haproxy = repository.file("vps1", "/etc/haproxy/haproxy.cfg");
        assert!(haproxy.contains(&format!(":{port}")), "{haproxy}");
    }
}

#[test]
fn a_plain_kind_called_stacks_keeps_working() {
    let mut repository = shop("").with(&[
        ("components/apps/kinds/stacks.json", "{}"),
        ("stacks/shop.yaml", "size: 2\n"),
    ]);
    repository.snapshot.entries.remove(FILE);
    assert_eq!(rendered(&repository), json!({ "size": 2 }));
}

#[test]
fn the_example_of_the_manual_has_no_findings() {
    let page = std::fs::read_to_string(crate::definitions::fixture::root().join("docs/compose.md"))
        .unwrap();
    let blocks = page.split("```yaml\n# ").skip(1);
    let files = blocks.map(|it| it.split_once("```").unwrap().0.split_once('\n').unwrap());
    let repository = web("").with(&files.collect::<Vec<_>>());
    assert!(repository.snapshot.file("sites/wiki.yaml").is_some());
    assert_eq!(findings(&repository), "");
}

#[test]
fn a_component_sees_the_secrets_of_its_stacks() {
    let files = "secrets: [stacks.*]\nfiles:\n  \
        - { path: /etc/key, secret: true, content: '{{ secrets.shop_key }}' }";
    let repository = shop(SHOP).edited("components/apps/component.yaml", "files:", files);
    let repository = repository.with_secret("shop_key", "s3same");
    assert_eq!(repository.file("vps1", "/etc/key").trim(), "s3same");
}

#[test]
fn stacks_run_where_cluster_yaml_puts_their_component() {
    let on = "\ncomponents:\n  apps: { on: { nodes: [vps3, vps1] } }\n";
    let repository = web("user: nobody").edited("cluster.yaml", "\ncomponents:\n", on);
    let nodes = &rendered(&repository)["services"]["web"]["nodes"];
    assert_eq!(*nodes, serde_json::json!(["vps1", "vps3"]));
}
