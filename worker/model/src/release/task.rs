//! A task of a release.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::Command;
use crate::ids::ComponentName;

/// The component that installs the timers of all tasks, so that a changed task restarts no service.
pub const TIMERS_COMPONENT: &str = "windlass-timers";
/// Where a node records scheduled runs. No release has a file there.
pub const TASK_RECORDS: &str = "/var/lib/windlass/tasks";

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
    /// Its output is the owner's data. `terminal` implies that: see `is_verbatim`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub verbatim: bool,
    pub on_each: bool,
    /// It is a rolling task. Then the worker, not a timer, starts it at `at`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub turn: bool,
    /// A calendar event of systemd.
    pub at: Option<String>,
}

impl ReleaseTask {
    /// Begins every task's label.
    pub const LABEL_PREFIX: &str = "windlass run ";

    /// What a person types to run it.
    pub fn label(&self) -> String {
        let stage = match self.stage {
            None => "",
            Some(TaskStage::Input) => " (input)",
            Some(TaskStage::Prepare) => " (prepare)",
            Some(TaskStage::Plan) => " (plan)",
        };
        format!(
            "{}{} {}{stage}",
            Self::LABEL_PREFIX,
            self.component,
            self.name
        )
    }

    pub(crate) fn command(&self, run: &str) -> Command {
        Command {
            component: self.component.clone(),
            label: self.label(),
            run: run.into(),
            timeout: self.timeout.unwrap_or_default(),
        }
    }

    /// Unique on a node; names its units and its record.
    pub fn id(&self) -> String {
        format!("{}.{}", self.component, self.name)
    }

    /// Whether it must not start on a node that is in a roll.
    pub fn is_disruptive(&self) -> bool {
        self.confirm.is_some() || self.on_each
    }

    /// Whether its output passes unmasked. A terminal session is never masked, and must not print
    /// other bytes when its output is redirected.
    pub fn is_verbatim(&self) -> bool {
        self.verbatim || self.terminal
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
