//! How definitions say where something is.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::NodeName;
use crate::model::names::{Host, Label};
use crate::model::scalars::Several;
use crate::yaml::At;

/// Which nodes: those of a role, or these.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Placement {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
}

/// Which nodes: those of some roles, or these.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Placement", rename_all = "lowercase")]
pub(crate) enum Listeners {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
    /// Every node with at least one of these roles.
    Roles(Vec<At<Label>>),
}

/// Where an application runs: on nodes or on external machines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Upstream {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
    /// External machines, by address or by a name that the edge resolves at run time.
    Address(Several<Host>),
    /// The nodes on which this stack publishes its port.
    Stack(At<Label>),
    /// Every node with at least one of these roles.
    Roles(Vec<At<Label>>),
}
