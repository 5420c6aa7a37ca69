//! Connects a membership check to the policy.

use std::collections::BTreeMap;

use windlass_model::ids::NodeName;

use super::answer::Answer;
use super::check::MembershipCheck;
use super::policy::{MembershipMemory, MembershipView, PolicyStep};
use super::standing::FailedStep;
use super::step::StepKind;
use super::table::Wait;

pub type DueStep = (NodeName, StepKind);
type Answers = BTreeMap<NodeName, Option<Answer<NodeName>>>;
pub type ComponentView = MembershipView<Answers, DueStep>;
pub type ComponentMemory = MembershipMemory<Answers, DueStep>;

impl PolicyStep for DueStep {
    type Node = NodeName;

    fn subject(&self) -> &NodeName {
        match self {
            (_, StepKind::Forget(other)) => other,
            (node, _) => node,
        }
    }

    fn is_bootstrap(&self) -> bool {
        self.1 == StepKind::Bootstrap
    }

    fn is_polled(&self) -> bool {
        self.1 == StepKind::Once
    }
}

impl MembershipCheck<'_> {
    /// `checks`: those of all components, since one may wait for another.
    pub fn view(&self, checks: &[MembershipCheck<'_>]) -> ComponentView {
        // Another worker's step. The node's lock does not keep those apart that may overlap.
        let waits = checks
            .iter()
            .any(|check| check.is_busy() && self.comes_after(check.component));
        let due = |settled| {
            let mut steps = self.due(settled, |name, node| {
                let mut checks = checks.iter();
                checks.any(|check| check.component == name && check.is_in(node))
            });
            steps.retain(|(_, kind)| match kind {
                StepKind::Join => !waits,
                StepKind::Bootstrap => !(waits && self.may_overlap(kind)),
                _ => true,
            });
            steps
        };
        MembershipView {
            answers: self.answers().clone(),
            settle: self.settle(),
            early_steps: due(false),
            settled_steps: due(true),
            split_brain: matches!(self.decide(true).wait, Some(Wait::Two(_))),
            in_transition: self.is_changing(),
            connected: None,
        }
    }
}

impl ComponentView {
    pub fn is_split_brain(&self) -> bool {
        self.split_brain
    }

    /// The failures of the steps that are still due.
    pub fn failures(&self, memory: &ComponentMemory) -> Vec<FailedStep> {
        let failed = self.settled_steps.iter().filter_map(|step @ (node, kind)| {
            let failure = memory.failure(step)?;
            Some(FailedStep {
                step: kind.words(node),
                why: failure.error.to_string(),
                again: failure.retry_at,
            })
        });
        failed.collect()
    }

    /// Leaves a step to a later check, without counting it as failed.
    pub fn postpone(&mut self, step: &DueStep) {
        self.early_steps.retain(|due| due != step);
        self.settled_steps.retain(|due| due != step);
    }
}
