//! How a component stands between rolls: what `status`, a roll's end and the worker's log tell.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::ids::{ComponentName, NodeName};

use super::table::Wait;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "ComponentStanding")]
pub struct Standing {
    pub component: ComponentName,
    /// Those that have it or took part; empty for a component without `members`.
    pub machines: Vec<MachineStanding>,
    /// When a machine was in for the first time.
    #[schemars(with = "Option<String>")]
    pub founded: Option<Timestamp>,
    pub wait: Option<Wait<NodeName>>,
    /// Since when something is waited for, if a membership check has recorded it.
    #[schemars(with = "Option<String>")]
    pub since: Option<Timestamp>,
    /// The node for `windlass bootstrap`, once it has waited for longer than a boot takes.
    pub choice: Option<NodeName>,
    /// What is to be done next, in words.
    pub next: Vec<String>,
    pub failed: Vec<FailedStep>,
    /// Entries of `watch` that do not hold.
    pub watched: Vec<Watched>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct MachineStanding {
    pub node: NodeName,
    pub is_in: bool,
    /// Its answer, or why there is none.
    pub says: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct FailedStep {
    /// "vps2 joins".
    pub step: String,
    pub why: String,
    /// When the worker tries again.
    #[schemars(with = "Option<String>")]
    pub again: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Watched {
    pub label: String,
    pub seen: String,
}

impl Standing {
    pub fn is_well(&self) -> bool {
        let all_in = self.machines.iter().all(|machine| machine.is_in);
        all_in && self.wait.is_none() && self.next.is_empty() && self.watched.is_empty()
    }

    /// Whether it has members, and none of them is in.
    pub fn is_down(&self) -> bool {
        !self.machines.is_empty() && !self.machines.iter().any(|machine| machine.is_in)
    }
}
