//! The alert that the latest report leaves: a commit that went back or was refused.

use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::AppChange;
use windlass_model::codes::{Code, nodes, plan};
use windlass_model::finding::{Findings, Severity};
use windlass_report::preview::repeats;
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::message::{Level, Message, Step, Text};

use super::known::{KnownCluster, stays_committed};

/// Refusals that only say how a node is.
const OF_NODES: [Code; 8] = [
    nodes::UNREACHABLE,
    nodes::DRIFT,
    nodes::STUCK,
    plan::DRIFT,
    plan::NODE_DOWN,
    plan::UNUSABLE,
    plan::QUORUM,
    plan::STUCK,
];

/// Such a report neither raises an alert nor announces the end of one.
pub(crate) fn is_inconclusive(report: &Report) -> bool {
    report.outcome.was_called_off() || report.is_refused_rollback() || report.awaits_first_push()
}

pub(crate) fn kind_of(outcome: &Outcome) -> Option<AlertKind> {
    match outcome {
        Outcome::Stuck { .. } => Some(AlertKind::Stuck),
        Outcome::RolledBack { .. } => Some(AlertKind::RolledBack),
        Outcome::Refused { .. } if repeats(outcome) => Some(AlertKind::RolledBack),
        Outcome::Refused { .. } => Some(AlertKind::Refused),
        _ => None,
    }
}

/// `causes`: the alerts about nodes.
pub(super) fn alert(known: &KnownCluster, causes: &[Alert]) -> Option<Alert> {
    let report = known
        .latest
        .as_ref()
        .filter(|last| !is_inconclusive(last))?;
    let kind = kind_of(&report.outcome)?;
    let is_effect = match (kind, &report.outcome) {
        // `of_nodes` has one for each node.
        (AlertKind::Stuck, _) => return None,
        (AlertKind::Refused, Outcome::Refused { findings }) => {
            is_about_nodes(findings) && is_explained(known, report, causes)
        }
        _ => false,
    };
    let rolling = known.rolling.as_ref();
    let may_be_corrected = rolling.is_some_and(|roll| roll.commit != report.commit);
    let mut message = known.told(report, &report.outcome);
    let sites = known.fresh_nodes().map(|own| &own.facts.sites);
    message.about.extend(sites.and_then(|own| own.sentence()));
    Some(Alert {
        urgent: false,
        silenced: is_effect || may_be_corrected,
        report: Some(report.id),
        ..Alert::new(kind.about(&report.commit), message)
    })
}

/// Continues the alert of each failed release that later rolls leave out.
pub(super) fn failed_releases(known: &KnownCluster) -> Vec<Alert> {
    let latest = known.latest.as_ref().filter(|last| !is_inconclusive(last));
    let is_told = |change: &AppChange| {
        latest.is_some_and(|last| {
            let is_back = kind_of(&last.outcome).is_some() || known.taken_back().is_some();
            is_back && last.commit == change.commit()
        })
    };
    let earlier = known
        .observation
        .left_out
        .iter()
        .filter(|(it, _)| !is_told(it));
    let alerts = earlier.map(|(change, report)| {
        let message = not_live(change, report.as_ref(), known);
        Alert {
            urgent: false,
            report: report.as_ref().map(|report| report.id),
            ..Alert::new(AlertKind::RolledBack.about(change.commit()), message)
        }
    });
    alerts.collect()
}

/// A new worker has no report, and neither has a release that the owner rolled back.
pub(crate) fn not_live(
    change: &AppChange,
    report: Option<&Report>,
    known: &KnownCluster,
) -> Message {
    let mut message = match report {
        Some(report) => known.told(report, &report.outcome),
        None => Message::new(Level::Attention, "It was rolled back.").step(
            Step::new("Commit a fix or a revert, or retry:")
                .command(format!("windlass retry {}", known.cluster)),
        ),
    };
    let own = report.filter(|report| report.commit == change.commit());
    let subject = own.map_or("", |report| &report.subject);
    let headline = Text::list(change.subjects().iter().map(String::as_str), 5)
        .words(": the release ")
        .join(Text::commit(change.commit(), subject));
    let cause = std::mem::replace(&mut message.headline, headline.words(" is not live."));
    message.about = vec![
        cause,
        "The last good version stays, and other changes roll without it.".into(),
    ];
    message.about.extend(stays_committed(change));
    message
}

pub(crate) fn is_about_nodes(findings: &Findings) -> bool {
    let mut errors = findings.iter().filter(|it| it.severity == Severity::Error);
    errors.all(|error| OF_NODES.contains(&error.code) || error.code == plan::QUARANTINED)
}

/// The node's own alert is open or may be about to, or the refusal keeps no commit waiting.
fn is_explained(known: &KnownCluster, report: &Report, causes: &[Alert]) -> bool {
    !causes.is_empty()
        || (report.bundle.is_some() && known.fresh_nodes().is_none())
        || known.record.rolled.as_ref() == Some(&report.commit)
}
