//! What becomes of inherited lists and maps.

use serde_json::json;

use super::{app, assert_one, in_cluster, on_vps1, only, said, seen_by_app};
use crate::definitions::fixture::Repository;

const VARS: &str =
    "vars: { ports: [1], pools: { web: { hosts: [a, b], size: 2 }, c++: 1 }, name: x }";
const TYPES: &str = "var_types:
  ports: { list: port }
  pools: { map: { either: [integer, { keys: { hosts: { list: text }, size: integer } }] } }
  name: text";

fn with_and_without_types() -> [Repository; 2] {
    [app(VARS), app(&format!("{VARS}\n{TYPES}"))]
}

#[test]
fn a_plain_key_still_replaces_and_names_what_is_lost() {
    for repository in with_and_without_types() {
        let cluster = in_cluster(repository.clone(), "app", "ports: [1, 2, 3]");
        assert_eq!(said(&cluster), "");
        let node = on_vps1(cluster, "app", "ports: 2");
        assert_eq!(seen_by_app(&node, "vps1")["ports"], json!([2]));
        let words = "drops `1`, `3` | write `ports+:` to add to that value, or `ports=:`";
        assert_one(&node, "warning WL231 nodes/vps1.yaml:1 ", words);

        let deep = in_cluster(repository, "app", "pools: { web: { hosts: [b] } }");
        let words = "drops `web.hosts: a`, `web.size`, `c++`";
        assert_one(&deep, "warning WL231 cluster.yaml:1 ", words);
    }
}

#[test]
fn a_plus_adds_on_every_layer_and_at_every_depth() {
    for repository in with_and_without_types() {
        let cluster = "ports+: 2, pools+: { web+: { hosts+: [c] }, c++: 5 }";
        let node = "ports+: [1, 3], pools+: { web+: { size: ~ }, db: 7 }";
        let repository = on_vps1(in_cluster(repository, "app", cluster), "app", node);
        assert_eq!(said(&repository), "");
        let seen = seen_by_app(&repository, "vps1");
        assert_eq!(seen["ports"], json!([1, 2, 3]));
        let pools = json!({ "web": { "hosts": ["a", "b", "c"] }, "c++": 5, "db": 7 });
        assert_eq!(seen["pools"], pools);
        assert_eq!(seen_by_app(&repository, "vps2")["ports"], json!([1, 2]));
    }
}

#[test]
fn an_equals_sign_replaces_without_a_warning() {
    for repository in with_and_without_types() {
        let with = |vars| in_cluster(repository.clone(), "app", vars);
        let meant = with("ports=: [], pools+: { web+: { hosts=: [z] } }");
        assert_eq!(said(&meant), "");
        let seen = seen_by_app(&meant, "vps1");
        assert_eq!(seen["ports"], json!([]));
        assert_eq!(seen["pools"]["web"], json!({ "hosts": ["z"], "size": 2 }));
        let unsaid = with("pools+: { web+: { hosts: [a] } }");
        assert_one(&unsaid, "warning WL231 cluster.yaml:1 `hosts`", "drops `b`");
    }
}

#[test]
fn a_sign_that_cannot_apply_is_an_error() {
    for repository in with_and_without_types() {
        for (vars, code, words) in [
            ("name+: y", "WL230", "neither a list nor a map"),
            ("name=: y", "WL230", "neither a list nor a map"),
            ("ports: [1], ports+: [2]", "WL230", "set twice"),
            ("pools+: [1]", "WL230", "takes a map"),
            ("prots+: [1]", "WL212", "did you mean `ports`?"),
        ] {
            let repository = in_cluster(repository.clone(), "app", vars);
            assert_one(&repository, &format!("error {code} cluster.yaml:1 "), words);
        }
    }
}

#[test]
fn values_without_a_type_stay_as_they_are_written() {
    let vars = "name: no, pools=: { a+: \"1\\n2\", b: 300 }";
    let seen = seen_by_app(&in_cluster(app(VARS), "app", vars), "vps1");
    assert_eq!(seen["name"], "no");
    assert_eq!(seen["pools"], json!({ "a+": "1\n2", "b": 300 }));
}

#[test]
fn a_node_adds_to_a_person_or_is_told_what_the_person_loses() {
    let people = "users: [{ name: ann, groups: adm, sudo: true }, { name: bo }]";
    let cluster = in_cluster(only(&["base"]), "base", people);
    let added = on_vps1(
        cluster.clone(),
        "base",
        "users+: [{ name: ann, groups+: docker }]",
    );
    assert!(
        added
            .file("vps1", "/etc/windlass/users")
            .contains("adm,docker")
    );
    assert_eq!(said(&added), "");
    let replaced = on_vps1(cluster, "base", "users: { name: ann }");
    assert_one(
        &replaced,
        "warning WL231 nodes/vps1.yaml:1 ",
        "drops `ann.groups`, `bo`",
    );
}

#[test]
fn an_added_port_and_an_inherited_one_each_keep_their_line() {
    let firewall = only(&["base", "netfilter", "firewall"]);
    let cluster = in_cluster(firewall, "firewall", "open: [2525, 2526]");
    let bundle = on_vps1(cluster, "firewall", "open+: [5870]").bundle();
    let ports = bundle.ports.iter().filter(|it| it.node.as_str() == "vps1");
    let files = Vec::from_iter(ports.map(|it| it.at.file.as_str()));
    assert_eq!(files, ["cluster.yaml", "cluster.yaml", "nodes/vps1.yaml"]);
}
