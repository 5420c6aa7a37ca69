//! What happens around a step that takes long: which steps of other services begin beside it, and
//! when it counts as stalled.

use std::time::Duration;

use windlass_model::ids::{ComponentName, NodeName};

use super::check::MembershipCheck;
use super::check_policy::DueStep;
use super::step::StepKind;

/// Other services wait so long for a step.
pub const OVERDUE_AFTER: Duration = Duration::from_secs(60);
const STALLED_AFTER: Duration = Duration::from_secs(90);
/// An idle service writes less before it counts as stalled. At this rate, 20 GB take ten days.
const LEAST_BYTES: u64 = 2 << 20;

/// Whether the step stops no member that serves, and runs no action that gates judge.
pub fn leaves_serving_members(kind: &StepKind) -> bool {
    !matches!(kind, StepKind::Apply | StepKind::Once | StepKind::Remove)
}

#[derive(Debug, Clone)]
pub struct RunningStep {
    component: ComponentName,
    node: NodeName,
    may_overlap: bool,
    pub is_overdue: bool,
}

impl RunningStep {
    pub fn new(check: &MembershipCheck<'_>, (node, kind): &DueStep) -> Self {
        Self {
            component: check.component.clone(),
            node: node.clone(),
            may_overlap: check.may_overlap(kind),
            is_overdue: false,
        }
    }

    /// A node's lock admits two steps only if both may overlap.
    fn tolerates(&self, other: &Self) -> bool {
        self.component != other.component
            && ((self.may_overlap && other.may_overlap)
                || (self.is_overdue && self.node != other.node))
    }
}

/// As `StepBatch`, for steps that begin while others run.
#[derive(Debug)]
pub struct LaterBatch {
    running: Vec<RunningStep>,
    /// The components with a step, whether it runs or not.
    pending: Vec<ComponentName>,
}

impl LaterBatch {
    pub fn beside(running: Vec<RunningStep>) -> Self {
        Self {
            pending: running.iter().map(|it| it.component.clone()).collect(),
            running,
        }
    }

    pub fn admit(&mut self, check: &MembershipCheck<'_>, step: &DueStep) -> bool {
        let new = RunningStep::new(check, step);
        let admitted = leaves_serving_members(&step.1)
            && !self.pending.iter().any(|other| check.comes_after(other))
            && self.running.iter().all(|other| other.tolerates(&new));
        self.pending.push(check.component.clone());
        self.running.extend(admitted.then_some(new));
        admitted
    }
}

/// Follows how many bytes a step and its service have read and written.
#[derive(Debug, Default)]
pub struct StepWork {
    bytes: Option<u64>,
    /// The step's age when it had last made progress.
    worked_until: Duration,
}

impl StepWork {
    /// A step may pause for as long as it has worked, so that a short outage of a link does not
    /// cost a long transfer. The count also falls, when a process ends.
    pub fn is_stalled(&mut self, age: Duration, bytes: u64) -> bool {
        if self
            .bytes
            .is_none_or(|it| it.abs_diff(bytes) >= LEAST_BYTES)
        {
            (self.bytes, self.worked_until) = (Some(bytes), age);
        }
        age.saturating_sub(self.worked_until) >= STALLED_AFTER.max(self.worked_until)
    }
}

#[cfg(test)]
mod tests {
    use super::StepKind::{Apply, Join, Once, Remove, Start};
    use super::*;
    use crate::members::batch::tests::with_checks;
    use crate::plan::fixtures::node;

    type Step = (&'static str, &'static str, StepKind);

    /// The first step is overdue, and the others are offered.
    fn admitted(steps: &[Step]) -> String {
        let names = Vec::from_iter(steps.iter().map(|step| step.0));
        with_checks("out id=x position=1", true, &names, |checks| {
            let due = |index: usize| (node(steps[index].1), steps[index].2.clone());
            let mut batch = LaterBatch::beside(vec![RunningStep {
                is_overdue: true,
                ..RunningStep::new(&checks[0], &due(0))
            }]);
            let admitted = (1..steps.len()).filter(|at| batch.admit(&checks[*at], &due(*at)));
            Vec::from_iter(admitted.map(|at| names[at])).join(" ")
        })
    }

    #[test]
    fn only_other_independent_services_go_on_beside_an_overdue_step() {
        for (running, offered, expected) in [
            (("db", "a", Join), ("cache", "a", Join), "cache"),
            (("db", "a", Join), ("cache", "b", Start), "cache"),
            (("db", "a", Start), ("serial", "b", Join), "serial"),
            (("index", "a", Join), ("db", "b", Start), "db"),
            (("db", "a", Join), ("db", "b", Join), ""),
            (("db", "a", Join), ("index", "b", Join), ""),
            (("db", "a", Join), ("cache", "a", Start), ""),
            (("db", "a", Start), ("cache", "a", Join), ""),
            (("db", "a", Join), ("cache", "b", Apply), ""),
            (("db", "a", Join), ("cache", "b", Once), ""),
            (("db", "a", Join), ("cache", "b", Remove), ""),
        ] {
            let steps = [running, offered];
            assert_eq!(admitted(&steps), expected, "{steps:?}");
        }
    }

    #[test]
    fn later_steps_keep_their_order_among_themselves() {
        let hung = || ("cache", "a", Join);
        let overtaking = [hung(), ("db", "a", Start), ("index", "b", Join)];
        assert_eq!(admitted(&overtaking), "");
        let exclusive = [hung(), ("db", "b", Start), ("serial", "c", Start)];
        assert_eq!(admitted(&exclusive), "db");
    }

    #[test]
    fn a_step_stalls_after_a_pause_as_long_as_its_work() {
        for (bytes_a_second, for_seconds, expected) in [
            (0, 0, Some(105)),
            (5_000, 7200, Some(105)),
            (50_000, 7200, None),
            (10_000_000, 1800, Some(3600)),
        ] {
            let mut work = StepWork::default();
            let stalled = (15..=7200).step_by(15).find(|age: &u64| {
                let bytes = bytes_a_second * (*age).min(for_seconds);
                work.is_stalled(Duration::from_secs(*age), bytes)
            });
            assert_eq!(stalled, expected, "{bytes_a_second}");
        }
    }
}
