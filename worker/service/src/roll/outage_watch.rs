//! Notices the nodes that go down during a roll, and probes them all when a step fails. `OutageJudge`
//! decides whether that excuses the failure.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::time::{Duration, sleep, timeout};
use windlass_adapters::ports::{NodeError, NodeWriter, Prober};
use windlass_engine::roll::{OutageJudge, RollEvent, RollOutage, RollState};
use windlass_model::fence::generation;
use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;

use super::executor::StepExecutor;

pub(super) const UPTIME: &str = "cut -d . -f 1 /proc/uptime";
const QUERY_EVERY: Duration = Duration::from_secs(3);
/// SSH takes a connection for dead after the same time.
const SILENT_SECONDS: u32 = 15;

pub(super) struct OutageWatch<N, P> {
    executor: Arc<StepExecutor<N, P>>,
    /// Includes the nodes that have returned since.
    lost: Mutex<BTreeSet<NodeName>>,
}

impl<N: NodeWriter + 'static, P: Prober + 'static> OutageWatch<N, P> {
    pub(super) fn new(executor: Arc<StepExecutor<N, P>>) -> Self {
        let lost = Mutex::default();
        Self { executor, lost }
    }

    /// Queries the nodes until it is dropped.
    pub(super) async fn watch(&self, state: &RollState) -> Infallible {
        let mut watches = Vec::new();
        for node in OutageJudge::new(&self.executor.plan, state).watched_nodes() {
            watches.push(self.watch_node(node));
        }
        join_all(watches).await;
        pending().await
    }

    /// Returns the step's event, or a wait in place of a failure that an outage explains.
    pub(super) async fn judge(&self, state: &RollState, event: RollEvent) -> RollEvent {
        if let RollEvent::NoAnswer { node, .. } = &event {
            self.lost.lock().insert(node.clone());
        }
        let plan = &self.executor.plan;
        let Some(outage) = self.find(&OutageJudge::new(plan, state), &event).await else {
            return event;
        };
        let (cluster, roll) = (&plan.cluster, generation(plan.fence));
        tracing::warn!(%cluster, roll, %outage, failure = ?event, "a step failed during an outage");
        outage.excuse(event)
    }

    async fn find(&self, judge: &OutageJudge<'_>, event: &RollEvent) -> Option<RollOutage> {
        let failing = judge.failing_node(event)?;
        let mut queries = Vec::new();
        for node in judge.nodes() {
            queries.push(self.is_lost(node));
        }
        join_all(queries).await;
        let lost = self.lost.lock().clone();
        if let Some(outage) = judge.lost_contact(event, lost) {
            return Some(outage);
        }
        let mut probes = Vec::new();
        for gate in judge.mesh_gates(failing) {
            probes.push(self.fails_twice(failing, gate));
        }
        let is_partitioned = join_all(probes).await.contains(&true);
        is_partitioned.then(|| RollOutage::Partition(failing.clone()))
    }

    async fn watch_node(&self, node: &NodeName) {
        loop {
            sleep(QUERY_EVERY).await;
            if self.is_lost(node).await {
                return;
            }
        }
    }

    /// Queries the node, unless it was lost before, and stores the result.
    async fn is_lost(&self, node: &NodeName) -> bool {
        if self.lost.lock().contains(node) {
            return true;
        }
        let executor = &self.executor;
        let age = executor.clock.now().duration_since(executor.roll_began);
        let query = Box::pin(executor.nodes.run(node, UPTIME, SILENT_SECONDS));
        let is_lost = match timeout(Duration::from_secs(SILENT_SECONDS.into()), query).await {
            Ok(Ok((_, uptime))) => uptime
                .trim()
                .parse::<i64>()
                .is_ok_and(|seconds| seconds < age.as_secs()),
            Ok(Err(error)) => matches!(error, NodeError::Unreachable { .. }),
            Err(_) => true,
        };
        if is_lost {
            self.lost.lock().insert(node.clone());
        }
        is_lost
    }

    /// A single lost packet is no partition.
    async fn fails_twice(&self, node: &NodeName, gate: &Gate) -> bool {
        let probes = self.executor.probes();
        !Box::pin(probes.probe(node, gate)).await.ok && !Box::pin(probes.probe(node, gate)).await.ok
    }
}
