//! Tasks with `input` or `prepare`. A task sees the end of its input only after the node that sent
//! it has reported success, and `run` starts only after `prepare` has succeeded.

use std::process::ExitCode;

use anyhow::{Context as _, bail, ensure};
use tokio::io::AsyncReadExt as _;
use tokio::process::ChildStdout;
use tokio::sync::mpsc::Sender;
use windlass_adapters::node::{Nodes, TaskCall};
use windlass_model::ids::NodeName;
use windlass_model::release::TaskStage;

use super::calls::{call, is_confirmed};
use super::catalog::{NodeTask, TaskCatalog};
use super::input::{CHUNK, Chunk, ReplayedInput};
use super::options::TaskOptions;
use super::rolls;
use super::runner::{self, IncompleteInput};
use crate::Exit;
use crate::checkout::Checkout;

/// The command of `input` has failed, and has printed why.
#[derive(Debug, thiserror::Error)]
#[error("the input from {node} ended with status {status}")]
pub(super) struct SourceFailed {
    node: String,
    pub(super) status: u8,
}

pub(super) fn has_stages(catalog: &TaskCatalog, found: &NodeTask) -> bool {
    found.task.has_input || !catalog.stage(&found.task, TaskStage::Prepare).is_empty()
}

pub(super) async fn run(
    session: &Checkout,
    nodes: &Nodes,
    catalog: &TaskCatalog,
    (sources, planner): (&TaskCatalog, Option<&NodeName>),
    found: &[&NodeTask],
    args: &TaskOptions,
) -> anyhow::Result<ExitCode> {
    let task = &found.first().context("no node has the task")?.task;
    let id = uuid::Uuid::new_v4().simple().to_string();
    let sources = bind(session, &sources.stage(task, TaskStage::Input), args, &id)?;
    let source = sources
        .iter()
        .find(|call| task.has_input && planner.is_none_or(|node| node == call.node));
    ensure!(
        source.is_some() || !task.has_input,
        "no reachable node has the input of this task"
    );
    let preparations = bind(session, &catalog.stage(task, TaskStage::Prepare), args, &id)?;
    let mut calls = bind(session, found, args, &id)?;
    if !preparations.is_empty() {
        let (status, index) = run_fed(session, nodes, &preparations, source).await?;
        if status != 0 {
            return Ok(status.into());
        }
        calls.retain(|call| call.node == preparations[index].node);
        // A roll may have begun during the preparation.
        Box::pin(rolls::await_end(session, nodes, found)).await?;
        if session.cancel.is_cancelled() {
            return Ok(runner::INTERRUPTED.into());
        }
    }
    if !args.yes && !is_confirmed(session, &calls, false).await {
        session.console().error("The task was not run.");
        return Ok(Exit::Findings.into());
    }
    let source = source.filter(|_| preparations.is_empty());
    let (status, _) = run_fed(session, nodes, &calls, source).await?;
    Ok(status.into())
}

pub(super) fn bind<'a>(
    session: &Checkout,
    tasks: &[&'a NodeTask],
    args: &'a TaskOptions,
    id: &str,
) -> anyhow::Result<Vec<TaskCall<'a>>> {
    let mut calls = Vec::new();
    for task in tasks {
        let mut bound = call(session, task, args)?;
        bound.arguments.push(("WINDLASS_RUN".into(), id.into()));
        calls.push(bound);
    }
    Ok(calls)
}

/// Without a source the input is empty: standard input is kept for the question.
pub(super) async fn run_fed(
    session: &Checkout,
    nodes: &Nodes,
    calls: &[TaskCall<'_>],
    source: Option<&TaskCall<'_>>,
) -> anyhow::Result<(u8, usize)> {
    let (sender, input) = ReplayedInput::channel();
    let sending = Box::pin(async move {
        let Some(source) = source else { return Ok(()) };
        let sent = send(session, nodes, source, &sender).await;
        if let Err(error) = &sent {
            let error = std::io::Error::other(error.to_string());
            drop(sender.send(Err(error)).await);
        }
        sent
    });
    let running = Box::pin(runner::run(session, nodes, calls, false, input));
    let (sent, ended) = tokio::join!(sending, running);
    if let (Err(cause), Err(effect)) = (&sent, &ended)
        && effect.is::<IncompleteInput>()
        && let Some(failed) = cause.downcast_ref::<SourceFailed>()
    {
        let SourceFailed { node, status } = failed;
        session
            .console()
            .error(&format!("Stopped at {node}: exit status {status}."));
        return Ok((*status, 0));
    }
    let (status, index) = ended?;
    if status == 0 {
        sent?;
    }
    Ok((status, index))
}

pub(super) async fn send(
    session: &Checkout,
    nodes: &Nodes,
    source: &TaskCall<'_>,
    sender: &Sender<Chunk>,
) -> anyhow::Result<()> {
    let node = source.node;
    let mut started = Box::pin(rolls::start(session, nodes, source)).await?;
    drop(started.ssh.stdin.take());
    let output = started.ssh.stdout.take();
    // The command may succeed although the connection has lost the end of its output.
    let is_whole = tokio::select! {
        is_whole = async {
            copy(output, sender).await.is_some()
                && started.ssh.wait().await.is_ok_and(|status| status.success())
        } => is_whole,
        () = sender.closed() => false,
    };
    match nodes.end_task(node, started).await? {
        Some(0) if is_whole => Ok(()),
        None | Some(0) => bail!("the input from {node} was not read to its end"),
        Some(status) => Err(SourceFailed {
            node: node.to_string(),
            status,
        }
        .into()),
    }
}

async fn copy(output: Option<ChildStdout>, sender: &Sender<Chunk>) -> Option<()> {
    let (mut output, mut buffer) = (output?, vec![0; CHUNK]);
    loop {
        match output.read(&mut buffer).await.ok()? {
            0 => return Some(()),
            length => sender.send(Ok(buffer[..length].to_vec())).await.ok()?,
        }
    }
}
