//! Looks after a cluster's members between rolls. It needs neither the Git server nor the broker, which
//! may be waiting for the very database that it is to bring back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::{Timestamp, Zoned};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use windlass_core::ids::{ClusterName, ComponentName};
use windlass_core::members::{Machines, Standing};
use windlass_core::model::{self, Model};
use windlass_core::report::message::Level;
use windlass_core::{component, report};

use super::deploy_handler::{DeployHandler, RolledOut};
use crate::deploy::fleet::Fleet;
use crate::deploy::report::short;
use crate::members::{Keeper, Listener, Memory, Wanted};
use crate::roll::Probes;

/// How often a worker with nothing to look after checks what others have rolled.
const IDLE_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Lookout<F> {
    deployer: Arc<DeployHandler<F>>,
    rolled_out: watch::Receiver<Option<RolledOut>>,
    memory: Memory,
    /// The sentences that were logged last.
    told: BTreeMap<ComponentName, String>,
}

impl<F: Fleet> Lookout<F> {
    pub(super) fn new(deployer: Arc<DeployHandler<F>>) -> Self {
        Self {
            rolled_out: deployer.rolled_out.subscribe(),
            deployer,
            memory: Memory::of_worker(),
            told: BTreeMap::new(),
        }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        // A step that is under way goes on on its node.
        stop.run_until_cancelled(Box::pin(self.look_for_ever()))
            .await;
    }

    async fn look_for_ever(&mut self) {
        let mut recorded = self.recorded().await;
        let mut commit = recorded.clone();
        let mut known = self.read(&mut commit).await;
        loop {
            match &known {
                Some((model, wanted)) => self.look_until_a_roll(model, wanted).await,
                None => {
                    if commit.is_some() {
                        self.publish(&[]);
                    }
                    if let Some(other) = self.rolled_elsewhere(recorded.as_ref()).await {
                        (recorded, commit) = (Some(other.clone()), Some(other));
                        known = self.read(&mut commit).await;
                        continue;
                    }
                }
            }
            let Some(rolled) = self.rolled_out.borrow_and_update().clone() else {
                continue;
            };
            if commit.as_ref() != Some(&rolled.commit) {
                self.memory.forget_failures();
                (recorded, commit) = (self.recorded().await, Some(rolled.commit));
                known = self.read(&mut commit).await;
            }
            if let Some((_, wanted)) = &mut known {
                wanted.rolled_out = rolled.ended;
            }
        }
    }

    async fn recorded(&self) -> Option<String> {
        let reconciler = &self.deployer.reconciler;
        let record = reconciler.store.cluster(&reconciler.cluster).await;
        record.ok()?.rolled
    }

    /// Waits until the database has another commit as rolled out: the worker that rolled it may be lost
    /// together with the members. `None`: this one has ended a roll first.
    async fn rolled_elsewhere(&mut self, known: Option<&String>) -> Option<String> {
        loop {
            if timeout(IDLE_PAUSE, self.rolled_out.changed()).await.is_ok() {
                return None;
            }
            let recorded = self.recorded().await;
            if recorded.is_some() && recorded.as_ref() != known {
                return recorded;
            }
        }
    }

    /// `None` where nothing needs looks. Until this worker has seen the commit rolled out, who is wanted
    /// in it does not count: another worker may have rolled a later one.
    async fn read(&self, commit: &mut Option<String>) -> Option<(Arc<Model>, Wanted)> {
        let source = &self.deployer.reconciler.pipeline.source;
        let snapshot = match source.snapshot(commit.as_ref()?).await {
            Ok(snapshot) => snapshot,
            Err(error) => {
                let cluster = &self.deployer.reconciler.cluster;
                tracing::warn!(%cluster, %error, "cannot read the commit that was rolled out; no looks until the next sweep");
                *commit = None;
                return None;
            }
        };
        let loading = tokio::task::spawn_blocking(move || {
            let model = model::load(&snapshot).model?;
            let wanted = Wanted::new(&model, &component::load(&snapshot).0, Timestamp::UNIX_EPOCH)?;
            Some((model, wanted))
        });
        loading.await.ok()?
    }

    async fn look_until_a_roll(&mut self, model: &Model, wanted: &Wanted) {
        let deployer = Arc::clone(&self.deployer);
        let (cluster, fleet) = (
            &deployer.reconciler.cluster,
            &deployer.reconciler.roller.fleet,
        );
        let nodes = match fleet.nodes(model) {
            Ok(nodes) => nodes,
            Err(error) => {
                tracing::error!(%cluster, %error, "cannot look at the members until the next sweep");
                return drop(self.rolled_out.changed().await);
            }
        };
        let keeper = Keeper {
            probes: Probes {
                nodes: &nodes,
                prober: &*fleet.prober(),
            },
            machines: &Machines::from_model(model),
            wanted: Some(wanted),
            rolling: &deployer.rolling,
            listener: &Log(cluster),
        };
        loop {
            let round = keeper.round(&mut self.memory).await;
            if round.changed {
                // Turns may have waited for it.
                deployer.behind.notify_one();
            }
            self.publish(&round.standings);
            round
                .standings
                .iter()
                .for_each(|standing| self.tell(standing));
            if timeout(round.pause, self.rolled_out.changed())
                .await
                .is_ok()
            {
                return;
            }
        }
    }

    /// For the page and for notifications.
    fn publish(&self, standings: &[Standing]) {
        let reconciler = &self.deployer.reconciler;
        let surveys = reconciler.roller.live.surveys();
        surveys.put_standings(&reconciler.cluster, standings, Timestamp::now());
    }

    /// Once for each change.
    fn tell(&mut self, standing: &Standing) {
        let (cluster, component) = (&self.deployer.reconciler.cluster, &standing.component);
        let message = report::members::message(standing, &Zoned::now());
        let next = message.steps.iter().find_map(|step| step.command.clone());
        let labels: Vec<&str> = standing
            .watched
            .iter()
            .map(|own| own.label.as_str())
            .collect();
        let (state, labels) = (message.headline.plain(), labels.join(", "));
        let all = format!("{state} {labels} {next:?}");
        if self.told.insert(component.clone(), all.clone()) == Some(all) {
            return;
        }
        let failing = (!labels.is_empty()).then(|| short(&labels));
        match message.level {
            Level::Fine => tracing::info!(%cluster, %component, "{state}"),
            Level::Attention => tracing::warn!(%cluster, %component, failing, next, "{state}"),
            Level::Trouble => tracing::error!(%cluster, %component, failing, next, "{state}"),
        }
    }
}

struct Log<'a>(&'a ClusterName);

impl Listener for Log<'_> {
    fn begins(&self, component: &ComponentName, step: &str) {
        tracing::info!(cluster = %self.0, %component, "{component}: {step}");
    }

    fn done(&self, component: &ComponentName, step: &str) {
        tracing::info!(cluster = %self.0, %component, "{component}: {step}");
    }

    fn failed(&self, component: &ComponentName, step: &str, why: &str) {
        let why = short(why);
        tracing::error!(cluster = %self.0, %component, step, why, "a step failed, and is tried again later");
    }
}
