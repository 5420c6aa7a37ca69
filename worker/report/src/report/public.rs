//! What anybody may read: a notification's target, a forge, and a reader who has not signed in.
//! That excludes what programs have printed and the paths that visitors have requested, because
//! both can hold a visitor's data.
//!
//! Reports and nodes store both within their reasons, so `public_reason` takes the stored forms
//! apart. A sentence marks them when it is made (`Text::private`, `Step::evidence`).

use windlass_engine::outcome::{Outcome, RollFailure};
use windlass_engine::regression::Regression;
use windlass_model::codes::nodes::STEP_FAILED;
use windlass_model::finding::Finding;
use windlass_model::reason::{CommandEnd, ExplainedFailure, UnnamedRoute};

/// Takes the place of a cause, so that the reason keeps its form and its command.
const WITHHELD: &str = "(withheld)";

pub trait Public {
    /// The same without its private parts.
    #[must_use]
    fn public(&self) -> Self;
}

/// A stored reason without a command's output, a cause and a route's path.
pub fn public_reason(reason: &str) -> String {
    let kept = match ExplainedFailure::parse(reason) {
        Some(explained) => explained.with_cause(reason, WITHHELD),
        None => {
            let ends = [
                CommandEnd::before_output(reason),
                ExplainedFailure::before_cause(reason),
            ];
            let shortest = ends.into_iter().flatten().min_by_key(|kept| kept.len());
            shortest.unwrap_or(reason).to_owned()
        }
    };
    UnnamedRoute::replace_all(&kept)
}

impl Public for Outcome {
    fn public(&self) -> Self {
        let mut outcome = self.clone();
        match &mut outcome {
            Self::RolledBack { failure, .. } => *failure = failure.public(),
            Self::Refused { findings } => *findings = findings.iter().map(Public::public).collect(),
            Self::Stuck { nodes, failure } => {
                *failure = failure.public();
                for stuck in nodes {
                    stuck.why = public_reason(&stuck.why);
                }
            }
            Self::Unchanged { .. }
            | Self::RolledOut { .. }
            | Self::Overtaken { .. }
            | Self::TakenBack { .. } => {}
        }
        outcome
    }
}

impl Public for RollFailure {
    fn public(&self) -> Self {
        // The log of a regression has its entries for `windlass accept`, which the worker wrote.
        let entries = self.log.iter().filter(|_| self.what == Regression::FAILURE);
        Self {
            message: public_reason(&self.message),
            log: entries.map(|entry| public_reason(entry)).collect(),
            ..self.clone()
        }
    }
}

impl Public for Finding {
    fn public(&self) -> Self {
        Self {
            message: public_reason(&self.message),
            hint: self.hint.clone().filter(|_| !has_log_in_hint(self)),
            ..self.clone()
        }
    }
}

impl<T: Public> Public for Option<T> {
    fn public(&self) -> Self {
        self.as_ref().map(T::public)
    }
}

impl<T: Public> Public for Vec<T> {
    fn public(&self) -> Self {
        self.iter().map(T::public).collect()
    }
}

/// The hint of a failed step is the last line of the node's log.
pub(super) fn has_log_in_hint(finding: &Finding) -> bool {
    finding.code == STEP_FAILED
}

#[cfg(test)]
#[path = "public_tests.rs"]
mod tests;
