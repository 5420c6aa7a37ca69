//! What people read of each kind of change.

use std::fmt::Write as _;

use windlass_engine::effects::fixtures::{Edit, changes, model, open};
use windlass_engine::effects::{Extent, PublicThing, Surface, between};
use windlass_model::release::OfferedPort;

use super::*;
use crate::report::message::{Span, Step};

const ZONE: &str = "zones/example.org.yaml";
const CLUSTER: &str = "cluster.yaml";
const BLOG: &str = "sites/blog.yaml";
const RECORDS: &str = "records:\n";
const TLS: &str = "tls: { certificate: wildcard }\n";
const SECOND_ZONE: Edit<'_> = (
    "zones/example.net.yaml",
    "",
    "contact: hostmaster@example.org
primary: { role: dns-primary }
secondaries: { role: dns-secondary }
nameservers: [vps1.example.org, vps2.example.org]
records:
  - { name: \"@\", type: MX, value: 10 mail.example.org. }
  - { name: www, type: CNAME, value: www.example.org. }
",
);

/// Records in the place of none.
fn with(records: &str) -> String {
    format!("{RECORDS}{records}\n")
}

fn site(hosts: &str) -> String {
    format!("hosts: [{hosts}]\non: {{ nodes: [vps1] }}\nport: 8090\n")
}

/// As Markdown shows it.
fn marked(text: &Text) -> String {
    let spans = text.spans().iter().map(|span| match span {
        Span::Words(words) => words.clone(),
        Span::Name(name) => format!("`{name}`"),
    });
    spans.collect()
}

fn told(title: &str, changes: &[PublicChange]) -> String {
    let mut text = format!("## {title}\n");
    for tense in [Tense::Merging, Tense::Going, Tense::Done] {
        let sentence = describe(changes, tense);
        let sentence = sentence.map_or_else(|| "-".to_owned(), |own| marked(&own));
        _ = writeln!(text, "{tense:?}: {sentence}");
    }
    if takes_away(changes) {
        text.push_str("Something is taken away.\n");
    }
    for line in lines(changes, 12) {
        _ = writeln!(text, "    {line}");
    }
    for Step { text: advice, .. } in advice(changes, true) {
        _ = writeln!(text, "* {}", marked(&advice));
    }
    text
}

/// The example with these edits on both sides, and one more on either.
fn all_told(cases: &[(&str, &[Edit<'_>], &[Edit<'_>])]) -> String {
    let texts = cases
        .iter()
        .map(|(title, base, result)| told(title, &changes(base, result)));
    texts.collect::<Vec<_>>().join("\n")
}

#[test]
fn sites() {
    let new = site("new.example.org");
    let new = ("sites/new.yaml", "", new.as_str());
    let many = site("a.example.org, b.example.org, c.example.org, d.example.org");
    let secure = format!("{}tls: {{}}\n", site("new.example.org"));
    let acme = "acme: { authorities: [{ name: le, directory: \"https://ca.example.net/dir\" }] }\npolicy:\n";
    let acme = (CLUSTER, "policy:\n", acme);
    let elsewhere = with("  - { name: new, type: CNAME, value: pages.example.net. }");
    let elsewhere = (ZONE, RECORDS, elsewhere.as_str());
    let wildcard = with("  - { name: \"*\", type: CNAME, value: mail }");
    let wildcard = (ZONE, RECORDS, wildcard.as_str());
    let text = all_told(&[
        ("a new site", &[], &[new]),
        ("a site goes", &[new], &[]),
        (
            "two hosts of one site go",
            &[],
            &[("sites/shop.yaml", "", "")],
        ),
        ("four hosts come", &[], &[("sites/new.yaml", "", &many)]),
        ("a host is renamed", &[], &[(BLOG, "[blog.", "[journal.")]),
        ("a site gets https", &[(BLOG, TLS, "")], &[]),
        (
            "a site gets https, its certificate is ordered",
            &[acme, new],
            &[acme, ("sites/new.yaml", "", &secure)],
        ),
        ("a site loses https", &[], &[(BLOG, TLS, "")]),
        ("a site moves here", &[elsewhere], &[new]),
        ("a site moves away", &[new], &[elsewhere]),
        (
            "a site comes below a wildcard",
            &[wildcard],
            &[wildcard, new],
        ),
    ]);
    insta::assert_snapshot!(text);
}

#[test]
fn mail_and_texts() {
    let key = format!("v=DKIM1; k=rsa; p={}", "MIIB".repeat(98));
    let key = with(&format!(
        "  - {{ name: s1._domainkey, type: TXT, value: {key:?} }}"
    ));
    let second = with("  - { name: \"@\", type: MX, value: 20 mx.example.net. }");
    let verification = with("  - { name: \"@\", type: TXT, value: site-verification=1 }");
    let mx = "value: 10 mail }";
    let text = all_told(&[
        (
            "mail moves",
            &[],
            &[(ZONE, mx, "value: 10 mx.example.com. }")],
        ),
        ("a second mail server", &[], &[(ZONE, RECORDS, &second)]),
        (
            "a second mail server goes",
            &[(ZONE, RECORDS, &second)],
            &[],
        ),
        (
            "mail servers in another order",
            &[],
            &[(ZONE, mx, "value: 30 mail }")],
        ),
        ("no mail", &[], &[(ZONE, mx, "value: 0 . }")]),
        (
            "SPF changes",
            &[],
            &[(
                ZONE,
                "mx -all",
                "mx include:_spf.newsletter.example.com -all",
            )],
        ),
        (
            "SPF goes",
            &[],
            &[(
                ZONE,
                "  - { name: \"@\", type: TXT, value: v=spf1 mx -all }\n",
                "",
            )],
        ),
        ("a DKIM key", &[], &[(ZONE, RECORDS, &key)]),
        (
            "a text beside another",
            &[],
            &[(ZONE, RECORDS, &verification)],
        ),
    ]);
    insta::assert_snapshot!(text);
}

#[test]
fn records() {
    let several = with(
        "  - { name: _sip._tcp, type: SRV, values: [0 5 5060 mail, 1 5 5060 blog] }
  - { name: ftp, type: A, value: 10.80.0.20 }
  - { name: \"@\", type: CAA, value: 0 issue \"ca.example.net\" }",
    );
    let several = (ZONE, RECORDS, several.as_str());
    let wildcard = with("  - { name: \"*\", type: CNAME, value: mail }");
    let delegation = with("  - { name: lab, type: NS, value: ns.example.net. }");
    let outside = (ZONE, "vps2.example.org]", "ns.example.net]");
    let text = all_told(&[
        ("several kinds", &[], &[several]),
        ("several kinds go", &[several], &[]),
        (
            "an SRV record changes",
            &[several],
            &[several, (ZONE, "0 5 5060", "0 7 5060")],
        ),
        ("a wildcard", &[], &[(ZONE, RECORDS, &wildcard)]),
        ("a delegation", &[], &[(ZONE, RECORDS, &delegation)]),
        ("a delegation goes", &[(ZONE, RECORDS, &delegation)], &[]),
        ("a name server is replaced", &[], &[outside]),
        (
            "an address changes",
            &[],
            &[(ZONE, "value: 10.80.0.20", "value: 10.80.0.21")],
        ),
        ("all TTLs", &[], &[(ZONE, "ttl: 1h", "ttl: 5m")]),
        ("a zone comes", &[], &[SECOND_ZONE]),
        ("a zone goes", &[SECOND_ZONE], &[]),
    ]);
    insta::assert_snapshot!(text);
}

#[test]
fn nodes_ports_and_certificates() {
    let without = (ZONE, ", vps2.example.org", "");
    let soon = ("nodes/vps2.yaml", "ssh:\n", "retired: soon\nssh:\n");
    let mut text = all_told(&[
        ("a node is about to go", &[without], &[without, soon]),
        (
            "a node gets another address",
            &[],
            &[("nodes/vps2.yaml", "10.80.0.12", "10.80.0.14")],
        ),
        (
            "IPv6 comes",
            &[],
            &[(
                CLUSTER,
                "network: public }",
                "network: public, network6: public6 }",
            )],
        ),
        ("a forward goes", &[], &[("forwards/git-ssh.yaml", "", "")]),
        ("a forward comes", &[("forwards/git-ssh.yaml", "", "")], &[]),
        (
            "a certificate for one more name",
            &[],
            &[("certificates/wildcard.yaml", "]\n", ", example.net]\n")],
        ),
    ]);
    let model = model(&[]);
    let all = open(&["homelab", "vps1", "vps2"], 5432, 5432);
    let two = open(&["vps1", "vps2"], 6000, 6010);
    let both = [all.clone(), two.clone()].concat();
    let cases: [(&str, &[OfferedPort], &[OfferedPort]); 5] = [
        ("a port opens", &[], &all),
        ("a port closes", &all, &[]),
        ("a port closes on one node", &all, &all[1..]),
        ("ports open", &[], &two),
        ("ports open on different nodes", &[], &both),
    ];
    for (title, base, result) in cases {
        let [base, result] = [base, result].map(|ports| Surface::new(&model, ports));
        text.push('\n');
        text.push_str(&told(title, &between(Some(&base), &result)));
    }
    insta::assert_snapshot!(text);
}

#[test]
fn many_sites_are_told_shortly() {
    let hosts = |name: &str| -> String {
        let hosts = (0..1000).map(|number| format!("{name}{number}.example.org"));
        site(&hosts.collect::<Vec<_>>().join(", "))
    };
    let (old, new) = (hosts("old"), hosts("new"));
    let changed = changes(
        &[("sites/new.yaml", "", &old)],
        &[("sites/new.yaml", "", &new)],
    );
    assert_eq!(changed.len(), 6000);
    assert_eq!(
        describe(&changed, Tense::Merging).unwrap().plain(),
        "takes old0.example.org, old1.example.org, old10.example.org and 997 more offline and deletes their 2000 DNS records, and 1000 more changes"
    );
    let shown = lines(&changed, 12);
    assert_eq!(shown.len(), 13);
    assert_eq!(
        shown.last().unwrap(),
        "  and 5988 more, 2988 of them removed"
    );
    assert_eq!(lines(&changed, 0).len(), 1);
    assert!(lines(&[], 12).is_empty());
}

#[test]
fn names_of_others_stay_text() {
    let change = |value: &str| PublicChange {
        added: true,
        what: PublicThing::Record {
            rtype: "TXT".to_owned(),
            name: "example.org".to_owned(),
            value: value.to_owned(),
            ttl: 300,
        },
        nodes: Vec::new(),
        at: None,
        extent: Extent::default(),
    };
    let hidden = change("a\u{202e}b\n- site  http://x.example/");
    assert_eq!(
        lines(&[hidden], 12),
        ["+ TXT  example.org  a\\u{202e}b\\u{a}- site  http://x.example/"]
    );
    let long = lines(&[change(&"k".repeat(4000))], 12).remove(0);
    assert!(long.len() < 500 && long.ends_with("… and 3580 more characters"));
    // What is stored before an upgrade is still read.
    let stored = serde_json::to_string(&change("a")).unwrap();
    assert!(!stored.contains("partial"), "{stored}");
    assert_eq!(
        serde_json::from_str::<PublicChange>(&stored).unwrap(),
        change("a")
    );
}
