//! A release stores its tasks as the actions of a component that does not exist: never due, and a
//! comment to a shell. Among the steps that a review shows, a task is an action with a task's label.

use crate::ids::ComponentName;
use crate::release::{
    Apply, Part, ReleaseComponent, ReleaseMeta, ReleaseTask, TASK_RECORDS, TIMERS_COMPONENT,
    TaskStage, empty_component,
};

pub const TASKS_COMPONENT: &str = "windlass-tasks";
const COMMENT: &str = "# ";
const LABEL: &str = "windlass run ";

/// What an entry of a release's `components` is.
#[derive(Debug, Clone, Copy)]
pub enum ComponentKind<'a> {
    Installed(&'a ReleaseComponent),
    Tasks(StoredTasks<'a>),
}

/// The tasks of all components of a node.
#[derive(Debug, Clone, Copy)]
pub struct StoredTasks<'a>(&'a [Apply]);

/// What a `ReleaseStep` is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReleaseStepKind {
    Task,
    Part(Part),
}

impl<'a> ComponentKind<'a> {
    pub fn of(component: &'a ReleaseComponent) -> Self {
        match component.name.as_str() {
            TASKS_COMPONENT => Self::Tasks(StoredTasks(&component.apply)),
            _ => Self::Installed(component),
        }
    }
}

impl StoredTasks<'_> {
    pub fn read(self) -> impl Iterator<Item = ReleaseTask> {
        self.0.iter().filter_map(|action| {
            serde_json::from_str(action.command.run.strip_prefix(COMMENT)?).ok()
        })
    }
}

impl ReleaseStepKind {
    pub fn of(part: Part, label: &str) -> Self {
        match part {
            Part::Apply if label.starts_with(LABEL) => Self::Task,
            _ => Self::Part(part),
        }
    }
}

impl ReleaseTask {
    pub fn all(release: &ReleaseMeta) -> Vec<Self> {
        let mut tasks = Vec::new();
        for component in &release.components {
            if let ComponentKind::Tasks(stored) = ComponentKind::of(component) {
                tasks.extend(stored.read());
            }
        }
        tasks
    }

    /// What a person types to run it.
    pub fn label(&self) -> String {
        let stage = match self.stage {
            None => "",
            Some(TaskStage::Input) => " (input)",
            Some(TaskStage::Prepare) => " (prepare)",
            Some(TaskStage::Plan) => " (plan)",
        };
        format!("{LABEL}{} {}{stage}", self.component, self.name)
    }

    fn stored(&self) -> Apply {
        let json = serde_json::to_string(self).unwrap_or_default();
        Apply {
            when: vec![TASK_RECORDS.to_owned()],
            alone: true,
            once: false,
            command: self.command(format!("{COMMENT}{json}")),
        }
    }
}

pub fn store_tasks<'a>(
    tasks: impl Iterator<Item = &'a ReleaseTask>,
    components: &mut Vec<ReleaseComponent>,
) {
    let apply: Vec<Apply> = tasks.map(ReleaseTask::stored).collect();
    if !apply.is_empty()
        && let Ok(name) = TASKS_COMPONENT.parse()
    {
        components.push(ReleaseComponent {
            apply,
            ..empty_component(name)
        });
    }
}

/// No owner's component may have such a name.
pub fn is_reserved_for_tasks(name: &ComponentName) -> bool {
    [TASKS_COMPONENT, TIMERS_COMPONENT].contains(&name.as_str())
}
