//! The edits and the advice, for the starter's definitions.

use std::path::Path;
use std::sync::Arc;

use super::*;
use crate::checkout_files::FILES;
use crate::test_checkout;

const ZONE: &str = "zones/example.org.yaml";

fn starter(dir: &Path) -> (Checkout, RepoChange) {
    let session = test_checkout::open(dir, Arc::default());
    let mut change = RepoChange::create(&session, dir);
    let nodes = FILES.starter.get_dir("nodes").unwrap().files();
    for file in nodes.chain([CLUSTER, ZONE].map(|it| FILES.starter.get_file(it).unwrap())) {
        change.put(file.path().to_str().unwrap(), file.contents());
    }
    let site =
        "hosts: [example.org, www.example.org, example.co.uk]\non: { role: web }\nport: 8081\n";
    change.put("sites/www.yaml", site);
    (session, change)
}

fn advised(session: &Checkout, change: &RepoChange) -> String {
    let text = advice(session, &change.model().unwrap());
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn a_provider_needs_one_commit_and_keeps_bare_domains() {
    let dir = tempfile::tempdir().unwrap();
    let (session, mut change) = starter(dir.path());
    change.delete(ZONE);
    enable(&session, &mut change).unwrap();
    let first = change.snapshot().entries.clone();
    enable(&session, &mut change).unwrap();
    assert!(first == change.snapshot().entries);
    let text = advised(&session, &change);
    for expected in [
        "add failover.example.org NS ns-vps3.example.org add ns-vps1.example.org A 192.0.2.11",
        "delete www.example.org A 198.51.100.12",
        "change www.example.org CNAME www.failover.example.org For a change, edit",
        "No DNS failover for example.co.uk and example.org:",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    let last = "delete www.example.org A 192.0.2.11";
    assert!(!text.contains(last), "the name keeps a record: {text}");
}

#[test]
fn an_own_zone_gets_aliases_later_and_its_apex_fails_over_unless_signed() {
    let dir = tempfile::tempdir().unwrap();
    let (session, mut change) = starter(dir.path());
    enable(&session, &mut change).unwrap();
    assert!(change.model().unwrap().cluster.edge.aliases.is_none());
    publish(&mut change).unwrap();
    let text = advised(&session, &change);
    assert!(!text.contains("example.org"), "{text}");
    change.put(
        ZONE,
        change.text(ZONE).unwrap() + "vars: { dnssec: { keys: [one] } }\n",
    );
    let text = advised(&session, &change);
    assert!(
        text.contains("for example.org: in a zone with DNSSEC"),
        "{text}"
    );
}

#[test]
fn a_cluster_with_consul_dns_is_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    let (session, mut change) = starter(dir.path());
    change
        .edit("nodes/vps1.yaml", |text| {
            yaml_edit::append(text, &["roles"], "consul-dns")
        })
        .unwrap();
    let before = change.snapshot().entries.clone();
    enable(&session, &mut change).unwrap();
    publish(&mut change).unwrap();
    assert!(before == change.snapshot().entries);
    assert_eq!(advised(&session, &change), "");
}
