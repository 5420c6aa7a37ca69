//! Sets up a roll on this worker: its nodes, its observer, and the check for newer commits
//! meanwhile.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use anyhow::Context as _;
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::NodeWriter as _;
use windlass_adapters::store::Store;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_model::ids::ClusterName;
use windlass_model::model::Model;
use windlass_report::report::escape::clean;

use super::fleet::Fleet;
use super::newer_commit::NewerCommitWatch;
use super::results::PlannedRoll;
use super::roll_log::DeployObserver;
use super::{branch_monitor, sources};
use crate::pipeline::error::EventError;
use crate::roll::live_status::LiveStatus;
use crate::roll::{Driver, RollPermit, RollSignals, StoreJournal};

pub(crate) struct Roller<F> {
    pub fleet: F,
    /// The state directory, which holds the roll permit: one roll per cluster.
    pub state: PathBuf,
    /// Names this worker to the nodes.
    pub holder: String,
    pub newer_commit: Arc<NewerCommitWatch>,
    pub live: LiveStatus,
    /// Cancelled when the worker is to stop: its roll goes back, or another worker continues it.
    pub stop: CancellationToken,
}

impl<F: Fleet> Roller<F> {
    pub(super) fn permit(&self, cluster: &ClusterName) -> Result<RollPermit, EventError> {
        let why = "another process is rolling this cluster";
        let permit = RollPermit::try_acquire(&self.state, cluster)?;
        permit.ok_or_else(|| EventError::Retry(why.to_owned()))
    }

    pub(super) fn nodes(&self, model: &Model) -> Result<Arc<F::Nodes>, EventError> {
        let nodes = self.fleet.nodes(model).context("cannot set up ssh")?;
        Ok(Arc::new(nodes))
    }

    /// The same, with the logins begun in the background.
    pub(super) fn log_in(&self, model: &Model) -> Result<Arc<F::Nodes>, EventError> {
        let nodes = self.nodes(model)?;
        for name in model.nodes.keys() {
            let (nodes, name) = (Arc::clone(&nodes), name.clone());
            tokio::spawn(async move { nodes.log_in(&name).await });
        }
        Ok(nodes)
    }

    pub(super) async fn deliver_sources(
        &self,
        planned: &PlannedRoll<F::Nodes>,
        source: &GitSource,
    ) {
        let (plan, mirror) = (&planned.plan, source.mirror_dir());
        let tell = |line: String| {
            tracing::info!(cluster = %plan.cluster, "{line}");
            self.live
                .observations()
                .change_progress(&plan.cluster, |progress| {
                    progress.add_line(clean(&line), Timestamp::now());
                });
        };
        let delivery = sources::deliver(
            &*planned.nodes,
            plan,
            &planned.rendered.bundle,
            &mirror,
            &tell,
        );
        self.stop.run_until_cancelled(delivery).await;
    }

    /// Carries out a whole roll, with its journal in this worker's database.
    pub(super) async fn roll(
        &self,
        permit: &RollPermit,
        planned: &PlannedRoll<F::Nodes>,
        source: &GitSource,
        store: &Store,
    ) -> Result<Outcome, EventError> {
        let (nodes, bundle) = (
            Arc::clone(&planned.nodes),
            Arc::clone(&planned.rendered.bundle),
        );
        let (plan, signals) = (&planned.plan, self.signals());
        let driver = self.driver(nodes, StoreJournal::new(store.clone()), &signals);
        let rolling = driver.drive(permit, plan.clone(), bundle, &self.holder);
        Ok(self
            .run_watching_branch(source, plan, &signals, rolling)
            .await?)
    }

    /// No other worker can continue this roll, so it is called off when the worker is to stop.
    pub(super) fn signals(&self) -> RollSignals {
        RollSignals {
            call_off: self.stop.child_token(),
            ..RollSignals::default()
        }
    }

    pub(super) fn driver<J>(
        &self,
        nodes: Arc<F::Nodes>,
        journal: J,
        signals: &RollSignals,
    ) -> Driver<F::Nodes, F::Prober, J> {
        let observer = DeployObserver {
            newer_commit: Arc::clone(&self.newer_commit),
            live: self.live.clone(),
            cluster: OnceLock::new(),
        };
        Driver {
            signals: signals.clone(),
            ..Driver::new(nodes, self.fleet.prober(), journal, Arc::new(observer))
        }
    }

    /// Carries out `roll` while polling the watched branch; the live status shows it until it ends.
    pub(super) async fn run_watching_branch<T>(
        &self,
        source: &GitSource,
        plan: &Plan,
        signals: &RollSignals,
        roll: impl Future<Output = T>,
    ) -> T {
        let on = (plan.head(), signals);
        // Unboxed, each function that it is passed to would store the whole future again.
        let roll = Box::pin(roll);
        let done = branch_monitor::run_watching_branch(source, &self.newer_commit, on, roll).await;
        self.live.remove(&plan.cluster);
        done
    }
}
