//! `windlass run`: its arguments, and the roll that a task can repeat.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::Args;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};
use windlass_operations::remote_worker::{WorkerLink, has_worker};
use windlass_operations::runtime::runtime;
use windlass_operations::task::{self, TaskOptions};

use super::args::RollArgs;
use super::candidate::HEAD;
use super::options::Global;
use super::session::Session;
use super::{roll, wait, worker, worker_checkout};

#[derive(Debug, Args)]
pub(crate) struct RunArgs {
    /// The component; without one, all tasks are listed.
    component: Option<ComponentName>,
    /// Its task; without one, the component's tasks are listed.
    task: Option<String>,
    /// The task's arguments: values in their order, or NAME=VALUE.
    #[arg(value_name = "ARG")]
    arguments: Vec<String>,
    /// Only this node (default: the first that has the task, or each for a task with `on_each`).
    #[arg(long)]
    node: Option<NodeName>,
    /// Do not ask before a task with `confirm`.
    #[arg(short, long)]
    yes: bool,
    /// Passed to the task unchanged, as "$@".
    #[arg(last = true, value_name = "WORD", requires = "task")]
    words: Vec<String>,
}

impl From<RunArgs> for TaskOptions {
    fn from(args: RunArgs) -> Self {
        Self {
            component: args.component,
            task: args.task,
            arguments: args.arguments,
            node: args.node,
            yes: args.yes,
            words: args.words,
        }
    }
}

pub(super) fn run(session: &Session<'_>, global: &Global, args: RunArgs) -> Result<ExitCode> {
    let options = TaskOptions::from(args);
    let retry = |cluster: &ClusterName| retry(session, global, cluster.as_str(), options.yes);
    task::run_for_owner(session, &options, &retry)
}

/// Follows the roll, so it omits the worker's reply, which tells how to do that.
pub(super) fn retry(
    session: &Session<'_>,
    global: &Global,
    cluster: &str,
    yes: bool,
) -> Result<ExitCode> {
    let given = std::env::var_os("WINDLASS_CONFIG").map(PathBuf::from);
    if let Some(config) = given.or_else(|| worker_checkout::config_path(global)) {
        worker::request_retry(&config, Some(cluster))?;
    } else if has_worker(session) {
        WorkerLink::open(session)?
            .windlass_output(&["retry".into(), cluster.into()])
            .context("the worker does not repeat the roll")?;
    } else {
        // In the task's session, a roll would take the first Ctrl-C for the second.
        let session = Session::new(global, session.output, session.built_in());
        let what = RollArgs {
            rev: HEAD.to_owned(),
            retry: true,
        };
        let rolling = Box::pin(roll::roll(&session, &what, false, yes));
        return Ok(runtime()?.block_on(rolling)?.into());
    }
    wait::run(global, session.output, session.built_in(), None)
}
