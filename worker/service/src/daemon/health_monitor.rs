//! Checks a cluster's health between rolls, for the web UI, notifications and metrics. Every worker
//! does so for itself. It only reads: the drift check decides about sweeps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context as _;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use windlass_adapters::node::{Nodes, SshTarget};
use windlass_adapters::ports::NodeWriter as _;
use windlass_engine::members::{Standing, Wait};
use windlass_engine::observed::{NodeState, Observed, TurnRecordPhase};
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::{NodeName, is_full_commit};
use windlass_model::model::Drift;
use windlass_model::release::Bundle;
use windlass_report::health::{HealthFacts, HealthTopology};
use windlass_report::report::site_health::SiteHealth;
use windlass_report::report::status::{ClusterFacts, RolledBy};

use super::deploy_handler::DeployHandler;
use super::health_history::HealthHistory;
use super::heap;
use super::history_digest::HistoryDigest;
use super::rolled_commit::{LoadedCommit, RolledCommit};
use crate::deploy::fleet::{Fleet as _, SshFleet};
use crate::health::{HealthCheck, hand_changes, node_system, probe_visitors};
use crate::members::Wanted;
use crate::overview::pushed_keys;
use crate::periodic::PeriodicTask;
use crate::roll::cluster_observation::{
    CommitCredit, Lasting, ObservationCache, ObservedFault, ObservedNodes,
};
use crate::roll::{Probes, observe};

/// Between two checks, unless `sweep` is shorter.
const INTERVAL: Duration = Duration::from_secs(60);
/// A routine check is to end so long before the membership check that it replaces is due.
const LEAD: Duration = Duration::from_secs(2);
/// While an alert is urgent, may be about to open, or somebody asks for the status.
const INCIDENT_INTERVAL: Duration = Duration::from_secs(15);
/// Until a result that may be chance is checked again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(5);
/// While members start, they need the nodes' processors: checks get a quarter of the time.
const REST_FACTOR: u32 = 3;
/// A slower rendering continues in the background, so that it delays no alert.
const RENDER_WAIT: Duration = Duration::from_secs(3);
/// How often it is checked whether a roll has ended.
const TICK: Duration = Duration::from_millis(500);

pub(super) struct HealthMonitor {
    deployer: Arc<DeployHandler<SshFleet>>,
    rolled: RolledCommit,
    observations: ObservationCache,
    interval: Duration,
    querying: Arc<Mutex<()>>,
    history: HistoryDigest,
    health: HealthHistory,
    defined: Option<Definitions>,
    /// The traffic monitor uses them too.
    pub(super) connections: watch::Sender<Weak<Nodes>>,
    due: Instant,
    /// Of the next probe of the sites during a roll.
    sites_due: Instant,
    /// The latest report at the last check.
    checked_after: Option<i64>,
    /// The last request for a check, by a deployment or its follower.
    checked_for: Timestamp,
    /// The end of the last check.
    checked_at: Timestamp,
}

/// What a commit says about the nodes, with connections that stay between checks.
struct Definitions {
    commit: String,
    /// The later commit whose host keys the connections accept too.
    pushed: Option<String>,
    topology: Arc<HealthTopology>,
    wanted: Option<Wanted>,
    nodes: Arc<Nodes>,
    rendering: Option<JoinHandle<Option<Arc<Bundle>>>>,
    is_rendered: bool,
    /// Empty until it is rendered.
    site_gates: BTreeMap<NodeName, Vec<Gate>>,
}

impl PeriodicTask for HealthMonitor {
    const NAME: &'static str = "health";

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        let reconciler = &self.deployer.reconciler;
        let mut commits = self
            .history
            .follow(&reconciler.store, &reconciler.cluster)
            .await?;
        let rolling = reconciler.roller.live.trace(&reconciler.cluster);
        commits.extend(rolling.map(|trace| trace.commit.clone()));
        self.credit(commits).await;
        let progress = self.observations.progress(&reconciler.cluster);
        if progress.began.is_some() {
            self.health.tracker.progressed(progress.advanced);
        }
        let is_news = self.checked_after != self.history.stored_last
            || self.checked_for != progress.check_from;
        // Whoever runs `status` suspects a fault, and should not wait a minute to see it.
        let age = Duration::try_from(progress.asked.duration_since(self.checked_at));
        let is_awaited = progress.asked <= now && age.is_ok_and(|age| age >= INCIDENT_INTERVAL);
        if self.is_busy() {
            self.health.tracker.interrupt(now);
            if Instant::now() >= self.sites_due {
                let began = Instant::now();
                Box::pin(self.probe_sites()).await;
                self.sites_due =
                    Instant::now() + RECHECK_INTERVAL.max(began.elapsed() * REST_FACTOR);
            }
        } else if is_news || is_awaited || Instant::now() >= self.due {
            self.define().await?;
            self.checked_after = self.history.stored_last;
            self.checked_for = progress.check_from;
            let began = Instant::now();
            let mut delay = Box::pin(self.check(now.max(self.checked_for)))
                .await
                .unwrap_or(RECHECK_INTERVAL);
            if delay == INTERVAL {
                delay -= (began.elapsed() + LEAD).min(INCIDENT_INTERVAL);
            }
            if self.health.tracker.only_awaits_members() || self.shares_the_nodes() {
                delay = delay.max(began.elapsed() * REST_FACTOR);
            }
            self.checked_at = Timestamp::now();
            self.due = Instant::now() + delay.min(self.interval);
            // Rendering is not to slow down a push that follows a roll.
            if !is_news {
                self.render().await;
                heap::trim();
            }
        }
        Ok(TICK)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl HealthMonitor {
    pub(super) fn new(
        deployer: Arc<DeployHandler<SshFleet>>,
        rolled: RolledCommit,
        sweep: Duration,
        querying: Arc<Mutex<()>>,
    ) -> Self {
        let (reconciler, interval) = (&deployer.reconciler, sweep.min(INTERVAL));
        Self {
            observations: reconciler.roller.live.observations().clone(),
            health: HealthHistory::new(&reconciler.cluster, &reconciler.roller.state, interval),
            deployer,
            rolled,
            interval,
            querying,
            history: HistoryDigest::default(),
            defined: None,
            connections: watch::Sender::default(),
            due: Instant::now(),
            sites_due: Instant::now(),
            checked_after: None,
            checked_for: Timestamp::UNIX_EPOCH,
            checked_at: Timestamp::UNIX_EPOCH,
        }
    }

    /// While this worker changes nodes, their answers say little.
    fn is_busy(&self) -> bool {
        let reconciler = &self.deployer.reconciler;
        let observation = self.observations.get(&reconciler.cluster);
        observation.rollback.is_some()
            || reconciler.roller.live.trace(&reconciler.cluster).is_some()
    }

    /// Each of several workers checks every node, also during another's roll. A check that waits
    /// for a dead node is slow without costing anything.
    fn shares_the_nodes(&self) -> bool {
        let reconciler = &self.deployer.reconciler;
        let all_respond = |nodes: Arc<ObservedNodes>| {
            nodes.facts.observed.states().count() == nodes.facts.order.len()
        };
        reconciler.sharing.is_shared()
            && self
                .observations
                .get(&reconciler.cluster)
                .nodes
                .is_some_and(all_respond)
    }

    async fn credit(&self, mut commits: BTreeSet<String>) {
        let reconciler = &self.deployer.reconciler;
        let known = self.observations.get(&reconciler.cluster).credits;
        commits.retain(|commit| is_full_commit(commit) && !known.contains_key(commit));
        if commits.is_empty() {
            return;
        }
        let found = reconciler
            .pipeline
            .source
            .credits(commits.iter().cloned().collect());
        let mut credits: BTreeMap<_, _> = commits
            .into_iter()
            .map(|id| (id, CommitCredit::default()))
            .collect_map();
        for (commit, author, title) in found.await.unwrap_or_default() {
            credits.insert(commit, CommitCredit { author, title });
        }
        self.observations
            .change(&reconciler.cluster, |observation| {
                Arc::make_mut(&mut observation.credits).extend(credits);
            });
    }

    /// Returns the delay until the next check; `None` without a result.
    async fn check(&mut self, at: Timestamp) -> Option<Duration> {
        let defined = self.defined.as_ref()?;
        let observed = observe::all(&defined.nodes, defined.topology.order.clone()).await;
        if observed.states().count() < observed.nodes.len() {
            self.render().await;
        }
        let (defined, reconciler) = (self.defined.as_ref()?, &self.deployer.reconciler);
        let before = self.observations.get(&reconciler.cluster);
        let systems = node_system::of_all(&defined.nodes, &observed, &before.systems).await;
        let check = HealthCheck {
            probes: Probes {
                nodes: &*defined.nodes,
                prober: &*reconciler.roller.fleet.prober,
            },
            topology: &defined.topology,
            wanted: defined.wanted.as_ref(),
            roller: RolledBy::Worker,
            rendered: self.history.is_settled().then_some(&defined.site_gates),
            records: self
                .history
                .held(&observed, &before.credits)
                .map(|_| &defined.topology.published),
            querying: &self.querying,
        };
        let mut facts = check.run(observed).await;
        if let Some(members) = &before.members {
            add_failures(&mut facts.standings, &members.standings);
        }
        let nodes = self.observed_nodes(defined, &facts, at).await;
        if self.is_busy() {
            return None;
        }
        let is_unsure = facts.observed.states().any(NodeState::is_changing)
            || nodes.faults.values().any(|fault| !fault.is_sure());
        let applications = facts.applications(&before.applications);
        let snapshot = self.health.add(facts).await;
        self.observations.change(&reconciler.cluster, |all| {
            all.nodes = Some(Arc::new(nodes));
            all.systems = Arc::new(systems);
            all.applications = Arc::new(applications);
            all.health = Some(Arc::new(snapshot));
        });
        let tracker = &self.health.tracker;
        let has_step = self.observations.progress(&reconciler.cluster).has_step;
        Some(if has_step && tracker.is_only_converging() {
            // The end of the steps asks for a check.
            INTERVAL
        } else if is_unsure || tracker.is_unsettled() {
            RECHECK_INTERVAL
        } else if tracker
            .alerts
            .values()
            .any(|it| it.is_urgent || !it.is_open)
        {
            INCIDENT_INTERVAL
        } else {
            INTERVAL
        })
    }

    /// Visitors notice an outage during a roll too. This probes the sites of the last check, and
    /// runs nothing on the nodes.
    async fn probe_sites(&mut self) {
        let reconciler = &self.deployer.reconciler;
        let observation = self.observations.get(&reconciler.cluster);
        let (Some(defined), Some(last)) = (&self.defined, observation.health) else {
            return;
        };
        let probes = Probes {
            nodes: &*defined.nodes,
            prober: &*reconciler.roller.fleet.prober,
        };
        let rendered = self.history.is_settled().then_some(&defined.site_gates);
        let mut facts = last.facts.clone();
        (facts.zones, facts.sites) =
            probe_visitors(&probes, &facts.topology, &facts.observed, rendered, None)
                .boxed()
                .await;
        let snapshot = self.health.record(facts, Timestamp::now()).await;
        self.observations
            .change(&reconciler.cluster, |observation| {
                observation.health = Some(Arc::new(snapshot))
            });
    }

    /// Which commit the nodes run, and their drift.
    async fn observed_nodes(
        &self,
        defined: &Definitions,
        health: &HealthFacts,
        at: Timestamp,
    ) -> ObservedNodes {
        let (cluster, model) = (&self.deployer.reconciler.cluster, &defined.topology.model);
        let (before, observed) = (self.observations.get(cluster), &health.observed);
        let drifted = observed.nodes.keys().filter_map(|node| {
            let state = observed
                .state(node)
                .filter(|state| !state.drift.is_empty())?;
            Some(hand_changes::of_node(&defined.nodes, node, state))
        });
        let changes = join_all(drifted).await.into_iter().flatten().collect();
        let (known, sites) = (
            before.nodes.as_ref().map(|it| &it.faults),
            health.site_health(),
        );
        let faults = Lasting::carry_on(known, faults(observed, &sites), at);
        let mut earlier = known.into_iter().flatten();
        if earlier.any(|(fault, was)| was.is_sure() && !faults.contains_key(fault)) {
            // A refusal or a skipped node may have waited for it.
            self.deployer.behind.notify_one();
        }
        let facts = ClusterFacts {
            order: defined.topology.order.clone(),
            logins: SshTarget::logins(&SshTarget::all(model)),
            held: self.history.held(observed, &before.credits),
            roller: RolledBy::Worker,
            retry: RolledBy::Worker.retry(cluster.as_str()),
            overwrites: model.cluster.policy.drift == Drift::Overwrite,
            observed: observed.clone(),
            sites,
            ..ClusterFacts::default()
        };
        ObservedNodes {
            at,
            after: self.history.stored_last,
            model: Arc::clone(model),
            facts,
            changes,
            faults,
            changed: self.history.changed.clone(),
        }
    }

    /// A commit that cannot be read yet leaves the earlier one in place.
    async fn define(&mut self) -> anyhow::Result<()> {
        let known = self
            .defined
            .as_ref()
            .map(|it| (it.commit.as_str(), it.pushed.as_deref()));
        let pushed = self.history.pushed();
        let Some(commit) = self
            .history
            .defining()
            .filter(|commit| Some((*commit, pushed)) != known)
        else {
            return Ok(());
        };
        let reconciler = &self.deployer.reconciler;
        let is_wanted = |rolled: &Option<LoadedCommit>| rolled.iter().any(|it| it.id == commit);
        let shared = timeout(TICK, self.rolled.wait_for(is_wanted))
            .await
            .ok()
            .and_then(|rolled| rolled.ok()?.clone());
        let loaded = match shared {
            Some(loaded) => Some(loaded),
            // Until a roll succeeds, the nodes are known only from a commit that was planned.
            None => LoadedCommit::load(&self.deployer, commit.to_owned())
                .await
                .ok(),
        };
        let loading = tokio::task::spawn_blocking(move || {
            let loaded = loaded?;
            let (model, components) = (loaded.model?, loaded.components);
            let wanted = Wanted::new(&model, &components, Timestamp::UNIX_EPOCH);
            let logins = SshTarget::logins(&SshTarget::all(&model));
            Some((HealthTopology::new(model, &components, logins), wanted))
        });
        if let Some((topology, wanted)) = loading.await? {
            let newer = match pushed {
                Some(pushed) => Box::pin(reconciler.pipeline.defined(pushed)).await,
                None => None,
            };
            let trusted = pushed_keys::added(&topology.model, newer.as_deref());
            let nodes = reconciler.roller.fleet.nodes(&trusted);
            let nodes = Arc::new(nodes.context("cannot set up ssh")?);
            self.observations
                .change(&reconciler.cluster, |observation| {
                    observation.logs = Some(Arc::<Nodes>::downgrade(&nodes));
                });
            self.connections.send_replace(Arc::downgrade(&nodes));
            self.defined = Some(Definitions {
                commit: commit.to_owned(),
                // The mirror may not have it yet, so the next check tries again.
                pushed: newer.and(pushed).map(str::to_owned),
                nodes,
                topology: Arc::new(topology),
                wanted,
                rendering: None,
                is_rendered: false,
                site_gates: BTreeMap::new(),
            });
        }
        Ok(())
    }

    /// For the ports, and for the sites of a node that does not answer.
    async fn render(&mut self) {
        let Some(defined) = self.defined.as_mut().filter(|own| !own.is_rendered) else {
            return;
        };
        let (deployer, commit) = (Arc::clone(&self.deployer), defined.commit.clone());
        let rendering = defined.rendering.get_or_insert_with(|| {
            tokio::spawn(async move { deployer.reconciler.pipeline.bundle_of(&commit).await })
        });
        let Ok(rendered) = timeout(RENDER_WAIT, rendering).await else {
            return;
        };
        defined.is_rendered = true;
        let (reconciler, bundle) = (&self.deployer.reconciler, rendered.ok().flatten());
        let releases = bundle.iter().flat_map(|own| &own.releases);
        let gates = releases.map(|(node, release)| {
            let gates = release.meta.gates.iter();
            // What only the node itself can reach says nothing while it does not answer.
            let gates = gates.filter(|gate| {
                let Probe::Http(http) = &gate.probe else {
                    return false;
                };
                let jumped = defined.nodes.jumped(http.connect.ip());
                jumped.is_none_or(|own| own.is_published)
            });
            (node.clone(), gates.cloned().collect())
        });
        defined.site_gates = gates.collect_map();
        let ports = Arc::new(bundle.map(|own| own.ports.clone()).unwrap_or_default());
        self.observations
            .change(&reconciler.cluster, |own| own.ports = ports);
    }
}

/// Only the membership task knows which of its steps failed, and that it vetoed a bootstrap.
fn add_failures(standings: &mut [Standing], of_task: &[Standing]) {
    for standing in standings.iter_mut().filter(|it| !it.is_well()) {
        let Some(known) = of_task.iter().find(|it| it.component == standing.component) else {
            continue;
        };
        if standing.failed.is_empty() {
            standing.failed.clone_from(&known.failed);
        }
        if standing.is_down() && matches!(known.wait, Some(Wait::Unconnected(_))) {
            standing.wait.clone_from(&known.wait);
        }
    }
}

fn faults(observed: &Observed, sites: &SiteHealth) -> Vec<ObservedFault> {
    let of_node = |node: &NodeName| {
        let Some(state) = observed.state(node) else {
            return Some(ObservedFault::Away(node.clone()));
        };
        match state.latest_turn.as_ref().map(|turn| turn.phase) {
            Some(TurnRecordPhase::Stuck) => Some(ObservedFault::Stuck(node.clone())),
            _ => (!state.drift.is_empty()).then(|| ObservedFault::Drift(node.clone())),
        }
    };
    let sites = (!sites.down.is_empty()).then_some(ObservedFault::SitesDown);
    observed
        .nodes
        .keys()
        .filter_map(of_node)
        .chain(sites)
        .collect()
}
