//! Counts the edges' requests every minute, stores them, and has `SiteWatch` judge each site that
//! has failures. Every worker does so for itself, over the health monitor's connections.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch::Receiver;
use windlass_adapters::node::Nodes;
use windlass_adapters::queue::QueueBackend;
use windlass_adapters::store::traffic::TrafficStore;
use windlass_engine::observed::NodeState;
use windlass_engine::traffic::{Resolution, SiteWatch, TrafficSlot, WatchInput};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::names::Label;
use windlass_model::release::RolledFiles;
use windlass_report::report::alert::AlertKind;
use windlass_report::report::traffic::TrafficAlert;

use super::deploy_handler::DeployHandler;
use super::outages::outages;
use super::traffic_undo::UndoChoice;
use crate::deploy::fleet::SshFleet;
use crate::deploy::releases::SeenReleases;
use crate::periodic::PeriodicTask;
use crate::roll::observation_details::{HealthSnapshot, NodeSystem};
use crate::roll::observe;
use crate::traffic::{CountingEdge, SEARCHED_REPORTS, StoredWatch, TrafficView, site_history};

/// Until the first health check has found the edges.
const START_INTERVAL: Duration = Duration::from_secs(2);
/// Seconds that a new worker reads of the edges' logs, and that a rise is compared with.
const WEEK: i64 = 7 * 24 * 3600;
/// Seconds for which a lost node or service explains failures.
const FAILOVER: i64 = 3 * 60;

pub(super) struct TrafficMonitor {
    deployer: Arc<DeployHandler<SshFleet>>,
    queue: QueueBackend,
    connections: Receiver<Weak<Nodes>>,
    view: TrafficView,
    /// The report that was stored last when the releases were read, and what the nodes ran.
    releases_after: (Option<i64>, Option<RolledFiles>),
    longest_interval: Duration,
    has_read_watch: bool,
}

impl PeriodicTask for TrafficMonitor {
    const NAME: &'static str = "traffic";
    const RETRY: Duration = Duration::from_secs(30);

    async fn run_once(&mut self, now: Timestamp) -> Result<Duration> {
        if !std::mem::replace(&mut self.has_read_watch, true) {
            // If it cannot be read, a rise is found again in the history.
            let stored = self.view.store.watch().await.ok().flatten();
            self.show(stored.unzip().1.unwrap_or_default());
        }
        let mut before = self.view.watch.clone();
        let reconciler = &self.deployer.reconciler;
        let observation = reconciler
            .roller
            .live
            .observations()
            .get(&reconciler.cluster);
        let nodes = self.connections.borrow().upgrade();
        let Some((health, nodes)) = observation.health.zip(nodes) else {
            return Ok(START_INTERVAL);
        };
        let now = now.as_second();
        let failing = Box::pin(self.count(&health, &nodes, &mut before, now)).await?;
        // These periods are not counted again if a later step fails.
        self.view.watch.gaps.clone_from(&before.gaps);
        self.view.is_counted = CountingEdge::all(&health.facts.observed).next().is_some();
        self.read_releases(&health.facts.topology.model).await?;
        let checked = (&*health, &*observation.systems);
        let watch = Box::pin(self.judge(checked, &nodes, before, failing, now)).await?;
        self.view.store.set_watch(now, &watch).await?;
        self.view.store.prune(now).await?;
        let intervals = watch.sites.values().map(SiteWatch::interval);
        let seconds = intervals.fold(SiteWatch::Quiet.interval(), u32::min);
        self.show(watch);
        Ok(self
            .longest_interval
            .min(Duration::from_secs(seconds.into())))
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl TrafficMonitor {
    pub(super) fn new(
        deployer: Arc<DeployHandler<SshFleet>>,
        queue: QueueBackend,
        connections: Receiver<Weak<Nodes>>,
        sweep: Duration,
    ) -> Result<Self> {
        let reconciler = &deployer.reconciler;
        let path = TrafficStore::path(&reconciler.roller.state, &reconciler.cluster);
        Ok(Self {
            view: TrafficView {
                store: TrafficStore::open(&path)?,
                is_counted: false,
                releases: BTreeMap::new(),
                watch: StoredWatch::default(),
                recovered: BTreeSet::new(),
            },
            releases_after: (None, None),
            deployer,
            queue,
            connections,
            longest_interval: sweep,
            has_read_watch: false,
        })
    }

    fn show(&mut self, watch: StoredWatch) {
        let reconciler = &self.deployer.reconciler;
        self.view.watch = watch;
        let view = Arc::new(self.view.clone());
        let observations = reconciler.roller.live.observations();
        observations.change(&reconciler.cluster, |observation| {
            observation.traffic = Some(view)
        });
    }

    /// Stores the requests up to `now`. Returns the sites with failures among them.
    async fn count(
        &self,
        health: &HealthSnapshot,
        nodes: &Nodes,
        watch: &mut StoredWatch,
        now: i64,
    ) -> Result<BTreeSet<Label>> {
        let (reconciler, store) = (&self.deployer.reconciler, &self.view.store);
        let latest = reconciler
            .store
            .reports(Some(&reconciler.cluster), 1)
            .await?;
        let rolls = latest.iter().flat_map(|it| [it.started, it.ended]);
        let mut marks = Vec::from_iter(rolls.map(Timestamp::as_second));
        marks.extend(watch.sites.values().find_map(|site| site.mark(now)));
        let (counted, marks) = (store.counted_until().await?, &marks);
        let edges = Vec::from_iter(CountingEdge::all(&health.facts.observed));
        let gaps = &Mutex::new(std::mem::take(&mut watch.gaps));
        let mut reading = Vec::new();
        for edge in &edges {
            let mut from = counted
                .get(edge.node)
                .map_or(0, |it| *it)
                .max(Resolution::Hour.floor(now - WEEK));
            reading.push(async move {
                let mut failing = BTreeSet::new();
                while let Some(page) = edge.page(nodes, from..now, marks).await? {
                    let failed = page
                        .slots
                        .iter()
                        .filter(|(_, it)| it.traffic.total().tally.failed > 0);
                    failing.extend(failed.map(|(site, _)| site.clone()));
                    store.add(edge.node, page.slots, page.until).await?;
                    gaps.lock()
                        .add(edge.node, &page.missing, &(from..page.until));
                    from = page.until;
                }
                anyhow::Ok(failing)
            });
        }
        watch.attempted = now;
        let (mut failing, before) = (BTreeSet::new(), std::mem::take(&mut watch.unread));
        for (CountingEdge { node, .. }, result) in edges.iter().zip(join_all(reading).await) {
            match result {
                Ok(sites) => failing.extend(sites),
                Err(error) => {
                    let (cluster, error) = (&reconciler.cluster, format!("{error:#}"));
                    let since = before.get(*node).map(|(since, _)| *since);
                    if since.is_none() {
                        tracing::warn!(%cluster, %node, error, "cannot count the edge's requests");
                    }
                    watch
                        .unread
                        .insert((*node).clone(), (since.unwrap_or(now), error));
                }
            }
        }
        watch.gaps = std::mem::take(&mut *gaps.lock());
        watch.gaps.prune(now);
        Ok(failing)
    }

    async fn read_releases(&mut self, model: &Model) -> Result<()> {
        let reconciler = &self.deployer.reconciler;
        let (store, cluster) = (&reconciler.store, &reconciler.cluster);
        let last = store.report_stored_last(cluster).await?;
        let source = &reconciler.pipeline.source;
        let state = SeenReleases::current_state(store, source, cluster).await?;
        let after = (last, state.and_then(|state| state.live));
        if self.releases_after != after {
            self.releases_after = after;
            self.view.releases.clear();
        }
        let visited = self.view.store.totals().await?.into_iter();
        let visited =
            visited.filter_map(|(name, _)| model.sites.get_key_value(&name.parse::<Label>().ok()?));
        let unknown =
            Vec::from_iter(visited.filter(|(name, _)| !self.view.releases.contains_key(*name)));
        if !unknown.is_empty() {
            let reports = store.reports(Some(cluster), SEARCHED_REPORTS).await?;
            for (name, site) in unknown {
                let known = (reports.as_slice(), self.releases_after.1.as_ref());
                let history = site_history(source, known, site).await?;
                self.view.releases.insert(name.clone(), history.releases);
            }
        }
        Ok(())
    }

    async fn judge(
        &mut self,
        (health, systems): (&HealthSnapshot, &BTreeMap<NodeName, NodeSystem>),
        nodes: &Nodes,
        mut before: StoredWatch,
        mut due: BTreeSet<Label>,
        now: i64,
    ) -> Result<StoredWatch> {
        let (reconciler, mut watch) = (&self.deployer.reconciler, StoredWatch::default());
        watch.unread = std::mem::take(&mut before.unread);
        watch.attempted = before.attempted;
        watch.gaps = std::mem::take(&mut before.gaps);
        let mut sites = health.facts.topology.model.sites.values();
        watch.is_muted = !sites.any(|site| site.traffic.alert);
        due.extend(before.sites.keys().cloned());
        if due.is_empty() {
            return Ok(watch);
        }
        let is_disturbed =
            !before.sites.is_empty() && is_disturbed((health, systems), nodes, &watch, now).await;
        let outages = outages(systems, &health.tracker.beginnings, &health.facts.standings);
        let (cluster, model) = (&reconciler.cluster, &health.facts.topology.model);
        for (name, site) in model.sites.iter().filter(|(name, _)| due.contains(*name)) {
            let (policy, state) = (&site.traffic, before.sites.remove(name));
            let state = state.unwrap_or_default().advance(&WatchInput {
                slots: &self.last_week(name, now).await?,
                releases: self.view.releases.get(name).map_or(&[], Vec::as_slice),
                outages: &outages,
                policy,
                is_disturbed,
                now,
            });
            let known = before.alerts.iter().find(|alert| alert.site == *name);
            if let Some(incident) = state.incident() {
                let choice = UndoChoice {
                    reconciler,
                    queue: &self.queue,
                    site: name,
                    condemned: incident.condemned(policy, now).is_some(),
                };
                let alert = TrafficAlert {
                    site: name.clone(),
                    file: site.file.to_string(),
                    stack: site.stack().map(str::to_owned),
                    undo: Box::pin(choice.undo(incident, known)).await?,
                    incident: incident.clone(),
                };
                if known.is_none() {
                    let headline = alert.alert(&jiff::ZonedDateTime::now()).message.headline;
                    tracing::error!(%cluster, "alert: {}", headline.plain());
                }
                self.view.recovered.remove(name);
                watch.alerts.push(alert);
            } else if known.is_some() {
                tracing::info!(%cluster, "resolved: {}", TrafficAlert::recovery(name));
                self.view.recovered.insert(name.clone());
            }
            if state != SiteWatch::Quiet {
                watch.sites.insert(name.clone(), state);
            }
        }
        Ok(watch)
    }

    async fn last_week(&self, site: &Label, now: i64) -> Result<Vec<TrafficSlot>> {
        let recent = Resolution::Hour.floor(now - Resolution::Minute.reach());
        let mut slots = self
            .view
            .store
            .slots(site, Resolution::Hour, now - WEEK..recent)
            .await?;
        slots.extend(
            self.view
                .store
                .slots(site, Resolution::Minute, recent..i64::MAX)
                .await?,
        );
        Ok(slots)
    }
}

/// Whether a roll, at any worker, or a failover may yet end the failures. So may a reboot that no
/// health check has seen yet.
async fn is_disturbed(
    (health, systems): (&HealthSnapshot, &BTreeMap<NodeName, NodeSystem>),
    nodes: &Nodes,
    watch: &StoredWatch,
    now: i64,
) -> bool {
    let faults = health.tracker.alerts.iter();
    let faults =
        faults.filter(|(key, _)| matches!(key.kind, AlertKind::NodeAway | AlertKind::Component));
    let mut starts = faults
        .map(|(_, it)| it.since.as_second())
        .chain(watch.unread.values().map(|(since, _)| *since));
    if starts.any(|since| now - since < FAILOVER) {
        return true;
    }
    let observed = &health.facts.observed;
    let reachable = observed
        .nodes
        .keys()
        .filter(|it| observed.state(it).is_some());
    let observed = observe::releases(nodes, &Vec::from_iter(reachable.cloned())).await;
    let has_rebooted = |(node, system): (&NodeName, &NodeSystem)| {
        let state = observed.state(node);
        state.is_some_and(|state| state.boot_id != system.boot_id)
    };
    observed.states().any(NodeState::is_changing) || systems.iter().any(has_rebooted)
}
