//! The state of each cluster and its nodes, from `overview`, so that alerts and the web UI agree.

use windlass_model::ids::ClusterName;
use windlass_report::report::alert::{AlertKind, Alerts};

use super::exposition::Family;
use super::nodes;
use crate::overview::ClusterOverview;
use crate::overview::alert_class::AlertClass;
use crate::worker_state::Api;

pub(super) async fn write(text: &mut String, api: &Api) -> anyhow::Result<()> {
    let help = "Whether a roll is in progress at this worker.";
    let mut active = Family::new(text, "windlass_roll_active", "gauge", help);
    for cluster in &api.clusters {
        let is_active = api.live.get(cluster).is_some();
        active.sample(&[("cluster", cluster.as_str())], u8::from(is_active));
    }
    let help = "When this worker last compared the nodes with the newest commit; 0 if never.";
    let mut compared = Family::new(text, "windlass_compared_timestamp_seconds", "gauge", help);
    for cluster in &api.clusters {
        let at = api.store.cluster(cluster).await?.compared_at;
        let at = at.map_or(0, |at| at.as_second());
        compared.sample(&[("cluster", cluster.as_str())], at);
    }
    let help = "Open alerts, by kind; absent while a kind is not known.";
    let mut open = Family::new(text, "windlass_concerns", "gauge", help);
    for cluster in &api.clusters {
        let overview = ClusterOverview::read(api, cluster).await?;
        of_alerts(&mut open, cluster, &overview.alerts);
    }
    let observations = api.clusters.iter().filter_map(|cluster| {
        let observation = api.live.observations().get(cluster).nodes?;
        Some((cluster.as_str(), observation))
    });
    let observations: Vec<_> = observations.collect();
    let found = observations
        .iter()
        .map(|(name, own)| (*name, own.at, &own.facts));
    nodes::write(text, &found.collect::<Vec<_>>());
    Ok(())
}

/// Each kind is there also while nothing of it is open.
pub(super) fn of_alerts(family: &mut Family<'_>, cluster: &ClusterName, alerts: &Alerts) {
    for kind in AlertClass::ALL {
        let mut open = alerts
            .open
            .iter()
            .filter(|alert| kind.covers(alert.key.kind));
        let count = open.clone().filter(|alert| !alert.silenced).count();
        // Members are not judged during a roll or just after a start; a 0 would end their alert.
        let is_pending = kind.covers(AlertKind::Component) && open.next().is_some();
        if count > 0 || !(is_pending || kind.covers_any(&alerts.unknown)) {
            let word = kind.word();
            family.sample(
                &[("cluster", cluster.as_str()), ("kind", word.as_str())],
                count,
            );
        }
    }
}
