//! The record that the nodes keep of the applications' releases. It is written before each roll, so
//! the nodes' own turn records tell the result even if the worker dies.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::fence::generation;
use windlass_model::ids::{Digest, NodeName};
use windlass_model::release::RolledFiles;

use super::choice::{RollCause, RollChoice, RollPurpose};
use super::state::{AppChange, LeftOutReason, ReleaseState};
use crate::outcome::Outcome;
use crate::plan::Plan;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseRecord {
    /// The copy with the highest counts.
    pub serial: u64,
    before: ReleaseState,
    /// The latest roll that had turns.
    trial: Option<Trial>,
    /// The releases that each node may run. Any other comes from a roll that wrote no record.
    known: BTreeMap<NodeName, BTreeSet<Digest>>,
    /// So does a release of a later generation.
    generation: u64,
    /// What the releases lack that 0.5.0 has rolled, because they do not say so themselves.
    noted: BTreeMap<Digest, RolledFiles>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Trial {
    choice: RollChoice,
    turns: PlannedTurns,
    verdict: Option<TrialVerdict>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedTurns {
    pub(super) bundle: Digest,
    /// 0 if no node has a turn.
    pub(super) generation: u64,
    /// The nodes that get another release.
    pub(super) targets: BTreeMap<NodeName, Digest>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TrialVerdict {
    Passed,
    Waits,
    Failed,
    /// It failed, and some nodes keep it, as with `on_failure: stop`.
    Stopped,
}

/// What a node reports that has a release.
#[derive(Debug, Clone)]
pub struct NodeReleases {
    pub name: NodeName,
    pub release: Digest,
    pub files: RolledFiles,
    /// The generation of the roll that brought the release; 0 if unknown.
    pub generation: u64,
    /// The generation and the release of its latest turn, if that was rolled back for a fault.
    pub rejected: Option<(u64, Digest)>,
    pub record: Option<ReleaseRecord>,
}

impl PlannedTurns {
    pub fn of(plan: &Plan) -> Self {
        let turns = plan.turns.values();
        let changing = turns.filter(|turn| turn.base != Some(turn.target));
        Self {
            bundle: plan.bundle,
            generation: match plan.turns.is_empty() {
                true => 0,
                false => generation(plan.fence),
            },
            targets: changing
                .map(|it| (it.node.clone(), it.target))
                .collect_map(),
        }
    }
}

impl TrialVerdict {
    /// `None` if the outcome says nothing of the release.
    pub fn of(outcome: &Outcome) -> Option<Self> {
        match outcome {
            Outcome::RolledOut { .. } | Outcome::Unchanged { .. } => Some(Self::Passed),
            _ if outcome.was_called_off() => None,
            Outcome::RolledBack { kept, .. } if !kept.is_empty() => Some(Self::Stopped),
            Outcome::RolledBack { .. } if outcome.waits_for_action() => Some(Self::Waits),
            Outcome::RolledBack { .. } => Some(Self::Failed),
            _ => None,
        }
    }
}

impl Trial {
    fn running(&self, nodes: &[NodeReleases]) -> usize {
        let runs = |node: &&NodeReleases| self.turns.targets.get(&node.name) == Some(&node.release);
        nodes.iter().filter(runs).count()
    }

    /// A pass is not final, because the owner can roll it back.
    fn verdict(&self, nodes: &[NodeReleases]) -> Option<TrialVerdict> {
        let (turns, running) = (&self.turns, self.running(nodes));
        let is_rejected = nodes.iter().any(|node| {
            node.rejected.is_some_and(|(generation, release)| {
                generation >= turns.generation && turns.targets.get(&node.name) == Some(&release)
            })
        });
        match self.verdict {
            Some(TrialVerdict::Failed | TrialVerdict::Waits) => self.verdict,
            _ if is_rejected && running == 0 => Some(TrialVerdict::Failed),
            _ if is_rejected => Some(TrialVerdict::Stopped),
            _ if running == turns.targets.len() => Some(TrialVerdict::Passed),
            verdict => verdict,
        }
    }

    /// Changes that have failed together are each tried alone, unless the owner has undone them.
    fn left_out(&self, reason: LeftOutReason) -> Vec<AppChange> {
        let tried = &self.choice.tried;
        let failed = tried.iter().map(|change| AppChange {
            reason: match tried.len() {
                2.. if self.verdict != Some(TrialVerdict::Passed) => LeftOutReason::Untried,
                _ => reason,
            },
            bundle: Some(self.turns.bundle),
            ..change.clone()
        });
        self.choice.left_out.iter().cloned().chain(failed).collect()
    }
}

impl ReleaseRecord {
    pub fn newest(nodes: &[NodeReleases]) -> Option<&Self> {
        let copies = nodes.iter().filter_map(|node| node.record.as_ref());
        copies.max_by_key(|record| record.serial)
    }

    pub fn state(&self, nodes: &[NodeReleases]) -> ReleaseState {
        let mut state = self.recorded_state(nodes);
        if let Some(node) = self.unrecorded(nodes) {
            let files = self.files_of(node);
            let is_absent = |area: &String| files.earlier.contains_key(area);
            state.left_out.retain(|it| it.areas.iter().all(is_absent));
            state.live = Some(files.clone());
        }
        state
    }

    /// The changes whose roll has failed and left them on some nodes, so that they cannot be left out.
    pub fn stopped(&self, nodes: &[NodeReleases]) -> &[AppChange] {
        let trial = self
            .trial
            .as_ref()
            .filter(|_| self.unrecorded(nodes).is_none());
        let trial = trial.filter(|it| it.verdict(nodes) == Some(TrialVerdict::Stopped));
        trial
            .map(|it| it.choice.tried.as_slice())
            .unwrap_or_default()
    }

    /// The node with the newest release that the record does not know, as after a manual roll.
    fn unrecorded<'n>(&self, nodes: &'n [NodeReleases]) -> Option<&'n NodeReleases> {
        let newest = nodes.iter().map(|node| node.generation).max()?;
        let mut nodes = nodes.iter().filter(|node| node.generation == newest);
        nodes.find(|node| {
            // A node that has been away since the first record has no entry.
            let known = self.known.get(&node.name);
            self.serial == 0
                || newest > self.generation
                || known.is_some_and(|releases| !releases.contains(&node.release))
        })
    }

    fn recorded_state(&self, nodes: &[NodeReleases]) -> ReleaseState {
        let Some(trial) = &self.trial else {
            return self.before.clone();
        };
        let (verdict, before) = (trial.verdict(nodes), &self.before);
        let left_out = match verdict {
            Some(TrialVerdict::Passed) => return passed(&trial.choice),
            _ if trial.choice.tried.is_empty() => before.left_out.clone(),
            Some(TrialVerdict::Failed) => trial.left_out(LeftOutReason::Failed),
            Some(TrialVerdict::Waits) => trial.left_out(LeftOutReason::Waiting),
            // What some nodes run cannot be left out. The quarantine keeps it from the others.
            Some(TrialVerdict::Stopped) => trial.choice.left_out.clone(),
            None => before.left_out.clone(),
        };
        let is_undone = matches!(verdict, Some(TrialVerdict::Failed | TrialVerdict::Waits));
        ReleaseState {
            live: before.live.clone(),
            left_out,
            is_mixed: !is_undone && trial.running(nodes) > 0,
            has_caught_up: verdict.is_some() && trial.choice.purpose == RollPurpose::CatchUp,
        }
    }

    /// The first record, from the notes of 0.5.0. `nodes` have the files that those name.
    pub fn of_notes(state: ReleaseState, nodes: &[NodeReleases]) -> Self {
        Self {
            noted: nodes
                .iter()
                .map(|it| (it.release, it.files.clone()))
                .collect_map(),
            ..Self::default().with_state(state, nodes)
        }
    }

    pub fn files_of<'a>(&'a self, node: &'a NodeReleases) -> &'a RolledFiles {
        let noted = self.noted.get(&node.release);
        noted
            .filter(|it| it.commit == node.files.commit)
            .unwrap_or(&node.files)
    }

    /// The next record, which has this state and no roll.
    fn with_state(&self, state: ReleaseState, nodes: &[NodeReleases]) -> Self {
        let mut known = self.known.clone();
        known.extend(
            nodes
                .iter()
                .map(|it| (it.name.clone(), [it.release].into())),
        );
        let mut noted = self.noted.clone();
        noted.retain(|release, _| known.values().any(|all| all.contains(release)));
        let generations = nodes.iter().map(|node| node.generation);
        Self {
            serial: self.serial.saturating_add(1),
            generation: generations.fold(self.generation, u64::max),
            before: state,
            trial: None,
            known,
            noted,
        }
    }

    /// The record to store before this roll.
    #[must_use]
    pub fn before_roll(
        &self,
        nodes: &[NodeReleases],
        choice: RollChoice,
        turns: PlannedTurns,
    ) -> Self {
        if turns.generation == 0 {
            return self.without_turns(nodes, choice, turns);
        }
        let mut next = self.with_state(self.state(nodes), nodes);
        next.generation = next.generation.max(turns.generation);
        for (node, release) in &turns.targets {
            next.known.entry(node.clone()).or_default().insert(*release);
        }
        next.trial = Some(Trial {
            choice,
            turns,
            verdict: None,
        });
        next
    }

    /// A commit that changes no node joins the last roll, which is what a rollback would undo.
    fn without_turns(
        &self,
        nodes: &[NodeReleases],
        choice: RollChoice,
        turns: PlannedTurns,
    ) -> Self {
        let is_recorded = self.unrecorded(nodes).is_none();
        let last = self.trial.as_ref();
        let last = last.filter(|it| is_recorded && it.verdict(nodes) == Some(TrialVerdict::Passed));
        let mut next = match last {
            Some(_) => self.clone(),
            None => self.with_state(passed(&choice), nodes),
        };
        let turns = PlannedTurns {
            bundle: turns.bundle,
            ..last.map_or(turns, |last| last.turns.clone())
        };
        let tried = last.map(|it| it.choice.tried.clone()).unwrap_or_default();
        next.trial = Some(Trial {
            choice: RollChoice { tried, ..choice },
            turns,
            verdict: Some(TrialVerdict::Passed),
        });
        next.serial = self.serial.saturating_add((next != *self).into());
        next
    }

    /// Adds how the roll of this bundle has ended. Returns the roll that must follow.
    pub fn conclude(&mut self, bundle: Digest, verdict: TrialVerdict) -> Option<RollCause> {
        let trial = self.trial.as_mut().filter(|it| it.turns.bundle == bundle)?;
        let is_news = trial.verdict.is_none();
        if is_news {
            trial.verdict = Some(verdict);
            self.serial = self.serial.saturating_add(1);
        }
        match verdict {
            TrialVerdict::Passed => trial.choice.next,
            _ if !is_news => None,
            _ if trial.choice.purpose == RollPurpose::CatchUp => trial.choice.next,
            // The roll may have carried a renewal, a returned node, or another application.
            TrialVerdict::Failed | TrialVerdict::Waits => {
                (!trial.choice.tried.is_empty()).then_some(RollCause::FollowUp)
            }
            TrialVerdict::Stopped => None,
        }
    }
}

fn passed(choice: &RollChoice) -> ReleaseState {
    ReleaseState {
        live: Some(choice.files.clone()),
        left_out: choice.left_out.clone(),
        is_mixed: false,
        has_caught_up: choice.purpose == RollPurpose::CatchUp,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stopped_roll_has_stopped_changes() {
        use TrialVerdict::{Failed, Passed, Stopped};
        for (verdict, expected) in [
            (Some(Stopped), 1),
            (Some(Failed), 0),
            (Some(Passed), 0),
            (None, 0),
        ] {
            let trial = Trial {
                choice: RollChoice {
                    files: RolledFiles::whole("a"),
                    purpose: RollPurpose::Deploy,
                    tried: vec![AppChange::default()],
                    left_out: Vec::new(),
                    next: None,
                },
                turns: PlannedTurns {
                    bundle: Digest::of(b""),
                    generation: 1,
                    targets: [("vps1".parse().unwrap(), Digest::of(b""))].into(),
                },
                verdict,
            };
            let record = ReleaseRecord {
                trial: Some(trial),
                ..ReleaseRecord::default()
            };
            assert_eq!(record.stopped(&[]).len(), expected, "{verdict:?}");
        }
    }
}
