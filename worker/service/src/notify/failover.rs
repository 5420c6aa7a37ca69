//! Holds back the alerts that a failover ends unaided, so that a lost node is one notification.
//! An alert that lasts is announced afterwards. It reads no clock.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use windlass_report::report::alert::{AlertKind, Alerts};

/// A minute for the broker and the databases to fail over, and one for the checks to confirm it.
pub(super) const FAILOVER: SignedDuration = SignedDuration::from_mins(2);
/// A worker that starts with its node does not know that the faults it finds are already healing.
const REJOINING: SignedDuration = SignedDuration::from_mins(3);

/// What a worker that uses a broker knows of its own situation.
#[derive(Debug, Clone, Copy)]
pub(super) struct WorkerSituation {
    pub(super) started: Timestamp,
    pub(super) broker_away: Option<Timestamp>,
    /// Several nodes run a worker, or no health check has shown otherwise yet.
    pub(super) has_peers: bool,
}

impl WorkerSituation {
    /// Whether the broker may only be failing over, or this worker be cut off from its peers.
    pub(super) fn is_reconnecting(self, now: Timestamp) -> bool {
        let is_recent = |since: Timestamp| now.duration_since(since).abs() < FAILOVER;
        self.has_peers && self.broker_away.is_some_and(is_recent)
    }
}

/// When each unreachable node was first missed.
#[derive(Debug, Default)]
pub(super) struct FailoverHold(BTreeMap<String, Timestamp>);

impl FailoverHold {
    pub(super) fn apply(&mut self, alerts: &mut Alerts, worker: WorkerSituation, now: Timestamp) {
        let is_within =
            |since: Timestamp, span: SignedDuration| now.duration_since(since).abs() < span;
        let before = std::mem::take(&mut self.0);
        for alert in &mut alerts.open {
            if worker.has_peers && alert.key.kind == AlertKind::NodeAway {
                let since = before.get(&alert.key.subject).copied().unwrap_or(now);
                self.0.insert(alert.key.subject.clone(), since);
                alert.silenced |= alert.urgent && is_within(since, FAILOVER);
                // That a site which was added meanwhile also lacks this node is no news.
                alert.parts.retain(|part| !part.ends_with(" degraded"));
            }
        }
        let is_settling = (worker.has_peers && is_within(worker.started, REJOINING))
            || self.0.values().any(|since| is_within(*since, FAILOVER));
        for alert in &mut alerts.open {
            alert.silenced |= match alert.key.kind {
                AlertKind::BrokerAway => is_settling || worker.is_reconnecting(now),
                AlertKind::RepositoryAway | AlertKind::Certificate => is_settling,
                AlertKind::Follow => is_settling && alert.unanswered.is_some(),
                kind => is_settling && AlertKind::OF_SERVICES.contains(&kind),
            };
        }
    }
}
