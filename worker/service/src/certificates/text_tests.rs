use windlass_model::codes::checks::CERTIFICATE_ALERT;
use windlass_model::finding::Finding;

use super::*;
use crate::certificates::fixture::{defined, in_use, served_by};

fn now() -> ZonedDateTime {
    "2026-12-18T17:19:00+00:00[UTC]".parse().unwrap()
}

fn given(name: &str, until: &str) -> CertificateView {
    CertificateView {
        in_use: Some(in_use(until.parse().unwrap(), 0)),
        served: ["vps1", "vps2"]
            .map(|node| served_by(node, ServedStatus::Current))
            .to_vec(),
        ..defined(name, CertificateSource::File)
    }
}

fn listed(views: &[CertificateView]) -> String {
    Layout::default().with_details(&summary(views, &now()), &table(views, &now()))
}

#[test]
fn the_one_that_ends_first_is_named_first() {
    let mut shop = given("shop", "2026-12-30T17:21:00Z");
    shop.served.push(served_by("vps3", ServedStatus::Silent));
    let alert = Finding::warning(CERTIFICATE_ALERT, "the certificate shop expires in 12 days")
        .hint("run `windlass cert show shop` to see why it is not renewed");
    shop.findings.push(alert);
    let mut blog = given("blog", "2027-03-01T08:00:00Z");
    blog.origin = CertificateSource::Ordered;
    blog.due = Some(DueView {
        at: "2027-01-30T08:00:00Z".parse().unwrap(),
        now: false,
        why: DueReason::Ageing,
        authority: "letsencrypt".parse().unwrap(),
        rehearsal: false,
        put_off: false,
        explanation: None,
    });
    let said = listed(&[blog, shop]);
    assert!(
        said.starts_with("shop expires first, on 30 December.\n"),
        "{said}"
    );
    assert!(said.contains("; vps3 does not."), "{said}");
    for part in [
        "windlass cert show shop\n",
        "30 December, 12 days",
        "vps1 and vps2, not vps3",
        "none: replace shop.pem before",
        "30 January 2027, from letsencrypt",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
fn the_hour_counts_where_little_is_left() {
    let text = |until: &str| summary(&[given("shop", until)], &now()).headline.plain();
    assert_eq!(text("2026-12-18T20:00:00Z"), "shop expires at 20:00.");
    assert_eq!(
        text("2026-12-12T20:00:00Z"),
        "shop expired on Sat at 20:00."
    );
    assert_eq!(
        text("2046-12-13T20:00:00Z"),
        "shop expires on 13 December 2046."
    );
    let none = summary(&[], &now()).headline.plain();
    assert_eq!(none, "No site has a certificate.");
}
