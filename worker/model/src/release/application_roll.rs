//! What the plan of an application roll, and each release that it stages, knows about the roll.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Check, CheckOn, ReleaseMeta};
use crate::gate::{Gate, Probe};
use crate::ids::ComponentName;

/// A roll that changes only applications.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplicationRoll {
    /// The components whose files change.
    pub components: BTreeSet<ComponentName>,
    /// The components that connect the nodes. Their gates show a partition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tunnels: Vec<ComponentName>,
}

impl ApplicationRoll {
    /// Whether the gate is a command of a component that the roll leaves alone.
    pub fn is_bystander(&self, gate: &Gate) -> bool {
        matches!(gate.probe, Probe::Command { .. }) && !self.components.contains(&gate.component)
    }

    /// The checks that a node runs on a staged release, each with its index among all checks.
    pub fn node_checks(release: &ReleaseMeta) -> impl Iterator<Item = (usize, &Check)> {
        let roll = release.application_roll.as_ref();
        let checks = release.components.iter().flat_map(|it| &it.checks);
        checks.enumerate().filter(move |(_, check)| {
            let is_changed = |roll: &Self| roll.components.contains(&check.command.component);
            check.on != CheckOn::Worker && roll.is_none_or(is_changed)
        })
    }
}
