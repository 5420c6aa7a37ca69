//! Loads the commit that is rolled out once, for all tasks that work between rolls. It works
//! while the Git server and the broker are down.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use tokio::sync::watch;
use windlass_model::model::{self, Model};
use windlass_model::release::RolledFiles;
use windlass_render::component::{self, Components};
use windlass_report::health::drill::NodeRisks;
use windlass_report::report::message::Text;

use super::deploy_handler::{DeployHandler, RolledOut};
use super::running_code::RunningCode;
use crate::deploy::fleet::SshFleet;
use crate::periodic::PeriodicTask;

/// For what other workers have rolled out.
const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct LoadedCommit {
    pub(super) id: String,
    /// `None` if this program cannot parse the definitions.
    pub(super) model: Option<Arc<Model>>,
    single_points: Option<Arc<Text>>,
    pub(super) components: Arc<Components>,
    /// When this worker last saw a roll or sweep of it succeed. The epoch until then, because
    /// another worker may have rolled out a later commit.
    pub(super) confirmed: Timestamp,
}

/// Empty before the first roll. A commit that cannot be read yet leaves the earlier one in place.
pub(super) type RolledCommit = watch::Receiver<Option<LoadedCommit>>;

impl LoadedCommit {
    pub(super) async fn load(
        deployer: &DeployHandler<SshFleet>,
        id: String,
    ) -> anyhow::Result<Self> {
        let snapshot = deployer
            .reconciler
            .pipeline
            .source
            .rolled_snapshot(&id)
            .await?;
        let loading = tokio::task::spawn_blocking(move || {
            let model = model::load(&snapshot).model;
            let (components, _) = component::load(&snapshot);
            let line = model
                .as_ref()
                .and_then(|model| NodeRisks::of(model, &components, None).line());
            Self {
                id,
                single_points: line.map(Arc::new),
                model,
                components: Arc::new(components),
                confirmed: Timestamp::UNIX_EPOCH,
            }
        });
        Ok(loading.await?)
    }
}

pub(super) struct RolledCommitTask {
    deployer: Arc<DeployHandler<SshFleet>>,
    rolled_out: watch::Receiver<Option<RolledOut>>,
    sender: watch::Sender<Option<LoadedCommit>>,
    /// What the nodes ran at the last load. A retry or a rollback changes it without a new commit.
    live: Option<RolledFiles>,
    code: RunningCode,
}

impl RolledCommitTask {
    pub(super) fn new(deployer: Arc<DeployHandler<SshFleet>>) -> (Self, RolledCommit) {
        let (sender, receiver) = watch::channel(None);
        let task = Self {
            live: None,
            code: RunningCode::default(),
            rolled_out: deployer.rolled_out.subscribe(),
            deployer,
            sender,
        };
        (task, receiver)
    }
}

impl PeriodicTask for RolledCommitTask {
    const NAME: &'static str = "rolled_commit";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let report = self.rolled_out.borrow_and_update().clone();
        let reconciler = &self.deployer.reconciler;
        let Some(id) = reconciler.store.cluster(&reconciler.cluster).await?.rolled else {
            return Ok(INTERVAL);
        };
        let ended = report.filter(|it| it.commit == id).map(|it| it.ended);
        let live = Box::pin(reconciler.releases().current()).await?.live;
        let known = self
            .sender
            .borrow()
            .clone()
            .filter(|it| it.id == id && self.live == live);
        let mut commit = match known {
            Some(known) if ended.is_none_or(|at| at == known.confirmed) => return Ok(INTERVAL),
            Some(known) => known,
            None => LoadedCommit::load(&self.deployer, id)
                .await
                .context("cannot read the commit that was rolled out yet")?,
        };
        commit.confirmed = ended.unwrap_or(commit.confirmed);
        let observations = reconciler.roller.live.observations();
        observations.change(&reconciler.cluster, |observation| {
            observation.single_points.clone_from(&commit.single_points);
        });
        // The other tasks do not wait for the applications' histories.
        self.sender.send_replace(Some(commit));
        self.live.clone_from(&live);
        let code = match &live {
            Some(live) => Box::pin(self.code.read(reconciler, live)).await.ok(),
            None => None,
        };
        observations.change(&reconciler.cluster, |observation| {
            observation.code = Arc::new(code.unwrap_or_default());
        });
        Ok(INTERVAL)
    }

    async fn woken(&mut self) {
        // The deployer, which this task keeps alive, has the sender.
        _ = self.rolled_out.changed().await;
    }
}
