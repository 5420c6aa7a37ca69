//! The rules for a component's `tasks` and `watch`.

use windlass_model::codes::components::{BAD_COMPONENT_VALUE, BAD_TASK};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::ComponentName;
use windlass_model::stored::is_reserved_for_tasks;
use windlass_model::yaml::FilePlaces;

use super::format::Component;
use super::task_entry::TaskEntry;
use super::variables::{argument_mistakes, has_required_argument};

const MOST_FINDINGS: usize = 50;

/// The keys that lead to a mistake, and its finding.
type Mistake = (Vec<String>, Finding);

/// `bytes`: the content of `file`, in which the mistakes are located.
pub(super) fn check(file: &str, bytes: &[u8], component: &Component) -> Result<(), Findings> {
    let mut mistakes = Vec::from_iter(reserved(&component.name));
    for (index, entry) in component.watch.iter().enumerate() {
        if let Some((key, finding)) = entry.mistake() {
            mistakes.push((path(&["watch", &index.to_string(), key]), finding));
        }
    }
    for (name, task) in &component.tasks {
        let found = task.mistakes(name).into_iter();
        let above = path(&["tasks", name]);
        mistakes.extend(found.map(|(below, it)| ([above.clone(), below].concat(), it)));
    }
    if mistakes.is_empty() {
        return Ok(());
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
