//! Runs a task on its nodes, one after the other.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use tokio::signal::unix::{SignalKind, signal};
use windlass_adapters::node::{Nodes, TaskCall};
use windlass_report::report::escape::clean;

use super::input::ReplayedInput;
use super::rolls;
use crate::checkout::Checkout;

/// A task's way to say "not on this node".
pub(super) const NOT_HERE: u8 = 75;
const TIMED_OUT: u8 = 124;
pub(super) const INTERRUPTED: u8 = 130;
/// As `ssh` reports it.
const CONNECTION_LOST: u8 = 255;
const REMINDER_SECONDS: u64 = 50;

#[derive(Debug, thiserror::Error)]
#[error("the input is incomplete, so the task was stopped: {0}")]
pub(super) struct IncompleteInput(std::io::Error);

/// From here on a signal stops the task on its node before this program ends.
pub(crate) fn cancel_on_signals(session: &Checkout) -> std::io::Result<()> {
    let kinds = [
        SignalKind::interrupt(),
        SignalKind::terminate(),
        SignalKind::hangup(),
    ];
    for kind in kinds {
        let (mut signals, cancel) = (signal(kind)?, session.cancel.clone());
        tokio::spawn(async move {
            signals.recv().await;
            cancel.cancel();
        });
    }
    Ok(())
}

/// Returns the exit status, and the index of the last call that ran. `on_each`: it goes on after a
/// success too.
pub(super) async fn run(
    session: &Checkout,
    nodes: &Nodes,
    calls: &[TaskCall<'_>],
    on_each: bool,
    mut input: ReplayedInput,
) -> anyhow::Result<(u8, usize)> {
    let mut result = NOT_HERE;
    for (index, call) in calls.iter().enumerate() {
        let (node, output) = (call.node, session.console());
        ensure!(
            input.can_replay(),
            "standard input is too large to be repeated for {node}: run the task with --node"
        );
        if on_each && calls.len() > 1 && !call.task.has_plan {
            output.note(&clean(&format!("{node}: {}", call.task.name)));
        }
        match run_on_node(session, nodes, call, &mut input).await? {
            NOT_HERE => {}
            0 if on_each => result = 0,
            status if on_each => {
                let rest = Vec::from_iter(calls.iter().skip(index + 1).map(|it| it.node.as_str()));
                output.error(&format!("Stopped at {node}: exit status {status}."));
                if !rest.is_empty() {
                    output.error(&format!("It did not run on {}.", rest.join(", ")));
                }
                return Ok((status, index));
            }
            status => return Ok((status, index)),
        }
    }
    if result == NOT_HERE {
        let text = "No node took the task: each that was tried ended with status 75.";
        session.console().error(text);
    }
    Ok((result, calls.len().saturating_sub(1)))
}

/// The task writes to the terminal itself, so its silence cannot be seen here. This never returns.
async fn remind(session: &Checkout, call: &TaskCall<'_>) {
    for seconds in (REMINDER_SECONDS..).step_by(REMINDER_SECONDS as usize) {
        tokio::time::sleep(Duration::from_secs(REMINDER_SECONDS)).await;
        let (node, task) = (call.node, &call.task);
        let words = format!(
            "{node}: the task {} of {} has run for {seconds} s",
            task.name, task.component
        );
        session.console().note(&clean(&words));
    }
}

pub(super) async fn run_on_node(
    session: &Checkout,
    nodes: &Nodes,
    call: &TaskCall<'_>,
    input: &mut ReplayedInput,
) -> anyhow::Result<u8> {
    let (node, cancel, output) = (call.node, &session.cancel, session.console());
    let Some(started) = cancel
        .run_until_cancelled(Box::pin(rolls::start(session, nodes, call)))
        .await
    else {
        return Ok(INTERRUPTED);
    };
    if started.is_err() && cancel.is_cancelled() {
        return Ok(INTERRUPTED);
    }
    let mut started = started?;
    let (mut pipe, began) = (started.ssh.stdin.take(), std::time::Instant::now());
    let is_of_step = input.is_of_step;
    let unreadable = tokio::select! {
        () = remind(session, call), if is_of_step => None,
        _ = started.ssh.wait() => None,
        () = cancel.cancelled() => None,
        error = input.feed(&mut pipe) => Some(error),
    };
    let ended = nodes.end_task(node, started).await;
    if let Some(error) = unreadable {
        ended.context("the input is incomplete, and Windlass cannot stop the task")?;
        bail!(IncompleteInput(error));
    }
    let status = match ended {
        Ok(_) if cancel.is_cancelled() => INTERRUPTED,
        Ok(Some(status)) => status,
        Ok(None) => {
            output.error(&format!(
                "The session on {node} broke off, so the task was stopped."
            ));
            CONNECTION_LOST
        }
        Err(error) => {
            output.error(&clean(&format!("The task may still be running: {error}")));
            CONNECTION_LOST
        }
    };
    let is_over = |limit: &u32| began.elapsed().as_secs() >= u64::from(*limit);
    if let Some(limit) = call
        .task
        .timeout
        .filter(is_over)
        .filter(|_| status == TIMED_OUT)
    {
        output.error(&format!("The task timed out on {node} after {limit} s."));
    }
    Ok(status)
}
