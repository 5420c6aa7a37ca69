//! The key `tasks` of component.yaml, and the rules for tasks and for `watch`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use windlass_model::codes::components::{BAD_COMPONENT_VALUE, BAD_TASK};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::ComponentName;
use windlass_model::model::scalars::Seconds;
use windlass_model::stored::is_reserved_for_tasks;
use windlass_model::yaml::{At, FilePlaces};

use super::format::Component;
use super::variables::{argument_mistakes, has_required_argument};
use super::watch_keys::WatchKeys;

const MOST_FINDINGS: usize = 50;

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

#[derive(Debug)]
pub(crate) struct ComponentTasks {
    pub(crate) entries: BTreeMap<String, TaskEntry>,
    /// By the entry's name, such as `watch[0]`.
    pub(crate) watch: BTreeMap<String, WatchKeys>,
}

/// The keys that lead to a mistake, and its finding.
type Mistake = (Vec<String>, Finding);

/// `keys`: those of each entry in the component's `watch`.
pub(super) fn declare(
    file: &str,
    bytes: &[u8],
    component: &Component,
    entries: BTreeMap<String, TaskEntry>,
    keys: Vec<WatchKeys>,
) -> Result<ComponentTasks, Findings> {
    let mut mistakes = Vec::from_iter(reserved(&component.name));
    let mut watch = BTreeMap::new();
    for (index, (gate, extra)) in component.watch.iter().zip(keys).enumerate() {
        if let Some((key, finding)) = extra.mistake(gate) {
            mistakes.push((path(&["watch", &index.to_string(), key]), finding));
        }
        watch.insert(format!("watch[{index}]"), extra);
    }
    for (name, task) in &entries {
        let found = task.mistakes(name).into_iter();
        let above = path(&["tasks", name]);
        mistakes.extend(found.map(|(below, it)| ([above.clone(), below].concat(), it)));
    }
    if mistakes.is_empty() {
        return Ok(ComponentTasks { entries, watch });
    }
    let places = FilePlaces::new(file, bytes);
    let mistakes = mistakes.into_iter().take(MOST_FINDINGS);
    Err(mistakes
        .map(|(path, finding)| finding.at(places.of(&path)).in_component(&component.name))
        .collect())
}

impl TaskEntry {
    fn mistakes(&self, name: &str) -> Vec<Mistake> {
        let is_scheduled = self.at.is_some();
        let rules: [(bool, &[&str], &str, &str); 6] = [
            (
                name.parse::<ComponentName>().is_err(),
                &[],
                "a task's name has up to 63 of a-z, 0-9 and, within, `-`",
                "rename it",
            ),
            (
                self.timeout.is_some_and(|limit| limit.get() == 0),
                &["timeout"],
                "`timeout` cannot be 0",
                "remove it to set no limit",
            ),
            (
                self.late.is_some() && !is_scheduled,
                &["late"],
                "`late` needs `at`",
                "add a schedule such as `at: daily`, or remove `late`",
            ),
            (
                is_scheduled && self.terminal,
                &["terminal"],
                "a task with `at` has no terminal",
                "remove `terminal` or `at`",
            ),
            (
                is_scheduled && self.verbatim,
                &["verbatim"],
                "the output of a task with `at` is always masked",
                "remove `verbatim` or `at`",
            ),
            (
                is_scheduled && has_required_argument(&self.args),
                &["at"],
                "a task with `at` cannot have a required argument",
                "give the argument a `default`, or remove `at`",
            ),
        ];
        let broken = rules.into_iter().filter(|(is_broken, ..)| *is_broken);
        broken
            .map(|(_, keys, message, hint)| {
                (path(keys), Finding::error(BAD_TASK, message).hint(hint))
            })
            .chain(self.conflicts_with_turn())
            .chain(argument_mistakes(&self.args))
            .chain(self.stage_mistake())
            .collect()
    }

    fn conflicts_with_turn(&self) -> impl Iterator<Item = Mistake> {
        let keys = [
            ("terminal", self.terminal),
            ("verbatim", self.verbatim),
            ("on_each", self.on_each),
            ("late", self.late.is_some()),
        ];
        keys.into_iter()
            .filter(|(_, is_set)| self.turn && *is_set)
            .map(|(key, _)| {
                let finding = Finding::error(BAD_TASK, format!("`{key}` does not go with `turn`"));
                (path(&[key]), finding.hint("remove one of them"))
            })
    }

    fn stage_mistake(&self) -> Option<Mistake> {
        let stages = [
            ("input", self.input.is_some()),
            ("prepare", self.prepare.is_some()),
        ];
        let excluded = [
            ("at", self.at.is_some()),
            ("turn", self.turn),
            ("terminal", self.terminal),
            ("on_each", self.on_each),
        ];
        let (stage, _) = stages.into_iter().find(|(_, is_set)| *is_set)?;
        let (key, _) = excluded.into_iter().find(|(_, is_set)| *is_set)?;
        let message = format!("a task with `{stage}` cannot have `{key}`");
        let finding = Finding::error(BAD_TASK, message).hint("remove one of them");
        Some((path(&[key]), finding))
    }
}

fn reserved(name: &ComponentName) -> Option<Mistake> {
    is_reserved_for_tasks(name).then(|| {
        let message = format!("the name `{name}` is reserved for the tasks of all components");
        let finding = Finding::error(BAD_COMPONENT_VALUE, message);
        (path(&["name"]), finding.hint("rename the component"))
    })
}

fn path(keys: &[&str]) -> Vec<String> {
    keys.iter().map(|key| (*key).to_owned()).collect()
}
