//! What a task with `turn` adds to its component: a check of its schedule, and an entry of `watch`
//! that reports a run which failed or was abandoned.

use windlass_model::ids::NodeName;
use windlass_model::release::ReleaseComponent;

use super::tasks::RenderedTask;
use super::timers::{add_watch, calendar_check};

const WATCH: &str = include_str!("rolling_task_watch.sh");

pub(super) fn supervise(
    tasks: &[RenderedTask<'_>],
    components: &mut [ReleaseComponent],
    node: &NodeName,
) {
    for task in tasks.iter().map(|it| &it.task).filter(|task| task.turn) {
        let name = &task.component;
        let Some(component) = components.iter_mut().find(|it| it.name == *name) else {
            continue;
        };
        let check = task
            .at
            .as_ref()
            .map(|at| calendar_check(name, &task.name, at));
        component.checks.extend(check);
        let subject = format!("rolling task {} on {node}", task.name);
        add_watch(component, &subject, format!("task={}\n{WATCH}", task.id()));
    }
}
