//! Ordered certificates: what is served while one is missing, covers too few names, or has expired.

use std::collections::BTreeMap;

use windlass_model::acme::Lifetime;
use windlass_model::model;
use windlass_model::model::example::put;
use windlass_model::model::names::CertName;
use windlass_model::release::Bundle;
use windlass_model::secrets::{CertificateFacts, RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

use super::example::{FILE, edited, materials, rendered_with};
use super::{RenderCache, RenderResult};

const ACME: &str = "domain: example.org\nacme: { authorities: [{ name: le, directory: \"https://ca.example.net/dir\" }] }\n";
const BLOG: &str = "hosts: [blog.example.org, new.example.org]
on: { role: edge }
port: 8081
health: { path: /health }
tls: {}
";

/// The blog has two hosts, and its certificate is ordered. The component writes what it sees.
fn snapshot() -> Snapshot {
    let mut snapshot = edited(FILE, "certificate: wildcard", "certificate: every");
    let text = |snapshot: &Snapshot, path: &str| {
        String::from_utf8(snapshot.file(path).unwrap().to_vec()).unwrap()
    };
    let cluster = text(&snapshot, "cluster.yaml").replace("domain: example.org\n", ACME);
    put(&mut snapshot, "cluster.yaml", &cluster);
    put(&mut snapshot, "sites/blog.yaml", BLOG);
    let list = "files:
  - path: /etc/edge/list
    content: |
      {% for site in sites %}{% for own in site.secure %}{{ own.host }} {{ own.certificate }}
      {% endfor %}{% endfor %}
";
    let component = text(&snapshot, FILE).replacen("files:\n", list, 1);
    put(&mut snapshot, FILE, &component);
    snapshot
}

fn facts(names: &[&str], days: i64, expired: bool) -> CertificateFacts {
    let from: jiff::Timestamp = "2026-11-01T00:00:00Z".parse().unwrap();
    let names = names.iter().map(|name| name.parse::<CertName>().unwrap());
    CertificateFacts {
        serial: "0badcafe".to_owned(),
        names: names.collect(),
        lifetime: Lifetime {
            from,
            until: from + jiff::SignedDuration::from_hours(24 * days),
        },
        expired,
    }
}

/// The secrets of a worker that has ordered these certificates.
fn with_ordered(snapshot: &Snapshot, held: &[(&str, CertificateFacts)]) -> RenderSecrets {
    let mut materials = materials();
    let model = model::load(snapshot).model.unwrap();
    let pem = |name: &str| SecretText::new(&format!("PEM of {name}"));
    let held: BTreeMap<_, _> = held
        .iter()
        .map(|(name, facts)| ((*name).to_owned(), (pem(name), facts.clone())))
        .collect();
    materials.add_ordered(&model, held);
    materials
}

struct Seen {
    bundle: Bundle,
    /// The messages of WL217.
    told: Vec<String>,
    list: String,
    probes: Vec<String>,
}

fn seen(held: &[(&str, CertificateFacts)]) -> Seen {
    let snapshot = snapshot();
    let materials = with_ordered(&snapshot, held);
    let RenderResult { bundle, findings } =
        rendered_with(&snapshot, &materials, &mut RenderCache::default());
    let bundle = bundle.unwrap_or_else(|| panic!("{findings:#?}"));
    assert!(bundle.incomplete.is_empty(), "{:?}", bundle.incomplete);
    let release = &bundle.releases["vps1"];
    let list = &release.contents[&"/etc/edge/list".parse().unwrap()];
    let list = String::from_utf8(list.to_vec()).unwrap();
    let probes = release.meta.gates.iter();
    Seen {
        told: findings
            .iter()
            .filter(|found| found.code.as_str() == "WL217")
            .map(|found| found.message.clone())
            .collect(),
        list: list.trim().to_owned(),
        probes: probes.map(|gate| format!("{:?}", gate.probe)).collect(),
        bundle,
    }
}

impl Seen {
    /// How many of the probes have all of these parts.
    fn probes(&self, parts: &[&str]) -> usize {
        let probes = self.probes.iter();
        let found = probes.filter(|own| parts.iter().all(|part| own.contains(part)));
        found.count()
    }

    fn pem(&self, name: &str) -> Option<&str> {
        let path = format!("/etc/edge/certs/{name}.pem").parse().unwrap();
        let bytes = self.bundle.releases["vps1"].contents.get(&path)?;
        Some(std::str::from_utf8(bytes).unwrap())
    }

    fn pending(&self) -> Vec<&str> {
        self.bundle.pending.iter().map(String::as_str).collect()
    }
}

const BOTH: [&str; 2] = ["blog.example.org", "new.example.org"];

#[test]
fn a_site_is_served_without_tls_until_its_certificate_is_there() {
    let seen = seen(&[]);
    assert_eq!(seen.pending(), BOTH);
    assert_eq!(
        seen.told,
        [
            "the certificate `blog` is being ordered; until it is issued, its sites are served over plain HTTP"
        ]
    );
    assert_eq!((seen.list.as_str(), seen.pem("blog")), ("", None));
    assert_eq!(
        (seen.probes(&["http://blog"]), seen.probes(&["http://new"])),
        (1, 1)
    );
    assert_eq!(seen.probes(&["Tls {"]), 0);

    // The certificate is issued: TLS, redirect and gates follow, and the gate knows its serial.
    let seen = self::seen(&[("blog", facts(&BOTH, 90, false))]);
    assert!(seen.pending().is_empty() && seen.told.is_empty());
    assert_eq!(seen.list, "blog.example.org blog\nnew.example.org blog");
    assert_eq!(seen.pem("blog"), Some("PEM of blog"));
    assert_eq!(
        (seen.probes(&["https://"]), seen.probes(&["0badcafe"])),
        (2, 2)
    );
    // The worker renews it, so its lifetime may be short.
    assert_eq!(seen.probes(&["days_left: 0"]), 2);
}

#[test]
fn a_host_that_the_certificate_does_not_cover_yet_waits_alone() {
    let seen = seen(&[("blog", facts(&["blog.example.org"], 90, false))]);
    assert_eq!(seen.pending(), ["new.example.org"]);
    assert_eq!(
        seen.told,
        [
            "the certificate `blog` is being reordered with more names; until it is issued, new.example.org is served over plain HTTP"
        ]
    );
    assert_eq!(seen.list, "blog.example.org blog");
    assert_eq!(seen.probes(&["https://blog.example.org/health"]), 1);
    assert_eq!(seen.probes(&["http://new.example.org/health"]), 1);
    assert_eq!(seen.probes(&["Tls {"]), 1);
}

#[test]
fn until_a_hosts_own_is_there_another_that_was_ordered_serves_it() {
    // Each host had a certificate that no definition names today; one of them has expired.
    let held = [
        ("old", facts(&["new.example.org"], 90, false)),
        ("older", facts(&["blog.example.org"], 90, true)),
    ];
    let seen = seen(&held);
    assert_eq!(seen.list, "new.example.org old");
    assert_eq!(seen.pem("old"), Some("PEM of old"));
    assert_eq!(seen.pem("older"), None);
    assert_eq!(seen.pending(), ["blog.example.org"]);
    assert!(
        seen.told[0].ends_with("blog.example.org is served over plain HTTP"),
        "{:?}",
        seen.told
    );

    let held = [("old", facts(&["*.example.org"], 90, false))];
    let seen = self::seen(&held);
    assert!(seen.pending().is_empty());
    assert!(
        seen.told[0].ends_with("its hosts keep another certificate"),
        "{:?}",
        seen.told
    );
    // The host's own certificate is issued, and nothing is left of the other.
    let held = [held[0].clone(), ("blog", facts(&BOTH, 90, false))];
    let seen = self::seen(&held);
    assert_eq!((seen.pem("old"), seen.told.len()), (None, 0));
}

#[test]
fn what_was_ordered_and_has_expired_does_not_hold_up_every_roll() {
    for (expired, tls, verified) in [(true, 0, 0), (false, 2, 2)] {
        let seen = seen(&[("blog", facts(&BOTH, 90, expired))]);
        assert!(seen.pending().is_empty());
        assert_eq!(seen.list, "blog.example.org blog\nnew.example.org blog");
        assert_eq!(seen.probes(&["Tls {"]), tls);
        assert_eq!(seen.probes(&["https://"]), 2);
        assert_eq!(seen.probes(&["https://", "verify: true"]), verified);
    }
}

#[test]
fn by_hand_a_certificate_is_to_be_good_for_a_week_or_a_quarter_of_its_life() {
    for (days, wanted) in [(90, 7), (20, 5), (1, 0)] {
        let snapshot = super::example::snapshot();
        let mut materials = materials();
        let own = facts(&["*.example.org"], days, false);
        materials.facts.insert("wildcard".to_owned(), own);
        let rendered = rendered_with(&snapshot, &materials, &mut RenderCache::default());
        let gates = format!("{:?}", rendered.bundle.unwrap().releases["vps1"].meta.gates);
        let part = format!("days_left: {wanted}");
        assert!(gates.contains(&part), "{days}: {gates}");
    }
}
