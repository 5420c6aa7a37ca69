//! Binds a task's arguments, and asks before it runs.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;

use anyhow::anyhow;
use windlass_adapters::node::TaskCall;
use windlass_render::component::{bind_arguments, task_usage};
use windlass_report::report::escape::clean_lines;

use super::catalog::NodeTask;
use super::options::TaskOptions;
use crate::checkout::Checkout;

pub(super) fn call<'a>(
    session: &Checkout,
    found: &'a NodeTask,
    args: &'a TaskOptions,
) -> anyhow::Result<TaskCall<'a>> {
    let task = &found.task;
    let arguments = bind_arguments(task, &args.arguments)
        .map_err(|error| anyhow!("{error}\nusage: {} [-- WORD…]", task_usage(task)))?;
    // A terminal merges both outputs, so a redirected standard error would stay empty.
    let is_on_terminal = session.console().is_interactive() && std::io::stderr().is_terminal();
    Ok(TaskCall {
        node: &found.node,
        release: found.release,
        abandoned: found.abandoned.as_deref(),
        task,
        arguments,
        words: &args.words,
        has_terminal: task.terminal && is_on_terminal,
        is_recorded: task.at.is_some() && args.arguments.is_empty() && args.words.is_empty(),
        is_captured: false,
    })
}

/// Asks once for all nodes, before any of them reads standard input.
pub(super) async fn is_confirmed(
    session: &Checkout,
    calls: &[TaskCall<'_>],
    on_each: bool,
) -> bool {
    let warnings = calls.iter().filter_map(|call| call.task.confirm.as_deref());
    let warnings: BTreeSet<&str> = warnings.collect();
    for warning in &warnings {
        session.console().error(&clean_lines(warning.trim()));
    }
    let nodes = Vec::from_iter(calls.iter().map(|call| call.node.as_str()));
    let nodes = nodes.join(if on_each {
        ", then on "
    } else {
        ", or else on "
    });
    warnings.is_empty() || session.agrees(format!("Run it on {nodes}?")).await
}
