//! Views of certificates for tests.

use jiff::Timestamp;
use windlass_model::acme::served::{Served, ServedStatus};
use windlass_model::finding::Findings;

use super::view::{CertificateSource, CertificateView, InUse};

/// One of which nothing is known but its definition.
pub(crate) fn defined(name: &str, origin: CertificateSource) -> CertificateView {
    CertificateView {
        name: name.parse().unwrap(),
        names: vec![format!("{name}.example.org")],
        sites: Vec::new(),
        origin,
        authority: None,
        in_use: None,
        due: None,
        order: None,
        failure: None,
        unusable: None,
        rolled_back: None,
        served: Vec::new(),
        findings: Findings::default(),
    }
}

pub(crate) fn in_use(until: Timestamp, days_left: i64) -> InUse {
    InUse {
        serial: "0a".to_owned(),
        from: until,
        until,
        days_left,
        issuer: "an authority".to_owned(),
        directory: None,
    }
}

pub(crate) fn served_by(node: &str, stand: ServedStatus) -> Served {
    Served {
        node: node.parse().unwrap(),
        stand,
        connect: "192.0.2.11:443".parse().unwrap(),
        host: "shop.example.org".to_owned(),
        serial: None,
        until: None,
        days_left: None,
        problem: None,
    }
}
