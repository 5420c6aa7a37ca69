//! Alerts about what runs between rolls: certificates, the broker, the Git server, dead events.

use std::collections::{BTreeMap, BTreeSet};

use jiff::SignedDuration;
use windlass_model::acme::served::ServedStatus;
use windlass_model::codes::checks::{CERTIFICATE_BEHIND, CERTIFICATE_ORDER};
use windlass_model::collect::CollectMap as _;
use windlass_report::report::alert::{Alert, AlertKey, AlertKind};
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::refusal::{finding_step, hinted};
use windlass_report::report::times::moment;

use super::dead_events;
use super::known::KnownCluster;
use crate::certificates::CertificateView;
use crate::roll::cluster_observation::SURE_AFTER;
use crate::roll::observation_details::RepositoryState;

/// A connection that is made again needs nobody.
const BROKER_PATIENCE: SignedDuration = SignedDuration::from_secs(30);
/// A certificate with fewer days cannot wait for the morning.
const URGENT_DAYS: i64 = 3;

/// `causes`: the alerts about nodes and reports.
pub(super) fn alerts(known: &KnownCluster, causes: &[Alert]) -> Vec<Alert> {
    let mut all = Vec::new();
    let certificates = known.certificates.iter().flat_map(|own| &own.certificates);
    all.extend(certificates.filter_map(|view| certificate(known, view, causes)));
    all.extend(broker(known));
    all.extend(repository(known));
    all.extend(known.observation.follow_alerts.values().cloned());
    let dead = known
        .observation
        .dead
        .as_deref()
        .filter(|dead| !dead.is_empty());
    all.extend(dead.map(|dead| Alert {
        parts: dead.iter().map(|event| event.id.clone()).collect(),
        ..Alert::new(
            AlertKind::DeadEvents.about("events"),
            dead_events::message(dead),
        )
    }));
    all
}

fn certificate(known: &KnownCluster, view: &CertificateView, causes: &[Alert]) -> Option<Alert> {
    // An order that fails long before the end is tried again, and needs nobody yet.
    let mut findings = view.findings.iter();
    let first = findings.find(|own| own.code != CERTIFICATE_ORDER || view.in_use.is_none())?;
    let mut message = Message::new(Level::Attention, Text::sentence(&first.message));
    let others = view.findings.iter().filter(|own| *own != first);
    message.steps.extend(others.map(finding_step));
    message.steps.extend(first.hint.as_deref().map(hinted));
    // A renewal reaches the nodes by a roll.
    let waits = known.is_busy() || !causes.is_empty();
    let is_behind = first.code == CERTIFICATE_BEHIND;
    Some(Alert {
        urgent: !is_behind && days_left(view).is_some_and(|days| days < URGENT_DAYS),
        silenced: is_behind && waits,
        parts: serving(view, ServedStatus::Behind),
        ..Alert::new(AlertKind::Certificate.about(view.name.as_str()), message)
    })
}

/// Of the copy that expires first, on a node or at the worker.
pub(crate) fn days_left(view: &CertificateView) -> Option<i64> {
    let served = view.served.iter().filter_map(|copy| copy.days_left);
    let in_use = view.in_use.as_ref().map(|copy| copy.days_left);
    served.chain(in_use).min()
}

/// By certificate, the nodes that do not show which one they serve.
pub(super) fn silent_nodes(known: &KnownCluster) -> BTreeMap<AlertKey, BTreeSet<String>> {
    let views = known.certificates.iter().flat_map(|all| &all.certificates);
    let silent = views.map(|view| {
        let key = AlertKind::Certificate.about(view.name.as_str());
        (key, serving(view, ServedStatus::Silent))
    });
    silent.filter(|(_, nodes)| !nodes.is_empty()).collect_map()
}

fn serving(view: &CertificateView, status: ServedStatus) -> BTreeSet<String> {
    let served = view.served.iter().filter(|copy| copy.stand == status);
    served.map(|copy| copy.node.to_string()).collect()
}

fn broker(known: &KnownCluster) -> Option<Alert> {
    let since = known.observation.broker_away?;
    let headline = format!(
        "The broker has been unreachable since {}.",
        moment(since, &known.now)
    );
    let message = Message::new(Level::Attention, headline)
        .about("Nothing is rolled out. The worker keeps its events, and reconnects automatically.")
        .step(Step::new(
            "Check that the broker is running (`queue` in worker.yaml).",
        ));
    Some(Alert {
        silenced: known.now.timestamp().duration_since(since) < BROKER_PATIENCE,
        unanswered: Some(known.now.timestamp()),
        ..Alert::new(AlertKind::BrokerAway.about("broker"), message)
    })
}

fn repository(known: &KnownCluster) -> Option<Alert> {
    let RepositoryState::Away {
        why,
        since,
        last,
        polls,
    } = &known.observation.repository
    else {
        return None;
    };
    let since = moment(*since, &known.now);
    let message = Message::new(
        Level::Attention,
        format!("The Git server has been unreachable since {since}."),
    )
    .about(Text::sentence(why))
    .about(
        "Nothing is rolled out, not even renewed certificates. The worker retries automatically.",
    )
    .step(Step::new(
        "Check that the server is running (`repository.url` in worker.yaml).",
    ));
    Some(Alert {
        silenced: *polls < SURE_AFTER,
        unanswered: Some(*last),
        ..Alert::new(AlertKind::RepositoryAway.about("repository"), message)
    })
}
