//! Forwards to stacks, and the ports that nothing leads to.

use super::{FILE, assert_names, cluster, findings};
use crate::definitions::fixture::Repository;

const THREE: &[&str] = &["vps1", "vps2", "vps3"];

fn publishing(nodes: &[&str], ports: &str) -> Repository {
    let compose = format!("services:\n  web:\n    image: wiki:1\n    ports: [{ports}]\n");
    cluster(nodes, "swarm").with(&[(FILE, &compose)])
}

fn forwarding(repository: Repository, keys: &str) -> Repository {
    repository.with(&[(
        "forwards/wiki.yaml",
        &format!("on: {{ role: edge }}\n{keys}\n"),
    )])
}

#[test]
fn the_forward_that_a_help_dictates_passes_as_written() {
    for nodes in [&THREE[..1], THREE, &["homelab"]] {
        for ports in [
            "'25:25'",
            "'22:22'",
            "'53:53/udp'",
            "'6000-6002:7000-7002'",
            "'4000:1', '4000:1/udp'",
        ] {
            let mut repository = publishing(nodes, ports);
            let found = findings(&repository);
            assert!(!found.is_empty(), "{ports}");
            for line in found.lines() {
                if let Some((_, edit)) = line.split_once("publish `") {
                    repository = repository.edited(FILE, ports, edit.split('`').next().unwrap());
                }
                let (_, help) = line.split_once("write ").expect(line);
                let keys: Vec<&str> = help.split('`').skip(1).step_by(2).take(3).collect();
                repository =
                    repository.with(&[(help.split(' ').next().unwrap(), &keys.join("\n"))]);
            }
            assert_eq!(findings(&repository), "", "{found}");
            if nodes.len() == 1 {
                repository.bundle();
            }
        }
    }
}

#[test]
fn only_nodes_without_the_service_relay_its_own_port() {
    let repository = forwarding(
        publishing(&["vps1"], "'25:25'"),
        "listen: 25\nto: { stack: wiki }",
    );
    let haproxy = |node| repository.file(node, "/etc/haproxy/haproxy.cfg");
    assert!(!haproxy("vps1").contains("forward-wiki"));
    assert_names(&haproxy("vps2"), &["bind *:25", "server target 192.0.2.11"]);
    assert_names(
        &repository.file("vps1", "/etc/windlass/firewall.v4"),
        &["-A WINDLASS-IN -p tcp --dport 25 -j ACCEPT"],
    );
    let older = repository.edited("components/firewall/rules.tera", "is_stack_port", "other");
    assert_names(&findings(&older), &["component update firewall"]);
}

#[test]
fn the_published_port_is_found_by_the_container_s() {
    let stack = publishing(&["vps1"], "'9001:80', '9025:25'");
    let repository = forwarding(stack, "listen: 25\nto: { stack: wiki }");
    assert_names(
        &repository.file("vps1", "/etc/haproxy/haproxy.cfg"),
        &["server target 192.0.2.11:9025"],
    );
    let found = findings(&repository);
    assert!(
        found.contains("9001/tcp is closed") && !found.contains("9025"),
        "{found}"
    );
}

#[test]
fn a_forward_that_cannot_work_is_refused() {
    for (keys, words) in [
        (
            "listen: 25\nto: { stack: deleted }",
            "there is no stack `deleted`",
        ),
        ("listen: 26\nto: { stack: wiki }", "`port: 25` for web"),
        (
            "listen: 25/udp\nto: { stack: wiki }",
            "does not publish port 25/udp",
        ),
        (
            "listen: 25\nto: { stack: wiki, node: vps1 }",
            "cannot also name",
        ),
        (
            "listen: 25\nto: { stack: wiki }\nallow: [10.0.0.1]",
            "`allow` cannot work",
        ),
        (
            "listen: 25\nto: { stack: wiki, port: 587 }",
            "taken by the forward",
        ),
    ] {
        let repository = forwarding(publishing(THREE, "'25:25', '587:587'"), keys);
        assert_names(&findings(&repository), &["error ", words]);
    }
}
