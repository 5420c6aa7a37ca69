//! The arguments of `windlass run`.

use clap::Args;
use windlass_model::ids::{ComponentName, NodeName};

#[derive(Debug, Args)]
pub(crate) struct RunArgs {
    /// The component; without one, all tasks are listed.
    pub(crate) component: Option<ComponentName>,
    /// Its task; without one, the component's tasks are listed.
    pub(crate) task: Option<String>,
    /// The task's arguments: values in their order, or NAME=VALUE.
    #[arg(value_name = "ARG")]
    pub(crate) arguments: Vec<String>,
    /// Only this node (default: the first that has the task, or each for a task with `on_each`).
    #[arg(long)]
    pub(crate) node: Option<NodeName>,
    /// Do not ask before a task with `confirm`.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Passed to the task unchanged, as "$@".
    #[arg(last = true, value_name = "WORD", requires = "task")]
    pub(crate) words: Vec<String>,
}
