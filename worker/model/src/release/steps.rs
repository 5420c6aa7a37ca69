//! Lists what a release runs on its node and what is probed there. Two bundles can have equal files
//! and still run different commands as root, so a review shows these steps, and its digest covers
//! them.

use std::collections::BTreeMap;

use super::{
    Check, CheckOn, Command, Members, Part, ReleaseComponent, ReleaseMeta, ReleaseTask,
    STATE_SECONDS, spelling,
};
use crate::gate::{Gate, GateScope, Probe, USUAL_DAYS};
use crate::ids::{ComponentName, Digest};

/// One command, or one gate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReleaseStep {
    pub component: ComponentName,
    pub part: Part,
    /// A task counts among the steps of `Part::Apply`.
    pub is_task: bool,
    /// A name alone. Another one changes nothing, so the digest does not cover it.
    pub label: String,
    /// The node runs it; otherwise the worker probes it from outside.
    pub runs: bool,
    /// The command, or what the gate probes.
    pub text: String,
    /// Files that a check may run.
    pub scripts: BTreeMap<String, String>,
    pub settings: Vec<(&'static str, String)>,
    /// What may follow from the worker's certificates, which a preview does not see. It is shown,
    /// but the digest does not cover it.
    pub varying: Vec<(&'static str, String)>,
}

impl ReleaseStep {
    /// All steps of a release; those of one part of a component in the order in which they are
    /// carried out.
    pub fn all(release: &ReleaseMeta) -> Vec<Self> {
        let gates = release.gates.iter().map(Self::of_gate);
        Self::without_gates(release).chain(gates).collect()
    }

    fn without_gates(release: &ReleaseMeta) -> impl Iterator<Item = Self> {
        let (before, after) = release.components_around_tasks();
        let before = before.iter().flat_map(Self::of_component);
        before
            .chain(release.tasks.iter().map(Self::of_task))
            .chain(after.iter().flat_map(Self::of_component))
    }

    fn of_component(component: &ReleaseComponent) -> Vec<Self> {
        let mut steps: Vec<Self> = component.checks.iter().map(Self::of_check).collect();
        for apply in &component.apply {
            let mut step = Self::of_command(Part::Apply, &apply.command);
            step.settings.push(("when", spelling::list(&apply.when)));
            step.settings.push(("alone", apply.alone.to_string()));
            step.settings
                .extend(apply.once.then(|| ("once", true.to_string())));
            steps.push(step);
        }
        let others = [
            (Part::Drain, &component.drain),
            (Part::Undrain, &component.undrain),
            (Part::Remove, &component.remove),
        ];
        for (part, commands) in others {
            steps.extend(commands.iter().map(|own| Self::of_command(part, own)));
        }
        for question in &component.takeover {
            let mut step = Self::of_command(Part::Check, &question.command);
            step.scripts.clone_from(&question.scripts);
            step.settings.push(("on", "takeover".to_owned()));
            steps.push(step);
        }
        let members = component.members.iter();
        steps.extend(members.flat_map(|own| Self::of_members(&component.name, own)));
        steps.extend(component.watch.iter().map(|gate| Self {
            part: Part::Watch,
            ..Self::of_gate(gate)
        }));
        steps
    }

    fn of_task(task: &ReleaseTask) -> Self {
        let mut step = Self::of_command(Part::Apply, &task.command(&task.run));
        step.is_task = true;
        step.settings.push(("task", task.name.clone()));
        step.settings.extend(task.settings());
        step.settings
            .extend(task.turn.then(|| ("turn", true.to_string())));
        step.settings
            .extend(task.verbatim.then(|| ("verbatim", true.to_string())));
        step
    }

    fn of_members(component: &ComponentName, members: &Members) -> Vec<Self> {
        let state = Command {
            component: component.clone(),
            label: "state".to_owned(),
            run: members.state.clone(),
            timeout: STATE_SECONDS,
        };
        let mut state = Self::of_command(Part::Members, &state);
        state.settings.extend([
            ("address", members.address.clone()),
            ("settle", seconds(members.settle)),
            ("deadline", seconds(members.deadline)),
        ]);
        let lists = [
            ("bootstrap", members.bootstrap.as_slice()),
            ("invite", members.invite.as_slice()),
            ("join", members.join.as_slice()),
            ("forget", members.forget.as_slice()),
        ];
        let mut steps = vec![state];
        for (key, commands) in lists {
            for command in commands {
                let mut step = Self::of_command(Part::Members, command);
                step.settings.push(("as", key.to_owned()));
                steps.push(step);
            }
        }
        steps
    }

    fn of_command(part: Part, command: &Command) -> Self {
        Self {
            component: command.component.clone(),
            part,
            is_task: false,
            label: command.label.clone(),
            runs: true,
            text: command.run.to_string(),
            scripts: BTreeMap::new(),
            settings: vec![("timeout", seconds(command.timeout))],
            varying: Vec::new(),
        }
    }

    fn of_check(check: &Check) -> Self {
        let mut step = Self::of_command(Part::Check, &check.command);
        step.scripts.clone_from(&check.scripts);
        let on = match check.on {
            CheckOn::Both => "both",
            CheckOn::Worker => "worker",
            CheckOn::Node => "node",
        };
        step.settings.extend([
            ("fail_on", spelling::optional(check.fail_on.as_deref())),
            ("finding", spelling::optional(check.finding.as_deref())),
            ("on", on.to_owned()),
        ]);
        step
    }

    fn of_gate(gate: &Gate) -> Self {
        let needs: Vec<&str> = gate.needs.iter().map(|node| node.as_str()).collect();
        let scope = match gate.scope {
            GateScope::Node => "node",
            GateScope::Cluster => "cluster",
        };
        let mut settings = vec![
            ("hold", seconds(gate.hold)),
            ("deadline", gate.deadline.map_or_else(String::new, seconds)),
            ("scope", scope.to_owned()),
            ("needs", needs.join(" ")),
            ("before", gate.before.to_string()),
        ];
        let stored = gate.stored_probe();
        let probe: &Probe = match &gate.probe {
            Probe::From { node, probe } => {
                settings.push(("from", node.to_string()));
                probe
            }
            Probe::Command { timeout, .. } => {
                settings.push(("timeout", seconds(*timeout)));
                &stored
            }
            _ => &stored,
        };
        let mut varying = Vec::new();
        match probe {
            // A person set more than the usual days.
            Probe::Tls { days_left, .. } if *days_left > USUAL_DAYS => {
                settings.push(("days_left", days_left.to_string()));
            }
            Probe::Tls { days_left, .. } => varying.push(("days_left", days_left.to_string())),
            _ => {}
        }
        Self {
            component: gate.component.clone(),
            part: Part::Gate,
            is_task: false,
            label: gate.label.clone(),
            runs: !probe.is_network(),
            text: probe.text(),
            scripts: BTreeMap::new(),
            settings,
            varying,
        }
    }

    /// The same for steps that do the same.
    pub fn digest(&self) -> Digest {
        let part = spelling::part(self.part);
        let part = format!("{part} {} {}", self.component, self.runs);
        let mut parts = vec![part.as_str(), &self.text];
        for (name, value) in &self.settings {
            parts.extend([*name, value]);
        }
        // Separates the scripts, so that no setting reads like one.
        parts.push("scripts");
        for (name, text) in &self.scripts {
            parts.extend([name.as_str(), text]);
        }
        Digest::of_parts(parts.into_iter().map(str::as_bytes))
    }

    /// Whether `all` gives the same for both, without describing a gate for each site.
    pub fn are_equal(old: &ReleaseMeta, new: &ReleaseMeta) -> bool {
        old.gates == new.gates && Self::without_gates(old).eq(Self::without_gates(new))
    }
}

/// The same for releases that run and probe the same.
pub(super) fn digest(release: &ReleaseMeta) -> Digest {
    let (mut anyhow, mut in_order) = (Vec::new(), Vec::new());
    for step in ReleaseStep::all(release) {
        match step.part {
            Part::Check | Part::Gate => anyhow.push(step.digest()),
            _ => in_order.push(step.digest()),
        }
    }
    anyhow.sort_unstable();
    let all = in_order.iter().chain(&anyhow);
    Digest::of_parts(all.map(|digest| digest.as_bytes().as_slice()))
}

fn seconds(seconds: u32) -> String {
    format!("{seconds} s")
}
