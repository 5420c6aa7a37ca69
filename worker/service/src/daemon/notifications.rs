//! Starts the notifier, and the senders and heartbeats of `worker.yaml` and of each `notify.yaml`.
//!
//! A `notify.yaml` counts once its commit is rolled out, so it has passed signatures, reviews and
//! checks. It is read from the mirror, which needs neither the Git server nor the broker.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::Store;
use windlass_model::ids::ClusterName;

use super::{certificates, queues};
use crate::config::{ClusterConfig, Config};
use crate::notify::attempt::SendOptions;
use crate::notify::audience::{AudienceSlot, NotifyAudience};
use crate::notify::committed::CommittedTargets;
use crate::notify::heartbeat::HeartbeatTask;
use crate::notify::notifier::Notifier;
use crate::notify::sender::OutboxSender;
use crate::notify::silence::SilenceTask;
use crate::periodic::{PeriodicDriver, TaskSuccesses};
use crate::worker_state::Api;

/// The mirror's note with the last commit whose targets could be used.
const NOTE: &str = "notify";
const INTERVAL: Duration = Duration::from_secs(2);
const RETRY: Duration = Duration::from_secs(10);

pub(super) fn start(
    config: &Config,
    api: &Arc<Api>,
    built_in: &Arc<dyn BuiltInComponents>,
    driver: &mut PeriodicDriver,
) -> anyhow::Result<()> {
    let mut slots = Vec::new();
    if let Some(notify) = &config.notify {
        let options = SendOptions::new(config.ca_file.clone());
        let audience = NotifyAudience::new(None, notify.value.clone(), options);
        slots.push(watch::channel(serve(audience, &api.store, driver)).1);
    }
    let mut claims = BTreeMap::new();
    for cluster in &config.clusters {
        let shared = queues::notification_claims(config, &cluster.name)?;
        claims.extend(shared.map(|shared| (cluster.name.clone(), shared)));
        let (slot, receiver) = watch::channel(AudienceSlot::Unread);
        slots.push(receiver);
        let targets = RolledTargets::new(config, cluster, api.store.clone(), built_in);
        driver
            .tasks
            .spawn(targets.follow(slot, driver.stop.clone()));
    }
    let silence = SilenceTask::new(slots.clone(), config.state.clone(), Arc::clone(api));
    driver.spawn(None, silence);
    let public_url = config.public_url.as_ref().map(|url| url.as_str());
    driver.spawn(
        None,
        Notifier::new(slots, public_url, Arc::clone(api), claims),
    );
    Ok(())
}

/// Starts the audience's senders and its heartbeat.
fn serve(audience: NotifyAudience, store: &Store, driver: &mut PeriodicDriver) -> AudienceSlot {
    for target in &audience.config.targets {
        let sender = OutboxSender {
            store: store.clone(),
            outbox: audience.outbox(target),
            target: target.value.clone(),
            options: audience.options.clone(),
        };
        let sending = sender.run(audience.polled.subscribe(), driver.stop.clone());
        driver.tasks.spawn(sending.map(Ok));
    }
    if let Some(heartbeat) = &audience.config.heartbeat {
        let task = HeartbeatTask {
            config: heartbeat.value.clone(),
            options: audience.options.clone(),
            outboxes: audience.outboxes(),
            store: store.clone(),
            polls: audience.polled.subscribe(),
        };
        driver.spawn(audience.cluster.as_ref(), task);
    }
    AudienceSlot::Present(Arc::new(audience))
}

/// Reads the `notify.yaml` of a cluster's rolled-out commit.
pub struct RolledTargets {
    cluster: ClusterName,
    store: Store,
    source: GitSource,
    identities: Vec<PathBuf>,
    ca_file: Option<PathBuf>,
}

impl RolledTargets {
    pub fn new(
        config: &Config,
        cluster: &ClusterConfig,
        store: Store,
        built_in: &Arc<dyn BuiltInComponents>,
    ) -> Self {
        Self {
            cluster: cluster.name.clone(),
            store,
            source: certificates::source(config, cluster, "", built_in),
            identities: config.age_identities.clone(),
            ca_file: config.ca_file.clone(),
        }
    }

    pub async fn read(&self) -> anyhow::Result<Option<CommittedTargets>> {
        self.of(self.commit().await.as_deref()).await
    }

    /// After a rollback the database may name no commit.
    async fn commit(&self) -> Option<String> {
        let record = self.store.cluster(&self.cluster).await.ok();
        record
            .and_then(|record| record.rolled)
            .or_else(|| self.source.cached(NOTE))
    }

    async fn of(&self, commit: Option<&str>) -> anyhow::Result<Option<CommittedTargets>> {
        let Some(commit) = commit else {
            return Ok(None);
        };
        let snapshot = self.source.snapshot(commit).await?;
        let identities = self.identities.clone();
        tokio::task::spawn_blocking(move || CommittedTargets::open(&snapshot, &identities)).await?
    }

    /// Waits for a usable commit other than `used`, and returns its targets.
    async fn next(&self, used: &mut Option<String>) -> Option<CommittedTargets> {
        let mut logged = None;
        loop {
            let commit = self.commit().await;
            if commit.is_none() || commit == *used {
                tokio::time::sleep(INTERVAL).await;
                continue;
            }
            match self.of(commit.as_deref()).await {
                Ok(targets) => {
                    if let Err(error) = self.source.try_cache(NOTE, &commit) {
                        tracing::warn!(%error, "cannot store which notify.yaml is in use");
                    }
                    *used = commit;
                    return targets;
                }
                Err(error) if logged != commit => {
                    let error = format!("{error:#}");
                    tracing::warn!(cluster = %self.cluster, error, "cannot read the commit's notification targets yet; keeping the earlier targets");
                    logged = commit;
                }
                Err(_) => tokio::time::sleep(RETRY).await,
            }
        }
    }

    /// Replaces the senders and the heartbeat whenever the targets change.
    async fn follow(
        self,
        slot: watch::Sender<AudienceSlot>,
        stop: CancellationToken,
    ) -> anyhow::Result<()> {
        let mut used: Option<String> = self.source.cached(NOTE);
        let mut wanted = self.of(used.as_deref()).await.ok();
        if wanted.is_none() {
            used = None;
            wanted = stop.run_until_cancelled(self.next(&mut used)).await;
        }
        while let Some(current) = wanted.clone() {
            let mut driver = PeriodicDriver::new(stop.child_token(), TaskSuccesses::default());
            slot.send_replace(current.as_ref().map_or(AudienceSlot::Absent, |targets| {
                let options = targets.options(self.ca_file.clone());
                let audience = NotifyAudience::new(
                    Some(self.cluster.clone()),
                    targets.config.clone(),
                    options,
                );
                tracing::info!(targets = ?audience.outboxes(), "using notify.yaml");
                serve(audience, &self.store, &mut driver)
            }));
            while wanted.as_ref() == Some(&current) {
                wanted = stop.run_until_cancelled(self.next(&mut used)).await;
            }
            driver.stop.cancel();
            while let Some(ended) = driver.tasks.join_next().await {
                ended??;
            }
        }
        Ok(())
    }
}
