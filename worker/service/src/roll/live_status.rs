//! The active rolls, node by node, for the API and the web UI. They are in memory only, because the
//! journal has the state that a restarted worker needs.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_engine::plan::Plan;
use windlass_engine::roll::JournalEntry;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_report::report::progress;

use super::cluster_observation::ObservationCache;
use super::trace::RollTrace;
use crate::announced_pushes::AnnouncedPushes;
use crate::periodic::TaskSuccesses;

/// How many traces of earlier rolls are kept for each cluster.
const KEPT: usize = 50;

#[derive(Debug, Clone, Default)]
pub struct LiveStatus {
    rolls: Arc<Mutex<BTreeMap<ClusterName, LiveRoll>>>,
    traces: Arc<Mutex<BTreeMap<ClusterName, Traces>>>,
    observations: ObservationCache,
    pub(crate) tasks: TaskSuccesses,
    pub(crate) pushes: AnnouncedPushes,
}

#[derive(Debug, Default)]
struct Traces {
    /// Grows with every change.
    version: u64,
    active: Option<Arc<RollTrace>>,
    /// The newest last. Where turns travel in messages, no journal of this worker has them.
    left: VecDeque<Arc<RollTrace>>,
}

/// A roll under way.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LiveRoll {
    pub commit: String,
    pub subject: String,
    /// In the order of their turns.
    pub nodes: Vec<LiveNode>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LiveNode {
    pub node: NodeName,
    /// What happened there last, in words.
    pub state: String,
}

impl LiveStatus {
    pub fn get(&self, cluster: &ClusterName) -> Option<LiveRoll> {
        self.rolls.lock().get(cluster).cloned()
    }

    /// Adds one event of a roll.
    pub fn note(&self, plan: &Plan, entry: &JournalEntry) {
        self.change_traces(&plan.cluster, |traces| {
            let begin = || Arc::new(RollTrace::new(plan, entry.at));
            Arc::make_mut(traces.active.get_or_insert_with(begin)).add(entry);
        });
        let Some((node, state)) = progress::describe(&entry.event) else {
            return;
        };
        let mut rolls = self.rolls.lock();
        let roll = rolls
            .entry(plan.cluster.clone())
            .or_insert_with(|| LiveRoll::from_plan(plan));
        if let Some(row) = roll.nodes.iter_mut().find(|row| row.node == *node) {
            row.state = state;
        }
    }

    pub fn remove(&self, cluster: &ClusterName) {
        self.rolls.lock().remove(cluster);
        self.change_traces(cluster, |traces| {
            if let Some(trace) = traces.active.take() {
                traces.left.retain(|own| own.began != trace.began);
                if traces.left.len() == KEPT {
                    traces.left.pop_front();
                }
                traces.left.push_back(trace);
            }
        });
    }

    /// The gate that a node's turn waits for, in words; `None`: all hold.
    pub(crate) fn awaits(&self, cluster: &ClusterName, node: &NodeName, words: Option<String>) {
        let awaited = words.map(|words| (node.clone(), words));
        if self
            .trace(cluster)
            .is_some_and(|own| own.awaited != awaited)
        {
            self.change_traces(cluster, |traces| {
                if let Some(trace) = &mut traces.active {
                    Arc::make_mut(trace).awaited = awaited;
                }
            });
        }
    }

    /// Of the roll that this worker is at.
    pub fn trace(&self, cluster: &ClusterName) -> Option<Arc<RollTrace>> {
        self.traces.lock().get(cluster)?.active.clone()
    }

    /// Of a roll that this worker was at, and that began in this time.
    pub(crate) fn earlier_trace(
        &self,
        cluster: &ClusterName,
        (from, until): (Timestamp, Timestamp),
    ) -> Option<Arc<RollTrace>> {
        let traces = self.traces.lock();
        let mut left = traces.get(cluster)?.left.iter().rev();
        left.find(|own| (from..=until).contains(&own.began))
            .cloned()
    }

    /// How the clusters were found between rolls.
    pub fn observations(&self) -> &ObservationCache {
        &self.observations
    }

    /// Another number means that a roll has gone on, or an observation has changed.
    pub fn version(&self, cluster: &ClusterName) -> u64 {
        let of_rolls = self.traces.lock().get(cluster).map_or(0, |own| own.version);
        of_rolls + self.observations.get(cluster).version
    }

    fn change_traces(&self, cluster: &ClusterName, change: impl FnOnce(&mut Traces)) {
        let mut all = self.traces.lock();
        let traces = all.entry(cluster.clone()).or_default();
        change(traces);
        traces.version += 1;
    }
}

impl LiveRoll {
    fn from_plan(plan: &Plan) -> Self {
        let nodes = plan.waves.iter().flatten().map(|node| LiveNode {
            node: node.clone(),
            state: "waits for its turn".to_owned(),
        });
        Self {
            commit: plan.commit.clone(),
            subject: plan.subject.clone(),
            nodes: nodes.collect(),
        }
    }
}
