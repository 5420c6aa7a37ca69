//! The tasks of the releases that the nodes have confirmed.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use futures_util::future::join_all;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeReader as _;
use windlass_engine::members::Machines;
use windlass_engine::observed::{TurnRecord, TurnRecordPhase, UnusableRelease};
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::{ReleaseTask, TaskStage};
use windlass_render::component::{argument_help, task_usage};
use windlass_report::report::escape::clean;

pub(super) struct NodeTask {
    pub(super) node: NodeName,
    pub(super) release: Digest,
    pub(super) is_in_turn: bool,
    pub(super) abandoned: Option<String>,
    pub(super) task: ReleaseTask,
}

#[derive(Default)]
pub(super) struct TaskCatalog {
    /// In the order of the nodes.
    pub(super) tasks: Vec<NodeTask>,
    /// Their `input` and `prepare`.
    stages: Vec<NodeTask>,
    /// Each with a sentence that names it and the reason.
    pub(super) unreachable: Vec<(NodeName, String)>,
}

impl TaskCatalog {
    pub(super) async fn read(nodes: &Nodes, machines: &Machines) -> Self {
        let states = join_all(machines.order.iter().map(|node| nodes.glance(node))).await;
        let turns = states
            .iter()
            .flatten()
            .filter_map(|state| state.latest_turn.clone());
        let turns = Vec::from_iter(turns);
        let mut catalog = Self::default();
        for (node, state) in machines.order.iter().zip(states) {
            let state = state.map_err(|error| error.to_string());
            let state = state.and_then(|state| match &state.cluster {
                Some(other) if !machines.cluster.contains(other) => {
                    Err(format!("{node} belongs to the cluster {other}"))
                }
                _ => match UnusableRelease::of(&state) {
                    Some(unusable) => Err(unusable.to_string()),
                    None => Ok(state),
                },
            });
            match state {
                Err(why) => catalog.unreachable.push((node.clone(), why)),
                Ok(state) => {
                    let Some(release) = &state.current else {
                        continue;
                    };
                    let tasks = release.tasks.iter().cloned();
                    catalog.tasks.extend(tasks.map(|task| NodeTask {
                        node: node.clone(),
                        release: release.digest,
                        is_in_turn: state.is_changing(),
                        abandoned: abandoned(state.latest_turn.as_ref(), &turns),
                        task,
                    }));
                }
            }
        }
        let all = std::mem::take(&mut catalog.tasks).into_iter();
        (catalog.stages, catalog.tasks) = all.partition(|it| it.task.stage.is_some());
        catalog
    }

    /// The task on all nodes that have it.
    pub(super) fn named(&self, component: &str, name: &str) -> Vec<&NodeTask> {
        let is_wanted =
            |it: &&NodeTask| it.task.component.as_str() == component && it.task.name == name;
        self.tasks.iter().filter(is_wanted).collect()
    }

    /// On all nodes that have it.
    pub(super) fn stage(&self, of: &ReleaseTask, stage: TaskStage) -> Vec<&NodeTask> {
        let is_wanted = |it: &&NodeTask| it.task.stage == Some(stage) && it.task.id() == of.id();
        self.stages.iter().filter(is_wanted).collect()
    }

    /// Usage, description and nodes of each task; with a component, also the arguments.
    pub(super) fn list(&self, component: Option<&ComponentName>) -> String {
        let mut by_usage: BTreeMap<String, (&ReleaseTask, Vec<&str>)> = BTreeMap::new();
        for NodeTask { node, task, .. } in &self.tasks {
            if component.is_none_or(|name| *name == task.component) {
                let (_, nodes) = by_usage
                    .entry(task_usage(task))
                    .or_insert((task, Vec::new()));
                nodes.push(node.as_str());
            }
        }
        let mut text = String::new();
        for (usage, (task, nodes)) in by_usage {
            let mut lines = Vec::from_iter(task.description.lines().map(str::to_owned));
            lines.extend(component.iter().flat_map(|_| argument_help(task)));
            lines.push(where_and_when(task, &nodes));
            let _ = writeln!(text, "{}", clean(&usage));
            for line in lines {
                let _ = writeln!(text, "    {}", clean(&line));
            }
        }
        text
    }
}

/// The token of a staged turn that never begins, because its roll was rolled back on another node.
pub(super) fn abandoned(turn: Option<&TurnRecord>, of_all_nodes: &[TurnRecord]) -> Option<String> {
    let staged = turn.filter(|turn| turn.phase == TurnRecordPhase::Staged)?;
    let ends_it = |other: &TurnRecord| {
        other.phase == TurnRecordPhase::RolledBack && other.fence >= staged.fence
    };
    of_all_nodes
        .iter()
        .any(ends_it)
        .then(|| staged.token.clone())
}

fn where_and_when(task: &ReleaseTask, nodes: &[&str]) -> String {
    let which = match nodes {
        [_] => "",
        _ if task.on_each || task.turn => "each of ",
        _ => "one of ",
    };
    let mut text = format!("Runs on {which}{}.", nodes.join(", "));
    text.extend(task.confirm.as_ref().map(|_| " Asks first."));
    text.extend(task.at.as_ref().map(|at| format!(" Scheduled: {at}.")));
    text
}
