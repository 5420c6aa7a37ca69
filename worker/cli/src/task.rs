//! The arguments of `windlass run`.

use clap::Args;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_operations::task::TaskOptions;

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
