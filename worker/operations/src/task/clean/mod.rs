//! `windlass clean`: runs every component's task `leftovers`. Without words such a task lists what
//! it has left on its node. With words it judges those leftovers again, and removes them.

mod leftover;

use std::cmp::Reverse;
use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::join_all;
use tokio::sync::mpsc;
use windlass_adapters::node::{Nodes, TaskCall};
use windlass_engine::members::Machines;
use windlass_model::ids::NodeName;
use windlass_model::release::{ReleaseTask, TaskStage};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::escape::{clean, clean_lines};
use windlass_report::report::message::Step;

use super::catalog::{NodeTask, TaskCatalog};
use super::input::{Chunk, ReplayedInput};
use super::runner::{INTERRUPTED, cancel_on_signals, run_on_node};
use super::staged;
use crate::Exit;
use crate::checkout::Checkout;
use crate::component_need::ComponentNeed;
use leftover::{Leftover, LeftoverKind, choose, size};

const TASK: &str = "leftovers";
const LONGEST_LIST: usize = 16 << 20;

/// Without `names` or `caches`, the leftovers are only listed.
pub struct CleanOptions {
    pub names: Vec<String>,
    pub caches: bool,
    pub node: Option<NodeName>,
    pub yes: bool,
}

struct Cleanup<'a> {
    session: &'a Checkout,
    nodes: &'a Nodes,
    tasks: Vec<&'a NodeTask>,
    /// A sentence for each thing that was left undone. They are printed last.
    problems: Vec<String>,
}

#[tokio::main]
pub async fn run(session: &Checkout, options: &CleanOptions) -> Result<ExitCode> {
    let known = session.nodes_despite_errors()?;
    let (model, _) = known.context("the definitions have errors")?;
    let mut machines = Machines::from_model(&model);
    if let Some(node) = &options.node {
        ensure!(model.nodes.contains_key(node), "no node is named {node}");
        machines.order = vec![node.clone()];
    }
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let nodes = session.nodes(&model)?;
    let catalog = TaskCatalog::read(&nodes, &machines).await;
    let snapshot = session.snapshot(None)?;
    cancel_on_signals(session)?;
    let mut cleanup = Cleanup {
        session,
        nodes: &nodes,
        tasks: Vec::from_iter(catalog.tasks.iter().filter(|it| it.task.name == TASK)),
        problems: Vec::from_iter(
            machines
                .order
                .iter()
                .filter_map(|it| skipped(&catalog, &snapshot, it)),
        ),
    };
    let found = Box::pin(cleanup.list()).await;
    if session.cancel.is_cancelled() {
        return Ok(INTERRUPTED.into());
    }
    if options.caches || !options.names.is_empty() {
        Box::pin(cleanup.remove_chosen(&found, options)).await;
    } else if !cleanup.tasks.is_empty() {
        cleanup.show(&found, options);
    }
    Ok(cleanup.finish())
}

fn skipped(catalog: &TaskCatalog, snapshot: &Snapshot, node: &NodeName) -> Option<String> {
    if let Some((_, why)) = catalog.unreachable.iter().find(|(it, _)| it == node) {
        return Some(format!("Skipped: {why}"));
    }
    let mut tasks = catalog.tasks.iter();
    (!tasks.any(|it| it.node == *node && it.task.name == TASK)).then(|| {
        let why = match ComponentNeed::Key(&["tasks", TASK]).require(snapshot, "base") {
            Ok(()) => format!("the task `{TASK}` is not rolled out there"),
            Err(outdated) => outdated.to_string(),
        };
        format!("Skipped {node}: {why}. If its disk is too full for a roll, see `windlass help disk-space`.")
    })
}

/// The task as a step of this command, which asks the owner itself. The node must not refuse it
/// while a release is staged, because that roll may have failed for lack of room.
fn as_step(task: &ReleaseTask, stage: Option<TaskStage>) -> ReleaseTask {
    ReleaseTask {
        stage,
        confirm: None,
        on_each: false,
        ..task.clone()
    }
}

fn call<'a>(found: &'a NodeTask, task: &'a ReleaseTask, words: &'a [String]) -> TaskCall<'a> {
    TaskCall {
        node: &found.node,
        release: found.release,
        abandoned: None,
        task,
        // In memory, because the disk may be full.
        arguments: vec![("TMPDIR".to_owned(), "/run".to_owned())],
        words,
        has_terminal: false,
        is_recorded: false,
        is_captured: false,
    }
}

impl Cleanup<'_> {
    /// By node, the largest first. What a task has listed before it failed still counts.
    async fn list(&mut self) -> Vec<Leftover> {
        let reading = self.tasks.iter().map(|task| Box::pin(self.read(task)));
        let lists = join_all(reading).await;
        let mut found = Vec::new();
        for (NodeTask { node, task, .. }, (text, is_whole)) in self.tasks.iter().zip(lists) {
            let (component, before) = (&task.component, found.len());
            found.extend((text.lines()).filter_map(|line| Leftover::parse(node, component, line)));
            if !is_whole || found.len() - before != text.lines().count() {
                self.problems
                    .push(format!("Incomplete: the list of {component} on {node}."));
            }
        }
        found.sort_by_key(|it| (it.node.clone(), Reverse(it.bytes)));
        found
    }

    /// The task's output, and whether it has succeeded.
    async fn read(&self, found: &NodeTask) -> (String, bool) {
        let task = as_step(&found.task, Some(TaskStage::Input));
        let listing = call(found, &task, &[]);
        let (sender, mut chunks) = mpsc::channel::<Chunk>(1);
        let sending =
            async move { staged::send(self.session, self.nodes, &listing, &sender).await };
        // Dropping the receiver stops the task.
        let reading = self.session.cancel.run_until_cancelled(async move {
            let mut text = Vec::new();
            while text.len() < LONGEST_LIST
                && let Some(Ok(chunk)) = chunks.recv().await
            {
                text.extend(chunk);
            }
            text
        });
        let (sent, text) = tokio::join!(Box::pin(sending), reading);
        let text = String::from_utf8_lossy(&text.unwrap_or_default()).into_owned();
        (text, sent.is_ok())
    }

    fn table(&self, heading: &str, leftovers: &[&Leftover]) -> String {
        if leftovers.is_empty() {
            return String::new();
        }
        let rows = Vec::from_iter(leftovers.iter().map(|it| {
            let (name, reason) = (it.name.clone(), it.reason.clone());
            [it.node.to_string(), size(it.bytes), name, reason]
        }));
        let layout = self.session.console().layout();
        let table = layout.table(["NODE", "SIZE", "NAME", "WHY"], &rows);
        format!("{heading}\n{table}\n")
    }

    fn show(&self, found: &[Leftover], options: &CleanOptions) {
        let only = options.node.as_ref().map(|node| format!(" --node {node}"));
        let step = |text: &str, words: &str| {
            let only = only.as_deref().unwrap_or_default();
            Step::new(text).command(format!("windlass clean {words}{only}"))
        };
        let groups = [
            (
                LeftoverKind::Cache,
                "Caches, which can be downloaded or built again:",
                step("Remove all caches:", "--caches"),
            ),
            (
                LeftoverKind::Replaced,
                "Replaced data, whose successor is in use:",
                step("Remove by name:", "NAME"),
            ),
            (
                LeftoverKind::Kept,
                "Kept, and not offered:",
                Step::new("Other ways to make room:").command("windlass help disk-space"),
            ),
        ];
        let (mut text, mut steps) = (String::new(), Vec::new());
        for (kind, heading, step) in groups {
            let own = Vec::from_iter(found.iter().filter(|it| it.kind == kind));
            text += &self.table(heading, &own);
            steps.extend((!own.is_empty()).then_some(step));
        }
        if found.iter().all(|it| it.kind == LeftoverKind::Kept) {
            text += "Nothing was found that can be removed.\n";
        }
        let console = self.session.console();
        text += &console.layout().steps(&steps, false);
        console.text(&text);
    }

    async fn remove_chosen(&mut self, found: &[Leftover], options: &CleanOptions) {
        let (session, choice) = (self.session, choose(found, &options.names, options.caches));
        let refused = choice.refused.iter();
        self.problems.extend(
            refused.map(|it| format!("Not removed: {} on {}: {}.", it.name, it.node, it.reason)),
        );
        let unknown = choice.unknown.iter();
        self.problems.extend(
            unknown
                .map(|name| format!("No leftover is named {name}; `windlass clean` lists them.")),
        );
        if choice.removed.is_empty() {
            session.console().text("Nothing was removed.\n");
            return;
        }
        session
            .console()
            .text(&self.table("To remove:", &choice.removed));
        if choice
            .removed
            .iter()
            .any(|it| it.kind == LeftoverKind::Replaced)
        {
            let warning = "Replaced data can have rows and file versions that its successor lacks. They will be lost.";
            session.console().error(warning);
        }
        if !options.yes && !session.agrees("Remove them?").await {
            self.problems.push("Nothing was removed.".to_owned());
            return;
        }
        for task in self.tasks.clone() {
            let own = choice.removed.iter();
            let own = own.filter(|it| it.node == task.node && it.component == task.task.component);
            let names = Vec::from_iter(own.map(|it| it.name.clone()));
            if !names.is_empty() && !session.cancel.is_cancelled() {
                Box::pin(self.remove(task, &names)).await;
            }
        }
    }

    async fn remove(&mut self, found: &NodeTask, names: &[String]) {
        let (node, component) = (&found.node, &found.task.component);
        if found.is_in_turn {
            self.problems.push(format!(
                "Not removed: {} on {node}, which is in a roll. Try again when that has ended.",
                names.join(", ")
            ));
            return;
        }
        let console = self.session.console();
        console.note(&clean(&format!("{node}: {component}")));
        let task = as_step(&found.task, None);
        let (_, mut empty) = ReplayedInput::channel();
        let removal = call(found, &task, names);
        let ended = run_on_node(self.session, self.nodes, &removal, &mut empty).await;
        if let Err(error) = &ended {
            console.error(&clean_lines(&format!("error: {error:#}")));
        }
        if !matches!(ended, Ok(0)) {
            self.problems
                .push(format!("Incomplete: the removal by {component} on {node}."));
        }
    }

    fn finish(&self) -> ExitCode {
        if self.session.cancel.is_cancelled() {
            return INTERRUPTED.into();
        }
        if self.problems.is_empty() {
            return Exit::Done.into();
        }
        let text = clean_lines(&self.problems.join("\n"));
        self.session.console().error(&text);
        Exit::Findings.into()
    }
}
