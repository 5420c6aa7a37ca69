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
use crate::members::{Keeper, Listener, Memory, Round, Wanted};
use crate::roll::Probes;

/// How often a worker with nothing to look after checks what others have rolled.
const IDLE_PAUSE: Duration = Duration::from_secs(5);
/// Until ssh is set up again.
const AFTER_FAILURE: Duration = Duration::from_secs(60);

pub(super) struct Lookout<F> {
    deployer: Arc<DeployHandler<F>>,
    rolled_out: watch::Receiver<Option<RolledOut>>,
    memory: Memory,
    /// The sentences that were logged last.
    told: BTreeMap<ComponentName, String>,
    /// The commit that was last logged as unreadable.
    unreadable: Option<String>,
}

struct RolledCommit {
    id: String,
    /// `None` where nothing needs looks.
    looks: Option<(Arc<Model>, Wanted)>,
}

impl<F: Fleet> Lookout<F> {
    pub(super) fn new(deployer: Arc<DeployHandler<F>>) -> Self {
        Self {
            rolled_out: deployer.rolled_out.subscribe(),
            deployer,
            memory: Memory::of_worker(),
            told: BTreeMap::new(),
            unreadable: None,
        }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        // A step that is under way goes on on its node.
        stop.run_until_cancelled(Box::pin(self.look_for_ever()))
            .await;
    }

    async fn look_for_ever(&mut self) {
        let mut known: Option<RolledCommit> = None;
        loop {
            let own = self.rolled_out.borrow_and_update().clone();
            if let Some(other) = self.other_commit(known.as_ref()).await {
                known = self.read(other).await.or(known);
            }
            if let (Some(known), Some(own)) = (&mut known, own)
                && let Some((_, wanted)) = known.looks.as_mut().filter(|_| known.id == own.commit)
            {
                wanted.rolled_out = own.ended;
            }
            match &known {
                Some(
                    commit @ RolledCommit {
                        looks: Some((model, wanted)),
                        ..
                    },
                ) => {
                    self.look_until_a_roll(commit, model, wanted).await;
                }
                _ => {
                    if known.is_some() {
                        self.publish(&Round::default());
                    }
                    while !self.has_rolled(known.as_ref(), IDLE_PAUSE).await {}
                }
            }
        }
    }

    /// The commit that is rolled out, if it is not the known one. Any worker may have rolled it, and that
    /// one may be lost together with the members.
    async fn other_commit(&self, known: Option<&RolledCommit>) -> Option<String> {
        let reconciler = &self.deployer.reconciler;
        let record = reconciler.store.cluster(&reconciler.cluster).await;
        let rolled = record.ok()?.rolled;
        rolled.filter(|id| known.is_none_or(|known| known.id != *id))
    }

    /// Whether this worker ends a roll within `pause`, or another commit is rolled out by then.
    async fn has_rolled(&mut self, known: Option<&RolledCommit>, pause: Duration) -> bool {
        timeout(pause, self.rolled_out.changed()).await.is_ok()
            || self.other_commit(known).await.is_some()
    }

    /// Until this worker has seen the commit rolled out, who is wanted in it does not count: another
    /// worker may have rolled a later one.
    async fn read(&mut self, id: String) -> Option<RolledCommit> {
        let reconciler = &self.deployer.reconciler;
        let snapshot = match reconciler.pipeline.source.snapshot(&id).await {
            Ok(snapshot) => snapshot,
            Err(error) => {
                if self.unreadable.replace(id.clone()) != Some(id) {
                    let cluster = &reconciler.cluster;
                    tracing::warn!(%cluster, %error, "cannot read the commit that was rolled out yet; looks go by the one before, if any");
                }
                return None;
            }
        };
        self.memory.forget_failures();
        let loading = tokio::task::spawn_blocking(move || {
            let model = model::load(&snapshot).model?;
            let wanted = Wanted::new(&model, &component::load(&snapshot).0, Timestamp::UNIX_EPOCH)?;
            Some((model, wanted))
        });
        let looks = loading.await.ok().flatten();
        Some(RolledCommit { id, looks })
    }

    async fn look_until_a_roll(&mut self, commit: &RolledCommit, model: &Model, wanted: &Wanted) {
        let deployer = Arc::clone(&self.deployer);
        let (cluster, fleet) = (
            &deployer.reconciler.cluster,
            &deployer.reconciler.roller.fleet,
        );
        let nodes = match fleet.nodes(model) {
            Ok(nodes) => nodes,
            Err(error) => {
                tracing::error!(%cluster, %error, "cannot look at the members; trying again in a minute");
                self.has_rolled(Some(commit), AFTER_FAILURE).await;
                return;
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
            self.publish(&round);
            round
                .standings
                .iter()
                .for_each(|standing| self.tell(standing));
            if self.has_rolled(Some(commit), round.pause).await {
                return;
            }
        }
    }

    /// For the page and for notifications.
    fn publish(&self, round: &Round) {
        let reconciler = &self.deployer.reconciler;
        let surveys = reconciler.roller.live.surveys();
        let (cluster, now) = (&reconciler.cluster, Timestamp::now());
        match round.is_busy {
            true => surveys.put_some_standings(cluster, &round.standings, now),
            false => surveys.put_standings(cluster, &round.standings, now),
        }
        if let Some(roll) = reconciler.roller.live.trace(cluster) {
            surveys.excuse_members(cluster, roll.began, now);
        }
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
