use super::*;
use crate::report::diff::{self, FileDiff};

fn nodes() -> NodeAddresses {
    let nodes = [
        ("homelab", "10.0.0.9", "203.0.113.50"),
        ("vps1", "10.0.0.1", "192.0.2.11"),
        ("vps10", "10.0.0.10", "192.0.2.110"),
        ("vps2", "10.0.0.2", "198.51.100.12"),
    ];
    let nodes = nodes.into_iter().map(|(name, private, public)| {
        let addresses = [private, public].map(|address| address.parse().unwrap());
        (name.parse().unwrap(), addresses.to_vec())
    });
    nodes.collect()
}

const ABOVE: &str = "global\n    maxconn 10\nbackend blog\n    option a\n    option b\n";
const BELOW: &str = "    option c\n";

/// What a line added to a file would look like on a node.
fn added(node: &str, path: &str, line: &str) -> SharedDiff {
    differing(
        node,
        path,
        &format!("{ABOVE}{BELOW}"),
        &format!("{ABOVE}{line}\n{BELOW}"),
    )
}

fn differing(node: &str, path: &str, old: &str, new: &str) -> SharedDiff {
    let kind = match (old, new) {
        ("", _) => ChangeKind::Create,
        (_, "") => ChangeKind::Remove,
        _ => ChangeKind::Replace,
    };
    SharedDiff {
        nodes: vec![node.parse().unwrap()],
        file: diff::texts(&path.parse().unwrap(), kind, old.as_bytes(), new.as_bytes()),
    }
}

fn titles(diffs: &[SharedDiff]) -> Vec<String> {
    let groups = groups(diffs, &nodes());
    let mut all: Vec<usize> = groups.concat();
    all.sort_unstable();
    assert_eq!(all, (0..diffs.len()).collect::<Vec<usize>>());
    let titles = groups.iter().map(|group| title(diffs, group, 4).plain());
    titles.collect()
}

/// Whether a line on vps1 and one on the other node are the same.
fn same(vps1: &str, node: &str, line: &str) -> bool {
    let diffs = [added("vps1", "/etc/x", vps1), added(node, "/etc/x", line)];
    titles(&diffs).len() == 1
}

#[test]
fn nodes_are_exchanged_and_nothing_else() {
    assert!(same(
        "  bind 192.0.2.11:80",
        "vps2",
        "  bind 198.51.100.12:80"
    ));
    assert!(same("  peer vps2", "vps2", "  peer vps1"));
    assert!(same("  peer vps2", "homelab", "  peer vps2"));
    assert!(same(
        "  # of vps1 and vps10",
        "vps10",
        "  # of vps10 and vps1"
    ));
    for (vps1, node, line) in [
        // Another port, another node, another one of its addresses.
        ("  bind 192.0.2.11:80", "vps2", "  bind 198.51.100.12:81"),
        ("  peer vps2", "vps2", "  peer homelab"),
        ("  bind 10.0.0.1:80", "vps2", "  bind 198.51.100.12:80"),
        // Part of a longer word.
        ("  server xvps1", "vps2", "  server xvps2"),
        ("  bind 192.0.2.110", "vps2", "  bind 198.51.100.120"),
    ] {
        assert!(!same(vps1, node, line), "{vps1} is not {line} on {node}");
    }
}

#[test]
fn lists_of_the_other_nodes_are_the_same() {
    let peers = |node: &str, peers: [&str; 2]| {
        let lines = peers.map(|peer| format!("  peer {peer}")).join("\n");
        added(node, "/etc/peers", &lines)
    };
    let diffs = [
        peers("homelab", ["vps1", "vps2"]),
        peers("vps1", ["homelab", "vps2"]),
        peers("vps2", ["homelab", "vps1"]),
    ];
    assert_eq!(
        titles(&diffs),
        ["/etc/peers on homelab; on vps1 and vps2 the same with their own names and addresses"]
    );
}

#[test]
fn other_sections_and_neighbours_stay_apart() {
    let section = |name: &str| {
        let options = "    option\n".repeat(9);
        let text = |last: &str| format!("backend {name}\n{options}    timeout {last}\n");
        [text("1s"), text("2s")]
    };
    let on = |node: &str, [old, new]: [String; 2]| differing(node, "/etc/x", &old, &new);
    let diffs = [on("vps1", section("blog")), on("vps2", section("shop"))];
    assert_eq!(titles(&diffs).len(), 2);
    let diffs = [
        on("vps1", section("of-vps1")),
        on("vps2", section("of-vps2")),
    ];
    assert_eq!(titles(&diffs), ["/etc/x on vps1 and vps2"]);
    let below = |line: &str| ["a\nb\n".to_owned(), format!("a\n{line}b\n")];
    let above = |line: &str| ["b\nc\n".to_owned(), format!("b\n{line}c\n")];
    let diffs = [on("vps1", below("new\n")), on("vps2", above("new\n"))];
    assert_eq!(titles(&diffs).len(), 2);
}

#[test]
fn a_title_names_all_files_and_nodes() {
    let rule = "-p tcp --dport 5432 -j ACCEPT";
    let names = ["homelab", "vps1", "vps10", "vps2"];
    let both = |node| ["/etc/v4", "/etc/v6"].map(|path| added(node, path, rule));
    let diffs: Vec<SharedDiff> = names.into_iter().flat_map(both).collect();
    assert_eq!(titles(&diffs), ["/etc/v4 and /etc/v6 on all 4 nodes"]);
    let diffs = [
        added("vps1", "/etc/a", rule),
        added("vps2", "/etc/b", rule),
        added("homelab", "/etc/b", rule),
    ];
    assert_eq!(
        titles(&diffs),
        ["/etc/a on vps1, /etc/b on homelab and vps2"]
    );
    let diffs = [
        added("vps1", "/etc/a", "# vps1"),
        added("vps2", "/etc/b", "# vps2"),
    ];
    assert_eq!(
        titles(&diffs),
        ["/etc/a on vps1; /etc/b on vps2 the same with its own name and addresses"]
    );
}

#[test]
fn a_new_file_is_not_the_same_as_a_longer_or_a_removed_one() {
    let diffs = [
        differing("vps1", "/etc/a", "", "vps1\n"),
        differing("vps2", "/etc/a", "", "vps2\n"),
        differing("vps1", "/etc/b", "vps1\n", ""),
        differing("vps1", "/etc/c", "x\n", "x\nvps1\n"),
    ];
    assert_eq!(
        titles(&diffs),
        [
            "/etc/a on vps1; on vps2 the same with its own name and addresses",
            "/etc/b on vps1",
            "/etc/c on vps1"
        ]
    );
}

#[test]
fn what_is_not_shown_is_never_said_to_be_the_same() {
    let noted = |path: &str, kind: ChangeKind, note: &str| SharedDiff {
        nodes: vec!["vps1".parse().unwrap()],
        file: FileDiff {
            path: path.parse().unwrap(),
            kind,
            added: 0,
            removed: 0,
            diff: None,
            note: Some(note.to_owned()),
        },
    };
    let diffs = [
        noted(
            "/etc/a.pem",
            ChangeKind::Replace,
            "changed (fingerprint 1 → 2)",
        ),
        noted(
            "/etc/b.pem",
            ChangeKind::Replace,
            "changed (fingerprint 1 → 2)",
        ),
        noted("/etc/c", ChangeKind::Attributes, "mode or owner"),
        noted("/etc/d", ChangeKind::Attributes, "mode or owner"),
    ];
    assert_eq!(
        titles(&diffs),
        [
            "/etc/a.pem on vps1",
            "/etc/b.pem on vps1",
            "/etc/c and /etc/d on vps1"
        ]
    );
}

#[test]
fn thousands_of_files_take_no_time() {
    let nodes = nodes();
    let names = [["vps1", "vps2"], ["vps2", "vps1"]];
    let diffs = (0..2000).flat_map(|number| {
        let path = format!("/etc/site-{number}");
        names.map(|[node, peer]| added(node, &path, &format!("  site {number} peer {peer}")))
    });
    let diffs: Vec<SharedDiff> = diffs.collect();
    assert_eq!(groups(&diffs, &nodes).len(), 2000);
}
