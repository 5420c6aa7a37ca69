//! Reads from an outcome what is left to do: nothing, a person's word, or a correction.

use windlass_engine::outcome::Outcome;
use windlass_engine::plan::ReviewState;
use windlass_engine::roll::history::ChangeFate;
use windlass_model::codes::plan::{
    CANCELLED, DIVERGED, FROZEN, HELD, LOCKED, QUARANTINED, UNFINISHED,
};
use windlass_model::codes::{Code, nodes};
use windlass_model::finding::{Finding, Severity};
use windlass_model::ids::short_commit;
use windlass_model::reason::ReviewBlock;

use super::Preview;
use super::refusal::first_error;

/// The roll after the merge.
#[derive(Debug, Clone, Copy)]
pub struct PostMerge<'a> {
    /// The preview from before the merge.
    pub reviewed: &'a Preview,
    /// The plan after the merge, if it differs from what was reviewed.
    pub planned: Option<&'a Preview>,
    /// A person read that plan, and released it.
    pub released: bool,
    pub outcome: &'a Outcome,
    /// What the branch's other rolls add. `None`: the outcome says it all.
    pub sequel: Option<&'a Sequel>,
    /// Names the roll in hidden lines, so that people are told of it once. Empty: nobody gets a
    /// notice.
    pub roll: &'a str,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sequel {
    /// The nodes run the release, but not everything serves yet.
    Deploying,
    /// An earlier change failed in the same way, and is still on the branch.
    Inherited(Culprit),
    /// The roll included other changes, and the likely causes are among those.
    Shared,
    /// The merge was not rolled out, but this later commit was.
    Later { commit: String, fate: ChangeFate },
}

/// The commit whose roll showed a failure first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Culprit {
    pub commit: String,
    /// The pull request that it merges.
    pub pull_request: Option<u64>,
}

impl std::fmt::Display for Culprit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.pull_request {
            Some(number) => write!(f, "pull request {number}"),
            None => write!(f, "commit {}", short_commit(&self.commit)),
        }
    }
}

/// Whether the merge is good, and only waits for a person to release it.
pub fn waits(outcome: &Outcome) -> bool {
    is_refused_for(outcome, &[HELD, DIVERGED])
}

/// Whether the outcome only says that a bundle is in quarantine. How it was rolled back says more.
pub fn repeats(outcome: &Outcome) -> bool {
    is_refused_for(outcome, &[QUARANTINED])
}

fn is_refused_for(outcome: &Outcome, codes: &[Code]) -> bool {
    let Outcome::Refused { findings } = outcome else {
        return false;
    };
    let mut errors = findings
        .iter()
        .filter(|found| found.severity == Severity::Error)
        .peekable();
    errors.peek().is_some() && errors.all(|found| codes.contains(&found.code))
}

/// What a good merge waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WaitsFor<'a> {
    /// The person who holds this pull request.
    Holder(&'a str),
    /// Somebody who reads what was not reviewed in it, and releases that.
    Review,
    /// Another pull request, which is held or not reviewed; the finding's words.
    Other(&'a str),
}

impl<'a> WaitsFor<'a> {
    pub(super) fn of(after: &PostMerge<'a>) -> Option<Self> {
        let Outcome::Refused { findings } = after.outcome else {
            return None;
        };
        if !waits(after.outcome) {
            return None;
        }
        let number = after.reviewed.pull_request.number;
        let mut held = findings.iter().filter(|found| found.code == HELD);
        if let Some(holder) = held.clone().find_map(|found| holder(found, number)) {
            return Some(Self::Holder(holder));
        }
        let is_unreviewed = after.planned.is_some() || ReviewState::waits(findings, number);
        match held.next() {
            Some(other) => Some(Self::Other(&other.message)),
            None if is_unreviewed => Some(Self::Review),
            None => first_error(findings.iter()).map(|found| Self::Other(&found.message)),
        }
    }
}

/// Who holds this very pull request.
fn holder(held: &Finding, pull_request: u64) -> Option<&str> {
    match ReviewBlock::parse(&held.message)? {
        ReviewBlock::Held {
            pull_request: number,
            by,
        } if number == pull_request => Some(by),
        _ => None,
    }
}

/// Whether somebody must act who may not know it yet. Who holds a merge, freezes or locks the
/// cluster knows; and what was called off, or met another roll, is tried again by itself.
pub(super) fn needs_a_person(after: &PostMerge<'_>) -> bool {
    let by_itself = [HELD, FROZEN, LOCKED, CANCELLED, UNFINISHED, nodes::FENCED];
    match after.outcome {
        Outcome::Stuck { .. } => true,
        Outcome::RolledBack { .. } => after.outcome.quarantines(),
        Outcome::Refused { .. } => match WaitsFor::of(after) {
            Some(waits) => waits == WaitsFor::Review,
            None => !is_refused_for(after.outcome, &by_itself),
        },
        Outcome::Unchanged { .. }
        | Outcome::RolledOut { .. }
        | Outcome::Overtaken { .. }
        | Outcome::TakenBack { .. } => false,
    }
}
