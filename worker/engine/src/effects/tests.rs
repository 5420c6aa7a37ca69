//! What counts as a change for the outside, and what does not.

use std::fmt::Write as _;

use windlass_model::model::ports::Protocol;
use windlass_model::release::{Audience, OfferedPort};

use super::fixtures::{Edit, changes, model, open};
use super::*;

const ZONE: &str = "zones/example.org.yaml";
const CLUSTER: &str = "cluster.yaml";
const NEW_SITE: &str = "hosts: [new.example.org]\non: { nodes: [vps1] }\nport: 8090\n";

fn text(changes: &[PublicChange]) -> String {
    let mut text = String::new();
    for change in changes {
        let sign = if change.added { '+' } else { '-' };
        let nodes: Vec<&str> = change.nodes.iter().map(|node| node.as_str()).collect();
        let nodes = nodes.join(" ");
        let at = change.at.as_ref().map_or("", |at| at.file.as_str());
        _ = match &change.what {
            PublicThing::Site { url } => writeln!(text, "{sign} {url} {at}"),
            PublicThing::Record {
                rtype,
                name,
                value,
                ttl,
            } => writeln!(text, "{sign} {name} {ttl} {rtype} {value} {at}"),
            PublicThing::Port { port } => writeln!(text, "{sign} {port} {nodes} {at}"),
            PublicThing::Guard { of } => writeln!(text, "{sign} guard {of} {at}"),
            PublicThing::Certificate { name, hosts } => {
                writeln!(text, "{sign} {name} {hosts:?} {at}")
            }
            PublicThing::Shown(shown) => writeln!(text, "{sign} {shown:?} {at}"),
        };
    }
    text
}

fn between_ports(base: &[OfferedPort], result: &[OfferedPort]) -> Vec<PublicChange> {
    let model = model(&[]);
    between(
        Some(&Surface::new(&model, base)),
        &Surface::new(&model, result),
    )
}

#[test]
fn a_new_site_brings_its_addresses() {
    let new = changes(&[], &[("sites/new.yaml", "", NEW_SITE)]);
    assert_eq!(
        text(&new),
        "+ http://new.example.org/ sites/new.yaml\n\
         + new.example.org 3600 A 10.80.0.11 sites/new.yaml\n\
         + new.example.org 3600 A 10.80.0.12 sites/new.yaml\n"
    );
    let unknown: Vec<_> = new.iter().map(|own| own.extent.unknown_for).collect();
    assert_eq!(unknown, [None, Some(300), Some(300)]);
    assert!(between(None, &Surface::new(&model(&[]), &[])).is_empty());
}

#[test]
fn what_happens_inside_is_no_change() {
    let acme = "acme: { authorities: [{ name: le, directory: \"https://ca.example.net/dir\" }], dns: {} }\npolicy:\n";
    let inside: [&[Edit<'_>]; 7] = [
        &[("sites/blog.yaml", "8081", "8083")],
        &[("sites/blog.yaml", "/health", "/alive")],
        &[("sites/shop.yaml", "[vps1]", "[vps2]")],
        &[(ZONE, "hostmaster@", "dns@")],
        // What authorities ask for is nobody else's business.
        &[
            (CLUSTER, "policy:\n", acme),
            ("certificates/wildcard.yaml", "]\n", "]\nacme: {}\n"),
        ],
        // The outside knows a machine by its address.
        &[
            (CLUSTER, "order: [homelab", "order: [cellar"),
            (CLUSTER, "[homelab]]", "[cellar]]"),
            ("nodes/homelab.yaml", "", ""),
            (
                "nodes/cellar.yaml",
                "",
                "roles: [dns-primary]\naddresses: { public: 10.80.0.20 }\nssh:\n  address: home.example.net\n  port: 2200\n  host_keys:\n    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f\n",
            ),
            ("forwards/git-ssh.yaml", "node: homelab", "node: cellar"),
        ],
        // The same text in two pieces.
        &[(ZONE, "v=spf1 mx -all }", "'\"v=spf1 mx\" \" -all\"' }")],
    ];
    for edits in inside {
        assert_eq!(text(&changes(&[], edits)), "", "{edits:?}");
    }
}

#[test]
fn a_node_that_comes_or_goes_changes_addresses_alone() {
    let soon = [("nodes/vps2.yaml", "ssh:\n", "retired: soon\nssh:\n")];
    let without = (ZONE, ", vps2.example.org", "");
    let changed = changes(&[without], &[without, soon[0]]);
    assert_eq!(
        text(&changed),
        "- blog.example.org 3600 A 10.80.0.12 sites/blog.yaml\n\
         - shop.example.org 3600 A 10.80.0.12 sites/shop.yaml\n\
         - www.example.org 3600 A 10.80.0.12 sites/shop.yaml\n"
    );
    assert!(changed.iter().all(|change| change.extent.partial));
    let third = "roles: [edge]\naddresses: { public: 10.80.0.13 }\nssh:\n  network: public\n  host_keys:\n    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4g\n";
    let joined = changes(
        &[],
        &[
            ("nodes/vps3.yaml", "", third),
            (CLUSTER, "vps2]", "vps2, vps3]"),
        ],
    );
    assert_eq!(joined.len(), 3, "{joined:#?}");
}

#[test]
fn ports_open_where_they_were_closed() {
    let all = ["homelab", "vps1", "vps2"];
    let opened = between_ports(&[], &open(&all, 5432, 5432));
    assert_eq!(text(&opened), "+ 5432/tcp homelab vps1 vps2 cluster.yaml\n");
    assert_eq!(opened[0].extent.of, Some(3));
    // What the edge and sshd have is known without a component that says so.
    let known = [open(&all[1..], 80, 80), open(&all[1..], 22, 22)].concat();
    assert_eq!(text(&between_ports(&[], &known)), "");
    // Of a range that grows, only the new part counts.
    let grown = between_ports(&open(&all[..1], 6000, 6005), &open(&all[..1], 5999, 6010));
    assert_eq!(
        text(&grown),
        "+ 5999/tcp homelab cluster.yaml\n+ 6006:6010/tcp homelab cluster.yaml\n"
    );
    let mut inside = open(&all, 5432, 5432);
    inside[0].on = Some("local".to_owned());
    inside[1].to = Audience::Nodes(Vec::new());
    inside[2].protocol = Protocol::Udp;
    assert_eq!(
        text(&between_ports(&[], &inside)),
        "+ 5432/udp vps2 cluster.yaml\n"
    );
    let highest = between_ports(&open(&all[..1], 1, 65535), &open(&all[..1], 1, 65534));
    assert_eq!(text(&highest), "- 65535/tcp homelab cluster.yaml\n");
}

#[test]
fn what_the_definitions_open_closes_only_where_a_component_is_for_fewer() {
    let offered = |port: u16, on: Option<&str>, to: Audience| {
        let mut offered = open(&["vps1"], port, port);
        offered[0].on = on.map(str::to_owned);
        offered[0].to = to;
        text(&between_ports(&[], &offered))
    };
    let nobody = || Audience::Nodes(Vec::new());
    assert_eq!(
        offered(443, None, nobody()),
        "- 443/tcp vps1 cluster.yaml\n"
    );
    // Something else listens on the public address.
    assert_eq!(offered(443, Some("local"), nobody()), "");
    // The worker comes in there.
    assert_eq!(offered(22, None, nobody()), "");
}

#[test]
fn a_component_that_begins_to_tell_what_it_opened_changes_nothing() {
    let vars = "components: { firewall: { vars: { open: [5432] } } }\npolicy:\n";
    let vars: Edit<'_> = (CLUSTER, "policy:\n", vars);
    let mut ports = open(&["vps1", "vps2"], 5432, 5432);
    for port in &mut ports {
        port.listens = false;
    }
    let telling = Surface::new(&model(&[vars]), &ports);
    let untold = Surface::new(&model(&[vars]), &[]);
    assert_eq!(text(&between(Some(&untold), &telling)), "");
    assert_eq!(text(&between(Some(&telling), &untold)), "");
    // A variable that was not there before.
    let closed = Surface::new(&model(&[]), &[]);
    assert_eq!(
        text(&between(Some(&closed), &telling)),
        "+ 5432/tcp vps1 vps2 cluster.yaml\n"
    );
}

#[test]
fn applications_must_listen_on_new_ports_alone() {
    let base = model(&[]);
    let new = |edits: &[Edit<'_>]| {
        let ports = new_ports(&base, &model(edits)).into_iter();
        let ports = ports.map(|own| {
            let nodes: Vec<&str> = own.nodes.iter().map(|node| node.as_str()).collect();
            format!("{} {} {}", own.site, own.port, nodes.join(" "))
        });
        ports.collect::<Vec<_>>()
    };
    assert_eq!(new(&[]), [""; 0]);
    assert_eq!(new(&[("sites/new.yaml", "", NEW_SITE)]), ["new 8090 vps1"]);
    assert_eq!(
        new(&[("sites/blog.yaml", "8081", "8083")]),
        ["blog 8083 vps1 vps2"]
    );
    assert_eq!(
        new(&[("sites/shop.yaml", "[vps1]", "[vps1, vps2]")]),
        ["shop 8082 vps2"]
    );
    // Another machine with the same name.
    assert_eq!(
        new(&[("nodes/vps2.yaml", "HR4f", "HR4g")]),
        ["blog 8081 vps2"]
    );
}
