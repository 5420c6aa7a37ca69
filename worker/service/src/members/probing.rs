//! Probes gates between rolls: those of `watch`, and those that judge a deferred step.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep_until};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::members::policy::StepError;
use windlass_engine::members::{DeferredStep, Watched};
use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;

use super::execution::NotDone;
use crate::roll::Probes;

/// sshd allows ten sessions in one connection.
const AT_ONCE: usize = 8;
/// After a node's last deferred step the gates must pass twice in a row, so far apart, within the deadline.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
/// For a gate without a deadline of its own.
const GATE_SECONDS: u32 = 120;
const MOST_NAMED: usize = 3;

pub(super) async fn failing<'g, N: NodeWriter, P: Prober>(
    probes: &Probes<'_, N, P>,
    gates: Vec<(&'g NodeName, &'g Gate)>,
) -> Vec<(&'g NodeName, Watched)> {
    let mut failing = Vec::new();
    for some in gates.chunks(AT_ONCE) {
        let asked: Vec<_> = some
            .iter()
            .map(|(node, gate)| probes.probe(node, gate))
            .collect();
        for ((node, gate), result) in some.iter().zip(join_all(asked).await) {
            let (label, seen) = (gate.label.clone(), result.seen);
            failing.extend((!result.ok).then_some((*node, Watched { label, seen })));
        }
    }
    failing
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ran {
    Now,
    Earlier,
}

/// Finds the gates that do not count, then runs the step. One that has succeeded is not repeated:
/// that would restart a slow service again and again.
pub(super) async fn run_deferred<N: NodeWriter, P: Prober>(
    probes: &Probes<'_, N, P>,
    deferred: &mut DeferredStep<'_>,
) -> Result<Ran, NotDone> {
    let step = deferred.step();
    let (_, mark) = probes
        .nodes
        .run(&step.node, &deferred.read_mark(), 10)
        .await?;
    if deferred.restore(&mark) {
        return Ok(Ran::Earlier);
    }
    let mut excusable = deferred.gates();
    excusable.retain(|(_, gate)| deferred.may_excuse(&gate.label));
    for (_, gate) in failing(probes, excusable).await {
        deferred.excuse(&gate.label);
    }
    probes.nodes.carry_out(&step, &[]).await?;
    // Noted at once: a worker that dies while it probes must not excuse what the step broke.
    probes
        .nodes
        .carry_out(&deferred.conclusion(false), &[])
        .await?;
    Ok(Ran::Now)
}

pub(super) async fn judge_deferred<N: NodeWriter, P: Prober>(
    probes: &Probes<'_, N, P>,
    step: &DeferredStep<'_>,
    ran: Ran,
) -> Result<(), NotDone> {
    let (began, gates, mut passed_before) = (Instant::now(), step.gates(), false);
    let is_overdue = |failed: &Watched| {
        let gate = gates.iter().find(|(_, gate)| gate.label == failed.label);
        let seconds = gate.and_then(|(_, gate)| gate.deadline);
        ran == Ran::Earlier || began.elapsed().as_secs() >= seconds.unwrap_or(GATE_SECONDS).into()
    };
    loop {
        let next_probe = Instant::now() + PROBE_INTERVAL;
        let failed = failing(probes, gates.clone()).await;
        if failed.is_empty() && (passed_before || gates.is_empty() || !step.is_last()) {
            probes.nodes.carry_out(&step.conclusion(true), &[]).await?;
            return Ok(());
        }
        if failed.iter().any(|(_, gate)| is_overdue(gate)) {
            let named = failed.iter().take(MOST_NAMED);
            let gates: Vec<String> = named
                .map(|(_, gate)| format!("{}: {}", gate.label, gate.seen))
                .collect();
            return Err(NotDone::Failed(StepError::BrokeGates(gates.join("; "))));
        }
        passed_before = failed.is_empty();
        sleep_until(next_probe).await;
    }
}
