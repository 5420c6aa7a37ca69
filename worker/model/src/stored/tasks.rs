//! A release stores its tasks as the actions of a component that does not exist: never due, and a
//! comment to a shell.

use crate::ids::ComponentName;
use crate::release::{
    Apply, ReleaseComponent, ReleaseMeta, ReleaseTask, TASK_RECORDS, TIMERS_COMPONENT,
    empty_component,
};

const TASKS_COMPONENT: &str = "windlass-tasks";
const COMMENT: &str = "# ";

impl ReleaseMeta {
    /// The components in their stored form, which the digests cover.
    pub fn stored_components(&self) -> Vec<ReleaseComponent> {
        let (before, after) = self.components_around_tasks();
        [before, component(&self.tasks).as_slice(), after].concat()
    }
}

pub(super) fn is_tasks(component: &ReleaseComponent) -> bool {
    component.name.as_str() == TASKS_COMPONENT
}

/// Removes the tasks from the stored components.
pub(super) fn take(components: &mut Vec<ReleaseComponent>) -> Vec<ReleaseTask> {
    let stored = components.extract_if(.., |component| is_tasks(component));
    let tasks = stored.flat_map(|component| component.apply);
    let tasks = tasks.filter_map(|action| {
        serde_json::from_str(action.command.run.body.strip_prefix(COMMENT)?).ok()
    });
    tasks.collect()
}

fn component(tasks: &[ReleaseTask]) -> Option<ReleaseComponent> {
    let name = TASKS_COMPONENT.parse().ok()?;
    (!tasks.is_empty()).then(|| ReleaseComponent {
        apply: tasks.iter().map(action).collect(),
        ..empty_component(name)
    })
}

fn action(task: &ReleaseTask) -> Apply {
    let json = serde_json::to_string(task).unwrap_or_default();
    Apply {
        when: vec![TASK_RECORDS.to_owned()],
        alone: true,
        once: false,
        command: task.command(&format!("{COMMENT}{json}")),
    }
}

/// No owner's component may have such a name.
pub fn is_reserved_for_tasks(name: &ComponentName) -> bool {
    [TASKS_COMPONENT, TIMERS_COMPONENT].contains(&name.as_str())
}
