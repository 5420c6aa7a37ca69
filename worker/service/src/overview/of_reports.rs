//! The concern that the latest report leaves: a commit that went back or was refused.

use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::{Code, nodes, plan};
use windlass_model::finding::{Findings, Severity};
use windlass_report::preview::repeats;

use super::concern::{Concern, ConcernKind};
use super::known::KnownCluster;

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

/// `causes`: the concerns about nodes.
pub(super) fn concern(known: &KnownCluster, causes: &[Concern]) -> Option<Concern> {
    let report = known.latest.as_ref().filter(|it| !it.awaits_first_push())?;
    let (kind, silenced) = match &report.outcome {
        outcome if outcome.was_called_off() || report.is_refused_rollback() => return None,
        Outcome::RolledBack { .. } => (ConcernKind::RolledBack, false),
        outcome if repeats(outcome) => (ConcernKind::RolledBack, false),
        Outcome::Refused { findings } => {
            let is_effect = is_about_nodes(findings) && is_explained(known, report, causes);
            (ConcernKind::Refused, is_effect)
        }
        _ => return None,
    };
    let mut message = known.told(report, &report.outcome);
    let sites = known.fresh_nodes().map(|own| &own.facts.sites);
    message.about.extend(sites.and_then(|own| own.sentence()));
    Some(Concern {
        kind,
        subject: report.commit.clone(),
        message,
        path: known.roll_path(report),
        urgent: false,
        // The roll under way may be its correction.
        silenced: silenced
            || known
                .rolling
                .as_ref()
                .is_some_and(|it| it.commit != report.commit),
    })
}

pub(crate) fn is_about_nodes(findings: &Findings) -> bool {
    let mut errors = findings.iter().filter(|it| it.severity == Severity::Error);
    errors.all(|error| OF_NODES.contains(&error.code) || error.code == plan::QUARANTINED)
}

/// The node's own concern is open or may be about to, or the refusal keeps no commit waiting.
fn is_explained(known: &KnownCluster, report: &Report, causes: &[Concern]) -> bool {
    !causes.is_empty()
        || (report.bundle.is_some() && known.fresh_nodes().is_none())
        || known.record.rolled.as_ref() == Some(&report.commit)
}
