//! What a cluster's workers tell each other about their followers, so that one polls for all.

use std::time::Instant;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;
use windlass_engine::follower::{PolledSource, Pollers, REPORT_INTERVAL};
use windlass_model::ids::{ClusterName, Digest};
use windlass_model::model::follow_rule::FollowRule;

use super::obstacles::FollowObstacles;
use crate::config::Config;
use crate::daemon::queues;

/// Names the whole rule, so that a worker with an outdated branch polls for nobody else.
pub(super) fn source_key(rule: &FollowRule) -> String {
    Digest::of(&serde_json::to_vec(rule).unwrap_or_default()).to_string()
}

pub(super) struct FollowPeers {
    started: Instant,
    pollers: Mutex<Pollers<FollowObstacles>>,
    /// This worker's report, as JSON.
    outgoing: watch::Sender<Vec<u8>>,
}

impl FollowPeers {
    pub(super) fn new(worker: &str) -> Self {
        Self {
            started: Instant::now(),
            pollers: Mutex::new(Pollers::new((Timestamp::now(), worker.to_owned()))),
            outgoing: watch::Sender::default(),
        }
    }

    /// Runs until it is dropped. Without a broker, it ends at once.
    pub(super) async fn exchange(&self, config: &Config, cluster: &ClusterName) {
        // A report of another version may be unreadable; then both workers poll.
        let receive = |bytes: &[u8]| {
            if let Ok(report) = serde_json::from_slice(bytes) {
                let mut pollers = self.pollers.lock();
                pollers.receive(report, self.started.elapsed());
            }
        };
        let own = (self.outgoing.subscribe(), REPORT_INTERVAL);
        if let Err(error) = queues::exchange_follower_reports(config, cluster, own, receive).await {
            tracing::warn!(%error, "cannot exchange reports about followed applications");
        }
    }

    /// `None` withdraws the report about this source.
    pub(super) fn report(&self, source: &str, polled: Option<PolledSource<FollowObstacles>>) {
        let mut pollers = self.pollers.lock();
        let sources = &mut pollers.own.sources;
        if sources.get(source) == polled.as_ref() {
            return;
        }
        sources.remove(source);
        sources.extend(polled.map(|polled| (source.to_owned(), polled)));
        let report = serde_json::to_vec(&pollers.own).unwrap_or_default();
        self.outgoing.send_replace(report);
    }

    /// What the polling worker shows, or `None` if this worker must poll.
    pub(super) fn polled_by_other(&self, source: &str) -> Option<FollowObstacles> {
        let pollers = self.pollers.lock();
        let shown = pollers.polled_by_other(source, self.started.elapsed());
        shown.cloned()
    }

    /// What this worker shows, also on behalf of the polling worker.
    pub(super) fn shown(&self, source: &str) -> Option<FollowObstacles> {
        Some(self.pollers.lock().own.sources.get(source)?.shown.clone())
    }

    pub(super) fn last_webhook(&self, source: &str) -> Option<Timestamp> {
        self.pollers.lock().last_webhook(source)
    }
}
