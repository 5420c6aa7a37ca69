use windlass_model::model::{self, example};
use windlass_model::snapshot::Snapshot;
use windlass_render::component;

use super::risks::NodeRisks;
use crate::report::terminal::Layout;

const CLUSTER: &str = "name: demo
domain: example.org
networks: { public: 10.0.0.0/24 }
order: [ORDER]
edge: { role: edge, network: public }
";
const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f";
const ZONE: &str = "ttl: 1h
contact: hostmaster@example.org
primary: { nodes: [vps1] }
secondaries: { nodes: [vps2, vps3] }
nameservers: [vps2.example.org, vps3.example.org]
records: [{ name: failover, type: NS, value: vps2.example.org. }]
";

/// A shop with uploads, on one edge for each entry of `roles`.
fn cluster(roles: &[&str], volume: &str, has_aliases: bool) -> Snapshot {
    let names = Vec::from_iter((1..=roles.len()).map(|number| format!("vps{number}")));
    let mut text = CLUSTER.replace("ORDER", &names.join(", "));
    if has_aliases {
        text = text.replace("public }", "public, aliases: failover.example.org }");
    }
    let mut snapshot = Snapshot::default();
    let mut put = |path: &str, text: &str| example::put(&mut snapshot, path, text);
    put("cluster.yaml", &text);
    for (number, roles) in (1..).zip(roles) {
        let node = format!(
            "roles: [edge, swarm, stacks, backups, {roles}]
addresses: {{ public: 10.0.0.{number} }}
ssh: {{ network: public, host_keys: [{KEY}] }}
"
        );
        put(&format!("nodes/vps{number}.yaml"), &node);
    }
    for name in "stacks backups backup-store windlass-worker gluster galera".split(' ') {
        let text = format!("name: {name}\ndescription: A test.\non: {{ role: {name} }}\n");
        put(&format!("components/{name}/component.yaml"), &text);
    }
    put(
        "components/stacks/kinds/stacks.json",
        r#"{ "reader": "compose" }"#,
    );
    let compose = format!(
        "services:
  web: {{ image: 'web:1', ports: ['8090:80'], volumes: ['uploads:/uploads'] }}
volumes: {{ uploads: {{ {volume} }} }}
"
    );
    put("stacks/shop/compose.yaml", &compose);
    put(
        "sites/shop.yaml",
        "hosts: [example.org, www.example.org]\non: { stack: shop }\n",
    );
    snapshot
}

/// The line, and the plan.
fn shown(snapshot: &Snapshot, only: Option<&str>) -> (String, String) {
    let loaded = model::load(snapshot);
    let model = loaded
        .model
        .unwrap_or_else(|| panic!("{:?}", loaded.findings));
    let only = only.map(|name| name.parse().unwrap());
    let risks = NodeRisks::of(&model, &component::load(snapshot).0, only.as_ref());
    (
        risks.line().unwrap_or_default().plain(),
        risks.text(&Layout::default()),
    )
}

#[test]
fn a_grown_cluster_still_depends_on_its_first_node() {
    let roles = ["galera, windlass-worker, backup-store", "galera", "galera"];
    let snapshot = cluster(&roles, "x-node: vps1", false);
    let (line, plan) = shown(&snapshot, None);
    assert_eq!(
        line,
        "Single points of failure: vps1 (shop_uploads with all its backups, the backup store, \
         the worker and 2 more); no DNS failover for example.org and www.example.org. \
         See `windlass drill --plan`."
    );
    assert!(
        plan.contains("deploys, certificates and alerts stop"),
        "{plan}"
    );
    assert!(!shown(&snapshot, Some("vps2")).1.contains("vps1"));
}

#[test]
fn the_plan_tells_where_the_backups_of_an_only_copy_are() {
    for (roles, expected) in [
        (
            ["backup-store", "web"],
            "The only copy and all backups of shop_uploads are on vps1.",
        ),
        (
            ["backup-store"; 2],
            "The only live copy of shop_uploads is on vps1.",
        ),
        (
            ["web"; 2],
            "The only copy of shop_uploads is on vps1, and it has no backup.",
        ),
    ] {
        let (_, plan) = shown(&cluster(&roles, "x-node: vps1", false), None);
        assert!(plan.contains(expected), "{plan}");
    }
}

#[test]
fn one_node_gets_a_short_line() {
    let (line, _) = shown(&cluster(&["galera"], "", false), None);
    assert_eq!(line, "Single point of failure: vps1 is the only node.");
}

#[test]
fn with_failover_only_the_bare_domain_can_remain() {
    let bare =
        "Single points of failure: no DNS failover for example.org. See `windlass drill --plan`.";
    for (dns, is_ours, expected) in [
        ("dns-failover", false, bare),
        ("dns-failover", true, ""),
        ("consul-dns", true, bare),
    ] {
        let all = format!("galera, gluster, windlass-worker, {dns}");
        let store = format!("{all}, backup-store");
        let mut snapshot = cluster(&[&store, &store, &all], "x-shared: true", true);
        if is_ours {
            example::put(&mut snapshot, "zones/example.org.yaml", ZONE);
        }
        let (line, plan) = shown(&snapshot, None);
        assert_eq!(line, expected, "{dns}");
        assert_eq!(plan.starts_with("Nothing"), expected.is_empty(), "{plan}");
    }
}
