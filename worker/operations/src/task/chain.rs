//! Runs several tasks in a row, each on every reachable node that has it. A failure stops neither
//! the other nodes nor the later tasks, and is reported at the end.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use windlass_adapters::node::Nodes;
use windlass_engine::members::Machines;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_render::component::{self, Components};
use windlass_report::report::escape::clean_lines;

use super::calls::{call, is_confirmed};
use super::catalog::{NodeTask, TaskCatalog};
use super::input::ReplayedInput;
use super::options::TaskOptions;
use super::rolls;
use super::runner::{INTERRUPTED, cancel_on_signals, run_on_node};
use crate::Exit;
use crate::checkout::Checkout;

pub(crate) struct TaskChain<'a> {
    session: &'a Checkout,
    model: Arc<Model>,
    components: Components,
    nodes: Arc<Nodes>,
    catalog: TaskCatalog,
    /// The names of the failed tasks, with their nodes.
    failed: Vec<(&'static str, NodeName)>,
}

impl<'a> TaskChain<'a> {
    pub(crate) async fn open(session: &'a Checkout) -> Result<Self> {
        let known = session.nodes_despite_errors()?;
        let (model, _) = known.context("the definitions have errors")?;
        session.ssh_key().map_err(anyhow::Error::msg)?;
        let nodes = session.nodes(&model)?;
        let catalog = TaskCatalog::read(&nodes, &Machines::from_model(&model)).await;
        cancel_on_signals(session)?;
        Ok(Self {
            session,
            model,
            components: component::load(&*session.snapshot(None)?).0,
            nodes,
            catalog,
            failed: Vec::new(),
        })
    }

    pub(crate) fn has(&self, component: &str, task: &str) -> bool {
        !self.catalog.named(component, task).is_empty()
    }

    /// Waits until no roll keeps the nodes from running this task.
    pub(crate) async fn await_rolls(&mut self, component: &str, task: &str) -> Result<()> {
        let found = self.catalog.named(component, task);
        if Box::pin(rolls::await_end(self.session, &self.nodes, &found)).await? {
            let machines = Machines::from_model(&self.model);
            self.catalog = Box::pin(TaskCatalog::read(&self.nodes, &machines)).await;
        }
        Ok(())
    }

    /// The nodes that have the component in the checkout, which need not be rolled out.
    pub(crate) fn defined_on(&self, component: &str) -> Vec<NodeName> {
        let folder = self.components.get(component);
        folder.map(|it| it.nodes(&self.model)).unwrap_or_default()
    }

    /// A sentence for each of those nodes that cannot be used.
    pub(crate) fn unreachable(&self, component: &str) -> Vec<&str> {
        let nodes = self.defined_on(component);
        let all = self.catalog.unreachable.iter();
        all.filter(|(node, _)| nodes.contains(node))
            .map(|(_, why)| why.as_str())
            .collect()
    }

    /// The task may meet its timer's run, so it needs locks of its own.
    pub(crate) async fn run(
        &mut self,
        component: &str,
        task: &'static str,
        argument: Option<String>,
    ) {
        Box::pin(self.on_each(component, task, argument, false)).await;
    }

    /// The result opens or ends the task's alert, as that of a scheduled run does.
    pub(crate) async fn run_recorded(&mut self, component: &str, task: &'static str) {
        Box::pin(self.on_each(component, task, None, true)).await;
    }

    async fn on_each(
        &mut self,
        component: &str,
        task: &'static str,
        argument: Option<String>,
        is_recorded: bool,
    ) {
        let console = self.session.console();
        let options = TaskOptions {
            arguments: Vec::from_iter(argument),
            ..TaskOptions::default()
        };
        for found in self.catalog.named(component, task) {
            if self.session.cancel.is_cancelled() {
                return;
            }
            console.note(&format!("{}: {task}", found.node));
            let ended = self.succeeds(found, &options, is_recorded).await;
            if let Err(error) = &ended {
                console.error(&clean_lines(&format!("error: {error:#}")));
            }
            if !matches!(ended, Ok(true)) {
                self.failed.push((task, found.node.clone()));
            }
        }
    }

    async fn succeeds(
        &self,
        found: &NodeTask,
        options: &TaskOptions,
        is_recorded: bool,
    ) -> Result<bool> {
        let mut bound = call(self.session, found, options)?;
        bound.is_recorded &= is_recorded;
        let (_, mut empty) = ReplayedInput::channel();
        Ok(
            is_confirmed(self.session, std::slice::from_ref(&bound), false).await
                && run_on_node(self.session, &self.nodes, &bound, &mut empty).await? == 0,
        )
    }

    /// Reports the failed tasks, and the unreachable nodes of `component`.
    pub(crate) fn finish(&self, component: &str) -> ExitCode {
        if self.session.cancel.is_cancelled() {
            return INTERRUPTED.into();
        }
        let skipped = self.unreachable(component).into_iter();
        let mut lines = Vec::from_iter(skipped.map(|why| format!("Skipped: {why}")));
        let failed = self.failed.iter();
        lines.extend(failed.map(|(task, node)| format!("Incomplete: {task} on {node}.")));
        if lines.is_empty() {
            return Exit::Done.into();
        }
        let text = clean_lines(&lines.join("\n"));
        self.session.console().error(&text);
        Exit::Findings.into()
    }
}
