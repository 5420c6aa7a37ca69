//! DNS data that name servers load, and that cannot work.

use windlass_model::model;

use crate::definitions::fixture::{Repository, lines};

const ZONE: &str = "zones/example.org.yaml";
const HEAD: &str = "contact: a@example.org\nprimary: { role: dns-primary }\nsecondaries: { role: dns-secondary }\n";
const SERVERS: &str = "nameservers: [vps1.example.org, vps2.example.org]\n";

/// A zone whose records begin in line 6. Each is `name type value`; `|` separates them.
pub(crate) fn zone(records: &str) -> String {
    let records = records
        .split(" | ")
        .filter(|it| !it.is_empty())
        .map(|record| {
            let words: Vec<&str> = record.splitn(3, ' ').collect();
            let record =
                serde_json::json!({ "name": words[0], "type": words[1], "value": words[2] });
            format!("  - {record}\n")
        });
    format!("{HEAD}{SERVERS}records:\n{}", records.collect::<String>())
}

pub(crate) fn loaded(repository: &Repository) -> String {
    lines(&model::load(&repository.snapshot).findings)
}

/// Each line of `found` has the parts of one of `expected`, which `…` separates.
#[track_caller]
pub(crate) fn assert_lines(found: &str, expected: &[&str], input: &str) {
    let has = |(line, parts): (&str, &&str)| parts.split('…').all(|part| line.contains(part));
    let fits = found.lines().count() == expected.len() && found.lines().zip(expected).all(has);
    assert!(fits, "{input}\nexpected {expected:#?}\nfound:\n{found}");
}

/// Records that name example.com get that zone too, whose `back` is an alias of `forth` here.
#[track_caller]
fn judge(cases: &[(&str, &[&str])]) {
    let other = zone("text TXT hello | back CNAME forth.example.org. | host A 192.0.2.9");
    for (records, expected) in cases {
        let mut repository = Repository::starter().with(&[(ZONE, &zone(records))]);
        if records.contains("example.com") {
            let forth = format!(
                "{}  - {{ name: forth, type: TXT, value: x }}\n",
                zone(records)
            );
            let main = if records.contains("forth") {
                zone(records)
            } else {
                forth
            };
            repository = repository.with(&[(ZONE, &main), ("zones/example.com.yaml", &other)]);
        }
        assert_lines(&loaded(&repository), expected, records);
    }
}

#[test]
fn a_mail_policy_stands_once() {
    judge(&[
        (
            "@ TXT v=spf1 a -all | @ TXT \"V=SP\" \"F1 mx ~all\"",
            &["warning WL175…:7 …SPF…merge"],
        ),
        (
            "_dmarc TXT v=DMARC1; p=none | _DMARC.example.org. TXT v=DMARC1;p=reject",
            &["WL175…DMARC"],
        ),
        (
            "k1._domainkey TXT v=DKIM1; p=AAAA | k1._domainkey TXT k=rsa; p=BBBB",
            &["WL175…DKIM"],
        ),
        (
            "_smtp._tls TXT v=TLSRPTv1; rua=a | _smtp._tls TXT v=TLSRPTv1; rua=b",
            &["WL175…TLSRPT"],
        ),
        (
            "default._bimi TXT v=BIMI1; l=a | default._bimi TXT v=BIMI1; l=b",
            &["WL175…BIMI"],
        ),
        (
            "mta-sts A 192.0.2.9 | _mta-sts TXT v=STSv1; id=1 | _mta-sts TXT v=STSv1; id=2",
            &["WL175…MTA-STS"],
        ),
        (
            "@ TXT v=spf1 -all | @ TXT \"v=spf1 -all\" | a TXT v=spf1 a -all",
            &[],
        ),
        (
            "@ TXT v=spf1 -all | @ TXT token=1 | @ TXT token=2 | @ TXT v=own1 a | @ TXT v=own1 b",
            &[],
        ),
    ]);
    let twice = zone("@ TXT v=spf1 a -all | @ TXT v=spf1 mx -all");
    let findings = model::load(&Repository::starter().with(&[(ZONE, &twice)]).snapshot).findings;
    assert_eq!(findings.iter().next().unwrap().related[0].0.line, 6);
}

#[test]
fn a_mail_policy_is_where_and_how_receivers_read_it() {
    let many = format!("@ TXT v=spf1 {}-all", "include:x.example.net ".repeat(11));
    judge(&[
        ("@ TXT v=DMARC1; p=none", &["WL177…`name: _dmarc`"]),
        ("rules TXT v=DMARC1; p=none | _dmarc CNAME rules", &[]),
        ("_dmarc TXT v=dmarc1; p=none", &["WL176…`v=DMARC1;`"]),
        ("_dmarc TXT v=DMARC1 p=none", &["WL176…`;` between"]),
        ("_dmarc TXT v=DMARC1; p=rejct", &["WL176…`p`"]),
        (
            "_mta-sts TXT v=STSv1; id=1",
            &["WL176…mta-sts.example.org does not exist"],
        ),
        ("@ SPF v=spf1 -all", &["WL177…`type: TXT`"]),
        ("@ TXT \"v=spf1\" \"mx -all\"", &["WL176…without a space"]),
        (
            "@ TXT v=spf1 ipv4:192.0.2.1 -all",
            &["WL176…ipv4:192.0.2.1"],
        ),
        (
            "@ TXT v=spf1 ip4:192.0.2.0/33 -all",
            &["WL176…not a valid term"],
        ),
        (
            "@ TXT v=spf1 -all include:x.example.net",
            &["WL176…follows `all`"],
        ),
        (
            "@ TXT v=spf1 include:www.example.org -all",
            &["WL176…www.example.org, which has none"],
        ),
        (
            "@ TXT v=spf1 redirect=example.org",
            &["WL176…includes itself"],
        ),
        (&many, &["WL176…10 lookups"]),
        (
            "_spf TXT v=spf1 ip6:2001:db8::/32 a/24 mx:example.net/24//64 ?exists:%{i}.x.example.org -all exp=why.example.org | @ TXT v=spf1 include:_spf.example.org ~all",
            &[],
        ),
    ]);
}

#[test]
fn an_alias_is_followed_to_its_end() {
    judge(&[
        ("box CNAME 198.51.100.4", &["error WL142…`type: A`"]),
        ("box CNAME 198.51.100.4.", &["warning WL152…`type: A`"]),
        ("box CNAME 2001:db8::4", &["error WL142…`type: AAAA`"]),
        ("box A host.example.net", &["error WL142…`type: CNAME`"]),
        ("box CNAME www.", &["WL152…write `www` without the dot"]),
        ("box CNAME .", &["WL152"]),
        ("@ MX 10 mail.", &["WL152…has no domain"]),
        ("a CNAME a", &["warning WL173…:6 "]),
        ("a CNAME b | b CNAME a", &["WL173…:6 ", "WL173…:7 "]),
        ("* CNAME gone", &["WL173"]),
        ("* CNAME www | a CNAME anything", &[]),
        (
            "a CNAME b | b CNAME gone",
            &["WL152…ends at gone.example.org", "WL152…:7 "],
        ),
        (
            "* A 192.0.2.9 | x.deep TXT x | a CNAME y.deep.example.org.",
            &["WL152"],
        ),
        ("a CNAME gone.example.com.", &["WL152…gone.example.com"]),
        (
            "forth CNAME back.example.com.",
            &["WL173…example.com.yaml", "WL173…example.org.yaml"],
        ),
        (
            "old DNAME example.com. | a CNAME host.old.example.org.",
            &[],
        ),
        (
            "old DNAME example.com. | a CNAME gone.old.example.org.",
            &["WL152…ends at gone.example.com"],
        ),
        ("old DNAME www", &["WL152…no record below"]),
        ("old DNAME new | new DNAME old", &["WL173", "WL173"]),
        ("@ HTTPS 0 gone", &["WL152"]),
    ]);
}

#[test]
fn servers_have_addresses_and_records_agree() {
    judge(&[
        ("@ MX 10 text.example.com.", &["warning WL146"]),
        ("_sip._udp SRV 0 0 5060 back.example.com.", &["error WL145"]),
        ("@ MX 10 host.example.com. | a MX 0 .", &[]),
        (
            "@ MX 10 www | @ MX 0 .",
            &["warning WL178…:7 …takes no mail"],
        ),
        (
            "_a._tcp SRV 0 0 0 . | _a._tcp SRV 0 0 80 www",
            &["WL178…no such service"],
        ),
        ("@ HTTPS 0 www | @ HTTPS 1 . alpn=h2", &["WL178…priority 0"]),
        ("sip SRV 0 0 5060 www", &["WL177…`_sip._udp`"]),
        ("_443._tcp TLSA 3 1 1 abcd", &["warning WL142…64"]),
        (
            "a AAAA fe80::1 | b AAAA ::ffff:192.0.2.1",
            &["link-local", "`type: A`"],
        ),
        (
            &format!("a DS 1 13 2 {}", "ab".repeat(32)),
            &["WL177…NS records"],
        ),
        ("@ CAA 0 isue \"ca.example\"", &["WL179…`issue`"]),
        ("@ CAA 128 future \"x\"", &["WL179…no CA may issue"]),
        (
            "@ CAA 0 issue \"https://ca.example\"",
            &["WL179…not a domain"],
        ),
        (
            "@ CAA 0 issuewild \";\" | @ CAA 128 issue \"ca.example; a=b\"",
            &[],
        ),
    ]);
    let reverse = zone("192.0.2.7 PTR www.example.org. | 8 PTR www.example.org.");
    let repository = Repository::starter().with(&[("zones/2.0.192.in-addr.arpa.yaml", &reverse)]);
    assert_lines(&loaded(&repository), &["WL177…:6 "], &reverse);
}

#[test]
fn a_zone_below_another_is_delegated_there() {
    let inside = zone("ns A 192.0.2.11 | pc A 192.0.2.9")
        .replace(SERVERS, "nameservers: [ns.home.example.org]\n");
    let delegated = "home NS ns.home.example.org. | ns.home A 192.0.2.11";
    let lack = "warning WL174 zones/home.example.org.yaml:4 …name: \"home\", type: NS, values: [ns.home.example.org.]…addresses";
    let cases: [(&str, &[&str]); 8] = [
        ("", &[lack]),
        ("a CNAME pc.home", &[lack]),
        (
            "tv.home A 192.0.2.8 | ns.home A 192.0.2.11",
            &["WL141…:6 …zones/home.example.org.yaml", lack],
        ),
        (delegated, &[]),
        (
            &format!("{delegated} | tv.home A 192.0.2.8"),
            &["WL141…:8 "],
        ),
        ("home NS ns.home.example.org.", &["error WL146"]),
        ("home NS vps2", &["WL174…`values: [ns.home.example.org.]`"]),
        (&delegated.replace(".11", ".12"), &["WL174…:7 …glue"]),
    ];
    for (records, expected) in cases {
        let files = [
            (ZONE, &*zone(records)),
            ("zones/home.example.org.yaml", &inside),
        ];
        assert_lines(
            &loaded(&Repository::starter().with(&files)),
            expected,
            records,
        );
    }
}

#[test]
fn the_nodes_that_resolvers_are_sent_to_have_the_zone() {
    let narrow = zone("").replace("role: dns-secondary", "nodes: [vps1]");
    let repository = Repository::starter().with(&[("zones/example.com.yaml", &narrow)]);
    assert_lines(
        &loaded(&repository),
        &["warning WL149…vps2.example.org does not serve example.com"],
        &narrow,
    );

    let repository = Repository::starter().with(&[(ZONE, &zone("live NS vps1"))]);
    assert_lines(
        &lines(&repository.render().1),
        &["WL174…:6 …zones/live.example.org.yaml"],
        "",
    );
    let keeper = "name: keeper\non: all\noffers: { live_zones: [{ name: live.example.org }] }\n";
    let repository = repository.with(&[("components/keeper/component.yaml", keeper)]);
    assert_eq!(lines(&repository.render().1), "");
}

#[test]
fn example_names_are_reported_in_a_real_zone() {
    let repository = Repository::starter()
        .edited("cluster.yaml", "domain: example.org", "domain: shop.test")
        .with(&[(
            "zones/shop.test.yaml",
            &zone("@ MX 10 mail.example.net. | @ MX 20 myexample.net."),
        )]);
    let found = loaded(&repository);
    assert!(found.contains("WL198 zones/shop.test.yaml:6 "), "{found}");
    assert!(!found.contains("WL198 zones/shop.test.yaml:7 "), "{found}");
    assert!(!found.contains("WL198 zones/example.org.yaml"), "{found}");
}

#[test]
fn dns_at_a_provider_needs_no_zone() {
    let mut repository = Repository::starter();
    repository.snapshot.entries.remove(ZONE);
    assert_eq!(loaded(&repository), "");
}
