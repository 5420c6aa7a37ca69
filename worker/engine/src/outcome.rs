//! How a roll ended. Exit code, journal, log, status, API and notifications all report this one
//! value, so that they cannot disagree.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::codes::plan::CANCELLED;
use windlass_model::finding::{Findings, Location};
use windlass_model::ids::NodeName;

use crate::plan::Skipped;
use windlass_model::reason::{NotYet, RollbackReason, StuckReason};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "outcome", rename_all = "kebab-case")]
pub enum Outcome {
    /// Every node held its release already.
    Unchanged { skipped: Vec<Skipped> },
    RolledOut {
        nodes: Vec<NodeName>,
        /** Left out of the roll; behind now. */
        skipped: Vec<Skipped>,
        /** The edges whose requests a soak could not count in full, with the reason. */
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        uncounted: BTreeMap<NodeName, String>,
    },
    RolledBack {
        failure: RollFailure,
        /** Nodes that were touched and hold their old release again. */
        nodes: Vec<NodeName>,
        /** Nodes that were done before the failure and keep the new release (`on_failure: stop`). */
        kept: Vec<NodeName>,
        /** Those of `nodes` that have their previous files, but have not applied them yet. */
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deferred: Vec<NodeName>,
    },
    /// It ended before all nodes had their turns, because another roll goes on from there.
    Overtaken {
        /** The commit that is rolled instead. */
        by: String,
        /** Nodes that had their turn and hold this roll's release. */
        nodes: Vec<NodeName>,
        /** Nodes whose turn had not come. */
        left: Vec<NodeName>,
    },
    /// A person took turns back (`windlass rollback`).
    TakenBack {
        /** Hold what they held before their turns. */
        nodes: Vec<NodeName>,
        /** Those of `nodes` that have their previous files, but have not applied them yet. */
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deferred: Vec<NodeName>,
    },
    /// Nothing was touched.
    Refused { findings: Findings },
    /// A person must act.
    Stuck {
        nodes: Vec<StuckNode>,
        failure: Option<RollFailure>,
    },
}

/// What made a roll go back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Failure")]
pub struct RollFailure {
    pub node: NodeName,
    /// "gates", "activate", "confirm" …
    pub step: String,
    /// The gate or command that failed.
    pub what: String,
    /// What was seen.
    pub message: String,
    /// The last lines of the service's log.
    pub log: Vec<String>,
    /// How the worker tried to reach the node in vain, where it went back for want of a word from it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attempts: Vec<ConnectAttempts>,
    /// Where to look first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<Cause>,
}

/// Attempts to reach a node that ended in the same words.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Attempt")]
pub struct ConnectAttempts {
    pub times: u32,
    /// With address and port: "ssh: connect to host 192.0.2.7 port 22: Connection refused".
    pub message: String,
}

/// A place in the cluster repository that has to do with a failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cause {
    pub at: Location,
    /// "probably this port: nothing answers there", "changed in this roll".
    pub why: String,
}

impl std::fmt::Display for Cause {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Location { file, line, .. } = &self.at;
        match line {
            0 => write!(f, "{file}: {}", self.why),
            line => write!(f, "{file}:{line}: {}", self.why),
        }
    }
}

impl std::fmt::Display for ConnectAttempts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.times {
            1 => write!(f, "tried once: {}", self.message),
            times => write!(f, "tried {times} times: {}", self.message),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StuckNode {
    pub node: NodeName,
    pub why: String,
    /// What a person must do.
    pub mend: String,
}

/// `RollFailure::step` of a roll that was stopped.
const CANCEL: &str = "cancel";
/// `RollFailure::what` of the kinds that no gate or command names.
const DECLINED: &str = "the node refused";
const ROLLED_BACK_ITSELF: &str = "went back by itself";

/// What kind of event made a roll go back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// It says nothing against the release.
    Cancelled,
    /// Nor does this: an action with `once: first` cannot be done yet, or an outage has interfered.
    Waits,
    /// The node refused a step before it changed anything.
    Declined,
    /// The node's rollback timer or its recovery after a boot did it.
    RolledBackItself,
    GateOrStep,
}

impl StuckNode {
    /// Whether nobody knows what the node holds.
    pub fn is_silent(&self) -> bool {
        matches!(self.reason(), StuckReason::Unreachable(_))
    }

    /// Whether another roll has the node, and ends its turn.
    pub fn is_taken_over(&self) -> bool {
        matches!(self.reason(), StuckReason::TakenOver(_))
    }

    pub fn reason(&self) -> StuckReason<'_> {
        StuckReason::parse(&self.why)
    }
}

impl RollFailure {
    /// A failure without log, attempts and causes.
    pub fn new(node: &NodeName, step: &str, what: &str, message: &str) -> Self {
        Self {
            node: node.clone(),
            step: step.to_owned(),
            what: what.to_owned(),
            message: message.to_owned(),
            log: Vec::new(),
            attempts: Vec::new(),
            causes: Vec::new(),
        }
    }

    pub(crate) fn cancelled(node: &NodeName, message: &str) -> Self {
        Self::new(node, CANCEL, "cancelled", message)
    }

    pub(crate) fn declined(node: &NodeName, step: &str, message: &str) -> Self {
        Self::new(node, step, DECLINED, message)
    }

    pub(crate) fn rolled_back_itself(node: &NodeName, reason: &str) -> Self {
        Self::new(node, "confirm", ROLLED_BACK_ITSELF, reason)
    }

    /// What the nodes store when they roll back because of it.
    pub(crate) fn rollback_reason(&self) -> String {
        let (node, message) = (&self.node, self.message.as_str());
        if self.waits() {
            return RollbackReason::Cancelled(&NotYet(message).to_string()).to_string();
        }
        if self.is_cancelled() {
            return RollbackReason::Cancelled(&format!("{node}: {message}")).to_string();
        }
        let what = &self.what;
        RollbackReason::Failed {
            what,
            node,
            message,
        }
        .to_string()
    }

    /// What helps to explain it: a line for each attempt and cause.
    pub fn explained(&self) -> Vec<String> {
        let attempts = self.attempts.iter().map(ConnectAttempts::to_string);
        let causes = self.causes.iter().map(Cause::to_string);
        attempts.chain(causes).collect()
    }

    /// What failed, and where. A gate's label names its node already.
    pub fn place(&self) -> String {
        let on_node = format!(" on {}", self.node);
        let what = self.what.strip_suffix(&on_node).unwrap_or(&self.what);
        format!("{what}{on_node}")
    }

    /// Stored as a cancellation, which no worker quarantines.
    pub fn waiting(node: &NodeName, message: &str) -> Self {
        Self::new(node, CANCEL, NotYet::STEP, message)
    }

    pub fn kind(&self) -> FailureKind {
        match (self.step.as_str(), self.what.as_str()) {
            (CANCEL, NotYet::STEP) => FailureKind::Waits,
            (CANCEL, _) => FailureKind::Cancelled,
            (_, DECLINED) => FailureKind::Declined,
            (_, ROLLED_BACK_ITSELF) => FailureKind::RolledBackItself,
            _ => FailureKind::GateOrStep,
        }
    }

    pub fn is_cancelled(&self) -> bool {
        self.kind() == FailureKind::Cancelled
    }

    pub fn waits(&self) -> bool {
        self.kind() == FailureKind::Waits
    }
}

impl Outcome {
    /// 0: done, or nothing to do. 1: findings, rolled back, overtaken, or an unfinished manual
    /// rollback. 3: stuck. 2 is a usage error, which no outcome is.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::TakenBack { deferred, .. } if !deferred.is_empty() => 1,
            Self::Unchanged { .. } | Self::RolledOut { .. } | Self::TakenBack { .. } => 0,
            Self::RolledBack { .. } | Self::Overtaken { .. } | Self::Refused { .. } => 1,
            Self::Stuck { .. } => 3,
        }
    }

    /// What made it go back, or leave nodes stuck.
    pub fn failure(&self) -> Option<&RollFailure> {
        match self {
            Self::RolledBack { failure, .. } => Some(failure),
            Self::Stuck { failure, .. } => failure.as_ref(),
            Self::Unchanged { .. }
            | Self::RolledOut { .. }
            | Self::Overtaken { .. }
            | Self::TakenBack { .. }
            | Self::Refused { .. } => None,
        }
    }

    /// The nodes on which a rollback has not finished, so that they can still run the new release.
    pub fn deferred(&self) -> &[NodeName] {
        match self {
            Self::RolledBack { deferred, .. } | Self::TakenBack { deferred, .. } => deferred,
            Self::Unchanged { .. }
            | Self::RolledOut { .. }
            | Self::Overtaken { .. }
            | Self::Refused { .. }
            | Self::Stuck { .. } => &[],
        }
    }

    /// Whether the bundle goes into quarantine: it failed, and was not merely cancelled.
    pub fn quarantines(&self) -> bool {
        let failure = self.failure();
        failure.is_some_and(|failure| !failure.is_cancelled() && !failure.waits())
    }

    /// Whether the roll ended for another reason than a fault of the release.
    pub fn was_called_off(&self) -> bool {
        match self {
            Self::Overtaken { .. } => true,
            Self::RolledBack { failure, .. } => failure.is_cancelled(),
            Self::Refused { findings } => findings.iter().any(|found| found.code == CANCELLED),
            Self::Unchanged { .. }
            | Self::RolledOut { .. }
            | Self::TakenBack { .. }
            | Self::Stuck { .. } => false,
        }
    }

    /// The outcome's word, the same in all outputs.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Unchanged { .. } => "unchanged",
            Self::RolledOut { .. } => "rolled out",
            Self::RolledBack { .. } => "rolled back",
            Self::Overtaken { .. } => "overtaken",
            Self::TakenBack { .. } => "taken back",
            Self::Refused { .. } => "refused",
            Self::Stuck { .. } => "stuck",
        }
    }

    /// Whether it went back because an action cannot be done yet, or during an outage. The same is
    /// tried again later.
    pub fn waits_for_action(&self) -> bool {
        matches!(self, Self::RolledBack { failure, .. } if failure.waits())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cancellation_is_stored_as_one_whatever_a_component_is_called() {
        let node = "vps1".parse().unwrap();
        for gate in ["cancelled-orders: up on vps1", "cancelled: up on vps1"] {
            let failure = RollFailure::new(&node, "gates", gate, "503");
            assert_eq!(failure.kind(), FailureKind::GateOrStep);
            assert!(!RollbackReason::is_cancelled(&failure.rollback_reason()));
        }
        let stopped = RollFailure::cancelled(&node, "stopped");
        assert!(RollbackReason::is_cancelled(&stopped.rollback_reason()));
    }

    #[test]
    fn a_failure_names_its_node_once() {
        let failure = |what: &str| RollFailure::new(&"vps1".parse().unwrap(), "gates", what, "");
        for what in ["app: true", "app: true on vps1"] {
            assert_eq!(failure(what).place(), "app: true on vps1");
        }
        let of_another = failure("app: true on vps10").place();
        assert_eq!(of_another, "app: true on vps10 on vps1");
    }
}
