//! Judges what a turn left for later. Such a step runs outside of any roll and cannot be rolled
//! back, so it counts as done only once the gates pass. Until then its mark stays on the node, with
//! the gates that failed before it ran. A retry only probes, and does not excuse what the step broke.
//!
//! The gates must pass twice. A step that another follows on its node leaves the second probe to that one.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::{Command, STATE_SECONDS};
use windlass_model::shell::shell_quote;

use super::answer::AnswerWord;
use super::check::MembershipCheck;
use super::shell;
use super::standing::FailedStep;
use super::step::{MembershipStep, StepKind};
use crate::observed::{DueMark, NodeState};

/// The first line of a mark that lists excused gates. A turn writes an empty one.
const HAS_RUN: &str = "ran";
/// The first line of a mark that says why the step's last attempt failed.
const HAS_FAILED: &str = "failed";
/// Begins the lines of `read_mark` that name a gate which is never excused.
const AWAITED: &str = "awaited ";
/// Begins the line of a mark that lists the gates which counted when the step ran. Its digests are
/// short, because the agent returns only 64 KiB. Marks of 0.3.0 lack it.
const COUNTED: &str = "counted:";

#[derive(Debug)]
pub struct DeferredStep<'a> {
    step: MembershipStep,
    mark: DueMark,
    /// The component's own on that node, and the sites on all nodes.
    gates: Vec<(&'a NodeName, &'a Gate)>,
    /// Digests of labels.
    excused: BTreeSet<Digest>,
    /// The same of the site gates that a turn left to this step.
    awaited: BTreeSet<Digest>,
    /// The same of the gates that the node's previous step left to this one.
    inherited: BTreeSet<Digest>,
    /// No further step is ready on its node.
    is_last: bool,
}

fn key(label: &str) -> Digest {
    Digest::of(label.as_bytes())
}

/// Whether the node has a mark besides this one, of a deferred step that waits for no member.
fn has_further_step(state: &NodeState, this: (&ComponentName, DueMark)) -> bool {
    let is_in = |name: &ComponentName| {
        let reply = state.components.get(name).and_then(|it| it.reply.as_ref());
        reply.is_some_and(|reply| reply.said.as_deref().is_ok_and(AnswerWord::is_in))
    };
    let held = state.current.iter().flat_map(|it| &it.components);
    held.filter(|it| {
        it.members.is_none() && it.needs_membership_checks() && it.needs.iter().all(is_in)
    })
    .filter_map(|it| state.components.get_key_value(&it.name))
    .any(|(name, marks)| marks.due.iter().any(|mark| (name, *mark) != this))
}

impl<'a> MembershipCheck<'a> {
    fn mark_file(&self, kind: &StepKind) -> Option<String> {
        let mark = match kind {
            StepKind::Once => DueMark::Once,
            StepKind::Apply => DueMark::Apply,
            _ => return None,
        };
        Some(shell::mark_file(self.component, mark))
    }

    /// Whether a node that confirmed a later roll has other files for the component's `once`.
    /// Running it here would then downgrade the cluster; it waits until this node has caught up.
    pub(super) fn is_behind(&self, node: &NodeName, state: &NodeState) -> bool {
        self.differs_from_newer(node, state, |state| {
            let release = state.current.iter();
            let files = release.flat_map(|release| release.once_files(self.component));
            // A file that is made from the node's definition differs between nodes anyway.
            let node = state.current.as_ref().map(|release| &release.node);
            let definition = node.map(|node| format!("nodes/{node}.yaml"));
            files
                .filter(|(_, file)| !file.inputs.iter().any(|it| Some(it) == definition.as_ref()))
                .map(|(path, file)| (path.clone(), file.digest))
                .collect::<Vec<_>>()
        })
    }

    /// Whether `once: first` is left out of the node's deferred actions. That is safe, because a
    /// node that is ahead runs it, so files that differ between nodes count too, by their sources.
    pub(super) fn skips_first(&self, node: &NodeName, state: &NodeState) -> bool {
        self.is_behind(node, state)
            || self.differs_from_newer(node, state, |state| {
                let release = state.current.as_ref()?;
                let files = release.once_files(self.component).into_values();
                let sources = files
                    .flat_map(|file| &file.inputs)
                    .filter(|input| !input.starts_with("nodes/"))
                    .filter_map(|input| release.sources.get(input).copied());
                Some(sources.collect::<BTreeSet<Digest>>())
            })
    }

    fn differs_from_newer<T: PartialEq>(
        &self,
        node: &NodeName,
        state: &NodeState,
        files: impl Fn(&NodeState) -> T,
    ) -> bool {
        // An older agent recorded no fence with the release.
        let fence_of = |node: &NodeName, state: &NodeState| {
            let recorded = self.release_fences.get(node).copied();
            recorded.or_else(|| state.confirmed_fence())
        };
        let Some(fence) = fence_of(node, state) else {
            return false;
        };
        let mut holders = self.heard.iter().filter(|(_, heard)| heard.held.is_some());
        holders.any(|(name, other)| {
            fence_of(name, other.state) > Some(fence) && files(other.state) != files(state)
        })
    }

    /// `None` for a member's step, which its `state` judges, and where there is no gate.
    pub fn deferred(&self, node: &NodeName, kind: &StepKind) -> Option<DeferredStep<'a>> {
        self.deferred_after(node, kind, BTreeSet::new())
    }

    /// `inherited`: the `gate_keys` of the node's previous step, which have passed only once.
    pub fn deferred_after(
        &self,
        node: &NodeName,
        kind: &StepKind,
        inherited: BTreeSet<Digest>,
    ) -> Option<DeferredStep<'a>> {
        let mark = match kind {
            StepKind::Once => DueMark::Once,
            StepKind::Apply if self.heard.get(node)?.members().is_none() => DueMark::Apply,
            _ => return None,
        };
        let mut gates = Vec::new();
        for (name, heard) in &self.heard {
            let state: &'a NodeState = heard.state;
            let release = state.current.iter().filter(|_| !state.is_changing());
            for gate in release.flat_map(|release| &release.gates) {
                let is_own = *name == node
                    && (gate.component == *self.component || inherited.contains(&key(&gate.label)));
                if (is_own || matches!(gate.probe, Probe::Http(_)))
                    && !gate.before
                    && gate.needs.is_empty()
                    && self.machines.may_probe(name, gate)
                {
                    gates.push((*name, gate));
                }
            }
        }
        let step = self.step(node, kind.clone())?;
        let is_last = !has_further_step(self.heard.get(node)?.state, (self.component, mark));
        (!gates.is_empty()).then_some(DeferredStep {
            step,
            mark,
            gates,
            excused: BTreeSet::new(),
            awaited: BTreeSet::new(),
            inherited,
            is_last,
        })
    }

    /// Shell text that notes in the mark why a deferred step failed, for `windlass status`.
    pub fn note_failure(&self, kind: &StepKind, why: &str) -> Option<String> {
        let (file, why) = (self.mark_file(kind)?, shell_quote(&why.replace('\n', " ")));
        Some(format!(
            "[ ! -e {file} ] || grep -qx {HAS_RUN} {file} || printf '%s\\n' {HAS_FAILED} {why} >{file}\n"
        ))
    }

    /// Shell text that prints what `note_failure` noted.
    pub fn read_failure(&self, kind: &StepKind) -> Option<String> {
        Some(format!("head -n 2 {}", self.mark_file(kind)?))
    }

    /// `printed`: by the text of `read_failure`.
    pub fn noted_failure(node: &NodeName, kind: &StepKind, printed: &str) -> Option<FailedStep> {
        let why = printed.strip_prefix(HAS_FAILED)?.trim();
        Some(FailedStep {
            step: kind.words(node),
            why: why.to_owned(),
            again: None,
        })
    }

    pub fn set_release_fences(&mut self, fences: BTreeMap<NodeName, u64>) {
        self.release_fences = fences;
    }
}

impl<'a> DeferredStep<'a> {
    /// The step itself, which leaves its mark in place.
    pub fn step(&self) -> MembershipStep {
        MembershipStep {
            clears: Vec::new(),
            ..self.step.clone()
        }
    }

    /// Shell text that prints the mark, and the gates that a turn left to this step.
    pub fn read_mark(&self) -> String {
        let mark = shell::mark_file(&self.step.component, self.mark);
        let awaited = shell::awaited_gates_file(&self.step.component);
        format!("cat {mark}\n[ ! -f {awaited} ] || sed 's/^/{AWAITED}/' {awaited}\n")
    }

    /// Returns whether the mark says which gates are excused, as it does once the step has run.
    pub fn restore(&mut self, mark: &str) -> bool {
        let mut lines = mark.lines();
        let has_run = lines.next() == Some(HAS_RUN);
        self.excused = lines.filter_map(|line| line.parse().ok()).collect();
        self.awaited = mark
            .lines()
            .filter_map(|line| line.strip_prefix(AWAITED)?.parse().ok())
            .collect();
        if let Some(counted) = mark.lines().find_map(|line| line.strip_prefix(COUNTED)) {
            self.excuse_newer_gates(&counted.split(',').collect());
        }
        has_run
    }

    /// The step cannot have broken a gate that a later roll added, as a first certificate does.
    /// That gate may even wait for a component which waits for this step.
    fn excuse_newer_gates(&mut self, counted: &BTreeSet<&str>) {
        for (_, gate) in self.gates() {
            if !counted.contains(key(&gate.label).short().as_str()) {
                self.excuse(&gate.label);
            }
        }
    }

    /// Excuses a gate that fails before the first run.
    pub fn excuse(&mut self, label: &str) {
        if self.may_excuse(label) {
            self.excused.insert(key(label));
        }
    }

    /// A component's own gates cannot pass before it was applied, nor can those of its new sites,
    /// so they always count for that step. An inherited gate has passed a moment ago.
    pub fn may_excuse(&self, label: &str) -> bool {
        let is_own = |gate: &Gate| gate.label == label && gate.component == self.step.component;
        let counts =
            self.awaited.contains(&key(label)) || self.gates.iter().any(|(_, gate)| is_own(gate));
        (self.mark == DueMark::Once || !counts) && !self.inherited.contains(&key(label))
    }

    /// Whether it must probe twice itself.
    pub fn is_last(&self) -> bool {
        self.is_last
    }

    /// Names the gates that count.
    pub fn gate_keys(&self) -> BTreeSet<Digest> {
        let gates = self.gates().into_iter();
        gates.map(|(_, gate)| key(&gate.label)).collect()
    }

    /// The gates that count.
    pub fn gates(&self) -> Vec<(&'a NodeName, &'a Gate)> {
        let gates = self.gates.iter().copied();
        gates
            .filter(|(_, gate)| !self.excused.contains(&key(&gate.label)))
            .collect()
    }

    /// The step that ends it: removes the mark if the gates pass, else notes in it which ones count.
    pub fn conclusion(&self, passed: bool) -> MembershipStep {
        let excused: Vec<String> = self.excused.iter().map(Digest::to_string).collect();
        let gates = self.gates().into_iter();
        let counted: Vec<String> = gates.map(|(_, gate)| key(&gate.label).short()).collect();
        let (excused, counted) = (excused.join(" "), counted.join(","));
        let file = shell::mark_file(&self.step.component, self.mark);
        let note = Command {
            component: self.step.component.clone(),
            label: "check the gates".to_owned(),
            run: format!("printf '%s\\n' {HAS_RUN} {excused} {COUNTED}{counted} >{file}\n").into(),
            timeout: STATE_SECONDS,
        };
        let command = if passed {
            (self.mark == DueMark::Apply && !self.awaited.is_empty()).then(|| Command {
                label: "note that the sites answer".to_owned(),
                run: format!("rm -f {}\n", shell::awaited_gates_file(&note.component)).into(),
                ..note.clone()
            })
        } else {
            Some(note)
        };
        MembershipStep {
            expects: None,
            commands: Vec::from_iter(command),
            clears: Vec::from_iter(passed.then_some(self.mark)),
            ..self.step.clone()
        }
    }
}
