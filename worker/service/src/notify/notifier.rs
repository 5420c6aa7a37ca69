//! Polls the clusters and fills the outbox. What was announced is stored in the same transaction,
//! so that a crash neither loses a notification nor creates it twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use windlass_adapters::ports::SharedStore;
use windlass_adapters::store::notifications::{NotificationBatch, StoreExt as _};
use windlass_engine::outcome::Outcome;
use windlass_model::ids::ClusterName;
use windlass_report::report::alert::AlertKind;

use super::changes::{AnnouncedState, Announcement, ClusterPoll};
use super::claims::claim_at_broker;
use super::pacing::{PacingRules, PacingState};
use super::printed::unquote;
use crate::config::NotifyConfig;
use crate::overview::ClusterOverview;
use crate::overview::deployment::is_deploying;
use crate::overview::known::KnownCluster;
use crate::periodic::PeriodicTask;
use crate::worker_state::Api;

const POLL: Duration = Duration::from_secs(2);

/// What the last poll found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PollVerdict {
    Well,
    Alerts,
    Failed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Stored {
    clusters: BTreeMap<String, AnnouncedState>,
    pacing: PacingState,
}

pub(crate) struct Notifier {
    api: Arc<Api>,
    targets: Vec<String>,
    rules: PacingRules,
    success: bool,
    /// For the clusters that several workers share.
    claims: BTreeMap<ClusterName, Arc<dyn SharedStore>>,
    started: Timestamp,
    is_first_pass: bool,
    /// Changes after every poll, which wakes the senders and the heartbeat.
    polled: watch::Sender<PollVerdict>,
}

impl PeriodicTask for Notifier {
    const NAME: &'static str = "notifications";
    const RETRY: Duration = POLL;

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        if std::mem::take(&mut self.is_first_pass)
            && let Err(error) = self
                .api
                .store
                .drop_notifications_except(&self.targets)
                .await
        {
            tracing::warn!(%error, "cannot drop the notifications of removed targets");
        }
        let verdict = self.poll().await;
        self.polled
            .send_replace(*verdict.as_ref().unwrap_or(&PollVerdict::Failed));
        verdict.context("cannot check what needs a notification")?;
        Ok(POLL)
    }
}

impl Notifier {
    pub(crate) fn new(
        config: &NotifyConfig,
        public_url: Option<&str>,
        api: Arc<Api>,
        claims: BTreeMap<ClusterName, Arc<dyn SharedStore>>,
    ) -> Self {
        Self {
            api,
            targets: config.targets.iter().map(|own| own.name()).collect(),
            rules: PacingRules {
                quiet: config.quiet,
                zone: config.zone(),
                per_hour: usize::from(config.per_hour.value),
                public_url: public_url.map(str::to_owned),
            },
            success: config.success,
            claims,
            started: Timestamp::now(),
            is_first_pass: true,
            polled: watch::Sender::new(PollVerdict::Failed),
        }
    }

    pub(crate) fn polls(&self) -> watch::Receiver<PollVerdict> {
        self.polled.subscribe()
    }

    /// The value before the first poll is `Failed` too, so the time tells that one apart.
    fn log_once(&self, error: &anyhow::Error) {
        let is_early = Timestamp::now().duration_since(self.started).as_secs() < 10;
        if is_early || *self.polled.borrow() != PollVerdict::Failed {
            let error = format!("{error:#}");
            tracing::error!(error, "cannot check what needs a notification");
        }
    }

    async fn poll(&self) -> anyhow::Result<PollVerdict> {
        let store = &self.api.store;
        // After a downgrade the state may be unreadable; open alerts are then announced again.
        let before = store.notification_state().await?;
        let before = before.and_then(|text| serde_json::from_str::<Stored>(&text).ok());
        let before = before.unwrap_or_default();
        let mut state = before.clone();
        let is_watched = |name: &String| self.api.clusters.contains(name.as_str());
        state.clusters.retain(|name, _| is_watched(name));
        let (mut found, mut verdict) = (Vec::new(), PollVerdict::Well);
        for cluster in &self.api.clusters {
            let announced = state.clusters.entry(cluster.to_string());
            let announced = announced.or_insert_with(|| AnnouncedState::new(self.started));
            let (more, own) = self.poll_cluster(cluster, announced).await?;
            found.extend(more);
            verdict = verdict.max(own);
        }
        let (send, held) = state.pacing.pace(&self.rules, found, Timestamp::now());
        if state != before || !send.is_empty() {
            let bodies = send.iter().map(serde_json::to_string);
            let batch = NotificationBatch {
                state: serde_json::to_string(&state)?,
                targets: self.targets.clone(),
                bodies: bodies.collect::<Result<_, _>>()?,
                held,
            };
            store.add_notifications(batch).await?;
        }
        Ok(verdict)
    }

    /// Reminders of a refusal are made from its alert.
    async fn overview(&self, cluster: &ClusterName) -> anyhow::Result<ClusterOverview> {
        let mut known = KnownCluster::read(&self.api, cluster).await?;
        if let Some(report) = &mut known.latest {
            unquote(&mut report.outcome);
        }
        Ok(ClusterOverview::new(known))
    }

    async fn poll_cluster(
        &self,
        cluster: &ClusterName,
        announced: &mut AnnouncedState,
    ) -> anyhow::Result<(Vec<Announcement>, PollVerdict)> {
        let store = &self.api.store;
        let newest = store.report_stored_last(cluster).await?.unwrap_or(0);
        let overview = self.overview(cluster).await;
        let overview = overview.inspect_err(|error| self.log_once(error)).ok();
        let is_held = overview
            .as_ref()
            .is_some_and(|overview| is_premature(&overview.known, announced));
        let mut alerts = overview.map(|own| own.alerts);
        let verdict = match &alerts {
            Some(alerts) if alerts.firing().next().is_none() => PollVerdict::Well,
            Some(_) => PollVerdict::Alerts,
            None => PollVerdict::Failed,
        };
        let mut reports = store.reports_after(cluster, announced.report).await?;
        if reports.iter().any(|report| report.id > newest) {
            // A roll ended meanwhile, and the alerts may be from before it.
            return Ok((Vec::new(), verdict.max(PollVerdict::Alerts)));
        }
        if is_held && let Some(alerts) = &mut alerts {
            reports.retain(|report| !matches!(report.outcome, Outcome::RolledOut { .. }));
            alerts
                .unknown
                .extend([AlertKind::Stuck, AlertKind::RolledBack, AlertKind::Refused]);
            announced.report = announced.report.max(newest - 1);
        } else {
            announced.report = newest;
        }
        let now = Timestamp::now();
        let mut found = announced.advance(&ClusterPoll {
            cluster: cluster.as_str(),
            alerts: alerts.as_ref(),
            reports: &reports,
            now,
            public_url: self.rules.public_url.as_deref(),
            success: self.success,
        });
        // After a start nothing is known yet, which is no good news.
        let verdict = match announced.is_open() || !self.api.ready.load(Ordering::Acquire) {
            true => verdict.max(PollVerdict::Alerts),
            false => verdict,
        };
        if let Some(shared) = self.claims.get(cluster)
            && !found.is_empty()
            && !self.targets.is_empty()
        {
            found = claim_at_broker(&**shared, &store.worker().await?, found, now).await;
        }
        Ok((found, verdict))
    }
}

/// "Rolled out" waits until everything serves. As the end of a failure it waits only while the
/// deployment advances, so that an unrelated outage does not keep that failure open.
fn is_premature(known: &KnownCluster, announced: &AnnouncedState) -> bool {
    let last = known
        .latest
        .as_ref()
        .filter(|report| Some(report.id) == known.stored_last && report.id > announced.report);
    last.is_some_and(|report| known.details.progress.is_unsettled(report))
        && (is_deploying(known) || !announced.has_failed_roll())
}
