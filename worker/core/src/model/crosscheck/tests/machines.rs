//! Nodes that are retired, and the ports of their sshd.

use super::{CLUSTER, GIT, SHOP, VPS1, VPS2, ZONE, finds};
use crate::model::example::{edited, put};
use crate::model::load;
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
