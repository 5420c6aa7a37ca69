//! Asks a cluster's nodes and sites how they are, between rolls, for the page and for notifications.
//! Every worker does so for itself. It only reads: the drift check decides about sweeps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use windlass_core::gate::{Gate, Probe};
use windlass_core::ids::{NodeName, is_full_commit};
use windlass_core::members::Machines;
use windlass_core::model::{Drift, Model};
use windlass_core::observed::{AttemptPhase, NodeState, Observed};
use windlass_core::report::site_health::SiteHealth;
use windlass_core::report::status::{ClusterFacts, RolledBy};

use super::deploy_handler::DeployHandler;
use super::history_digest::HistoryDigest;
use crate::deploy::fleet::{Fleet as _, SshFleet};
use crate::node::{Nodes, SshTarget};
use crate::overview::{hand_changes, node_system};
use crate::ports::NodeWriter as _;
use crate::probe::own_site_health;
use crate::roll::cluster_survey::{CommitCredit, Lasting, NodeSurvey, SurveyCache, SurveyFault};
use crate::roll::{Probes, applications, observe};

/// Between two surveys, unless `sweep` is shorter.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// Until a fault that may be chance is asked about again.
const SHORT_PAUSE: Duration = Duration::from_secs(5);
/// How often it is checked whether a roll has ended.
const TICK: Duration = Duration::from_millis(500);

pub(super) struct Surveyor {
    deployer: Arc<DeployHandler<SshFleet>>,
    surveys: SurveyCache,
    pause: Duration,
    history: HistoryDigest,
    defined: Option<Definitions>,
}

/// What a commit says about the nodes, with connections that stay between surveys.
struct Definitions {
    commit: String,
    model: Arc<Model>,
    nodes: Arc<Nodes>,
    is_rendered: bool,
    /// Empty until it is rendered.
    site_gates: BTreeMap<NodeName, Vec<Gate>>,
}

impl Surveyor {
    pub(super) fn new(deployer: Arc<DeployHandler<SshFleet>>, sweep: Duration) -> Self {
        Self {
            surveys: deployer.reconciler.roller.live.surveys().clone(),
            deployer,
            pause: sweep.min(LONGEST_PAUSE),
            history: HistoryDigest::default(),
            defined: None,
        }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        stop.run_until_cancelled(Box::pin(self.survey_for_ever()))
            .await;
    }

    async fn survey_for_ever(&mut self) {
        let deployer = Arc::clone(&self.deployer);
        let reconciler = &deployer.reconciler;
        let (cluster, live) = (&reconciler.cluster, &reconciler.roller.live);
        let (mut due, mut surveyed) = (Instant::now(), None);
        loop {
            sleep(TICK).await;
            let mut commits = match self.history.follow(&reconciler.store, cluster).await {
                Ok(commits) => commits,
                Err(error) => {
                    tracing::debug!(%cluster, %error, "cannot read the history for a survey");
                    continue;
                }
            };
            let rolling = live.trace(cluster);
            commits.extend(rolling.as_ref().map(|trace| trace.commit.clone()));
            self.credit(commits).await;
            let is_news = surveyed != Some(self.history.stored_last);
            if self.is_busy() || !(is_news || Instant::now() >= due) {
                continue;
            }
            surveyed = Some(self.history.stored_last);
            let is_unsure = self.survey().await;
            due = Instant::now()
                + if is_unsure {
                    SHORT_PAUSE.min(self.pause)
                } else {
                    self.pause
                };
            // Rendering is not to slow down a push that follows a roll.
            if !is_news {
                self.render().await;
            }
        }
    }

    /// While this worker changes nodes, their answers say little.
    fn is_busy(&self) -> bool {
        let reconciler = &self.deployer.reconciler;
        let (_, details) = self.surveys.with_details(&reconciler.cluster);
        details.rollback.is_some() || reconciler.roller.live.trace(&reconciler.cluster).is_some()
    }

    async fn credit(&self, mut commits: BTreeSet<String>) {
        let reconciler = &self.deployer.reconciler;
        let known = self.surveys.get(&reconciler.cluster).credits;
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
            .collect();
        for (commit, author, title) in found.await.unwrap_or_default() {
            credits.insert(commit, CommitCredit { author, title });
        }
        self.surveys.change(&reconciler.cluster, |survey| {
            Arc::make_mut(&mut survey.credits).extend(credits);
        });
    }

    /// Returns whether something is to be asked about again soon.
    async fn survey(&mut self) -> bool {
        self.define().await;
        let Some(defined) = &self.defined else {
            return false;
        };
        let at = Timestamp::now();
        let observed = observe::all(&defined.nodes, defined.model.nodes.keys().cloned()).await;
        if observed.states().count() < observed.nodes.len() {
            self.render().await;
        }
        self.query_applications(&observed).await;
        self.conclude(observed, at).await
    }

    async fn query_applications(&self, observed: &Observed) {
        let Some(defined) = &self.defined else {
            return;
        };
        let cluster = &self.deployer.reconciler.cluster;
        let earlier = self.surveys.with_details(cluster).1.applications;
        let machines = Machines::from_model(&defined.model);
        let table = applications::query(&*defined.nodes, &machines, observed, &earlier).await;
        if table != *earlier {
            self.surveys.change_with_details(cluster, |_, details| {
                details.applications = Arc::new(table);
            });
        }
    }

    async fn conclude(&self, observed: Observed, at: Timestamp) -> bool {
        let Some(defined) = &self.defined else {
            return false;
        };
        let reconciler = &self.deployer.reconciler;
        let (cluster, model) = (&reconciler.cluster, &defined.model);
        let (before, details) = self.surveys.with_details(cluster);
        // Another worker has a turn there: what the sites answer now says little.
        let is_changing = observed.states().any(NodeState::is_changing);
        let reused = before.nodes.as_ref().filter(|_| is_changing);
        let sites = match reused {
            Some(before) => before.facts.sites.clone(),
            None => self.sites(defined, &observed).await,
        };
        let systems = node_system::of_all(&defined.nodes, &observed, &details.systems).await;
        let drifted = observed.nodes.keys().filter_map(|node| {
            let state = observed.state(node).filter(|own| !own.drift.is_empty())?;
            Some(hand_changes::of_node(&defined.nodes, node, state))
        });
        let changes = join_all(drifted).await.into_iter().flatten().collect();
        if self.is_busy() {
            return true;
        }
        let known = before.nodes.as_ref().map(|own| &own.faults);
        let mut faults = Lasting::carry_on(known, faults(&observed, &sites), at);
        if let Some(before) = reused {
            Lasting::keep(&before.faults, &SurveyFault::SitesDown, &mut faults);
        }
        let mut mended = known.into_iter().flatten();
        if mended.any(|(fault, was)| was.is_sure() && !faults.contains_key(fault)) {
            // A refusal or a skipped node may have waited for it.
            self.deployer.behind.notify_one();
        }
        let is_unsure = is_changing || faults.values().any(|own| !own.is_sure());
        let facts = ClusterFacts {
            order: model.in_order().map(|(name, _)| name.clone()).collect(),
            logins: SshTarget::logins(&SshTarget::all(model)),
            held: self.history.held(&observed, &before.credits),
            roller: RolledBy::Worker,
            retry: RolledBy::Worker.retry(cluster.as_str()),
            overwrites: model.cluster.policy.drift == Drift::Overwrite,
            observed,
            sites,
            ..ClusterFacts::default()
        };
        let survey = NodeSurvey {
            at,
            after: self.history.stored_last,
            model: Arc::clone(model),
            facts,
            changes,
            faults,
            changed: self.history.changed.clone(),
        };
        self.surveys.change_with_details(cluster, |own, details| {
            (own.nodes, details.systems) = (Some(Arc::new(survey)), Arc::new(systems));
            details.first_asked.get_or_insert(at);
        });
        is_unsure
    }

    async fn sites(&self, defined: &Definitions, observed: &Observed) -> SiteHealth {
        let probes = Probes {
            nodes: &*defined.nodes,
            prober: &*self.deployer.reconciler.roller.fleet.prober,
        };
        // What was only planned is not expected to answer.
        let rendered = match self.history.is_settled() {
            true => &defined.site_gates,
            false => &BTreeMap::new(),
        };
        let machines = Machines::from_model(&defined.model);
        own_site_health(&probes, observed, &machines, rendered).await
    }

    async fn define(&mut self) {
        let Some(commit) = self.history.defining() else {
            return;
        };
        if self
            .defined
            .as_ref()
            .is_some_and(|own| own.commit == commit)
        {
            return;
        }
        let reconciler = &self.deployer.reconciler;
        let Some(model) = reconciler.pipeline.defined(commit).await else {
            return;
        };
        match reconciler.roller.fleet.nodes(&model) {
            Ok(nodes) => {
                self.defined = Some(Definitions {
                    commit: commit.to_owned(),
                    model,
                    nodes: Arc::new(nodes),
                    is_rendered: false,
                    site_gates: BTreeMap::new(),
                });
            }
            Err(error) => {
                tracing::warn!(cluster = %reconciler.cluster, %error, "cannot set up ssh for a survey");
            }
        }
    }

    /// For the ports, and for the sites of a node that does not answer.
    async fn render(&mut self) {
        let Some(defined) = self.defined.as_mut().filter(|own| !own.is_rendered) else {
            return;
        };
        defined.is_rendered = true;
        let reconciler = &self.deployer.reconciler;
        let bundle = reconciler.pipeline.bundle_of(&defined.commit).await;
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
        defined.site_gates = gates.collect();
        let ports = Arc::new(bundle.map(|own| own.ports.clone()).unwrap_or_default());
        self.surveys
            .change(&reconciler.cluster, |own| own.ports = ports);
    }
}

fn faults(observed: &Observed, sites: &SiteHealth) -> Vec<SurveyFault> {
    let of_node = |node: &NodeName| {
        let Some(state) = observed.state(node) else {
            return Some(SurveyFault::Away(node.clone()));
        };
        match state.attempt.as_ref().map(|attempt| attempt.phase) {
            Some(AttemptPhase::Stuck) => Some(SurveyFault::Stuck(node.clone())),
            _ => (!state.drift.is_empty()).then(|| SurveyFault::Drift(node.clone())),
        }
    };
    let sites = (!sites.down.is_empty()).then_some(SurveyFault::SitesDown);
    observed
        .nodes
        .keys()
        .filter_map(of_node)
        .chain(sites)
        .collect()
}
