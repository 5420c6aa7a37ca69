//! What a revocation has achieved, from which its last lines and its exit code follow.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;

use super::plan::{OwnerReason, Renewal, RenewalPlan};

/// Why the removed keys can still use a secret that Windlass renews.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RenewalFailure {
    KeysStillWork,
    RevocationNotLive,
    Postponed(BTreeSet<NodeName>),
    TakenBack,
    Behind(BTreeSet<NodeName>),
    Unreachable(BTreeSet<NodeName>),
    /// With the command that repeats the task.
    Task(String),
    Error(String),
}

#[derive(Default)]
pub(super) struct RevocationOutcome {
    /// The machines that the revoked SSH keys no longer open.
    pub(super) locked: Vec<String>,
    pub(super) renewals: Vec<(Renewal, Option<RenewalFailure>)>,
    pub(super) left: BTreeMap<String, OwnerReason>,
    /// The failures of all other steps.
    pub(super) errors: Vec<String>,
}

impl RevocationOutcome {
    /// `plan` is made from the nodes' last answers. `failures` are those of this run, by each
    /// renewal's first secret.
    pub(super) fn add_renewals(
        &mut self,
        plan: RenewalPlan,
        failures: &BTreeMap<String, RenewalFailure>,
    ) {
        self.left = plan.left;
        for renewal in plan.renewals {
            let failure = renewal.secrets.iter().find_map(|name| failures.get(name));
            let failure = failure
                .cloned()
                .or_else(|| RenewalFailure::seen_in(&renewal));
            self.renewals.push((renewal, failure));
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.errors.is_empty() && self.renewals.iter().all(|(_, failure)| failure.is_none())
    }
}

impl RenewalFailure {
    /// What the nodes' answers alone show.
    pub(super) fn seen_in(renewal: &Renewal) -> Option<Self> {
        if renewal.is_on_all_nodes() {
            None
        } else if renewal.is_postponed {
            Some(Self::Postponed(renewal.unreachable.clone()))
        } else if renewal.rolls.is_empty() {
            Some(Self::Unreachable(renewal.unreachable.clone()))
        } else {
            Some(Self::Behind(renewal.behind.clone()))
        }
    }
}
