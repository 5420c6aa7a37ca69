//! Polls the clusters and fills the outbox. What was announced is stored in the same transaction,
//! so that a crash neither loses a notification nor creates it twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use windlass_adapters::ports::SharedStore;
use windlass_adapters::store::notifications::NotificationBatch;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_report::report::alert::{AlertKind, Alerts};

use super::audience::{AudienceSlot, NotifyAudience, PollVerdict};
use super::changes::{AnnouncedState, Announcement, ClusterPoll};
use super::claims::{ClaimBacklog, ClaimingWorker, REVIEW};
use super::failover::{FailoverHold, WorkerSituation};
use super::line::{LineHold, LinePoll, TargetTest};
use super::notification::{Notification, NotificationChange};
use super::pacing::{PacingRules, PacingState};
use super::printed::unquote;
use crate::overview::ClusterOverview;
use crate::overview::deployment::is_deploying;
use crate::overview::known::KnownCluster;
use crate::periodic::PeriodicTask;
use crate::worker_state::Api;

const POLL: Duration = Duration::from_secs(2);
/// A pause between two polls of this length means that the machine was frozen.
const FROZEN: SignedDuration = SignedDuration::from_secs(15);
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// The brokers count too, because workers start before the commit with their roles is rolled.
const PEER_ROLES: [&str; 2] = ["windlass-worker", "rabbitmq"];

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Stored {
    /// For the targets of `worker.yaml`.
    #[serde(flatten)]
    local: AudienceState,
    #[serde(default)]
    committed: BTreeMap<String, AudienceState>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct AudienceState {
    clusters: BTreeMap<String, AnnouncedState>,
    pacing: PacingState,
    #[serde(default)]
    backlogs: BTreeMap<String, ClaimBacklog>,
}

/// The cluster of an audience, and one that it is notified of.
type Subscription = (Option<ClusterName>, ClusterName);

pub(crate) struct Notifier {
    api: Arc<Api>,
    slots: Vec<watch::Receiver<AudienceSlot>>,
    public_url: Option<String>,
    /// For the clusters that several workers share.
    claims: BTreeMap<ClusterName, Arc<dyn SharedStore>>,
    holds: BTreeMap<ClusterName, FailoverHold>,
    lines: BTreeMap<Subscription, LineHold>,
    /// When the claims were last read.
    reviewed: BTreeMap<Subscription, Timestamp>,
    /// It tells this machine from the other nodes.
    boot_id: String,
    /// This machine in each cluster. Without a line, a worker may not even reach its own node.
    own_nodes: BTreeMap<ClusterName, NodeName>,
    started: Timestamp,
    /// The end of the last poll.
    paused: Timestamp,
    /// Those that `forget_removed` kept last.
    outboxes: Option<Vec<String>>,
}

impl PeriodicTask for Notifier {
    const NAME: &'static str = "notifications";
    const RETRY: Duration = POLL;

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        if now.duration_since(self.paused) >= FROZEN {
            for line in self.lines.values_mut() {
                line.restore(now);
            }
        }
        let mut audiences = Vec::new();
        let mut are_all_read = true;
        for slot in &self.slots {
            match &*slot.borrow() {
                AudienceSlot::Present(audience) => audiences.push(Arc::clone(audience)),
                AudienceSlot::Unread => are_all_read = false,
                AudienceSlot::Absent => {}
            }
        }
        let mut result = Ok(());
        if are_all_read {
            result = self.forget_removed(&audiences).await;
        }
        for audience in audiences {
            let verdict = self.poll(&audience).await;
            audience
                .polled
                .send_replace(*verdict.as_ref().unwrap_or(&PollVerdict::Failed));
            result = result.and_then(|()| verdict.map(drop));
        }
        self.paused = Timestamp::now();
        result.context("cannot check what needs a notification")?;
        Ok(POLL)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl Notifier {
    pub(crate) fn new(
        slots: Vec<watch::Receiver<AudienceSlot>>,
        public_url: Option<&str>,
        api: Arc<Api>,
        claims: BTreeMap<ClusterName, Arc<dyn SharedStore>>,
    ) -> Self {
        let boot_id = std::fs::read_to_string(BOOT_ID).unwrap_or_default();
        Self {
            api,
            slots,
            public_url: public_url.map(str::to_owned),
            claims,
            holds: BTreeMap::new(),
            lines: BTreeMap::new(),
            reviewed: BTreeMap::new(),
            boot_id: boot_id.trim().to_owned(),
            own_nodes: BTreeMap::new(),
            started: Timestamp::now(),
            paused: Timestamp::now(),
            outboxes: None,
        }
    }

    /// After a downgrade the state may be unreadable; open alerts are then announced again.
    async fn stored(&self) -> anyhow::Result<Stored> {
        let text = self.api.store.notification_state().await?;
        Ok(text
            .and_then(|text| serde_json::from_str(&text).ok())
            .unwrap_or_default())
    }

    /// Drops the notifications of removed targets, and the state of a removed `notify.yaml`.
    async fn forget_removed(&mut self, audiences: &[Arc<NotifyAudience>]) -> anyhow::Result<()> {
        let outboxes: Vec<_> = audiences.iter().flat_map(|own| own.outboxes()).collect();
        if self.outboxes.as_ref() == Some(&outboxes) {
            return Ok(());
        }
        self.api.store.drop_notifications_except(&outboxes).await?;
        let mut stored = self.stored().await?;
        stored.committed.retain(|name, _| {
            audiences
                .iter()
                .flat_map(|own| &own.cluster)
                .any(|own| own.as_str() == name)
        });
        let batch = NotificationBatch {
            state: serde_json::to_string(&stored)?,
            ..NotificationBatch::default()
        };
        self.api.store.add_notifications(batch).await?;
        self.outboxes = Some(outboxes);
        Ok(())
    }

    async fn poll(&mut self, audience: &NotifyAudience) -> anyhow::Result<PollVerdict> {
        let before = self.stored().await?;
        let mut stored = before.clone();
        let (state, clusters) = match &audience.cluster {
            Some(own) => (
                stored.committed.entry(own.to_string()).or_default(),
                [own.clone()].into(),
            ),
            None => (&mut stored.local, self.api.clusters.clone()),
        };
        state
            .clusters
            .retain(|name, _| self.api.clusters.contains(name.as_str()));
        state
            .backlogs
            .retain(|name, _| self.api.clusters.contains(name.as_str()));
        let (mut found, mut verdict) = (Vec::new(), PollVerdict::Well);
        for cluster in &clusters {
            let announced = state.clusters.entry(cluster.to_string());
            let announced = announced.or_insert_with(|| AnnouncedState::new(audience.since));
            let (more, own) = self.poll_cluster(audience, cluster, announced).await?;
            let backlog = state.backlogs.entry(cluster.to_string()).or_default();
            let claiming = self.claim(audience, cluster, announced, backlog, more);
            found.extend(claiming.await?);
            verdict = verdict.max(own);
        }
        let rules = PacingRules {
            quiet: audience.config.quiet,
            zone: audience.config.zone(),
            per_hour: usize::from(audience.config.per_hour.value),
            public_url: self.public_url.clone(),
        };
        let (send, held) = state.pacing.pace(&rules, found, Timestamp::now());
        if stored != before || !send.is_empty() {
            let bodies = send.iter().map(serde_json::to_string);
            let batch = NotificationBatch {
                state: serde_json::to_string(&stored)?,
                targets: audience.outboxes(),
                bodies: bodies.collect::<Result<_, _>>()?,
                held,
            };
            self.api.store.add_notifications(batch).await?;
        }
        Ok(verdict)
    }

    /// Returns what this worker sends now, of `found` and of the backlog.
    async fn claim(
        &mut self,
        audience: &NotifyAudience,
        cluster: &ClusterName,
        announced: &mut AnnouncedState,
        backlog: &mut ClaimBacklog,
        found: Vec<Announcement>,
    ) -> anyhow::Result<Vec<Announcement>> {
        let shared = self.claims.get(cluster);
        let Some(shared) =
            shared.filter(|_| !audience.config.targets.is_empty() && audience.is_usable())
        else {
            return Ok(found);
        };
        let (store, now) = (&self.api.store, Timestamp::now());
        backlog.add(found, now);
        let mut has_delivered = false;
        for outbox in audience.outboxes() {
            has_delivered |= store.next_notification(&outbox, &[]).await?.is_none()
                && !store.failing_targets().contains(&outbox);
        }
        let subscription = (audience.cluster.clone(), cluster.clone());
        let reviewed = self.reviewed.entry(subscription).or_insert(now);
        let is_review = !backlog.needs_broker(has_delivered);
        let is_away = self
            .api
            .live
            .observations()
            .get(cluster)
            .broker_away
            .is_some();
        if is_review && (is_away || now.duration_since(*reviewed).abs() < REVIEW) {
            return Ok(Vec::new());
        }
        *reviewed = now;
        let name = store.worker().await?;
        let worker = ClaimingWorker {
            name: &name,
            has_delivered,
            now,
        };
        let record = if audience.cluster.is_some() {
            "committed-claims"
        } else {
            "claims"
        };
        let error = match backlog
            .settle_at(&**shared, record, announced, worker)
            .await
        {
            Ok(own) => return Ok(own),
            Err(_) if is_review => return Ok(Vec::new()),
            Err(error) => error,
        };
        tracing::warn!(error, "cannot claim notifications");
        let known = KnownCluster::read(&self.api, cluster).await;
        Ok(match known.map(|known| self.situation(&known)) {
            Ok(worker) if worker.has_peers => backlog.without_broker(worker.broker_away, now),
            _ => backlog.take_unclaimed(now),
        })
    }

    fn situation(&self, known: &KnownCluster) -> WorkerSituation {
        let has_peers = known.nodes().is_none_or(|observation| {
            let nodes = || observation.model.nodes.values();
            PEER_ROLES
                .iter()
                .any(|role| nodes().filter(|node| node.has_role(role)).count() > 1)
        });
        WorkerSituation {
            started: self.started,
            broker_away: known.observation.broker_away,
            has_peers,
        }
    }

    /// Silences what the worker's own line or a failover may explain. Returns the notice that the
    /// worker was offline.
    async fn hold_back(
        &mut self,
        audience: &NotifyAudience,
        known: &KnownCluster,
        announced: &AnnouncedState,
        alerts: &mut Alerts,
    ) -> Option<Announcement> {
        let (cluster, worker) = (&known.cluster, self.situation(known));
        let facts = known
            .observation
            .health
            .as_ref()
            .map(|health| &health.facts);
        if let Some(node) = facts.and_then(|facts| facts.node_with_boot_id(&self.boot_id)) {
            self.own_nodes.insert(cluster.clone(), node.clone());
        }
        let node = self.own_nodes.get(cluster);
        let is_proven = facts.is_some_and(|facts| facts.proves_line(node));
        let mut poll = LinePoll {
            announced,
            worker,
            proven: known
                .nodes()
                .filter(|_| is_proven)
                .map(|observation| observation.at),
            node,
            now: Timestamp::now(),
        };
        let subscription = (audience.cluster.clone(), cluster.clone());
        let line = self.lines.entry(subscription).or_default();
        let test = if !line.needs_test(alerts, &poll) {
            TargetTest::Skipped
        } else if audience.is_out_of_reach().await {
            tracing::debug!(%cluster, "no notification target answers");
            TargetTest::Unanswered
        } else {
            TargetTest::Answered
        };
        poll.now = Timestamp::now();
        let notice = line.apply(alerts, &poll, test);
        if self.claims.contains_key(cluster) {
            let hold = self.holds.entry(cluster.clone()).or_default();
            hold.apply(alerts, line.situation(worker), poll.now);
        }
        let change = NotificationChange::Summary;
        let notification = Notification::new(change, cluster.as_str(), &notice?, poll.now);
        Some(Announcement {
            key: format!("offline/{}", notification.id),
            notification: notification.linked(self.public_url.as_deref(), "/"),
        })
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
        &mut self,
        audience: &NotifyAudience,
        cluster: &ClusterName,
        announced: &mut AnnouncedState,
    ) -> anyhow::Result<(Vec<Announcement>, PollVerdict)> {
        let store = &self.api.store;
        let newest = store.report_stored_last(cluster).await?.unwrap_or(0);
        let overview = self.overview(cluster).await;
        let overview = overview.inspect_err(|error| log_once(audience, error)).ok();
        let is_held = overview
            .as_ref()
            .is_some_and(|overview| is_premature(&overview.known, announced));
        let (known, mut alerts) = overview.map(|own| (own.known, own.alerts)).unzip();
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
        let mut found = Vec::new();
        if let (Some(known), Some(alerts)) = (&known, &mut alerts) {
            found.extend(Box::pin(self.hold_back(audience, known, announced, alerts)).await);
        }
        found.extend(announced.advance(&ClusterPoll {
            cluster: cluster.as_str(),
            alerts: alerts.as_ref(),
            reports: &reports,
            now: Timestamp::now(),
            public_url: self.public_url.as_deref(),
            success: audience.config.success,
        }));
        // After a start nothing is known yet, which is no good news.
        let verdict = match announced.is_open() || !self.api.ready.load(Ordering::Acquire) {
            true => verdict.max(PollVerdict::Alerts),
            false => verdict,
        };
        Ok((found, verdict))
    }
}

/// The value before the first poll is `Failed` too, so the time tells that one apart.
fn log_once(audience: &NotifyAudience, error: &anyhow::Error) {
    let is_early = Timestamp::now().duration_since(audience.since).as_secs() < 10;
    if is_early || *audience.polled.borrow() != PollVerdict::Failed {
        let error = format!("{error:#}");
        tracing::error!(error, "cannot check what needs a notification");
    }
}

/// "Rolled out" waits until everything serves. As the end of a failure it waits only while the
/// deployment advances, so that an unrelated outage does not keep that failure open.
fn is_premature(known: &KnownCluster, announced: &AnnouncedState) -> bool {
    let last = known
        .latest
        .as_ref()
        .filter(|report| Some(report.id) == known.stored_last && report.id > announced.report);
    last.is_some_and(|report| known.observation.progress.is_unsettled(report))
        && (is_deploying(known) || !announced.has_failed_roll())
}
