//! Lets a task with `input`, such as a restore, wait for rolls. Its steps must not end halfway, and a
//! node refuses each of them during a roll, or if a roll has replaced the release that it was read from.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use futures_util::future::join_all;
use windlass_adapters::node::{Nodes, StartedTask, TaskCall};
use windlass_adapters::ports::{NodeError, NodeReader as _};
use windlass_model::ids::{Digest, NodeName};
use windlass_model::release::ReleaseTask;
use windlass_report::report::message::Text;

use super::catalog::{NodeTask, abandoned};
use crate::checkout::Checkout;

/// A roll may build several images, and soak on each node.
const LONGEST_ROLL: Duration = Duration::from_hours(2);
const POLL: Duration = Duration::from_secs(3);

/// One wait, of which the owner hears once.
struct RollWait<'a> {
    session: &'a Checkout,
    end: Instant,
    has_told: bool,
}

impl<'a> RollWait<'a> {
    fn new(session: &'a Checkout) -> Self {
        Self {
            session,
            end: Instant::now() + LONGEST_ROLL,
            has_told: false,
        }
    }

    /// Returns whether to try again.
    async fn pause(&mut self, busy: impl IntoIterator<Item = &NodeName>) -> bool {
        if !std::mem::replace(&mut self.has_told, true) {
            let names = Text::list(busy.into_iter().map(NodeName::as_str), 5).plain();
            let text = format!("Waiting for a roll to end on {names}.");
            self.session.console().error(&text);
        }
        let sleep = tokio::time::sleep(POLL);
        let slept = self.session.cancel.run_until_cancelled(sleep).await;
        slept.is_some() && Instant::now() < self.end
    }
}

/// A task as the node's present release has it.
struct PresentTask {
    release: Digest,
    abandoned: Option<String>,
    task: ReleaseTask,
}

impl PresentTask {
    /// `None` if the node is not responding, or no longer has the task.
    async fn read(nodes: &Nodes, node: &NodeName, old: &ReleaseTask) -> Option<Self> {
        let names = nodes.names();
        let states = join_all(names.iter().map(|name| nodes.glance(name))).await;
        let turns = states.iter().flatten();
        let turns = Vec::from_iter(turns.filter_map(|state| state.latest_turn.clone()));
        let (_, state) = names.iter().zip(&states).find(|(name, _)| *name == node)?;
        let state = state.as_ref().ok()?;
        let release = state.current.as_ref()?;
        // A release without the plan would ignore the step, and do the task's whole work.
        let task = release.tasks.iter().find(|task| {
            (task.id(), task.stage, task.has_plan) == (old.id(), old.stage, old.has_plan)
        })?;
        Some(Self {
            release: release.digest,
            abandoned: abandoned(state.latest_turn.as_ref(), &turns),
            task: task.clone(),
        })
    }

    fn bound_like<'a>(&'a self, call: &TaskCall<'a>) -> TaskCall<'a> {
        TaskCall {
            release: self.release,
            abandoned: self.abandoned.as_deref(),
            task: &self.task,
            arguments: call.arguments.clone(),
            ..*call
        }
    }
}

fn is_refused<T>(result: &Result<T, NodeError>) -> bool {
    matches!(result, Err(NodeError::Refused { .. }))
}

/// Starts a task. A step that the node refuses has not begun, so it is offered again.
pub(super) async fn start(
    session: &Checkout,
    nodes: &Nodes,
    call: &TaskCall<'_>,
) -> Result<StartedTask, NodeError> {
    let is_step = call.task.has_input || call.task.stage.is_some();
    let (mut wait, mut release) = (RollWait::new(session), call.release);
    let mut started = Box::pin(nodes.start_task(call)).await;
    while is_step && is_refused(&started) {
        let present = Box::pin(PresentTask::read(nodes, call.node, call.task)).await;
        let Some(present) = present else { break };
        // With another release, the roll may be over already.
        if present.release == release && !wait.pause([call.node]).await {
            break;
        }
        release = present.release;
        started = Box::pin(nodes.start_task(&present.bound_like(call))).await;
    }
    started
}

/// Whether the node would refuse the task now. Only the node knows when a staged turn has expired.
async fn is_rolling(nodes: &Nodes, found: &NodeTask, is_fresh: bool) -> bool {
    let call = TaskCall {
        node: &found.node,
        release: found.release,
        abandoned: found.abandoned.as_deref(),
        task: &found.task,
        arguments: Vec::new(),
        words: &[],
        has_terminal: false,
        is_recorded: false,
        is_captured: false,
    };
    if is_fresh && !is_refused(&Box::pin(nodes.offer_task(&call)).await) {
        return false;
    }
    match Box::pin(PresentTask::read(nodes, &found.node, &found.task)).await {
        Some(present) => is_refused(&Box::pin(nodes.offer_task(&present.bound_like(&call))).await),
        None => false,
    }
}

/// Returns once none of these nodes is in a roll, or after an interruption. Says whether it has waited.
pub(super) async fn await_end(
    session: &Checkout,
    nodes: &Nodes,
    found: &[&NodeTask],
) -> Result<bool> {
    let mut wait = RollWait::new(session);
    let waiting = found.iter().map(|it| &**it);
    let waiting = Vec::from_iter(waiting.filter(|it| it.task.has_input && it.task.is_disruptive()));
    loop {
        let is_fresh = !wait.has_told;
        let answers = join_all(waiting.iter().map(|it| is_rolling(nodes, it, is_fresh))).await;
        let busy = waiting.iter().zip(answers).filter(|(_, is_busy)| *is_busy);
        let busy = BTreeSet::from_iter(busy.map(|(it, _)| &it.node));
        if busy.is_empty() {
            return Ok(wait.has_told);
        }
        if !wait.pause(busy).await {
            if session.cancel.is_cancelled() {
                return Ok(true);
            }
            bail!("the roll has not ended within two hours: see `windlass status`");
        }
    }
}
