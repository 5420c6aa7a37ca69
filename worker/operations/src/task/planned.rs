//! Tasks that `input.plan` divides into steps on several nodes. A plan carries no commands: each
//! step runs the task's own text, with a value in `$WINDLASS_STEP`.

use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use tokio::sync::mpsc;
use windlass_adapters::node::{Nodes, TaskCall};
use windlass_engine::members::Machines;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_model::release::{ReleaseTask, TaskStage};
use windlass_report::report::escape::clean_lines;

use super::catalog::{NodeTask, TaskCatalog};
use super::input::{Chunk, ReplayedInput};
use super::options::TaskOptions;
use super::staged::{self, SourceFailed};
use super::{peers, rolls, runner};
use crate::checkout::Checkout;

const LONGEST_PLAN: usize = 16 << 20;

/// Repeats the cluster's last roll, and blocks until it has ended.
pub(crate) type RetryRoll<'a> = &'a dyn Fn(&ClusterName) -> Result<ExitCode>;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct TaskPlan {
    /// The task first runs as it would without a plan.
    plain: bool,
    groups: Vec<StepGroup>,
}

/// It ends at its first failure, and the next group follows.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct StepGroup {
    prepare: Vec<TaskStep>,
    run: Vec<TaskStep>,
    /// They follow a failure or an interruption in `run`.
    recover: Vec<TaskStep>,
    /// Its failure does not fail the task.
    optional: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct TaskStep {
    value: String,
    nodes: Vec<NodeName>,
    on_each: bool,
    /// It runs this component's task of the same name, by default on any node that has it.
    component: Option<ComponentName>,
    /// Both steps run `input.run`, and each reads the other's output.
    peer: Option<Box<Self>>,
    /// It repeats the roll, and runs nothing on a node.
    retry: bool,
    /// Tells the operator where things stand if it fails.
    on_failure: String,
}

struct PlannedRun<'a> {
    session: &'a Checkout,
    nodes: &'a Nodes,
    catalog: &'a TaskCatalog,
    /// Replaces `catalog` after a roll, and in a recovery.
    reread: Option<TaskCatalog>,
    /// The task on each node that has it.
    found: &'a [&'a NodeTask],
    planner: &'a NodeTask,
    task: &'a ReleaseTask,
    args: &'a TaskOptions,
    id: String,
    model: &'a Model,
    retry: Option<RetryRoll<'a>>,
}

pub(super) async fn run(
    session: &Checkout,
    nodes: &Nodes,
    model: &Model,
    catalog: &TaskCatalog,
    found: &[&NodeTask],
    args: &TaskOptions,
    retry: Option<RetryRoll<'_>>,
) -> Result<ExitCode> {
    let task = &found.first().context("no node has the task")?.task;
    Box::pin(rolls::await_end(session, nodes, found)).await?;
    if session.cancel.is_cancelled() {
        return Ok(runner::INTERRUPTED.into());
    }
    // `--node` chooses where the task runs, not where its input comes from.
    let whole;
    let sources = if task.has_input && args.node.is_some() {
        whole = TaskCatalog::read(nodes, &Machines::from_model(model)).await;
        &whole
    } else {
        catalog
    };
    let plain = |source| {
        let input = (sources, source);
        Box::pin(staged::run(session, nodes, catalog, input, found, args))
    };
    let planners = sources.stage(task, TaskStage::Plan);
    let Some(planner) = planners.first() else {
        return plain(None).await;
    };
    let mut run = PlannedRun {
        session,
        nodes,
        catalog: sources,
        reread: None,
        found,
        planner,
        task,
        args,
        id: uuid::Uuid::new_v4().simple().to_string(),
        model,
        retry,
    };
    let plan = match Box::pin(run.find_plan(&planners)).await {
        Ok(plan) => plan,
        Err(error) => return Ok(error.downcast::<SourceFailed>()?.status.into()),
    };
    ensure!(
        plan.plain || plan.groups.is_empty() || args.node.is_none(),
        "the steps of this task choose their nodes: omit --node"
    );
    if plan.plain {
        let status = plain(Some(&run.planner.node)).await?;
        if status != ExitCode::SUCCESS {
            return Ok(status);
        }
    }
    let mut result = 0;
    for group in &plan.groups {
        let status = Box::pin(run.group(group)).await;
        if session.cancel.is_cancelled() {
            return Ok(runner::INTERRUPTED.into());
        }
        if result == 0 && !group.optional {
            result = status;
        }
    }
    Ok(result.into())
}

impl<'a> PlannedRun<'a> {
    /// A node may leave the task to the next, as a backup store does that lacks the snapshots.
    /// If all do, the first must plan.
    async fn find_plan(&mut self, planners: &[&'a NodeTask]) -> Result<TaskPlan> {
        let declines = |failed: &SourceFailed| failed.status == runner::NOT_HERE;
        let first = self.planner;
        for planner in planners.iter().filter(|_| planners.len() > 1) {
            self.planner = planner;
            match Box::pin(self.read_plan(true)).await {
                Err(error) if error.downcast_ref().is_some_and(declines) => {}
                plan => return plan,
            }
        }
        self.planner = first;
        Box::pin(self.read_plan(false)).await
    }

    async fn read_plan(&self, has_next: bool) -> Result<TaskPlan> {
        let mut calls = staged::bind(self.session, &[self.planner], self.args, &self.id)?;
        for call in calls.iter_mut().filter(|_| has_next) {
            call.arguments
                .push(("WINDLASS_HAS_NEXT".into(), "yes".into()));
        }
        let (sender, mut chunks) = mpsc::channel::<Chunk>(1);
        let sending =
            async move { staged::send(self.session, self.nodes, &calls[0], &sender).await };
        // Dropping the receiver stops the command.
        let reading = self.session.cancel.run_until_cancelled(async move {
            let mut text = Vec::new();
            while text.len() < LONGEST_PLAN
                && let Some(Ok(chunk)) = chunks.recv().await
            {
                text.extend(chunk);
            }
            text
        });
        let (sent, text) = tokio::join!(Box::pin(sending), reading);
        sent?;
        serde_json::from_slice(&text.unwrap_or_default())
            .with_context(|| format!("the plan from {} is malformed", self.planner.node))
    }

    async fn group(&mut self, group: &StepGroup) -> u8 {
        let status = self.steps(&group.prepare, Some(TaskStage::Prepare)).await;
        if status != 0 {
            return status;
        }
        let asks = !self.args.yes && !group.prepare.is_empty();
        if let Some(warning) = self.task.confirm.as_ref().filter(|_| asks) {
            // A roll may have begun during the preparation. If it does not end, the first step fails.
            drop(Box::pin(rolls::await_end(self.session, self.nodes, self.found)).await);
            if self.session.cancel.is_cancelled() {
                return runner::INTERRUPTED;
            }
            self.session.console().error(&clean_lines(warning.trim()));
            if !self.session.agrees("Continue?").await {
                self.session.console().error("The task was not run.");
                return 1;
            }
        }
        let status = self.steps(&group.run, None).await;
        if status != 0 && !group.recover.is_empty() {
            Box::pin(self.recover(&group.recover)).await;
        }
        status
    }

    /// Only a further signal ends these steps, because they start what the others have stopped.
    async fn recover(&mut self, steps: &[TaskStep]) {
        let (session, output) = (self.session.uncancelled(), self.session.console());
        if let Err(error) = runner::cancel_on_signals(&session) {
            output.error(&format!("warning: cannot handle signals: {error}"));
        }
        if self.session.cancel.is_cancelled() {
            output.error("Interrupted. Starting the stopped services again; please wait.");
        }
        // A node may have become unreachable.
        let machines = Machines::from_model(self.model);
        let mut recovery = PlannedRun {
            session: &session,
            reread: Some(Box::pin(TaskCatalog::read(self.nodes, &machines)).await),
            id: self.id.clone(),
            ..*self
        };
        recovery.steps(steps, None).await;
        self.reread = recovery.reread;
    }

    async fn steps(&mut self, steps: &[TaskStep], stage: Option<TaskStage>) -> u8 {
        let output = self.session.console();
        for step in steps {
            let ended = Box::pin(self.step(step, stage)).await;
            let status = ended.unwrap_or_else(|error| {
                output.error(&clean_lines(&format!("error: {error:#}")));
                1
            });
            if status != 0 {
                output.error(&clean_lines(&step.on_failure));
                return status;
            }
        }
        0
    }

    async fn step(&mut self, step: &TaskStep, stage: Option<TaskStage>) -> Result<u8> {
        let (session, nodes) = (self.session, self.nodes);
        if session.cancel.is_cancelled() {
            return Ok(runner::INTERRUPTED);
        }
        if step.retry {
            let retry = self.retry.context("this command cannot repeat a roll")?;
            let exit = tokio::task::block_in_place(|| retry(&self.model.cluster.name));
            self.reread = Some(TaskCatalog::read(nodes, &Machines::from_model(self.model)).await);
            return Ok(u8::from(exit? != ExitCode::SUCCESS));
        }
        if let Some(peer) = &step.peer {
            let calls = self.calls(step, Some(TaskStage::Input), &step.nodes)?;
            let others = self.calls(peer, Some(TaskStage::Input), &peer.nodes)?;
            return Box::pin(peers::run(session, nodes, &calls[0], &others[0])).await;
        }
        let calls = self.calls(step, stage, &step.nodes)?;
        let (status, _) = if stage.is_some() {
            let planner = std::slice::from_ref(&self.planner.node);
            let sources = self.calls(step, Some(TaskStage::Input), planner)?;
            staged::run_fed(session, nodes, &calls, sources.first()).await?
        } else {
            let (_, empty) = ReplayedInput::channel();
            runner::run(session, nodes, &calls, step.on_each, empty).await?
        };
        Ok(status)
    }

    fn calls(
        &self,
        step: &TaskStep,
        stage: Option<TaskStage>,
        nodes: &[NodeName],
    ) -> Result<Vec<TaskCall<'_>>> {
        let catalog = self.reread.as_ref().unwrap_or(self.catalog);
        let wanted = match &step.component {
            Some(component) => namesake(catalog, component, &self.task.name)?,
            None => self.task,
        };
        let is_anywhere = step.component.is_some() && nodes.is_empty();
        let mut found = match stage {
            Some(stage) => catalog.stage(wanted, stage),
            None => Vec::from_iter(&catalog.tasks),
        };
        // An earlier release of the task would ignore the step, and do its whole work.
        found.retain(|NodeTask { node, task, .. }| {
            task.id() == wanted.id() && task.has_plan && (is_anywhere || nodes.contains(node))
        });
        ensure!(
            !found.is_empty(),
            "this step needs {}, which is unreachable or runs an earlier release",
            Vec::from_iter(nodes.iter().map(NodeName::as_str)).join(" or ")
        );
        let mut calls = staged::bind(self.session, &found, self.args, &self.id)?;
        for call in &mut calls {
            let variable = ("WINDLASS_STEP".into(), step.value.clone());
            call.arguments.push(variable);
        }
        Ok(calls)
    }
}

fn namesake<'a>(
    catalog: &'a TaskCatalog,
    component: &ComponentName,
    name: &str,
) -> Result<&'a ReleaseTask> {
    let mut tasks = catalog.tasks.iter().map(|found| &found.task);
    let task = tasks.find(|task| task.component == *component && task.name == name);
    task.with_context(|| format!("no reachable node has the task `{name}` of {component}"))
}
