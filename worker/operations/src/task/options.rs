//! Which task the owner wants to run, and how.

use windlass_model::ids::{ComponentName, NodeName};

/// Without both a component and a task, the tasks are listed.
#[derive(Default)]
pub struct TaskOptions {
    pub component: Option<ComponentName>,
    pub task: Option<String>,
    /// Values in their order, or `NAME=VALUE`.
    pub arguments: Vec<String>,
    pub node: Option<NodeName>,
    pub yes: bool,
    /// Passed to the task unchanged.
    pub words: Vec<String>,
}
