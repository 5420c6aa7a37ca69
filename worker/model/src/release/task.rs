//! Tasks as a release stores them. `ReleaseMeta` cannot get a new field, so they are the actions of
//! a component of their own: never due, and a comment to a shell. Older versions pass them on unread.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Apply, Command, ReleaseComponent, ReleaseMeta};
use crate::ids::ComponentName;

/// The component of a release that stores the tasks of all others.
pub const TASKS_COMPONENT: &str = "windlass-tasks";
/// The one that installs their timers, so that a changed task restarts no service.
pub const TIMERS_COMPONENT: &str = "windlass-timers";
/// Where a node records scheduled runs. No release has a file there.
pub const TASK_RECORDS: &str = "/var/lib/windlass/tasks";
const COMMENT: &str = "# ";
const LABEL: &str = "windlass run ";

/// A command that runs before a task's own. It is stored like a task, under the same name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskStage {
    Input,
    Prepare,
    Plan,
}

/// A task, rendered for one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReleaseTask {
    pub component: ComponentName,
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<TaskStage>,
    /// It needs the stage `Input`, which another node may have.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_input: bool,
    /// Its commands understand the steps of the stage `Plan`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_plan: bool,
    pub description: String,
    /// Text for `sh -eu`, with the scripts that it runs.
    pub run: String,
    /// Names and types, as component.yaml has them.
    pub args: Map<String, Value>,
    /// In seconds.
    pub timeout: Option<u32>,
    pub confirm: Option<String>,
    pub terminal: bool,
    pub on_each: bool,
    /// It is a rolling task. Then the worker, not a timer, starts it at `at`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub turn: bool,
    /// A calendar event of systemd.
    pub at: Option<String>,
}

impl ReleaseTask {
    pub fn all(release: &ReleaseMeta) -> Vec<Self> {
        release
            .components
            .iter()
            .flat_map(Self::stored_in)
            .collect()
    }

    pub(super) fn stored_in(component: &ReleaseComponent) -> impl Iterator<Item = Self> {
        let actions = component.apply.iter().filter(|_| component.stores_tasks());
        actions.filter_map(|action| {
            serde_json::from_str(action.command.run.strip_prefix(COMMENT)?).ok()
        })
    }

    pub fn stored(&self) -> Apply {
        let json = serde_json::to_string(self).unwrap_or_default();
        Apply {
            when: vec![TASK_RECORDS.to_owned()],
            alone: true,
            once: false,
            command: self.command(format!("{COMMENT}{json}")),
        }
    }

    pub(super) fn command(&self, run: String) -> Command {
        Command {
            component: self.component.clone(),
            label: self.label(),
            run,
            timeout: self.timeout.unwrap_or_default(),
        }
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

    pub fn is_label(label: &str) -> bool {
        label.starts_with(LABEL)
    }

    /// Unique on a node; names its units and its record.
    pub fn id(&self) -> String {
        format!("{}.{}", self.component, self.name)
    }

    /// Whether it must not start on a node that is in a roll.
    pub fn is_disruptive(&self) -> bool {
        self.confirm.is_some() || self.on_each
    }

    /// What a review shows beside its text.
    pub(super) fn settings(&self) -> Vec<(&'static str, String)> {
        vec![
            ("args", Value::from(self.args.clone()).to_string()),
            ("confirm", self.confirm.clone().unwrap_or_default()),
            ("terminal", self.terminal.to_string()),
            ("on_each", self.on_each.to_string()),
            ("at", self.at.clone().unwrap_or_default()),
        ]
    }
}

impl ReleaseComponent {
    pub(super) fn stores_tasks(&self) -> bool {
        self.name.as_str() == TASKS_COMPONENT
    }
}
