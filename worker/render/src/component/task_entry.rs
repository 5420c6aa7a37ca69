//! An entry of `tasks` in component.yaml.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

/// A command that `windlass run` or a timer runs on a node, as root.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TaskEntry {
    /// One line for the list of tasks.
    #[serde(default)]
    pub(crate) description: String,
    /// A command for `sh -eu` (template), which may run scripts of the component's folder.
    pub(crate) run: At<String>,
    /// A command on another node, whose output is the standard input of `prepare`, or else of `run`.
    pub(crate) input: Option<TaskInput>,
    /// A command that runs on the same node before the confirmation, also with `--yes`, to show
    /// what will happen.
    pub(crate) prepare: Option<At<String>>,
    /// The arguments in order, by lower-case name. Each has a single-value type, and may have
    /// `required` or `default`.
    #[serde(default)]
    pub(crate) args: Map<String, Value>,
    /// A condition. The entry is left out where it is false.
    pub(crate) when: Option<At<String>>,
    /// After this time the task is killed, with exit status 124. Default: unlimited.
    pub(crate) timeout: Option<At<Seconds>>,
    /// A warning (template) that the user must confirm first.
    pub(crate) confirm: Option<At<String>>,
    /// Gives the task a terminal unless its input or output is redirected. It implies `verbatim`.
    #[serde(default)]
    pub(crate) terminal: bool,
    /// Passes every byte of the output, such as a dump. Otherwise secrets become `<secret>`.
    #[serde(default)]
    pub(crate) verbatim: bool,
    /// Runs the task on every node that has it, one after the other.
    #[serde(default)]
    pub(crate) on_each: bool,
    /// Makes it a rolling task, with quorum, `drain` and gates. Exit status 194 reboots the node.
    /// It excludes `terminal`, `verbatim`, `on_each` and `late`.
    #[serde(default)]
    pub(crate) turn: bool,
    /// A schedule (template) in the format of systemd's `OnCalendar`, in the node's time zone.
    pub(crate) at: Option<At<String>>,
    /// With `at`: raises an alert this long after the last success or the installation.
    pub(crate) late: Option<At<Seconds>>,
}

/// Where a task's standard input comes from.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TaskInput {
    /// A shell command (template), which gets the task's arguments.
    pub(crate) run: At<String>,
    /// A condition. The command runs on the component's first reachable node where it is true.
    pub(crate) when: Option<At<String>>,
    /// A command (template) on the same node, which prints JSON that divides the task into steps.
    pub(crate) plan: Option<At<String>>,
}
