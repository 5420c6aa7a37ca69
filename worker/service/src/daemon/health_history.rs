//! What the health monitor carries from check to check: the alerts, which it logs, and the sites'
//! availability, which it keeps in a file over restarts.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use windlass_model::ids::ClusterName;
use windlass_report::health::{
    AlertTracker, Availability, HealthFacts, HealthGrid, HealthReport, HealthState, TrackedAlert,
};

use crate::roll::observation_details::HealthSnapshot;

/// For a fault that often ends unaided; five intervals where that is less.
const LONGEST_PATIENCE: Duration = Duration::from_secs(60);
const SAVE_INTERVAL: SignedDuration = SignedDuration::from_mins(5);

pub(super) struct HealthHistory {
    pub(super) tracker: AlertTracker,
    cluster: ClusterName,
    patience: SignedDuration,
    availability: Availability,
    file: PathBuf,
    saved: Timestamp,
}

impl HealthHistory {
    pub(super) fn new(cluster: &ClusterName, state: &Path, interval: Duration) -> Self {
        let file = state.join(format!("availability-{cluster}.json"));
        let stored = std::fs::read(&file).unwrap_or_default();
        Self {
            tracker: AlertTracker::default(),
            cluster: cluster.clone(),
            patience: LONGEST_PATIENCE
                .min(interval * 5)
                .try_into()
                .unwrap_or_default(),
            availability: serde_json::from_slice(&stored).unwrap_or_default(),
            file,
            saved: Timestamp::UNIX_EPOCH,
        }
    }

    pub(super) async fn add(&mut self, facts: HealthFacts) -> HealthSnapshot {
        let (now, before) = (facts.now.timestamp(), self.tracker.clone());
        self.tracker
            .advance(&HealthReport::of(&facts), now, self.patience);
        self.log(&before);
        self.record(facts, now).await
    }

    /// Counts the sites' states at `now`, and leaves the alerts as they are.
    pub(super) async fn record(&mut self, facts: HealthFacts, now: Timestamp) -> HealthSnapshot {
        let counted = facts.sites.iter().filter(|site| {
            !self.tracker.is_deploying(site) || self.availability.has_been_up(&site.name)
        });
        let states = Vec::from_iter(counted.map(|site| (site.name.as_str(), site.state)));
        let is_eventful = self.tracker.is_unsettled()
            || states.iter().any(|(_, state)| *state == HealthState::Down);
        self.availability.record(states, now);
        if is_eventful || now.duration_since(self.saved).abs() >= SAVE_INTERVAL {
            self.saved = now;
            if let Err(error) = self.save().await {
                tracing::warn!(cluster = %self.cluster, %error, "cannot store the sites' availability");
            }
        }
        HealthSnapshot {
            grid: HealthGrid::of(&facts),
            facts,
            tracker: self.tracker.clone(),
            availability: self.availability.clone(),
        }
    }

    async fn save(&self) -> std::io::Result<()> {
        let new = self.file.with_extension("new");
        tokio::fs::write(&new, serde_json::to_vec(&self.availability)?).await?;
        tokio::fs::rename(new, &self.file).await
    }

    fn log(&self, before: &AlertTracker) {
        let cluster = &self.cluster;
        let level = |tracked: &TrackedAlert| (tracked.is_open, tracked.is_urgent);
        for (key, tracked) in &self.tracker.alerts {
            let pending = tracked.diagnosis.pending();
            let message = if tracked.is_open {
                &tracked.diagnosis.alert.message
            } else {
                &pending.message
            };
            let (headline, next) = (
                message.headline.plain(),
                message.steps.iter().find_map(|it| it.command.as_deref()),
            );
            match level(tracked) {
                same if before.alerts.get(key).map(level) == Some(same) => {}
                (false, _) => tracing::info!(%cluster, "checking again: {headline}"),
                (true, false) => tracing::warn!(%cluster, next, "alert: {headline}"),
                (true, true) => tracing::error!(%cluster, next, "alert: {headline}"),
            }
        }
        for (key, tracked) in &before.alerts {
            if tracked.is_open && !self.tracker.alerts.contains_key(key) {
                let words = self.tracker.recoveries.get(key).unwrap_or(&key.subject);
                tracing::info!(%cluster, "resolved: {words}");
            }
        }
    }
}
