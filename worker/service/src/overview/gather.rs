//! Finds a cluster's alerts, and which of them only follow from another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use windlass_model::ids::ClusterName;
use windlass_report::health::reachable_again;
use windlass_report::report::alert::{Alert, AlertKey, AlertKind, Alerts};
use windlass_report::report::public::Public;

use super::known::KnownCluster;
use super::{of_nodes, of_reports, of_services, of_traffic};
use crate::roll::observation_details::RepositoryState;
use crate::worker_state::Api;

#[derive(Debug, Clone)]
pub(crate) struct ClusterOverview {
    pub(crate) known: KnownCluster,
    pub(crate) alerts: Alerts,
}

impl ClusterOverview {
    /// Reads the database and the memory, and asks no node.
    pub(crate) async fn read(api: &Api, cluster: &ClusterName) -> anyhow::Result<Self> {
        Ok(Self::new(KnownCluster::read(api, cluster).await?))
    }

    pub(crate) fn new(mut known: KnownCluster) -> Self {
        known.finish_rollback();
        let tracker = known
            .observation
            .health
            .as_ref()
            .map(|health| &health.tracker);
        let unanswered = known.check_that_missed_nodes();
        let (unreachable, unhealthy): (Vec<_>, Vec<_>) = tracker
            .into_iter()
            .flat_map(|tracker| tracker.alerts.values())
            .map(|tracked| Alert {
                unanswered,
                ..tracked.alert(&known.now)
            })
            .partition(|alert| alert.key.kind == AlertKind::NodeAway);
        // Each source may be explained by those before it. A failing service explains none.
        let mut open = of_nodes::alerts(&known, unreachable);
        open.extend(of_reports::alert(&known, &open));
        open.extend(of_reports::failed_releases(&known));
        open.extend(of_services::alerts(&known, &open));
        open.extend(of_traffic::alerts(&known, &unhealthy));
        open.extend(unhealthy);
        open.sort_by_key(|alert| alert.key.kind.rank());
        let alerts = Alerts {
            open,
            unknown: unknown(&known),
            silent_parts: of_services::silent_nodes(&known),
            recoveries: recoveries(&known),
        };
        Self { known, alerts }
    }
}

/// Only the plain strings change. Each `Message` keeps its marks, by which its output decides.
impl Public for ClusterOverview {
    fn public(&self) -> Self {
        let mut overview = self.clone();
        let known = &mut overview.known;
        known.rolling = known.rolling.as_ref().map(|it| Arc::new(it.public()));
        known.observation.applications = Arc::new(known.observation.applications.public());
        overview
    }
}

/// The tracker does not know the alerts from before the worker's start, which often was a reboot.
fn recoveries(known: &KnownCluster) -> BTreeMap<AlertKey, String> {
    let Some(health) = &known.observation.health else {
        return BTreeMap::new();
    };
    let (observed, mut recoveries) = (&health.facts.observed, health.tracker.recoveries.clone());
    recoveries.extend(of_traffic::recoveries(known));
    for node in observed.nodes.keys() {
        if observed.state(node).is_some() {
            let recovery = recoveries.entry(AlertKind::NodeAway.about(node.as_str()));
            recovery.or_insert_with(|| reachable_again(node.as_str()));
        }
    }
    recoveries
}

fn unknown(known: &KnownCluster) -> BTreeSet<AlertKind> {
    let mut unknown = BTreeSet::new();
    // Before the first plan there is nothing to ask, and nothing can have been open.
    let is_begun = known.record.rolled.is_some();
    let has_nodes = is_begun || known.latest.iter().any(|report| report.bundle.is_some());
    if has_nodes && known.fresh_nodes().is_none() {
        unknown.extend([AlertKind::Stuck, AlertKind::NodeAway, AlertKind::Drift]);
        unknown.extend(AlertKind::OF_SERVICES);
    }
    if is_begun && known.certificates.is_none() {
        unknown.insert(AlertKind::Certificate);
    }
    if known.observation.dead.is_none() {
        unknown.insert(AlertKind::DeadEvents);
        // The dead events are read as soon as the broker answers.
        if known.observation.broker_away.is_none() {
            unknown.insert(AlertKind::BrokerAway);
        }
    }
    if known.observation.repository == RepositoryState::Unpolled {
        unknown.insert(AlertKind::RepositoryAway);
    }
    unknown
}
