//! Probes all gates that the nodes had before, in parallel, while the releases are staged.
//! `GatePrecheck` in the engine evaluates the results, so that a gate that failed before the roll
//! does not revert it.

use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::regression::RollBaseline;
use windlass_engine::roll::{GatePrecheck, RollEvent};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;

use super::executor::StepExecutor;
use super::instance_gates::GateGroup;

/// More at a time would overload small nodes.
const PROBES_AT_ONCE: usize = 32;
/// One failed probe may be chance, and a gate that is excused by mistake would miss what the roll
/// breaks.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Longer than two probes over the network. A gate without a result by then counts as if it had
/// held.
const TIME_LIMIT: Duration = Duration::from_secs(15);
/// A command is slowest when it fails, and on a small node that is being staged meanwhile.
const COMMAND_SECONDS: u32 = 30;

fn time_limit(group: &GateGroup) -> Duration {
    match group.single().map(|(_, gate)| &gate.probe) {
        Some(Probe::Command { .. }) => TIME_LIMIT + Duration::from_secs(COMMAND_SECONDS.into()) * 2,
        _ => TIME_LIMIT,
    }
}

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    pub(super) async fn precheck(self: &Arc<Self>, precheck: GatePrecheck) -> RollEvent {
        let start = Instant::now();
        let probes = Arc::new(Semaphore::new(PROBES_AT_ONCE));
        let baseline = RollBaseline::of(&self.plan).filter(|_| precheck.is_first);
        let silence = baseline.and_then(|baseline| baseline.silence_limit());
        let mut tasks = JoinSet::new();
        for group in GateGroup::all(precheck.gates.iter().map(|(node, gate)| (node, gate))) {
            let (me, probes) = (Arc::clone(self), Arc::clone(&probes));
            tasks.spawn(timeout_at(start + time_limit(&group), async move {
                let _turn = probes.acquire().await;
                me.probe_twice(&group, silence).await
            }));
        }
        let mut seen = vec![None; precheck.gates.len()];
        while let Some(ended) = tasks.join_next().await {
            for (index, result) in ended.into_iter().flatten().flatten() {
                if let Some(slot) = seen.get_mut(index) {
                    *slot = Some(result);
                }
            }
        }
        let event = precheck.judge(&self.plan, &seen);
        if let (RollEvent::Prechecked { failing, .. }, true) = (&event, precheck.is_first) {
            for fails in failing {
                let (cluster, node) = (&self.plan.cluster, &fails.node);
                tracing::warn!(%cluster, %node, gate = fails.gate, seen = fails.seen, "a gate failed before the roll; it does not count until it passes");
            }
        }
        event
    }

    async fn probe_twice(
        &self,
        group: &GateGroup,
        silence: Option<Duration>,
    ) -> Vec<(usize, ProbeResult)> {
        let limit = silence
            .filter(|_| group.expects_silence())
            .unwrap_or_else(|| time_limit(group));
        let first = timeout(limit, self.probe_all(group)).await;
        let (mut passed, failed): (Vec<_>, Vec<_>) = first
            .unwrap_or_default()
            .into_iter()
            .partition(|(_, result)| result.ok);
        if !failed.is_empty() {
            sleep(RETRY_DELAY).await;
            let again = group.only(failed.iter().map(|(index, _)| *index).collect());
            passed.extend(self.probe_all(&again).await);
        }
        passed
    }

    async fn probe_all(&self, group: &GateGroup) -> Vec<(usize, ProbeResult)> {
        let Some((index, gate)) = group.single() else {
            return self.probes().probe_group(group).await;
        };
        let result = self.probe_once(&group.node, gate).await;
        Vec::from_iter(result.map(|result| (index, result)))
    }

    /// `None` if the command takes longer than a precheck may wait.
    async fn probe_once(&self, node: &NodeName, gate: &Gate) -> Option<ProbeResult> {
        let Probe::Command { run, timeout } = &gate.probe else {
            return Some(self.probes().probe(node, gate).await);
        };
        let (ok, seen) = match self
            .nodes
            .run(node, run, COMMAND_SECONDS.min(*timeout))
            .await
        {
            Ok((None, _)) => return None,
            Ok((Some(exit), _)) => (exit == 0, CommandEnd::Exit(exit).to_string()),
            Err(error) => (false, error.to_string()),
        };
        Some(ProbeResult { ok, seen })
    }
}
