//! Keeps a cluster's `DeployProgress` up to date: notices when a deployment begins and ends, follows
//! first certificates, and reads the nodes that are at work. In an idle cluster it queries nothing.

use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use windlass_adapters::queue::EventKind;
use windlass_engine::outcome::Outcome;
use windlass_model::acme::{DueReason, served};
use windlass_report::health::DeployScope;

use super::fate::has_succeeded;
use super::node_lines::{self, NodeLines};
use crate::certificates::{CertificateManager, CertificateView};
use crate::daemon::deploy_handler::DeployHandler;
use crate::deploy::fleet::{Fleet as _, SshFleet};
use crate::deploy::releases::changed_applications;
use crate::overview::deployment::{DeploymentState, is_deploying};
use crate::overview::known::KnownCluster;
use crate::periodic::PeriodicTask;
use crate::roll::progress::{AwaitedCertificate, DeployProgress};
use crate::worker_state::Api;

const TICK: Duration = Duration::from_millis(400);
/// Shorter work is not worth a login.
const LONG_WORK: SignedDuration = SignedDuration::from_millis(1500);
const REPORTS: u32 = 200;
const ORDER_INTERVAL: SignedDuration = SignedDuration::from_secs(2);
/// A roll that was already being planned may have taken the certificate along. None follows then.
const ROLL_FOLLOWS: SignedDuration = SignedDuration::from_secs(60);

pub(in crate::daemon) struct ProgressTask {
    api: Arc<Api>,
    deployer: Arc<DeployHandler<SshFleet>>,
    /// `None` if this worker orders no certificates.
    certificates: Option<CertificateManager>,
    /// When a certificate was last found to be missing.
    missed: Timestamp,
    /// The version of the live status at which there was nothing to follow.
    idle_at: Option<u64>,
    /// Since when any node may be at work.
    unattended: Option<Timestamp>,
    lines: Option<NodeLines>,
    /// The commit that is deployed, and the commit that its scope is compared with.
    commit: Option<String>,
    base: Option<String>,
    has_failed: bool,
}

impl PeriodicTask for ProgressTask {
    const NAME: &'static str = "progress";

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        let cluster = &self.deployer.reconciler.cluster;
        let version = self.api.live.version(cluster);
        // Another worker may have the roll that someone follows here.
        let is_remote = self.api.queue.is_shared() && self.deployer.followers.receiver_count() > 0;
        if self.idle_at == Some(version) && !is_remote {
            return Ok(TICK);
        }
        let known = KnownCluster::read(&self.api, cluster).await?;
        self.name_applications(&known).await?;
        self.follow_deployment(&known, now).await;
        let has_step =
            known.observation.progress.has_step && known.observation.progress.began.is_some();
        if is_remote || known.rolling.is_some() || has_step || is_deploying(&known) {
            self.idle_at = None;
            self.read_nodes(&known, is_remote, now).await?;
        } else {
            // The version does not change when an event finds its commit.
            self.idle_at = (!known.observation.progress.has_event).then_some(version);
            (self.unattended, self.lines) = (None, None);
        }
        Ok(TICK)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl ProgressTask {
    pub(in crate::daemon) fn new(
        api: Arc<Api>,
        deployer: Arc<DeployHandler<SshFleet>>,
        certificates: Option<CertificateManager>,
    ) -> Self {
        Self {
            api,
            deployer,
            certificates,
            missed: Timestamp::UNIX_EPOCH,
            idle_at: None,
            unattended: None,
            lines: None,
            commit: None,
            base: None,
            has_failed: false,
        }
    }

    fn change(&self, change: impl FnOnce(&mut DeployProgress)) {
        self.deployer.change_progress(change);
    }

    /// Compares with the last report's commit, because a roll leaves out the releases that have failed.
    async fn name_applications(&self, known: &KnownCluster) -> anyhow::Result<()> {
        let rolling = known.rolling.as_ref().map(|roll| &roll.commit);
        let commit = rolling.or(known.record.seen.as_ref());
        let Some(commit) = commit.filter(|it| **it != known.observation.progress.applications.0)
        else {
            return Ok(());
        };
        let earlier = known.latest.iter().map(|report| &report.commit);
        let base = earlier.chain(&known.record.rolled).find(|it| *it != commit);
        let source = &self.deployer.reconciler.pipeline.source;
        let names = changed_applications(source, base.unwrap_or(commit), commit).await?;
        let found = (commit.clone(), Vec::from_iter(names));
        self.change(|progress| progress.applications = found);
        Ok(())
    }

    async fn follow_deployment(&mut self, known: &KnownCluster, now: Timestamp) {
        let (before, seen) = (&known.observation.progress, known.stored_last.or(Some(0)));
        let is_news = before.seen != seen;
        if is_news && self.commit != known.record.rolled {
            self.begin(known).await;
        }
        let is_due = now.duration_since(self.missed).abs() >= ORDER_INTERVAL;
        if is_news || (before.certificate.is_some() && is_due) {
            // The certificate monitor reports the same errors.
            let certificate = self.awaited_certificate(known, now).await.unwrap_or(None);
            if certificate != before.certificate {
                self.change(|progress| {
                    if let Some(AwaitedCertificate::Ordered(name)) = &certificate {
                        progress.add_line(format!("ordering the certificate {name}"), now);
                    }
                    progress.certificate = certificate;
                });
            }
        }
        if is_news {
            let rolled = known.latest.as_ref().filter(|report| {
                before.seen.is_some() && matches!(report.outcome, Outcome::RolledOut { .. })
            });
            self.change(|progress| {
                progress.began = progress.began.or_else(|| Some(rolled?.started));
                (progress.seen, progress.advanced) = (seen, now);
            });
        } else if before.began.is_some() {
            match DeploymentState::of(known) {
                DeploymentState::Deploying(_) => {}
                DeploymentState::Failing(_) => self.has_failed = true,
                DeploymentState::Serving | DeploymentState::Uncertified(_) => {
                    self.change(|progress| (progress.began, progress.activity) = (None, None));
                }
            }
        }
    }

    /// A commit continues a deployment that is still undecided, but does not inherit a failure.
    async fn begin(&mut self, known: &KnownCluster) {
        self.commit.clone_from(&known.record.rolled);
        let has_failed = std::mem::take(&mut self.has_failed);
        let began = known.observation.progress.began.filter(|_| !has_failed);
        if began.is_none() {
            let reports = self.api.store.reports(Some(&known.cluster), REPORTS).await;
            let rolled = reports.into_iter().flatten().filter(has_succeeded);
            self.base = rolled
                .map(|report| report.commit)
                .find(|id| Some(id) != self.commit.as_ref());
        }
        let source = &self.deployer.reconciler.pipeline.source;
        let mut scope = DeployScope::Everything;
        if let (Some(base), Some(commit)) = (&self.base, &self.commit)
            && let (Ok(before), Ok(after)) = (
                source.rolled_snapshot(base).await,
                source.rolled_snapshot(commit).await,
            )
        {
            scope = DeployScope::between(&before, &after);
        }
        self.change(|progress| (progress.began, progress.scope) = (began, scope));
    }

    async fn awaited_certificate(
        &mut self,
        known: &KnownCluster,
        now: Timestamp,
    ) -> anyhow::Result<Option<AwaitedCertificate>> {
        let Some(manager) = &self.certificates else {
            return Ok(None);
        };
        let before = known.observation.progress.certificate.as_ref();
        if before.is_some() {
            // Another worker may have the order. Without the broker, the local records must do.
            drop(tokio::time::timeout(TICK * 10, manager.refresh()).await);
        }
        let is_shared = self.api.queue.is_shared();
        let picture = match known.record.rolled.as_ref().filter(|_| is_shared) {
            // The orders' journal learns of another worker's roll later than the reports do.
            Some(commit) => {
                let snapshot = self
                    .deployer
                    .reconciler
                    .pipeline
                    .source
                    .rolled_snapshot(commit)
                    .await?;
                manager.picture_of(Arc::new(snapshot)).await?
            }
            None => manager.picture().await?,
        };
        let Some(picture) = picture else {
            return Ok(None);
        };
        let views = manager.views(&picture, now).await?;
        let progress = self.api.live.observations().progress(&known.cluster);
        let is_old_failure = |view: &CertificateView| {
            let mut names = view.sites.iter().chain([&view.name]);
            let failure = view.failure.as_ref().zip(known.latest.as_ref());
            failure.is_some_and(|(failure, last)| failure.at < last.started)
                && !names.any(|name| progress.scope.contains(name.as_str()))
        };
        let (failed, ordered): (Vec<_>, Vec<_>) = views
            .iter()
            .filter(|view| !is_old_failure(view))
            .filter_map(missing)
            .partition(|awaited| matches!(awaited, AwaitedCertificate::Failed(_)));
        if let Some(first) = ordered.into_iter().next() {
            self.missed = now;
            return Ok(Some(first));
        }
        Ok(match before {
            Some(AwaitedCertificate::Ordered(name) | AwaitedCertificate::Issued(name))
                if failed.is_empty() && !self.has_rolled_certificate(known, now) =>
            {
                Some(AwaitedCertificate::Issued(name.clone()))
            }
            _ => {
                self.missed = now;
                failed.into_iter().next()
            }
        })
    }

    fn has_rolled_certificate(&self, known: &KnownCluster, now: Timestamp) -> bool {
        // Another worker's roll shows only at its end, and may begin before the certificate arrives here.
        let is_shared = self.api.queue.is_shared();
        let patience = ROLL_FOLLOWS * if is_shared { 4 } else { 1 };
        let has_brought_it = known.latest.iter().any(|last| {
            last.started >= self.missed
                || is_shared
                    && last.ended >= self.missed
                    && last.trigger == EventKind::Certificate.word()
        });
        has_brought_it || now.duration_since(self.missed).abs() >= patience
    }

    async fn read_nodes(
        &mut self,
        known: &KnownCluster,
        is_remote: bool,
        now: Timestamp,
    ) -> anyhow::Result<()> {
        let (progress, reconciler) = (&known.observation.progress, &self.deployer.reconciler);
        // Only a commit that has passed its checks may say where the nodes are.
        let rolling = known.rolling.as_ref().map(|roll| &roll.commit);
        let Some(commit) = rolling.or(known.record.rolled.as_ref()) else {
            return Ok(());
        };
        let mut working = Vec::new();
        for (node, turn) in progress.turns.iter().filter(|_| rolling.is_some()) {
            if turn.is_working && now.duration_since(turn.since) >= LONG_WORK {
                working.push((node.clone(), turn.since));
            }
        }
        let is_unattended = progress.has_step || (is_remote && !progress.has_event);
        self.unattended = is_unattended.then(|| self.unattended.unwrap_or(now));
        if self
            .lines
            .take_if(|lines| lines.commit != *commit)
            .is_some()
        {
            // A new reader would repeat the lines that were shown already.
            self.unattended = is_unattended.then_some(now);
        }
        if self.lines.is_none() && (is_unattended || !working.is_empty()) {
            let model = reconciler.pipeline.model_of(commit).await;
            let model = model.map_err(|error| anyhow::anyhow!("{error}"))?;
            let order = model.in_order().map(|(name, _)| name.clone()).collect();
            let nodes = Arc::new(reconciler.roller.fleet.nodes(&model)?);
            self.lines = Some(NodeLines::new(commit.clone(), order, nodes));
        }
        let Some(lines) = &mut self.lines else {
            return Ok(());
        };
        if let Some(since) = self.unattended {
            working.extend(lines.order.iter().map(|node| (node.clone(), since)));
        }
        for (node, text) in lines.take() {
            self.deployer
                .change_progress(|progress| node_lines::record(progress, &node, &text, now));
            // An action's last line may follow.
            working.push((node, now));
        }
        for (node, since) in working {
            lines.read(node, since);
        }
        Ok(())
    }
}

fn missing(view: &CertificateView) -> Option<AwaitedCertificate> {
    let due = view.due.as_ref().filter(|_| !view.sites.is_empty())?;
    let is_missing = view.in_use.is_none() || due.why == DueReason::Changed;
    is_missing.then(|| match view.failure.as_ref().filter(|_| !due.now) {
        Some(failure) => {
            AwaitedCertificate::Failed(Box::new(served::unordered(&view.name, failure)))
        }
        None => AwaitedCertificate::Ordered(view.name.clone()),
    })
}
