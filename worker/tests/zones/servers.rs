//! Who gets a zone, and at which addresses its servers listen and ask each other.

use anyhow::Result;
use windlass_model::snapshot::Snapshot;

use super::fixture::*;

const CONFIG: &str = "/etc/bind/named.conf";
const PRIMARY: &str = "components/bind-primary";

fn with_secondaries(secondaries: &str, address: &str) -> Result<Snapshot> {
    let zone =
        format!("{HEAD}  - {{ name: x, type: A, value: {address} }}\nsecondaries: {secondaries}\n");
    starter_with(&[(ZONE, &zone)])
}

/// A provider's server. It asks again only after an hour, unless it is notified.
fn provider(port: u16, primary: u16, is_signed: bool) -> Result<Named> {
    let key = if is_signed { "key \"he\"" } else { "" };
    let config = format!(
        "key \"he\" {{ algorithm hmac-sha256; secret \"{KEY}\"; }};
         options {{ OPTIONS recursion no; dnssec-validation no; notify no; }};
         zone \"example.org\" {{ type secondary; file \"z\"; primaries {{ 127.0.0.1 port {primary} {key}; }}; }};\n"
    );
    Named::start(tempfile::tempdir()?, &config, port)
}

#[test]
fn a_server_of_others_gets_transfers_and_notify() -> Result<()> {
    for (secondaries, is_signed) in [
        ("{ address: [127.0.0.1], key: he }", true),
        ("{ address: [127.0.0.1] }", false),
    ] {
        let (own, other) = (free_port()?, free_port()?);
        let start = |serial, address| {
            let mut snapshot = with_secondaries(secondaries, address)?;
            let definition = format!("{PRIMARY}/component.yaml");
            replace(
                &mut snapshot,
                &definition,
                "allow_query: [any]",
                "allow_query: [none]",
            )?;
            let primary = Named::primary(&bundle(&snapshot)?, serial, own, other)?;
            primary.answers("x.example.org A", address)?;
            anyhow::Ok(primary)
        };
        let primary = start(1, "192.0.2.7")?;
        assert_eq!(primary.ask("example.org AXFR")?.is_empty(), is_signed);
        let provider = provider(other, own, is_signed)?;
        provider.answers("x.example.org A", "192.0.2.7")?;
        drop(primary);
        let _primary = start(2, "192.0.2.8")?;
        provider.answers("x.example.org A", "192.0.2.8")?;
    }
    Ok(())
}

#[test]
fn a_stranger_gets_no_transfer() -> Result<()> {
    let bundle = bundle(&with_secondaries(
        "{ address: [127.0.1.0/24] }",
        "192.0.2.7",
    )?)?;
    let primary = Named::primary(&bundle, 1, free_port()?, free_port()?)?;
    primary.answers("-b 127.0.1.5 example.org AXFR", "192.0.2.7")?;
    assert_eq!(primary.ask("example.org AXFR")?, [""; 0]);
    Ok(())
}

#[test]
fn no_gate_waits_for_a_server_of_others() -> Result<()> {
    let gates = |secondaries| {
        let snapshot = with_secondaries(secondaries, "192.0.2.7")?;
        let releases = bundle(&snapshot)?.releases.into_values();
        anyhow::Ok(
            releases
                .flat_map(|release| release.meta.gates)
                .collect::<Vec<_>>(),
        )
    };
    let both = "{ role: dns-secondary, address: [203.0.113.53], key: he }";
    assert_eq!(gates(both)?, gates("{ role: dns-secondary }")?);
    let mut snapshot = with_secondaries(both, "192.0.2.7")?;
    let second = format!("{}secondaries: {both}\n", HEAD.replace("records:", ""));
    put(&mut snapshot, "zones/example.net.yaml", &second);
    let (passes, printed) = check(&snapshot)?;
    assert!(passes, "{printed}");
    Ok(())
}

#[test]
fn nodes_listen_on_what_they_hold_and_transfer_in_the_internal_network() -> Result<()> {
    let mut snapshot = starter_with(&[])?;
    replace(
        &mut snapshot,
        "cluster.yaml",
        "\nnetworks:\n",
        "\ninternal: mesh\nnetworks:\n  mesh: 10.8.0.0/24\n",
    )?;
    let vps1 = "listen: { public: 10.0.0.5 }\naddresses:\n  mesh: 10.8.0.11\n";
    replace(&mut snapshot, "nodes/vps1.yaml", "addresses:\n", vps1)?;
    replace(
        &mut snapshot,
        "nodes/homelab.yaml",
        "addresses:\n",
        "addresses:\n  mesh: 10.8.0.20\n",
    )?;
    let bundle = bundle(&snapshot)?;
    let has = |node, words| anyhow::Ok(file(&bundle, node, CONFIG)?.contains(words));
    assert!(has(
        "vps1",
        "listen-on { 127.0.0.1; 10.8.0.11; 10.0.0.5; };"
    )?);
    assert!(has("vps1", "10.8.0.20 key")? && !has("vps2", "10.8.0.20")?);
    assert!(has("homelab", "10.8.0.11 key")? && has("homelab", "198.51.100.12 key")?);
    Ok(())
}

#[test]
fn what_an_older_component_would_lose_is_an_error() -> Result<()> {
    let zone = format!(
        "{HEAD}  - {{ name: '@', type: SOA, value: ns.example.net. }}\nsecondaries: {{ address: [203.0.113.53] }}\n"
    );
    let reverse = "zones/0/27.2.0.192.in-addr.arpa.yaml";
    let mut snapshot = starter_with(&[(ZONE, &zone), (reverse, &HEAD.replace("records:", ""))])?;
    snapshot
        .entries
        .retain(|path, _| !path.starts_with(PRIMARY));
    let old = "name: bind-primary\non: { role: dns-primary }\nfiles:
  - { path: /etc/zones, content: '{{ [z.name for z in zones if z.is_primary] }}' }\n";
    put(&mut snapshot, &format!("{PRIMARY}/component.yaml"), old);
    let rendered = rendered(&snapshot)?;
    assert!(rendered.bundle.is_none());
    let expected = [
        format!("{reverse}:0"),
        format!("{ZONE}:5"),
        format!("{ZONE}:6"),
    ];
    assert_eq!(places(&rendered.findings, "WL225"), expected);
    Ok(())
}
