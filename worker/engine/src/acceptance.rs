//! What an owner can accept of a roll that was refused or rolled back.

use windlass_model::model::regressions::{RegressionId, RegressionKind};

use crate::outcome::Outcome;
use crate::plan::harm;
use crate::regression::{Regression, parse_entry};

/// Empty where the outcome has another reason.
pub fn reported(outcome: &Outcome) -> Vec<RegressionId> {
    match outcome {
        Outcome::Refused { findings } => findings.iter().filter_map(harm::entry).collect(),
        Outcome::RolledBack { failure, .. } if failure.what == Regression::FAILURE => {
            let lines = failure.log.iter();
            lines.filter_map(|line| parse_entry(line)).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether the entry only repeats, for one kind of client, that its page is broken for all.
pub fn is_implied(entry: &RegressionId, all: &[RegressionId]) -> bool {
    let is_cause = |other: &RegressionId| {
        other.kind == RegressionKind::SiteBroken && other.subject == entry.subject
    };
    matches!(
        entry.kind,
        RegressionKind::SlowClient | RegressionKind::ParallelClient
    ) && all.iter().any(is_cause)
}

/// The lines for `policy.accept` of a roll that was rolled back, without the implied ones.
pub fn entry_lines(outcome: &Outcome) -> Vec<String> {
    let all = reported(outcome);
    let lines = outcome
        .failure()
        .into_iter()
        .flat_map(|failure| &failure.log);
    lines
        .filter(|line| !parse_entry(line).is_some_and(|entry| is_implied(&entry, &all)))
        .cloned()
        .collect()
}
