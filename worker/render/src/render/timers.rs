//! Turns tasks with `at` into ordinary parts of a release: unit files, a script, an action, a check
//! and an entry of `watch`. So a timer is installed, rolled back and removed like everything else.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use windlass_model::gate::{Gate, GateScope, Probe, WatchOptions};
use windlass_model::ids::{ComponentName, Digest, NodeName, NodePath};
use windlass_model::release::{
    Apply, Check, CheckOn, Command, FileMeta, ReleaseComponent, TASK_RECORDS, TIMERS_COMPONENT,
    empty_component,
};
use windlass_model::shell::shell_quote;

use super::tasks::RenderedTask;
use crate::component::bind_arguments;

const SYNC: &str = include_str!("timers/sync.sh");
const RUN: &str = include_str!("timers/run.sh");
const WATCH: &str = include_str!("timers/watch.sh");
const UNITS: &str = "/etc/systemd/system";
const SCRIPTS: &str = "/usr/local/lib/windlass/tasks";
/// A timer runs the confirmed release's copy of its script, as `windlass run` does.
const CONFIRMED: &str = "/var/lib/windlass/current/files";
const SYNC_SECONDS: u32 = 120;
const PROBE_SECONDS: u32 = 30;

pub(super) struct TaskTimer<'a> {
    pub(super) of: &'a RenderedTask<'a>,
    at: &'a str,
}

impl<'a> TaskTimer<'a> {
    pub(super) fn all(tasks: &'a [RenderedTask<'a>]) -> impl Iterator<Item = Self> {
        tasks.iter().filter_map(|of| {
            let at = of.task.at.as_deref().filter(|_| !of.task.turn)?;
            Some(Self { of, at })
        })
    }

    fn unit(&self, kind: &str) -> String {
        format!("windlass-task-{}.{kind}", self.of.task.id())
    }

    fn record(&self) -> String {
        format!("{TASK_RECORDS}/{}", self.of.task.id())
    }

    pub(super) fn files(&self, owner: &ComponentName) -> Vec<(NodePath, FileMeta, Arc<[u8]>)> {
        let task = &self.of.task;
        let script = format!("{SCRIPTS}/{}", task.id());
        let head = format!("[Unit]\nDescription={}\n", task.label());
        let service = format!(
            "{head}ConditionPathExists={CONFIRMED}{script}\nWants=network-online.target\n\
             After=network-online.target\n\n[Service]\nType=oneshot\nExecStart=/bin/sh {CONFIRMED}{script}\n"
        );
        let timer = format!(
            "{head}\n[Timer]\nOnCalendar={}\nAccuracySec=1s\nPersistent=true\n\n\
             [Install]\nWantedBy=timers.target\n",
            self.at
        );
        let files = [
            (format!("{UNITS}/{}", self.unit("service")), service),
            (format!("{UNITS}/{}", self.unit("timer")), timer),
            (script, self.script()),
        ];
        let files = files.into_iter().filter_map(|(path, text)| {
            let meta = FileMeta {
                digest: Digest::of(text.as_bytes()),
                mode: "0644".to_owned(),
                owner: "root:root".to_owned(),
                component: owner.clone(),
                secret: false,
                serial: false,
                fetched: false,
                inputs: vec![self.of.folder.file.clone()],
            };
            Some((path.parse().ok()?, meta, Arc::from(text.into_bytes())))
        });
        files.collect()
    }

    fn script(&self) -> String {
        let task = &self.of.task;
        let mut text = String::new();
        for (name, default) in bind_arguments(task, &[]).unwrap_or_default() {
            let _ = writeln!(text, "export {name}={}", shell_quote(&default));
        }
        let (record, limit) = (self.record(), task.timeout.unwrap_or_default());
        let run = shell_quote(&task.run);
        format!("{text}_record={record} _limit={limit} _task={run}\n{RUN}")
    }

    /// Adds to the task's component what reports a wrong schedule, and a failed or late run.
    pub(super) fn supervise(&self, component: &mut ReleaseComponent, node: &NodeName) {
        let (name, task) = (&component.name, &self.of.task.name);
        component.checks.push(calendar_check(name, task, self.at));
        let (record, timer) = (self.record(), self.unit("timer"));
        let late = self.of.entry.late.map_or(0, |late| late.get());
        let run = format!("record={record} timer={timer} late={late}\n{WATCH}");
        add_watch(component, &format!("scheduled task {task} on {node}"), run);
    }
}

pub(super) fn add_watch(component: &mut ReleaseComponent, subject: &str, run: String) {
    component.watch.push(Gate {
        label: format!("{}: {subject}", component.name),
        component: component.name.clone(),
        probe: Probe::Command {
            run,
            timeout: PROBE_SECONDS,
        },
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
        watch: WatchOptions::default(),
    });
}

pub(super) fn calendar_check(name: &ComponentName, task: &str, at: &str) -> Check {
    Check {
        command: Command {
            component: name.clone(),
            label: format!("`at` of the task {task}"),
            run: format!("systemd-analyze calendar -- {}", shell_quote(at)).into(),
            timeout: PROBE_SECONDS,
        },
        fail_on: None,
        finding: None,
        on: CheckOn::Both,
        scripts: BTreeMap::new(),
    }
}

/// The component that has the files of a node's timers, if it has any.
pub(super) fn installer(tasks: &[RenderedTask<'_>]) -> Option<ReleaseComponent> {
    TaskTimer::all(tasks).next()?;
    let name: ComponentName = TIMERS_COMPONENT.parse().ok()?;
    let command = Command {
        component: name.clone(),
        label: "update the timers of tasks".to_owned(),
        run: SYNC.into(),
        timeout: SYNC_SECONDS,
    };
    Some(ReleaseComponent {
        remove: vec![command.clone()],
        apply: vec![Apply {
            when: vec![format!("{UNITS}/windlass-task-*")],
            alone: false,
            once: false,
            command,
        }],
        ..empty_component(name)
    })
}
