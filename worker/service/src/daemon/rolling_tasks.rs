//! Starts rolling tasks on their schedules, and resumes runs whose driver is gone. Several workers
//! need no agreement: the nodes give the lease to one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use windlass_adapters::ports::NodeWriter;
use windlass_engine::observed::UnusableRelease;
use windlass_engine::plan::rolling_task::{
    Obstacle, RollingRequest, TurnConditions, policy_obstacle,
};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;

use super::deploy_handler::DeployHandler;
use super::rolled_commit::RolledCommit;
use crate::deploy::fleet::Fleet;
use crate::periodic::PeriodicTask;
use crate::roll::rolling_task::{
    RollingClient, RollingDriver, RollingError, RollingProgress, RollingSupervisor,
};

const LONGEST_INTERVAL: Duration = Duration::from_secs(60);
/// Lets all nodes reach the scheduled time, so that they are in one run.
const CLOCK_SKEW: Duration = Duration::from_secs(3);

pub(super) struct RollingTaskScheduler<F: Fleet> {
    deployer: Arc<DeployHandler<F>>,
    rolled: RolledCommit,
    interval: Duration,
    commit: Option<String>,
    /// `None` if that commit has no rolling task.
    cluster: Option<(TurnConditions, F::Nodes)>,
}

/// At a stop, a turn goes on on its node, and the next worker resumes the run.
impl<F: Fleet> PeriodicTask for RollingTaskScheduler<F> {
    const NAME: &'static str = "rolling_tasks";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        self.follow_rolled_commit()?;
        if let Some((conditions, nodes)) = &self.cluster {
            Box::pin(self.resume_or_start(conditions, nodes)).await;
        }
        Ok(self.interval)
    }

    async fn woken(&mut self) {
        let known = self.commit.as_ref();
        while self.rolled.changed().await.is_ok()
            && self.rolled.borrow().as_ref().map(|it| &it.id) == known
        {}
    }
}

impl<F: Fleet> RollingTaskScheduler<F> {
    pub(super) fn new(
        deployer: Arc<DeployHandler<F>>,
        rolled: RolledCommit,
        sweep: Duration,
    ) -> Self {
        Self {
            deployer,
            rolled,
            interval: sweep.min(LONGEST_INTERVAL),
            commit: None,
            cluster: None,
        }
    }

    fn follow_rolled_commit(&mut self) -> anyhow::Result<()> {
        let rolled = self.rolled.borrow_and_update().clone();
        let Some(commit) = rolled.filter(|it| self.commit.as_ref() != Some(&it.id)) else {
            return Ok(());
        };
        let has_tasks = commit.components.iter().any(|it| it.has_rolling_tasks());
        self.cluster = match commit.model.filter(|_| has_tasks) {
            Some(model) => {
                let nodes = self.deployer.reconciler.roller.fleet.nodes(&model);
                Some((
                    TurnConditions::new(&model, &commit.components),
                    nodes.context("cannot set up ssh")?,
                ))
            }
            None => None,
        };
        self.commit = Some(commit.id);
        Ok(())
    }

    async fn resume_or_start(&self, conditions: &TurnConditions, nodes: &F::Nodes) {
        let reconciler = &self.deployer.reconciler;
        let (cluster, prober) = (&reconciler.cluster, reconciler.roller.fleet.prober());
        let driver = RollingDriver {
            client: RollingClient {
                nodes,
                holder: &reconciler.roller.holder,
            },
            prober: &*prober,
            conditions,
            supervisor: self,
        };
        let client = &driver.client;
        if let Some(open) = client.open_run(&conditions.nodes).await {
            if !open.is_driven {
                tracing::info!(%cluster, task = open.task, "resuming a rolling task");
                self.log(&open.task, driver.resume(&open.run).await);
            }
            return;
        }
        if first_due(client, &conditions.nodes).await.is_none() {
            return;
        }
        tokio::time::sleep(CLOCK_SKEW).await;
        // A roll that is being planned has left no trace on the nodes yet.
        let no_roll = self.deployer.exclude_steps().await;
        let Some(request) = first_due(client, &conditions.nodes).await else {
            return;
        };
        let opened = driver.open(&request).await;
        drop(no_roll);
        if let Err(error @ RollingError::Failed(..)) = &opened {
            client.report(&request.nodes, &request.task, error).await;
        }
        let result = match opened {
            Ok(run) => {
                tracing::info!(%cluster, task = request.task, "starting a rolling task");
                driver.drive(&run).await
            }
            Err(error) => Err(error),
        };
        self.log(&request.task, result);
    }

    fn log(&self, task: &str, result: Result<(), RollingError>) {
        let cluster = &self.deployer.reconciler.cluster;
        match result {
            Ok(()) => tracing::info!(%cluster, task, "the rolling task is done"),
            Err(error @ (RollingError::Failed(..) | RollingError::NotReady(..))) => {
                tracing::error!(%cluster, task, why = error.to_string(), "the rolling task failed");
            }
            Err(error) => {
                tracing::info!(%cluster, task, why = error.to_string(), "the rolling task does not go on");
            }
        }
    }

    async fn newest_model(&self) -> Option<Arc<Model>> {
        let reconciler = &self.deployer.reconciler;
        let commit = match reconciler.pipeline.source.fetch_once().await {
            Ok(commit) => commit,
            Err(_) => {
                reconciler
                    .store
                    .cluster(&reconciler.cluster)
                    .await
                    .ok()?
                    .seen?
            }
        };
        reconciler.pipeline.defined(&commit).await
    }
}

impl<F: Fleet> RollingSupervisor for RollingTaskScheduler<F> {
    fn progress(&self, node: &NodeName, progress: RollingProgress<'_>) {
        let (cluster, step) = (&self.deployer.reconciler.cluster, progress.to_string());
        match progress {
            RollingProgress::Waiting(_) => tracing::debug!(%cluster, %node, step, "rolling task"),
            _ => tracing::info!(%cluster, %node, step, "rolling task"),
        }
    }

    /// A commit that locks or freezes the cluster is never rolled out, so the newest counts too.
    async fn objection(&self) -> Option<Obstacle> {
        let (newest, now) = (self.newest_model().await, Timestamp::now());
        let rolled = self
            .cluster
            .iter()
            .map(|(conditions, _)| conditions.policy());
        let mut policies = rolled.chain(newest.iter().map(|model| &model.cluster.policy));
        policies.find_map(|policy| policy_obstacle(policy, now))
    }
}

/// Each node is due by its own release, so none can have a task started on another.
async fn first_due<N: NodeWriter>(
    client: &RollingClient<'_, N>,
    nodes: &[NodeName],
) -> Option<RollingRequest> {
    let mut due: BTreeMap<String, Vec<NodeName>> = BTreeMap::new();
    for node in nodes {
        let state = client.nodes.glance(node).await.ok();
        if let Some(unusable) = state.as_ref().and_then(UnusableRelease::of) {
            // What is due stays due, for a version that can run it.
            tracing::warn!(why = %unusable, "not starting rolling tasks");
            return None;
        }
        let release = state.and_then(|state| state.current);
        let tasks = release.map(|release| release.tasks).unwrap_or_default();
        for task in tasks {
            if task.turn
                && let Some(at) = &task.at
                && client.is_due(node, &task.id(), at).await
            {
                due.entry(task.id()).or_default().push(node.clone());
            }
        }
    }
    let (task, nodes) = due.pop_first()?;
    Some(RollingRequest {
        task,
        nodes,
        ..RollingRequest::default()
    })
}
