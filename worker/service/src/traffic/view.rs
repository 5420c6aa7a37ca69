//! What the traffic monitor shares: in memory with the worker's other parts, and in its database
//! with `windlass status` and its own next start.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::{Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};
use windlass_adapters::store::StoreError;
use windlass_adapters::store::traffic::TrafficStore;
use windlass_engine::traffic::{CountGaps, SiteRelease, SiteWatch};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::names::Label;
use windlass_report::report::alert::Alert;
use windlass_report::report::traffic::{TrafficAlert, uncounted};

/// Seconds after which the stored alerts are those of a worker that has stopped.
const STALE: i64 = 10 * 60;
/// Seconds for which a counter may fail, or miss requests, without an alert.
const UNCOUNTED: i64 = 5 * 60;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StoredWatch {
    /// Without the quiet ones.
    pub(crate) sites: BTreeMap<Label, SiteWatch>,
    pub(crate) alerts: Vec<TrafficAlert>,
    /// Since when an edge's requests cannot be counted, and why.
    pub(crate) unread: BTreeMap<NodeName, (i64, String)>,
    /// When the stored counts are too low.
    #[serde(default)]
    pub(crate) gaps: CountGaps,
    /// No site wants alerts about its traffic, so gaps raise none either.
    #[serde(default)]
    pub(crate) is_muted: bool,
    /// The start of the last attempt to count them.
    #[serde(skip)]
    pub(crate) attempted: i64,
}

impl StoredWatch {
    pub(crate) fn uncounted(&self, now: &ZonedDateTime) -> impl Iterator<Item = Alert> {
        let latest = now.timestamp().as_second() - UNCOUNTED;
        let lasting = self
            .unread
            .iter()
            .filter(move |(_, (since, _))| *since <= latest);
        let unanswered = Timestamp::from_second(self.attempted).ok();
        let mut alerts = BTreeMap::new();
        for (edge, (_, error)) in lasting {
            let mut alert = uncounted(edge, error);
            alert.unanswered = unanswered;
            alerts.insert(edge, alert);
        }
        let gaps = self.gaps.lasting(UNCOUNTED, now.timestamp().as_second());
        for gap in gaps.filter(|_| !self.is_muted) {
            let alert = || uncounted(&gap.edge, &gap.loss.to_string());
            alerts.entry(&gap.edge).or_insert_with(alert);
        }
        alerts.into_values()
    }
}

#[derive(Debug, Clone)]
pub(crate) struct TrafficView {
    pub(crate) store: TrafficStore,
    /// Whether any edge has a counter.
    pub(crate) is_counted: bool,
    /// Of the sites that have had requests.
    pub(crate) releases: BTreeMap<Label, Vec<SiteRelease>>,
    pub(crate) watch: StoredWatch,
    /// The sites whose incidents have ended since the worker started.
    pub(crate) recovered: BTreeSet<Label>,
}

/// The open alerts of the worker with this state directory.
pub async fn stored_alerts(state: &Path, cluster: &ClusterName) -> Result<Vec<Alert>, StoreError> {
    let (path, now) = (TrafficStore::path(state, cluster), ZonedDateTime::now());
    if !path.is_file() {
        return Ok(Vec::new());
    }
    let stored = TrafficStore::open(&path)?.watch::<StoredWatch>().await?;
    let current = stored.filter(|(at, _)| now.timestamp().as_second() - at < STALE);
    let watch = current.unzip().1.unwrap_or_default();
    let alerts = watch.alerts.iter().map(|alert| alert.alert(&now));
    Ok(alerts.chain(watch.uncounted(&now)).collect())
}

#[cfg(test)]
mod tests {
    use windlass_engine::traffic::CountLoss;

    use super::*;

    #[test]
    fn an_edge_that_keeps_missing_requests_has_one_alert() {
        let now = Timestamp::from_second(1000)
            .unwrap()
            .to_zoned_datetime(jiff::tz::TimeZone::UTC);
        let stored_by_0_7 = r#"{"sites": {}, "alerts": [], "unread": {}}"#;
        let mut watch: StoredWatch = serde_json::from_str(stored_by_0_7).unwrap();
        let subjects =
            |watch: &StoredWatch| Vec::from_iter(watch.uncounted(&now).map(|it| it.key.subject));
        let losses = BTreeSet::from([CountLoss::RateLimit, CountLoss::NotLogged]);
        watch
            .gaps
            .add(&"vps1".parse().unwrap(), &losses, &(700..1000));
        watch
            .gaps
            .add(&"vps2".parse().unwrap(), &losses, &(940..1000));
        assert_eq!(subjects(&watch), ["requests/vps1"]);
        watch.is_muted = true;
        assert!(subjects(&watch).is_empty());
    }
}
