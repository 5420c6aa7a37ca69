//! Probes gates until all have held or one has failed, for rolls and rolling tasks. Each gate is
//! repeated at its own pace, so that a slow one delays no other.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::Semaphore;
use tokio::time::{Duration, sleep};
use windlass_engine::roll::gate_evaluator::{GateEvaluator, GateVerdict};
use windlass_engine::roll::{Hold, HoldPurpose, WatchedGate};
use windlass_model::gate::ProbeResult;
use windlass_model::ids::NodeName;
use windlass_model::reason::ProbeFailure;
use windlass_model::stored::ProbeView;

use super::clock::Clock;
use super::gate_pace::{GatePace, NodeQueue};
use super::instance_gates::GateGroup;

/// More at a time would overload small nodes.
const PROBES_AT_ONCE: usize = 32;
/// Deadlines are checked this often, even while every probe hangs.
const TICK: Duration = Duration::from_millis(250);

pub(super) trait GateWatcher: Sync {
    fn probe(&self, group: Arc<GateGroup>) -> BoxFuture<'_, Vec<(usize, ProbeResult)>>;
    /// Called after each probe.
    fn progress(&self, evaluator: &GateEvaluator);
}

/// The gate that failed and what was seen of it, or `None` once all have held.
pub(super) async fn first_failure(
    hold: Hold,
    clock: Clock,
    watcher: &dyn GateWatcher,
) -> Option<(WatchedGate, String)> {
    let permits = &Semaphore::new(PROBES_AT_ONCE);
    let attempt = |group: Arc<GateGroup>, mut pace: GatePace, passed: Option<bool>| async move {
        let _place = match passed {
            Some(passed) => pace.wait(passed).await,
            None => None,
        };
        let _permit = permits.acquire().await;
        let began = clock.now();
        let results = watcher.probe(Arc::clone(&group)).await;
        (group, pace, began, results)
    };
    let mut attempts = FuturesUnordered::new();
    let mut queues: BTreeMap<NodeName, NodeQueue> = BTreeMap::new();
    for group in GateGroup::all(
        hold.gates
            .iter()
            .map(|watched| (&watched.node, &watched.gate)),
    ) {
        let pace = pace_of(&group, &hold, queues.entry(group.node.clone()).or_default());
        attempts.push(attempt(Arc::new(group), pace, None));
    }
    let mut evaluator = GateEvaluator::new(hold, clock.now());
    loop {
        match evaluator.verdict(clock.now()) {
            GateVerdict::Pending => {}
            GateVerdict::Held => return None,
            GateVerdict::Failed { index, mut seen } => {
                if seen.is_empty() {
                    seen = format!("{} before the deadline", ProbeFailure::TimedOut);
                }
                return Some((evaluator.hold().gates.get(index)?.clone(), seen));
            }
        }
        let (group, pace, began, results) = tokio::select! {
            biased;
            Some(ended) = attempts.next() => ended,
            () = sleep(TICK) => continue,
        };
        for (index, result) in &results {
            evaluator.note(*index, result, began, clock.now());
        }
        watcher.progress(&evaluator);
        let passed = results.iter().all(|(_, result)| result.ok);
        attempts.push(attempt(group, pace, Some(passed)));
    }
}

fn pace_of(group: &GateGroup, hold: &Hold, queue: &NodeQueue) -> GatePace {
    let command = group
        .single()
        .filter(|(_, gate)| matches!(ProbeView::of(&gate.probe), ProbeView::Command { .. }))
        .and_then(|(index, _)| hold.gates.get(index));
    let seconds = match command.map(|watched| &watched.purpose) {
        Some(HoldPurpose::Must { hold, .. }) => *hold,
        _ => 0,
    };
    let queue = command.map(|_| Arc::clone(queue));
    GatePace::new(queue, Duration::from_secs(seconds.into()))
}
