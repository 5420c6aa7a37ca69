//! Looks after a cluster's members between rolls. It needs neither the Git server nor the broker, which
//! may be waiting for the very database that it is to bring back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::{Timestamp, Zoned};
use tokio::sync::{Mutex, watch};
use windlass_core::ids::{ClusterName, ComponentName};
use windlass_core::members::{Machines, Standing};
use windlass_core::model::{self, Model};
use windlass_core::{component, report};

use super::deploy_handler::{DeployHandler, RolledOut};
use crate::deploy::fleet::{Fleet as _, SshFleet};
use crate::deploy::report::short;
use crate::members::{Keeper, Listener, Memory, Round, Wanted};
use crate::node::Nodes;
use crate::periodic::PeriodicTask;
use crate::roll::Probes;

/// How often a worker with nothing to look after checks what others have rolled.
const IDLE_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Lookout {
    deployer: Arc<DeployHandler<SshFleet>>,
    known: Option<RolledCommit>,
    /// The connections to the nodes of the known commit.
    nodes: Option<Nodes>,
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

impl Lookout {
    pub(super) fn new(deployer: Arc<DeployHandler<SshFleet>>, querying: Arc<Mutex<()>>) -> Self {
        Self {
            rolled_out: deployer.rolled_out.subscribe(),
            deployer,
            known: None,
            nodes: None,
            memory: Memory::beside_health_monitor(querying),
            told: BTreeMap::new(),
            unreadable: None,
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

    /// `None` where nothing needs looks.
    async fn look(&mut self) -> anyhow::Result<Option<Round>> {
        let Some(RolledCommit {
            looks: Some((model, wanted)),
            ..
        }) = &self.known
        else {
            return Ok(None);
        };
        let reconciler = &self.deployer.reconciler;
        let nodes = match self.nodes.take() {
            Some(nodes) => nodes,
            None => reconciler
                .roller
                .fleet
                .nodes(model)
                .context("cannot set up ssh")?,
        };
        let keeper = Keeper {
            probes: Probes {
                nodes: &*self.nodes.insert(nodes),
                prober: &*reconciler.roller.fleet.prober(),
            },
            machines: &Machines::from_model(model),
            wanted: Some(wanted),
            rolling: &self.deployer.rolling,
            listener: &Log(&reconciler.cluster),
        };
        Ok(Some(keeper.round(&mut self.memory).await))
    }

    /// For the health monitor, which cannot see on the nodes which steps failed.
    fn publish(&self, round: &Round) {
        let reconciler = &self.deployer.reconciler;
        let surveys = reconciler.roller.live.surveys();
        let (cluster, now) = (&reconciler.cluster, Timestamp::now());
        match round.is_busy {
            true => surveys.put_some_standings(cluster, &round.standings, now),
            false => surveys.put_standings(cluster, &round.standings, now),
        }
    }

    /// Once for each change. The health monitor decides what is an alert.
    fn tell(&mut self, standing: &Standing) {
        let (cluster, component) = (&self.deployer.reconciler.cluster, &standing.component);
        let state = report::members::message(standing, &Zoned::now())
            .headline
            .plain();
        if self.told.insert(component.clone(), state.clone()).as_ref() != Some(&state) {
            tracing::info!(%cluster, %component, "{state}");
        }
    }
}

/// At a stop, a step that is under way goes on on its node.
impl PeriodicTask for Lookout {
    const NAME: &'static str = "membership";
    const RETRY: Duration = Duration::from_secs(60);

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let ended = self.rolled_out.borrow_and_update().clone();
        if let Some(other) = self.other_commit(self.known.as_ref()).await
            && let Some(commit) = self.read(other).await
        {
            if commit.looks.is_none() {
                self.publish(&Round::default());
            }
            (self.known, self.nodes) = (Some(commit), None);
        }
        if let (Some(known), Some(ended)) = (&mut self.known, ended)
            && let Some((_, wanted)) = known.looks.as_mut().filter(|_| known.id == ended.commit)
        {
            wanted.rolled_out = ended.ended;
        }
        let Some(round) = self.look().await? else {
            return Ok(IDLE_PAUSE);
        };
        if round.changed {
            // Turns may have waited for it.
            self.deployer.behind.notify_one();
        }
        self.publish(&round);
        for standing in round.standings.iter().filter(|it| !it.machines.is_empty()) {
            self.tell(standing);
        }
        Ok(round.pause)
    }

    async fn woken(&mut self) {
        // The deployer, which this task keeps alive, has the sender.
        _ = self.rolled_out.changed().await;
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
        tracing::warn!(cluster = %self.0, %component, step, why, "a step failed, and is tried again later");
    }
}
