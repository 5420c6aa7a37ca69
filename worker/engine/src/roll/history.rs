//! Traces a failure to the change that caused it. Every roll includes the whole branch, so the newest
//! commit is not always the cause.

use std::collections::BTreeSet;

use windlass_model::gate::subject;
use windlass_model::reason::GateFailure;
use windlass_model::snapshot::Snapshot;

use super::event::TurnAction;
use crate::acceptance::reported;
use crate::outcome::{Outcome, RollFailure};
use crate::plan::{Plan, Turn};

/// What later commits have made of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeFate {
    Kept,
    Edited,
    Reverted,
}

impl ChangeFate {
    /// Of the change from `before` to `after`. Other edits of the same files do not count.
    pub fn of(before: &Snapshot, after: &Snapshot, later: &Snapshot) -> Self {
        let paths = before.entries.keys().chain(after.entries.keys());
        let changed: BTreeSet<&String> = paths
            .filter(|path| before.file(path) != after.file(path))
            .collect();
        let mut fates = changed
            .into_iter()
            .map(|path| Self::of_file([before, after, later].map(|side| side.file(path))));
        let first = fates.next().unwrap_or(Self::Kept);
        if fates.all(|fate| fate == first) {
            first
        } else {
            Self::Edited
        }
    }

    fn of_file(versions: [Option<&[u8]>; 3]) -> Self {
        let [before, after, later] = versions;
        if later == after {
            return Self::Kept;
        }
        if later == before {
            return Self::Reverted;
        }
        let [before, after, later] = versions.map(|bytes| {
            BTreeSet::from_iter(bytes.unwrap_or_default().split(|byte| *byte == b'\n'))
        });
        let (kept, undone): (Vec<&[u8]>, Vec<&[u8]>) = before
            .symmetric_difference(&after)
            .copied()
            .filter(|line| !line.is_empty())
            .partition(|line| later.contains(line) == after.contains(line));
        // A line that is gone may have been rewritten, unless the line that it replaced is back.
        let new_keys = BTreeSet::from_iter(later.difference(&before).map(|line| first_word(line)));
        let may_be_rewritten = before.is_subset(&after)
            && undone
                .iter()
                .any(|line| new_keys.contains(&first_word(line)));
        match (kept.is_empty(), undone.is_empty()) {
            (false, true) => Self::Kept,
            (true, false) if !may_be_rewritten => Self::Reverted,
            _ => Self::Edited,
        }
    }
}

fn first_word(line: &[u8]) -> Option<&[u8]> {
    line.split(u8::is_ascii_whitespace)
        .find(|word| !word.is_empty())
}

/// Whether the outcome speaks against the commit's content, and so against every commit that keeps it.
pub fn is_rejection(outcome: &Outcome) -> bool {
    outcome.quarantines()
        || matches!(outcome, Outcome::TakenBack { nodes, .. } if !nodes.is_empty())
        || !reported(outcome).is_empty()
}

/// Whether the later outcome shows no fault that the earlier one did not, on whichever node.
pub fn fails_alike(earlier: &Outcome, later: &Outcome) -> bool {
    let (known, found) = (reported(earlier), reported(later));
    if !found.is_empty() {
        return found.iter().all(|id| known.contains(id));
    }
    let both = earlier.failure().zip(later.failure());
    earlier.quarantines() && both.is_some_and(|(one, other)| symptom(one) == symptom(other))
}

/// The gate, or what the step printed without times and process numbers.
fn symptom(failure: &RollFailure) -> String {
    let probing = [TurnAction::Before, TurnAction::Gates, TurnAction::Soak];
    // One gate reports the crashes of all applications.
    let is_explained = GateFailure::parse(&failure.message) == GateFailure::Fatal;
    if !is_explained && probing.iter().any(|act| act.word() == failure.step) {
        return subject(&failure.what, &failure.node).to_owned();
    }
    failure.message.replace(|c: char| c.is_ascii_digit(), "")
}

/// Limits the reasons of the plan's changes to the files that differ between two commits. The planner
/// compares with each node's release, which may be much older and lists only the files that it uses.
pub fn narrow_reasons(plan: &mut Plan, before: &Snapshot, now: &Snapshot) {
    for turn in plan.turns.values_mut() {
        narrow_turn(turn, before, now);
    }
}

fn narrow_turn(turn: &mut Turn, before: &Snapshot, now: &Snapshot) {
    let mut reasons = turn.changes.iter().flat_map(|change| &change.because);
    // The node was skipped earlier, so the older edits are its reasons.
    let catches_up = reasons.all(|(file, _)| before.file(file) == now.file(file));
    for change in &mut turn.changes {
        change.because.retain_mut(|(file, how)| {
            let word = match (before.file(file), now.file(file)) {
                // Not a file of the repository.
                (None, None) => return true,
                (old, new) if old == new => return catches_up && how != "removed",
                (None, Some(_)) => "new",
                (Some(_), None) => "removed",
                (Some(_), Some(_)) => "changed",
            };
            word.clone_into(how);
            true
        });
    }
}
