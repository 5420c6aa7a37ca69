//! Tasks whose output is data for this program. Such a task prints one line when it has found what
//! it needs on its node, and otherwise passes to the next.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::process::{ChildStdin, ChildStdout};
use windlass_adapters::node::{Nodes, StartedTask};
use windlass_engine::members::Machines;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::escape::clean;

use super::calls::call;
use super::catalog::{NodeTask, TaskCatalog};
use super::input::ReplayedInput;
use super::options::TaskOptions;
use super::runner::{NOT_HERE, cancel_on_signals, run_on_node};
use crate::checkout::Checkout;

const LONGEST_HEADER: u64 = 64 * 1024;

/// Must be ended with `close` or `finish`.
pub(crate) struct TaskStream {
    pub(crate) node: NodeName,
    pub(crate) header: String,
    pub(crate) input: ChildStdin,
    pub(crate) output: BufReader<ChildStdout>,
    nodes: Arc<Nodes>,
    started: StartedTask,
}

/// The nodes to try, in this order.
pub(crate) fn candidates(model: &Model, only: Option<&NodeName>) -> Result<Machines> {
    let mut machines = Machines::from_model(model);
    if let Some(node) = only {
        ensure!(model.nodes.contains_key(node), "no node is named {node}");
        machines.order = vec![node.clone()];
    }
    Ok(machines)
}

/// The task in the release that the node runs now. The error says why the node cannot be used.
async fn task_on(
    nodes: &Nodes,
    machines: &Machines,
    node: &NodeName,
    options: &TaskOptions,
) -> Result<Option<NodeTask>, String> {
    let mut only = machines.clone();
    only.order = vec![node.clone()];
    let mut catalog = TaskCatalog::read(nodes, &only).await;
    if let Some((_, why)) = catalog.unreachable.pop() {
        return Err(why);
    }
    Ok(catalog.tasks.into_iter().find(|found| {
        options.component.as_ref() == Some(&found.task.component)
            && options.task.as_ref() == Some(&found.task.name)
    }))
}

impl TaskStream {
    /// On the first node that takes the task. `lacking` says what it means if none does.
    pub(crate) async fn open(
        session: &Checkout,
        nodes: &Arc<Nodes>,
        machines: &Machines,
        options: &TaskOptions,
        lacking: &str,
    ) -> Result<Self> {
        let (mut reasons, mut is_rolled_out) = (Vec::new(), false);
        for node in &machines.order {
            ensure!(!session.cancel.is_cancelled(), "interrupted");
            match task_on(nodes, machines, node, options).await {
                Ok(None) => {}
                Ok(Some(found)) => {
                    is_rolled_out = true;
                    if let Some(stream) = Self::start(session, nodes, &found, options).await? {
                        return Ok(stream);
                    }
                }
                Err(why) => reasons.push(clean(&why)),
            }
        }
        if !is_rolled_out && reasons.len() < machines.order.len() {
            options.require_declared(session)?;
            reasons.push("The task for this is not rolled out to any reachable node.".to_owned());
        }
        reasons.insert(0, lacking.to_owned());
        bail!(reasons.join("\n"))
    }

    /// `None` if the task passes to the next node.
    async fn start(
        session: &Checkout,
        nodes: &Arc<Nodes>,
        found: &NodeTask,
        options: &TaskOptions,
    ) -> Result<Option<Self>> {
        let mut bound = call(session, found, options)?;
        bound.is_captured = true;
        let mut started = nodes.start_task(&bound).await?;
        let pipes = started.ssh.stdin.take().zip(started.ssh.stdout.take());
        let (input, output) = pipes.context("ssh has no pipes")?;
        let mut stream = Self {
            node: found.node.clone(),
            header: String::new(),
            input,
            output: BufReader::new(output),
            nodes: Arc::clone(nodes),
            started,
        };
        let mut head = (&mut stream.output).take(LONGEST_HEADER);
        let reading = head.read_line(&mut stream.header);
        session.cancel.run_until_cancelled(reading).await;
        if stream.header.ends_with('\n') {
            return Ok(Some(stream));
        }
        match stream.close().await {
            Some(NOT_HERE) | None => Ok(None),
            Some(status) => bail!("the task on {} ended with status {status}", found.node),
        }
    }

    /// Stops the task if it still runs. Returns its exit status if it had ended.
    pub(crate) async fn close(self) -> Option<u8> {
        drop((self.input, self.output));
        let ended = self.nodes.end_task(&self.node, self.started).await;
        ended.ok().flatten()
    }

    /// After the end of its output: whether the task has succeeded, and the connection lost nothing.
    pub(crate) async fn finish(mut self) -> bool {
        let is_whole = self.started.ssh.wait().await.is_ok_and(|it| it.success());
        self.close().await == Some(0) && is_whole
    }
}

/// Runs a task on the node that takes the task `locator`. So the task's own exit status 75, which
/// may be that of an owner's command, does not run it a second time elsewhere.
#[tokio::main]
pub async fn run_located(
    session: &Checkout,
    locator: &TaskOptions,
    options: &TaskOptions,
) -> Result<ExitCode> {
    let known = session.nodes_despite_errors()?;
    let (model, _) = known.context("the definitions have errors")?;
    let machines = candidates(&model, options.node.as_ref())?;
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let nodes = session.nodes(&model)?;
    cancel_on_signals(session)?;
    let lacking = "no reachable node can run this service";
    let located = Box::pin(TaskStream::open(
        session, &nodes, &machines, locator, lacking,
    ))
    .await?;
    let node = located.node.clone();
    located.finish().await;
    let found = task_on(&nodes, &machines, &node, options).await;
    let found = found.map_err(anyhow::Error::msg)?;
    let found = found.with_context(|| format!("{node} has another release by now; try again"))?;
    let (bound, mut input) = (call(session, &found, options)?, ReplayedInput::default());
    let status = Box::pin(run_on_node(session, &nodes, &bound, &mut input)).await?;
    Ok(status.into())
}
