//! Which task the owner wants to run, and how.

use anyhow::Result;
use windlass_model::ids::{ComponentName, NodeName};

use crate::checkout::Checkout;
use crate::component_need::ComponentNeed;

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

impl TaskOptions {
    /// Fails if the repository's component is too old for the task or for its named arguments.
    /// Call it only after the nodes have turned out to lack one, because a checkout may be behind them.
    pub(super) fn require_declared(&self, session: &Checkout) -> Result<()> {
        let (Some(component), Some(task)) = (&self.component, &self.task) else {
            return Ok(());
        };
        let (snapshot, component) = (session.snapshot(None)?, component.as_str());
        ComponentNeed::Key(&["tasks", task.as_str()]).require(&snapshot, component)?;
        for (name, _) in self.arguments.iter().filter_map(|it| it.split_once('=')) {
            ComponentNeed::Key(&["tasks", task.as_str(), "args", name])
                .require(&snapshot, component)?;
        }
        Ok(())
    }
}
