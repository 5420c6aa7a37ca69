//! The alerts of the health checks, as concerns.

use windlass_report::health::{AlertKey, AlertKind, TrackedAlert};
use windlass_report::report::times::when;

use super::concern::{Concern, ConcernKind};
use super::known::KnownCluster;

pub(super) fn concern_key((kind, subject): &AlertKey) -> (ConcernKind, String) {
    let kind = match kind {
        AlertKind::Site => ConcernKind::SiteDown,
        AlertKind::Service => ConcernKind::Members,
        AlertKind::Node => ConcernKind::NodeAway,
    };
    (kind, subject.clone())
}

pub(super) fn tracked(known: &KnownCluster) -> impl Iterator<Item = &TrackedAlert> {
    known
        .details
        .health
        .iter()
        .flat_map(|health| health.tracker.alerts.values())
}

/// `of_nodes`: the concerns about stuck nodes and drift.
pub(super) fn concerns(known: &KnownCluster, of_nodes: &[Concern]) -> Vec<Concern> {
    let concerns = tracked(known).map(|tracked| {
        let (kind, subject) = concern_key(&tracked.alert.key);
        let is_node = kind == ConcernKind::NodeAway;
        let is_stuck = is_node
            && of_nodes
                .iter()
                .any(|it| it.kind == ConcernKind::Stuck && it.subject == subject);
        let seen = format!("First seen {}.", when(tracked.since, &known.now));
        Concern {
            path: if is_node {
                known.path(&format!("nodes/{subject}"))
            } else {
                known.path("")
            },
            message: tracked.alert.message.clone().about(seen),
            urgent: tracked.is_urgent,
            silenced: !tracked.is_open || !tracked.is_present || is_stuck,
            kind,
            subject,
        }
    });
    concerns.collect()
}
