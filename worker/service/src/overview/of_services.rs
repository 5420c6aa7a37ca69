//! Concerns about what runs between rolls: certificates, the broker, the Git server, dead events.

use jiff::SignedDuration;
use windlass_model::codes::checks::{CERTIFICATE_BEHIND, CERTIFICATE_ORDER};
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::refusal::{finding_step, hinted};
use windlass_report::report::times::moment;

use super::concern::{Concern, ConcernKind};
use super::dead_events;
use super::known::KnownCluster;
use crate::certificates::CertificateView;
use crate::roll::cluster_survey::SURE_AFTER;
use crate::roll::survey_details::RepositoryState;

/// A connection that is made again needs nobody.
const BROKER_PATIENCE: SignedDuration = SignedDuration::from_secs(30);
/// A certificate with fewer days cannot wait for the morning.
const URGENT_DAYS: i64 = 3;

/// `causes`: the concerns about nodes and reports.
pub(super) fn concerns(known: &KnownCluster, causes: &[Concern]) -> Vec<Concern> {
    let mut all = Vec::new();
    let certificates = known.certificates.iter().flat_map(|own| &own.certificates);
    all.extend(certificates.filter_map(|view| certificate(known, view, causes)));
    all.extend(broker(known));
    all.extend(repository(known));
    let dead = known.survey.dead.as_deref().filter(|dead| !dead.is_empty());
    all.extend(dead.map(|dead| Concern {
        kind: ConcernKind::DeadEvents,
        subject: "events".to_owned(),
        message: dead_events::message(dead),
        path: known.path("waiting"),
        urgent: false,
        silenced: false,
    }));
    all
}

fn certificate(
    known: &KnownCluster,
    view: &CertificateView,
    causes: &[Concern],
) -> Option<Concern> {
    // An order that fails long before the end is tried again, and needs nobody yet.
    let mut findings = view.findings.iter();
    let first = findings.find(|own| own.code != CERTIFICATE_ORDER || view.in_use.is_none())?;
    let mut message = Message::new(Level::Attention, Text::sentence(&first.message));
    let others = view.findings.iter().filter(|own| *own != first);
    message.steps.extend(others.map(finding_step));
    message.steps.extend(first.hint.as_deref().map(hinted));
    let served = view.served.iter().filter_map(|own| own.days_left);
    let days = served
        .chain(view.in_use.as_ref().map(|own| own.days_left))
        .min();
    // A renewal reaches the nodes by a roll.
    let waits = known.is_busy() || !causes.is_empty();
    let is_behind = first.code == CERTIFICATE_BEHIND;
    Some(Concern {
        kind: ConcernKind::Certificate,
        subject: view.name.to_string(),
        message,
        path: known.path("certificates"),
        urgent: !is_behind && days.is_some_and(|days| days < URGENT_DAYS),
        silenced: is_behind && waits,
    })
}

fn broker(known: &KnownCluster) -> Option<Concern> {
    let since = known.survey.broker_away?;
    let headline = format!(
        "The broker has been unreachable since {}.",
        moment(since, &known.now)
    );
    let message = Message::new(Level::Attention, headline)
        .about("Nothing is rolled out. The worker keeps its events, and reconnects automatically.")
        .step(Step::new(
            "Check that the broker is running (`queue` in worker.yaml).",
        ));
    Some(Concern {
        kind: ConcernKind::BrokerAway,
        subject: "broker".to_owned(),
        message,
        path: known.path(""),
        urgent: false,
        silenced: known.now.timestamp().duration_since(since) < BROKER_PATIENCE,
    })
}

fn repository(known: &KnownCluster) -> Option<Concern> {
    let RepositoryState::Away { why, since, polls } = &known.details.repository else {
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
    Some(Concern {
        kind: ConcernKind::RepositoryAway,
        subject: "repository".to_owned(),
        message,
        path: known.path(""),
        urgent: false,
        silenced: *polls < SURE_AFTER,
    })
}
