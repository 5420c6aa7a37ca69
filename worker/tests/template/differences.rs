//! What people read of a change to the starter repository: each difference once, however many nodes
//! have it.

use std::collections::BTreeMap;

use windlass_model::ids::NodeName;
use windlass_model::model;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::alike;
use windlass_report::report::diff::{self, FileDiff, Fingerprints, SharedDiff};

use super::{edited, render, snapshot_with};

/// How the nodes' files differ from those of the repository as it comes.
fn differences(new: &Snapshot) -> BTreeMap<NodeName, Vec<FileDiff>> {
    let (old, _) = render(&snapshot_with(&[]).unwrap());
    let (old, new) = (old.unwrap().releases, render(new).0.unwrap().releases);
    let nodes = new.iter().map(|(node, release)| {
        let files = diff::releases(old.get(node), Some(release), &Fingerprints(b"key"));
        (node.clone(), files)
    });
    nodes.filter(|(_, files)| !files.is_empty()).collect()
}

fn addresses(snapshot: &Snapshot) -> alike::NodeAddresses {
    alike::addresses(&model::load(snapshot).model.unwrap())
}

fn titles(new: &Snapshot) -> Vec<String> {
    let diffs: Vec<SharedDiff> = diff::shared(&differences(new));
    let groups = alike::groups(&diffs, &addresses(new));
    let titles = groups
        .iter()
        .map(|group| alike::title(&diffs, group, 4).plain());
    titles.collect()
}

#[test]
fn a_new_site_is_told_once() {
    let site = [("sites/blog.yaml", "sites/www.yaml")];
    let edits = [
        (
            "hosts: [www.example.org, example.org]",
            "hosts: [blog.example.org]",
        ),
        ("8081", "8082"),
    ];
    let new = edits
        .iter()
        .fold(snapshot_with(&site).unwrap(), |new, (from, to)| {
            edited(&new, "sites/blog.yaml", from, to)
        });
    let text = diff::text(&differences(&new), &addresses(&new), false);
    insta::assert_snapshot!(text);
}

#[test]
fn an_open_port_is_one_difference_in_eight_files() {
    let from = "components:\n";
    let to = "components:\n  firewall:\n    vars:\n      open: [5432]\n";
    let new = edited(&snapshot_with(&[]).unwrap(), "cluster.yaml", from, to);
    assert_eq!(
        titles(&new),
        ["/etc/windlass/firewall.v4 and /etc/windlass/firewall.v6 on all 4 nodes"]
    );
}

#[test]
fn what_only_one_node_has_stays_apart() {
    let vars = |port: &str| format!("ssh:\n  listen: [22, {port}]\n");
    let new = edited(
        &snapshot_with(&[]).unwrap(),
        "nodes/vps1.yaml",
        "ssh:\n",
        &vars("2201"),
    );
    let new = edited(&new, "nodes/vps2.yaml", "ssh:\n", &vars("2202"));
    let titles = titles(&new);
    let sshd: Vec<&String> = titles
        .iter()
        .filter(|title| title.contains("sshd"))
        .collect();
    assert_eq!(sshd.len(), 2, "{titles:#?}");
}
