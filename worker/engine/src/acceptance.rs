//! What an owner can accept of a roll that was refused or rolled back.

use windlass_model::model::regressions::RegressionId;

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
