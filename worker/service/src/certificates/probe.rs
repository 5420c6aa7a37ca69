//! Asks all nodes at once which certificates they serve. A silent node costs one timeout, not one
//! for each certificate.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use windlass_adapters::probe::NetProber;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::served::{self, SeenCertificate, Served, ServedStatus, TlsEndpoint};
use windlass_model::acme::{Lifetime, places};
use windlass_model::codes::checks::CERTIFICATE_BEHIND;
use windlass_model::finding::Finding;
use windlass_model::model::Model;
use windlass_model::model::names::Label;

use super::manager::alert_days;
use super::view::{CertificateView, of_model};

/// Limits concurrent handshakes, so that hundreds of certificates do not look like an attack.
const AT_ONCE: usize = 16;

/// What each endpoint served, by certificate.
pub(super) type NodeCertificates =
    BTreeMap<Label, Vec<(TlsEndpoint, Result<SeenCertificate, String>)>>;

pub async fn probe_endpoints(prober: &NetProber, places: Vec<TlsEndpoint>) -> NodeCertificates {
    let permits = Arc::new(Semaphore::new(AT_ONCE));
    let mut probes = JoinSet::new();
    for (order, place) in places.into_iter().enumerate() {
        let (prober, permits) = (prober.clone(), Arc::clone(&permits));
        probes.spawn(async move {
            let _turn = permits.acquire().await;
            let result = probe_endpoint(&prober, &place).await;
            (order, place, result)
        });
    }
    let mut all = probes.join_all().await;
    all.sort_by_key(|(order, ..)| *order);
    let mut seen = NodeCertificates::new();
    for (_, place, result) in all {
        let of = seen.entry(place.certificate.clone()).or_default();
        of.push((place, result));
    }
    seen
}

async fn probe_endpoint(
    prober: &NetProber,
    place: &TlsEndpoint,
) -> Result<SeenCertificate, String> {
    let seen = prober.served(place.connect, &place.host).await?;
    let leaf = LeafCertificate::parse(seen.leaf)?;
    Ok(SeenCertificate {
        serial: leaf.serial,
        lifetime: leaf.lifetime,
        problem: seen.problem,
    })
}

/// The certificates as a checkout names them and the nodes serve them, without the worker's
/// records.
pub async fn seen_from_outside(
    prober: &NetProber,
    model: &Model,
    given: Option<&Path>,
) -> Vec<CertificateView> {
    let seen = probe_endpoints(prober, places(model)).await;
    let now = Timestamp::now();
    let mut views = of_model(model, given, now);
    judged(&mut views, &seen, alert_days(model), now);
    views
}

/// Adds to each certificate what the nodes serve, and the findings about it.
pub fn judged(
    views: &mut [CertificateView],
    seen: &NodeCertificates,
    alert_days: Option<u32>,
    now: Timestamp,
) {
    for view in views {
        let seen = seen.get(&view.name).cloned().unwrap_or_default();
        let in_use = view.in_use.as_ref();
        let lifetime = in_use.map(|own| Lifetime {
            from: own.from,
            until: own.until,
        });
        let ends = served::ends_first(lifetime, &seen, now);
        let judged: Vec<Served> = served::judge(in_use.map(|own| own.serial.as_str()), seen, now);
        view.findings = served::findings(&view.name, ends, &judged, alert_days, now);
        let failed = view.failure.as_ref();
        view.findings
            .extend(failed.map(|failed| served::unordered(&view.name, failed)));
        view.served = judged;
        view.findings.extend(rolled_back(view));
    }
}

/// Warns if no node serves the certificate in use because the nodes went back.
fn rolled_back(view: &CertificateView) -> Option<Finding> {
    // Any other reason belongs to another change.
    let is_about_tls = |why: &&String| {
        ["certificate", "https:"]
            .iter()
            .any(|word| why.contains(word))
    };
    let why = view.rolled_back.as_ref().filter(is_about_tls)?;
    if view.served.is_empty()
        || view
            .served
            .iter()
            .any(|own| own.stand == ServedStatus::Current)
    {
        return None;
    }
    let message = format!("the certificate {} was rolled back: {why}", view.name);
    let finding = Finding::warning(CERTIFICATE_BEHIND, message);
    Some(finding.hint("run `windlass retry CLUSTER`, or wait: the worker retries automatically"))
}
