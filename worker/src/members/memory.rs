//! What a keeper remembers from look to look. Losing it costs only time.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use windlass_core::ids::{ComponentName, NodeName};
use windlass_core::members::{Answer, ComponentLook, FailedStep, JobKind};

/// A join that fails may have copied a whole database, so it is tried ever more rarely.
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_mins(15);

const MOST_IN_A_ROW: u32 = 3;

pub(super) type DueStep = (NodeName, JobKind);

#[derive(Debug, Default)]
pub struct Memory {
    /// A step that failed is tried again; otherwise only by the next command.
    retries: bool,
    components: BTreeMap<ComponentName, Remembered>,
}

#[derive(Debug, Default)]
struct Remembered {
    answers: BTreeMap<NodeName, Option<Answer<NodeName>>>,
    /// Since when they are the same.
    since: Option<Timestamp>,
    /// With how often each has failed in a row.
    failed: BTreeMap<DueStep, (FailedStep, u32)>,
    /// How often each was done since nothing was due.
    done: BTreeMap<DueStep, u32>,
}

impl Memory {
    pub fn of_worker() -> Self {
        Self {
            retries: true,
            ..Self::default()
        }
    }

    /// Whether the answers have been the same for long enough.
    pub(super) fn is_settled(&mut self, look: &ComponentLook<'_>, now: Timestamp) -> bool {
        let own = self.of(look);
        if own.answers != *look.answers() {
            (own.answers, own.since) = (look.answers().clone(), None);
        }
        let same = now.duration_since(*own.since.get_or_insert(now));
        look.settle().is_none_or(|settle| same >= settle)
    }

    fn of(&mut self, look: &ComponentLook<'_>) -> &mut Remembered {
        self.components.entry(look.component.clone()).or_default()
    }

    /// The first step that need not wait. One that failed holds up the others of its machine, and a
    /// bootstrap all.
    pub(super) fn next(
        &mut self,
        look: &ComponentLook<'_>,
        due: &[DueStep],
        now: Timestamp,
    ) -> Option<DueStep> {
        let failed = &self.of(look).failed;
        let mut held: Vec<&NodeName> = Vec::new();
        for step @ (node, kind) in due {
            let about = match kind {
                JobKind::Forget(other) => other,
                _ => node,
            };
            let failure = failed.get(step).map(|(failure, _)| failure);
            let waits = failure.is_some_and(|own| own.again.is_none_or(|again| again > now));
            if waits && *kind == JobKind::Bootstrap {
                return None;
            }
            if !waits && !held.contains(&about) {
                return Some(step.clone());
            }
            held.push(about);
        }
        None
    }

    pub(super) fn fail(&mut self, look: &ComponentLook<'_>, step: DueStep, why: String) {
        let retries = self.retries;
        let failed = &mut self.of(look).failed;
        let times = failed.get(&step).map_or(0, |(_, times)| *times);
        let first = look.settle().unwrap_or(SignedDuration::from_secs(30));
        let pause = match step.1 {
            JobKind::Once => first / 2,
            _ => (first * (1 << times.min(10))).min(LONGEST_PAUSE),
        };
        let failure = FailedStep {
            step: step.1.words(&step.0),
            why,
            again: retries.then(|| Timestamp::now() + pause),
        };
        failed.insert(step, (failure, times + 1));
    }

    /// One that ends well again and again, and is due again each time, counts as failed.
    pub(super) fn done(&mut self, look: &ComponentLook<'_>, step: DueStep) {
        let own = self.of(look);
        let times = own.done.entry(step.clone()).or_default();
        *times += 1;
        if *times < MOST_IN_A_ROW {
            own.failed.remove(&step);
        } else {
            self.fail(look, step, "it ends well, and does not help".to_owned());
        }
    }

    /// The failures of the steps that are still due.
    pub(super) fn failures(
        &mut self,
        look: &ComponentLook<'_>,
        due: &[DueStep],
        settled: bool,
    ) -> Vec<FailedStep> {
        let Remembered { failed, done, .. } = self.of(look);
        done.retain(|_, _| !due.is_empty());
        failed.retain(|step, _| !settled || due.contains(step));
        let own = due.iter().filter_map(|step| failed.get(step));
        own.map(|(failure, _)| failure.clone()).collect()
    }

    /// A roll may have mended what failed.
    pub fn forget_failures(&mut self) {
        self.components
            .values_mut()
            .for_each(|own| own.failed.clear());
    }
}
