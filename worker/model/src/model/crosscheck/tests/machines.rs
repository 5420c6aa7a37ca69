//! Nodes that are retired, the ports of their sshd, their jump nodes and their addresses.

use super::{CLUSTER, GIT, SHOP, VPS1, VPS2, ZONE, finds};
use crate::model::example::{edited, put};
use crate::model::{jumped_addresses, load, peer_address, published_address};
use crate::snapshot::Snapshot;

/// The example, in which a node has a further line in its file.
fn with_line(path: &str, line: &str) -> Snapshot {
    edited(path, "roles:", &format!("{line}\nroles:"))
}

fn replace(snapshot: &mut Snapshot, path: &str, from: &str, to: &str) {
    let text = String::from_utf8(snapshot.file(path).unwrap().to_vec()).unwrap();
    assert!(text.contains(from), "{path} has no {from:?}");
    put(snapshot, path, &text.replace(from, to));
}

#[test]
fn what_still_leads_to_a_retired_node_is_told_at_its_line() {
    let found = [("WL165", SHOP, 2), ("WL165", ZONE, 5)];
    finds(&with_line(VPS1, "retired: true"), &found);
    finds(&with_line(VPS1, "retired: soon"), &found[1..]);
    finds(&with_line(VPS1, "retired: false"), &[]);
    let strange = load(&with_line(VPS1, "retired: perhaps")).findings;
    let finding = strange.iter().next().unwrap();
    assert_eq!(finding.code.as_str(), "WL103");
    assert!(finding.message.contains("`soon`"), "{finding:?}");
    let home = with_line("nodes/homelab.yaml", "retired: true");
    // A wave, a forward, the zone's only primary, and a record with its address.
    let found = [(CLUSTER, 9), (GIT, 3), (ZONE, 3), (ZONE, 8)];
    finds(&home, &found.map(|(file, line)| ("WL165", file, line)));
}

#[test]
fn a_retired_node_is_in_no_placement_and_its_addresses_are_in_no_zone() {
    let mut snapshot = with_line(VPS1, "retired: true");
    replace(&mut snapshot, ZONE, "[vps1.example.org, ", "[");
    replace(&mut snapshot, SHOP, "[vps1]", "[vps2]");
    finds(&snapshot, &[]);
    let model = load(&snapshot).model.unwrap();
    let edge = model.instances(&model.sites["blog"]);
    assert_eq!(
        edge.iter().map(|node| node.as_str()).collect::<Vec<_>>(),
        ["vps2"]
    );
    let last = model.in_order().last().unwrap();
    assert_eq!(last.0.as_str(), "vps1");
    let zones = crate::model::derive::zones(&model);
    let values = zones.values().flatten().flat_map(|set| &set.values);
    assert!(values.clone().any(|value| value == "10.80.0.12"));
    assert!(!values.clone().any(|value| value == "10.80.0.11"));

    replace(&mut snapshot, VPS2, "roles:", "retired: true\nroles:");
    replace(&mut snapshot, ZONE, "vps2.", "ns.");
    let codes = load(&snapshot).findings;
    let messages = codes.iter().map(|finding| finding.message.as_str());
    let last = "only retired nodes have the role `edge`: vps1, vps2";
    assert!(
        messages.clone().any(|message| message == last),
        "{codes:#?}"
    );
}

#[test]
fn sshd_listens_at_the_ports_that_the_node_says() {
    let listens = |ssh: &str| {
        let snapshot = edited(
            VPS1,
            "  network: public\n",
            &format!("  network: public\n{ssh}"),
        );
        let model = load(&snapshot).model.unwrap();
        model.nodes["vps1"].ssh.listens()
    };
    assert_eq!(listens(""), [22]);
    assert_eq!(listens("  port: 2200\n"), [2200]);
    assert_eq!(listens("  port: 2200\n  listen: 22\n"), [22]);
    assert_eq!(listens("  listen: [22, 2022, 22]\n"), [22, 2022]);
    let none = edited(
        VPS1,
        "  network: public\n",
        "  network: public\n  listen: []\n",
    );
    finds(&none, &[("WL139", VPS1, 5)]);
    // The forward has port 2222 there.
    let taken = edited(
        VPS1,
        "  network: public\n",
        "  network: public\n  listen: [22, 2222]\n",
    );
    finds(&taken, &[("WL134", GIT, 1)]);
    let mut free = edited(GIT, "listen: 2222", "listen: 22");
    for path in [VPS1, VPS2] {
        replace(
            &mut free,
            path,
            "  network: public\n",
            "  network: public\n  listen: 2022\n",
        );
    }
    finds(&free, &[]);
}

#[test]
fn a_file_that_went_first_is_told_how_a_machine_goes() {
    let mut snapshot = edited(CLUSTER, "order: [homelab, ", "order: [homelab, berlin, ");
    finds(&snapshot, &[("WL122", CLUSTER, 6)]);
    snapshot.commit = "c".to_owned();
    let hint = load(&snapshot).findings.iter().next().unwrap().hint.clone();
    assert!(hint.unwrap().contains("`retired: true`"));
}

const HOME: &str = "nodes/homelab.yaml";

/// The example with these jumps, each in line 4 of its file.
fn jumping(jumps: &[(&str, &str)]) -> Snapshot {
    let mut snapshot = crate::model::example::snapshot();
    for (path, jump) in jumps {
        replace(
            &mut snapshot,
            path,
            "ssh:",
            &format!("ssh:\n  jump: {jump}"),
        );
    }
    snapshot
}

fn first_hint(snapshot: &Snapshot) -> String {
    let first = load(snapshot).findings.into_iter().next();
    first.unwrap().hint.unwrap()
}

#[test]
fn a_jump_node_is_another_node_that_the_worker_reaches_directly() {
    finds(&jumping(&[(HOME, "vps1"), (VPS2, "vps1")]), &[]);
    finds(&jumping(&[(HOME, "vps7")]), &[("WL122", HOME, 4)]);
    finds(&jumping(&[(HOME, "homelab")]), &[("WL131", HOME, 4)]);
    let circle = jumping(&[(VPS1, "vps2"), (VPS2, "vps1")]);
    finds(&circle, &[("WL131", VPS1, 4), ("WL131", VPS2, 4)]);
    let long = jumping(&[(HOME, "vps1"), (VPS1, "vps2"), (VPS2, "homelab")]);
    finds(&long, &[HOME, VPS1, VPS2].map(|file| ("WL131", file, 4)));
    let hops = jumping(&[(HOME, "vps2"), (VPS2, "vps1")]);
    finds(&hops, &[("WL131", HOME, 4)]);
    assert!(first_hint(&hops).starts_with("write `jump: vps1`"));

    let mut retired = jumping(&[(HOME, "vps2")]);
    replace(&mut retired, VPS2, "roles:", "retired: true\nroles:");
    replace(&mut retired, ZONE, ", vps2.example.org", "");
    finds(&retired, &[("WL165", HOME, 4)]);

    let mut other_family = jumping(&[(VPS1, "vps2")]);
    replace(
        &mut other_family,
        VPS1,
        "network: public",
        "network: public6",
    );
    finds(&other_family, &[("WL131", VPS1, 4)]);
}

#[test]
fn each_of_several_jump_nodes_is_checked() {
    let both = jumping(&[(HOME, "[vps2, vps1]")]);
    finds(&both, &[]);
    let model = load(&both).model.unwrap();
    let home = &model.nodes["homelab"];
    let jumps: Vec<&str> = home.jumps().map(|jump| jump.as_str()).collect();
    assert_eq!(jumps, ["vps2", "vps1"]);
    for (list, code, line) in [
        ("\n    - vps1\n    - vps7", "WL122", 6),
        ("[vps1, vps1]", "WL131", 4),
        ("[vps1, homelab]", "WL131", 4),
    ] {
        finds(&jumping(&[(HOME, list)]), &[(code, HOME, line)]);
    }
    let second_hop = jumping(&[(HOME, "[vps1, vps2]"), (VPS2, "vps1")]);
    finds(&second_hop, &[("WL131", HOME, 4)]);
    for wrong in ["[]", "[vps1, Not a name]", "[vps1, [vps2]]"] {
        assert!(load(&jumping(&[(HOME, wrong)])).model.is_none(), "{wrong}");
    }
}

#[test]
fn a_named_wave_does_not_hold_a_node_and_its_jump_node() {
    let mut snapshot = jumping(&[(HOME, "vps1")]);
    replace(&mut snapshot, CLUSTER, "[homelab]]", "[homelab, vps2]]");
    finds(&snapshot, &[]);
    replace(
        &mut snapshot,
        CLUSTER,
        "[homelab, vps2]]",
        "[homelab, vps1]]",
    );
    finds(&snapshot, &[("WL128", CLUSTER, 9)]);
}

#[test]
fn behind_a_jump_only_an_edge_nodes_public_address_counts_as_published() {
    let mut snapshot = jumping(&[(HOME, "vps2"), (VPS1, "vps2")]);
    replace(
        &mut snapshot,
        HOME,
        "ssh:",
        "listen: { public: 192.168.1.5 }\nssh:",
    );
    let all = jumped_addresses(&load(&snapshot).model.unwrap());
    let all = all.iter().map(|(address, own)| {
        format!(
            "{address} {} {} {}",
            own.held, own.is_public, own.is_published
        )
    });
    assert_eq!(
        all.collect::<Vec<_>>(),
        [
            "10.80.0.11 10.80.0.11 true true",
            "10.80.0.20 192.168.1.5 true false",
            "2001:db8:80::11 2001:db8:80::11 false false"
        ]
    );
}

#[test]
fn listen_stands_for_an_address_of_the_node_in_its_family() {
    finds(&with_line(VPS2, "listen: { public: 192.168.1.5 }"), &[]);
    let other = with_line(VPS2, "listen: { lan: 192.168.1.5 }");
    finds(&other, &[("WL124", VPS2, 1)]);
    assert!(first_hint(&other).contains("`listen: { public: 192.168.1.5 }`"));
    for bad in ["\"fd00::5\"", "0.0.0.0", "127.0.0.1"] {
        let line = format!("listen: {{ public: {bad} }}");
        finds(&with_line(VPS2, &line), &[("WL125", VPS2, 1)]);
    }
}

#[test]
fn the_internal_network_exists() {
    let internal = |name| edited(CLUSTER, "policy:", &format!("internal: {name}\npolicy:"));
    finds(&internal("public6"), &[]);
    finds(&internal("mesh"), &[("WL124", CLUSTER, 8)]);
}

#[test]
fn an_edge_node_may_have_ipv6_alone() {
    let mut snapshot = edited(VPS2, "public: 10.80.0.12", "public6: \"2001:db8:80::12\"");
    replace(&mut snapshot, VPS2, "network: public", "network: public6");
    let hints = load(&snapshot).findings.into_iter().filter_map(|f| f.hint);
    assert!(
        hints
            .collect::<String>()
            .contains("add `network6: public6` to `edge`")
    );
    replace(
        &mut snapshot,
        CLUSTER,
        "network: public }",
        "network: public, network6: public6 }",
    );
    // vps2 shares IPv6 with vps1, and nothing with the primary.
    finds(&snapshot, &[("WL150", ZONE, 0)]);

    let mesh = "networks:\n  mesh: 10.8.0.0/24";
    replace(&mut snapshot, CLUSTER, "networks:", mesh);
    replace(
        &mut snapshot,
        VPS2,
        "addresses: {",
        "addresses: { mesh: 10.8.0.12,",
    );
    replace(
        &mut snapshot,
        HOME,
        "addresses: {",
        "addresses: { mesh: 10.8.0.20,",
    );
    finds(&snapshot, &[]);
    let model = load(&snapshot).model.unwrap();
    let published = published_address(&model, &"vps2".parse().unwrap());
    assert_eq!(published.unwrap().to_string(), "2001:db8:80::12");
    for (from, to, address) in [
        ("vps2", "vps1", "2001:db8:80::11"),
        ("vps1", "vps2", "2001:db8:80::12"),
        ("vps2", "homelab", "10.8.0.20"),
        ("homelab", "vps2", "10.8.0.12"),
        ("homelab", "vps1", "10.80.0.11"),
    ] {
        let found = peer_address(&model, &from.parse().unwrap(), &to.parse().unwrap());
        assert_eq!(found.unwrap().to_string(), address, "{from} to {to}");
    }
    let watched = crate::acme::places(&model).into_iter();
    let watched: Vec<_> = watched.map(|own| own.connect.to_string()).collect();
    assert_eq!(watched, ["10.80.0.11:443", "[2001:db8:80::12]:443"]);
}
