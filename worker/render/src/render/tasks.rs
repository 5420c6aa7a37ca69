//! Renders the tasks of a component for one node.

use tera::Context;
use windlass_model::codes::components::BAD_TASK;
use windlass_model::finding::{Finding, Findings};
use windlass_model::release::{ReleaseTask, TaskStage};

use super::engine::Engine;
use super::inline_templates::task_template;
use super::scripts;
use crate::component::Folder;
use crate::component::task_entry::TaskEntry;

pub(super) struct RenderedTask<'a> {
    pub(super) folder: &'a Folder,
    pub(super) entry: &'a TaskEntry,
    pub(super) task: ReleaseTask,
}

pub(super) fn of_component<'a>(
    folder: &'a Folder,
    engine: &Engine,
    context: &Context,
) -> Result<Vec<RenderedTask<'a>>, Findings> {
    let render = |name: &String, entry: &'a TaskEntry, stage| -> Result<_, Finding> {
        let has_plan = (entry.input.as_ref()).is_some_and(|input| input.plan.is_some());
        let (is_written, when, run) = match stage {
            None => (true, "when", "run"),
            Some(TaskStage::Input) => (entry.input.is_some(), "input.when", "input.run"),
            Some(TaskStage::Prepare) => (entry.prepare.is_some(), "when", "prepare"),
            Some(TaskStage::Plan) => (has_plan, "input.when", "input.plan"),
        };
        if !is_written || !engine.holds(&task_template(name, when), context)? {
            return Ok(None);
        }
        let text = |key| engine.render(&task_template(name, key), context);
        // So that a variable can turn a schedule off.
        let is_off = || entry.turn && text("at").is_ok_and(|at| at.trim().is_empty());
        let at = entry.at.as_ref().filter(|_| !is_off());
        let at = at.map(|at| calendar(&text("at")?).map_err(|it| it.at(folder.place(at))));
        let confirm = entry.confirm.as_ref().filter(|_| stage.is_none());
        let task = ReleaseTask {
            component: folder.name().clone(),
            name: name.clone(),
            stage,
            has_input: entry.input.is_some(),
            has_plan,
            description: entry.description.trim().to_owned(),
            run: scripts::brought(folder, text(run)?),
            args: entry.args.clone(),
            timeout: entry.timeout.map(|limit| limit.get()),
            confirm: confirm.map(|_| text("confirm")).transpose()?,
            terminal: entry.terminal,
            verbatim: entry.verbatim,
            on_each: entry.on_each,
            turn: entry.turn,
            at: at.transpose()?,
        };
        Ok(Some(RenderedTask {
            folder,
            entry,
            task,
        }))
    };
    let (mut tasks, mut findings) = (Vec::new(), Findings::default());
    for (name, entry) in &folder.definition.tasks {
        let stages = [TaskStage::Input, TaskStage::Prepare, TaskStage::Plan].map(Some);
        let stages = [None].into_iter().chain(stages);
        let rendered = stages.map(|stage| render(name, entry, stage));
        match rendered.collect::<Result<Vec<_>, _>>() {
            Ok(stages) => tasks.extend(stages.into_iter().flatten()),
            Err(finding) => findings.push(finding.in_component(folder.name())),
        }
    }
    if findings.is_empty() {
        Ok(tasks)
    } else {
        Err(findings)
    }
}

/// Refuses what would break out of a unit's line, and cron's five fields. systemd checks the rest.
fn calendar(text: &str) -> Result<String, Finding> {
    let text = text.trim();
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || " *,./:~+_-".contains(c);
    if (1..5).contains(&text.split_whitespace().count()) && text.chars().all(is_allowed) {
        return Ok(text.to_owned());
    }
    let shown: String = text.chars().take(80).collect();
    let message = format!("{shown:?} is not a systemd calendar event");
    Err(Finding::error(BAD_TASK, message).hint("write `daily`, `Sun 04:00` or `*:0/15`"))
}
