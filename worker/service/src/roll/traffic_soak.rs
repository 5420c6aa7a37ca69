//! Reads the nodes' trials and the edges' counts during a soak, for as long as the engine wants them.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use tokio::time::{Duration, Instant, sleep_until};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::plan::{GatedSite, Plan, TrafficGate};
use windlass_engine::roll::{Hold, RollEvent};
use windlass_engine::traffic::{
    CountQuery, EdgeCount, FailingRoute, SoakReading, SoakStep, Suspicion, TrafficSoak, TrialStep,
    Trials, TurnNodes, followed_programs,
};
use windlass_model::gate::Probe;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::names::Label;
use windlass_model::model::regressions::RegressionId;
use windlass_model::release::Bundle;
use windlass_report::report::traffic::{awaited, soak_failure};

use super::application_log::last_error_script;
use super::executor::StepExecutor;
use super::observer::AwaitedGate;
use super::trials::TrialNodes;
use crate::traffic::count;

const LABEL: &str = "visitors' requests succeed";
const ERROR_SECONDS: u32 = 15;
const LONGEST_ERROR: usize = 300;

/// The caller then removes the sites that return to an earlier version.
pub fn traffic_gate(
    model: &Model,
    bundle: &Bundle,
    plan: &Plan,
    accepted: &[RegressionId],
) -> TrafficGate {
    let mut gate = TrafficGate::new(model, bundle, plan, accepted);
    let releases = || bundle.releases.values().map(|it| &it.meta);
    for site in gate.sites.values_mut() {
        let stack = site.stack.as_deref();
        site.error_script = stack.and_then(|it| last_error_script(releases(), it));
    }
    gate
}

struct Counting<'a, N, P> {
    executor: &'a StepExecutor<N, P>,
    gate: &'a TrafficGate,
    /// The soak's start.
    began: Instant,
    /// An edge that has failed is not waited for again.
    failed: BTreeSet<NodeName>,
    /// Why an edge's counts were missing or too low.
    uncounted: BTreeMap<NodeName, String>,
    /// How far each edge has counted, by its own clock.
    until: BTreeMap<NodeName, i64>,
}

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    /// Returns the edges whose requests were not all counted, or the turn's failure if the requests
    /// show one. `pending`: the nodes that are not in service with their new release yet.
    pub(super) async fn judge_traffic(
        &self,
        hold: &Hold,
        pending: &BTreeSet<NodeName>,
    ) -> Result<BTreeMap<NodeName, String>, Box<RollEvent>> {
        let gate = self.plan.traffic_gate.as_ref();
        let Some(gate) = gate.filter(|_| hold.at_least > 0) else {
            return Ok(BTreeMap::new());
        };
        let (began, deadline) = (Instant::now(), self.plan.timing.healthy_deadline);
        let nodes = TurnNodes::new(&self.plan, &hold.node, pending);
        let mut trials = Trials::new(gate, &nodes, hold.at_least, deadline);
        let programs = followed_programs(&self.plan, &hold.node);
        let trial_nodes = TrialNodes {
            nodes: &*self.nodes,
            programs: &programs,
        };
        let reports = trial_nodes.reports().await;
        trials.add(0, &reports);
        let is_unknown = |node| nodes.new.contains(node) && !reports.contains_key(node);
        let has_trials = !trials.is_empty() || programs.keys().any(is_unknown);
        let soak =
            TrafficSoak::new(gate, nodes, hold.at_least, deadline).beside_trials(trials.sites());
        let counting = || Counting {
            executor: self,
            gate,
            began,
            failed: BTreeSet::new(),
            uncounted: BTreeMap::new(),
            until: BTreeMap::new(),
        };
        let trying = async {
            match has_trials {
                true => {
                    self.follow_trials(trials, &trial_nodes, hold, counting())
                        .await
                }
                false => Ok(()),
            }
        };
        match tokio::try_join!(trying, self.follow_soak(soak, hold, counting())) {
            Ok(((), uncounted)) => Ok(uncounted),
            Err(found) => {
                let site = gate.sites.get(&found.site);
                let error = self.last_error(&hold.node, site).await;
                let error = site
                    .and_then(|it| it.stack.as_deref())
                    .zip(error.as_deref());
                Err(Box::new(soak_failure(&hold.node, &found, error)))
            }
        }
    }

    async fn follow_trials(
        &self,
        mut trials: Trials<'_>,
        nodes: &TrialNodes<'_, N>,
        hold: &Hold,
        mut counting: Counting<'_, N, P>,
    ) -> Result<(), Box<FailingRoute>> {
        loop {
            match trials.advance() {
                TrialStep::Pass => return Ok(()),
                TrialStep::Fail(found, withdrawal) => {
                    nodes.steer(&withdrawal).await;
                    return Err(Box::new(found));
                }
                TrialStep::Steer(steering) => nodes.steer(&steering).await,
                TrialStep::Baseline(sites) => {
                    trials.add_baseline(&sites, counting.baseline(&sites).await.values());
                }
                TrialStep::Read { at, suspicion } => {
                    self.show(hold, suspicion.as_ref());
                    let at = counting.sleep_until(at).await;
                    trials.add(at, &nodes.reports().await);
                }
            }
        }
    }

    async fn follow_soak(
        &self,
        mut soak: TrafficSoak<'_>,
        hold: &Hold,
        mut counting: Counting<'_, N, P>,
    ) -> Result<BTreeMap<NodeName, String>, Box<FailingRoute>> {
        loop {
            match soak.next() {
                SoakStep::Pass => return Ok(counting.uncounted),
                SoakStep::Fail(found) => return Err(Box::new(found)),
                SoakStep::Baseline(sites) => {
                    soak.add_baseline(&sites, counting.baseline(&sites).await.values());
                }
                SoakStep::Count { at, suspicion } => {
                    self.show(hold, suspicion.as_ref());
                    let at = counting.sleep_until(at).await;
                    let edges = counting.further(at).await;
                    // Afterwards, so that it notices what the counts already show.
                    let is_degraded =
                        suspicion.is_some() && self.has_degraded_dependency(hold).await;
                    soak.add(&SoakReading {
                        at,
                        edges,
                        is_degraded,
                    });
                }
            }
        }
    }

    fn show(&self, hold: &Hold, suspicion: Option<&Suspicion>) {
        if let Some(seen) = suspicion.map(awaited) {
            let (node, label, seen) = (&hold.node, LABEL, seen.as_str());
            self.observer
                .waiting(node, Some(&AwaitedGate { node, label, seen }));
        }
    }

    /// Probes the commands of the components that the roll leaves alone, such as a database's.
    async fn has_degraded_dependency(&self, hold: &Hold) -> bool {
        let changes = self.plan.turns.values().flat_map(|turn| &turn.changes);
        let changed = BTreeSet::from_iter(changes.map(|change| &change.component));
        let (probes, mut results) = (self.probes(), Vec::new());
        for watched in &hold.gates {
            let is_command = matches!(watched.gate.probe, Probe::Command { .. });
            if is_command && !changed.contains(&watched.gate.component) {
                results.push(probes.probe(&watched.node, &watched.gate));
            }
        }
        join_all(results).await.iter().any(|result| !result.ok)
    }

    async fn last_error(&self, node: &NodeName, site: Option<&GatedSite>) -> Option<String> {
        let script = site?.error_script.as_ref()?;
        let (status, output) = self.nodes.run(node, script, ERROR_SECONDS).await.ok()?;
        let line = output.lines().rfind(|line| !line.trim().is_empty());
        Some(
            line.filter(|_| status == Some(0))?
                .chars()
                .take(LONGEST_ERROR)
                .collect(),
        )
    }
}

impl<N: NodeWriter, P> Counting<'_, N, P> {
    fn age(&self) -> u32 {
        u32::try_from(self.began.elapsed().as_secs()).unwrap_or(u32::MAX)
    }

    /// Returns the soak's age, which is higher if that second has passed.
    async fn sleep_until(&self, age: u32) -> u32 {
        sleep_until(self.began + Duration::from_secs(age.into())).await;
        self.age()
    }

    async fn baseline(&mut self, sites: &[Label]) -> BTreeMap<NodeName, EdgeCount> {
        let executor = self.executor;
        let roll_age = executor
            .clock
            .now()
            .duration_since(executor.roll_began)
            .as_secs();
        let query = TrafficSoak::baseline_query(sites.to_vec(), roll_age, self.age().into());
        self.all(|_| query.clone()).await
    }

    /// The requests since the last reading. `age`: the seconds since the soak began.
    async fn further(&mut self, age: u32) -> BTreeMap<NodeName, EdgeCount> {
        let (until, start) = (self.until.clone(), -i64::from(age));
        let query = |edge: &NodeName| CountQuery {
            times: vec![until.get(edge).copied().unwrap_or(start), 0],
            by_instance: true,
            ..CountQuery::default()
        };
        let counts = self.all(query).await;
        self.until
            .extend(counts.iter().map(|(edge, it)| (edge.clone(), it.end)));
        counts
    }

    async fn all(
        &mut self,
        query: impl Fn(&NodeName) -> CountQuery,
    ) -> BTreeMap<NodeName, EdgeCount> {
        let (nodes, mut calls) = (&*self.executor.nodes, Vec::new());
        for (edge, counter) in self
            .gate
            .edges
            .iter()
            .filter(|(it, _)| !self.failed.contains(*it))
        {
            let query = query(edge);
            calls.push(async move { (edge.clone(), count(nodes, edge, counter, &query).await) });
        }
        let mut counts = BTreeMap::new();
        for (edge, result) in join_all(calls).await {
            match result {
                Ok(count) => {
                    if let Some(loss) = count.missing.first() {
                        self.uncounted.insert(edge.clone(), loss.to_string());
                    }
                    counts.insert(edge, count);
                }
                Err(error) => {
                    let why = format!("{error:#}").chars().take(LONGEST_ERROR).collect();
                    self.uncounted.insert(edge.clone(), why);
                    self.failed.insert(edge);
                }
            }
        }
        counts
    }
}
