//! What zones and their records must fulfil.

use super::*;
use crate::model::derive;
use crate::model::example::put;

#[test]
fn record_names_and_values_have_their_form() {
    finds(
        &zone_with("  - { name: x+y, type: A, value: 192.0.2.1 }"),
        &[("WL140", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: _dmarc, type: TXT, value: v=DMARC1 }"),
        &[],
    );
    finds(
        &zone_with("  - { name: www.example.net., type: A, value: 192.0.2.1 }"),
        &[("WL141", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x.example.org, type: A, value: 192.0.2.1 }"),
        &[("WL143", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: A, value: 192.0.2.256 }"),
        &[("WL142", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: AAAA, value: 192.0.2.1 }"),
        &[("WL142", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: MX, value: mail }"),
        &[("WL142", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: A }"),
        &[("WL142", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: \"@\", type: NS, value: ns.example.net. }"),
        &[("WL149", ZONE, 10)],
    );
}

#[test]
fn aliases_stand_alone() {
    finds(
        &zone_with("  - { name: mail, type: CNAME, value: blog }"),
        &[("WL144", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: \"@\", type: CNAME, value: blog }"),
        &[("WL144", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: CNAME, values: [blog, shop] }"),
        &[("WL144", ZONE, 10)],
    );
    finds(&zone_with("  - { name: x, type: CNAME, value: blog }"), &[]);
}

#[test]
fn targets_have_their_dot() {
    finds(
        &zone_with("  - { name: x, type: CNAME, value: blog.example.org }"),
        &[("WL143", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: MX, value: 10 mx.example.net }"),
        &[("WL143", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: CNAME, value: blog.example.org. }"),
        &[],
    );
}

#[test]
fn targets_exist_and_have_addresses() {
    finds(
        &zone_with("  - { name: x, type: CNAME, value: nothing }"),
        &[("WL152", ZONE, 10)],
    );
    finds(
        &zone_with("  - { name: x, type: MX, value: 10 nothing }"),
        &[("WL146", ZONE, 10)],
    );
    let alias = "  - { name: a, type: CNAME, value: mail }\n  - { name: x, type: MX, value: 10 a }";
    finds(&zone_with(alias), &[("WL145", ZONE, 11)]);
    let glueless =
        "  - { name: sub, type: NS, value: ns.sub }\n  - { name: y, type: A, value: 192.0.2.1 }";
    finds(
        &zone_with(&glueless.replace("ns.sub ", "ns.sub.example.org. ")),
        &[("WL146", ZONE, 10)],
    );
    let glued = "  - { name: sub, type: NS, value: ns.sub }\n  - { name: ns.sub, type: A, value: 192.0.2.1 }";
    finds(&zone_with(glued), &[]);
    finds(
        &edited(ZONE, "vps2.example.org]", "ns2.example.org]"),
        &[("WL146", ZONE, 5)],
    );
}

#[test]
fn zones_are_served_and_timed_well() {
    finds(
        &edited(ZONE, "ttl: 1h", "ttl: 30 days"),
        &[("WL147", ZONE, 1)],
    );
    let two = "  - { name: mail, type: A, value: 10.80.0.21, ttl: 60 }";
    finds(&zone_with(two), &[("WL147", ZONE, 10)]);
    finds(&edited(ZONE, "ttl: 1h", "retry: 2h"), &[("WL148", ZONE, 1)]);
    finds(
        &edited(ZONE, "hostmaster@", "hostmaster."),
        &[("WL148", ZONE, 2)],
    );
    finds(
        &edited(ZONE, "role: dns-primary", "role: edge"),
        &[("WL149", ZONE, 0)],
    );
    finds(
        &edited(
            ZONE,
            "secondaries: { role: dns-secondary }",
            "secondaries: { nodes: [] }",
        ),
        &[("WL149", ZONE, 0)],
    );
}

const SECONDARIES: &str = "secondaries: { role: dns-secondary }";

/// The only finding is a warning at this line of the zone, with these words in its hint.
#[track_caller]
fn warns(snapshot: &Snapshot, code: &str, line: u32, words: &str) {
    finds(snapshot, &[(code, ZONE, line)]);
    let loaded = load(snapshot);
    assert!(loaded.model.is_some(), "{:#?}", loaded.findings);
    let hint = loaded.findings.into_iter().next().unwrap().hint.unwrap();
    assert!(hint.contains(words), "{hint}");
}

#[test]
fn odd_ttls_are_warnings() {
    let with_ttl = |ttl| {
        zone_with(&format!(
            "  - {{ name: x, type: A, value: 192.0.2.7, ttl: {ttl} }}"
        ))
    };
    warns(&with_ttl("0"), "WL147", 10, "ttl: 30s");
    warns(&with_ttl("30d"), "WL147", 10, "ttl: 1d");
    warns(
        &edited(ZONE, "ttl: 1h", "minimum: 2d"),
        "WL148",
        1,
        "minimum: 5m",
    );
    assert!(load(&with_ttl("2147483648")).model.is_none());
}

#[test]
fn other_types_have_their_dots_checked() {
    let of = |kind, value| {
        zone_with(&format!(
            "  - {{ name: x, type: {kind}, value: '{value}' }}"
        ))
    };
    finds(&of("naptr", r#"100 10 "S" "SIP+D2U" "" _sip._udp"#), &[]);
    finds(&of("HTTPS", "1 cdn.example.net. alpn=h2"), &[]);
    finds(
        &of("HTTPS", "1 cdn.example.net alpn=h2"),
        &[("WL143", ZONE, 10)],
    );
    finds(&of("DNAME", "example.net"), &[("WL143", ZONE, 10)]);
    let unsigned = "  - { name: '@', type: CDS, value: 1 13 2 abcd }";
    finds(&zone_with(unsigned), &[("WL142", ZONE, 10)]);
    finds(
        &zone_with(&unsigned.replace("1 13 2 abcd", "0 0 0 00")),
        &[],
    );
}

#[test]
fn an_own_record_that_wins_over_a_site_is_named() {
    let keep = "`dns: { manage: false }` in sites/blog.yaml";
    for record in [
        "A, value: 192.0.2.7",
        "AAAA, value: '2001:db8::7'",
        "CNAME, value: old.example.net.",
        "A, value: 10.80.0.11",
    ] {
        let mut old = zone_with(&format!("  - {{ name: blog, type: {record} }}"));
        warns(&old, "WL121", 10, keep);
        let site =
            "hosts: [blog.example.org]\non: { role: edge }\nport: 8081\ndns: { manage: false }\n";
        put(&mut old, BLOG, site);
        finds(&old, &[]);
    }
    for harmless in [
        "CNAME, value: shop",
        "TXT, value: hello",
        "NS, value: ns.example.net.",
    ] {
        finds(
            &zone_with(&format!("  - {{ name: blog, type: {harmless} }}")),
            &[],
        );
    }
}

#[test]
fn a_name_below_a_delegation_is_left_to_its_servers() {
    let below = |record| {
        zone_with(&format!(
            "  - {{ name: lab, type: NS, value: ns.example.net. }}\n  - {record}"
        ))
    };
    finds(&below("{ name: x, type: CNAME, value: www.lab }"), &[]);
    finds(&below("{ name: x, type: MX, value: 10 mail.lab }"), &[]);
    warns(
        &below("{ name: www.lab, type: A, value: 192.0.2.7 }"),
        "WL141",
        11,
        "move",
    );
    warns(
        &below("{ name: lab, type: TXT, value: x }"),
        "WL141",
        11,
        "move",
    );
}

#[test]
fn an_soa_record_agrees_with_the_zone() {
    let soa = |name, value| format!("  - {{ name: '{name}', type: SOA, value: '{value}' }}");
    finds(&zone_with(&soa("@", "ns.example.net.")), &[]);
    finds(
        &zone_with(&soa("@", "ns hostmaster ( 7 1H 900 2W 300 )")),
        &[],
    );
    let other = soa("@", r"ns a\.b.example.net. 7 7200 900 2W 300");
    warns(
        &zone_with(&other),
        "WL148",
        10,
        "`contact: a.b@example.net`, `refresh: 2h` as",
    );
    finds(&zone_with(&soa("x", "ns")), &[("WL140", ZONE, 10)]);
    finds(
        &zone_with(&soa("@", "ns.example.net")),
        &[("WL143", ZONE, 10)],
    );
    let twice = [soa("@", "a"), soa("@", "b")].join("\n");
    finds(&zone_with(&twice), &[("WL148", ZONE, 11)]);
}

#[test]
fn secondaries_may_be_servers_of_others() {
    let of = |keys: &str| {
        edited(
            ZONE,
            "role: dns-secondary",
            &format!("role: dns-secondary, {keys}"),
        )
    };
    finds(
        &of("address: [203.0.113.53, '2001:db8:5::/48'], key: he"),
        &[],
    );
    for wrong in [
        "key: he",
        "address: [10.80.0.12]",
        "address: [203.0.113.53], key: c2VjcmV0==",
        "address: [203.0.113.53], key: acme_key",
    ] {
        finds(&of(wrong), &[("WL149", ZONE, 4)]);
    }
    for unreadable in [
        "nodes: [vps1]",
        "address: [ns.example.net]",
        "address: [0.0.0.0/0]",
        "address: [203.0.113.53/24]",
    ] {
        let findings = load(&of(unreadable)).findings;
        let places = findings
            .iter()
            .map(|it| (it.code.as_str(), it.at.as_ref().unwrap().line));
        assert_eq!(places.collect::<Vec<_>>(), [("WL103", 4)], "{unreadable}");
    }
}

#[test]
fn without_secondaries_the_primary_is_the_name_server() {
    let servers = format!("{SECONDARIES}\nnameservers: [vps1.example.org, vps2.example.org]");
    finds(
        &edited(ZONE, &servers, "nameservers: [homelab.example.org]"),
        &[],
    );
    let idle = edited(ZONE, &servers, "nameservers: [vps1.example.org]");
    warns(&idle, "WL149", 4, "secondaries: { nodes: [vps1] }");
}

#[test]
fn the_zone_for_challenges_stays_with_the_nodes() {
    let others =
        "role: dns-secondary, address: [203.0.113.53], key: he }\nnameservers: [ns.example.net, ";
    let mut snapshot = edited(ZONE, "role: dns-secondary }\nnameservers: [", others);
    let cluster = String::from_utf8_lossy(snapshot.file(CLUSTER).unwrap());
    let acme =
        "acme: { authorities: [{ name: ca, directory: 'https://ca.example.net/' }], dns: {} }";
    let cluster = format!("{cluster}{acme}\n");
    put(&mut snapshot, CLUSTER, &cluster);
    let model = load(&snapshot).model.unwrap();
    let zone = &model.zones["acme.example.org"];
    let servers: Vec<&str> = zone.nameservers.iter().map(|host| host.as_str()).collect();
    assert_eq!(servers, ["vps1.example.org", "vps2.example.org"]);
    assert!(zone.secondaries.address.is_empty() && zone.secrets().next().is_none());
}

#[test]
fn the_path_of_a_file_is_the_name_of_its_zone() {
    let text =
        "contact: a@example.org\nprimary: { role: dns-primary }\nnameservers: [vps1.example.org]
secondaries: { role: dns-secondary }
records: [{ name: '7', type: PTR, value: mail.example.org. }]\n";
    let classless = with("zones/0/27.2.0.192.in-addr.arpa.yaml", text);
    finds(&classless, &[]);
    let model = load(&classless).model.unwrap();
    let zones = derive::zones(&model);
    let names: Vec<&str> = zones.keys().map(|name| name.as_str()).collect();
    assert_eq!(names, ["0/27.2.0.192.in-addr.arpa", "example.org"]);
    let filed = "zones/old/example.net.yaml";
    finds(&with(filed, text), &[("WL109", filed, 0)]);
}
