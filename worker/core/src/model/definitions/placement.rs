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

/// Where an application runs: on nodes, or on machines that are none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Upstream {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
    /// Machines that are no nodes: addresses, or names that are looked up while the edge runs.
    Address(Several<Host>),
}

impl Upstream {
    pub(super) fn placement(&self) -> Option<Placement> {
        match self {
            Self::Role(role) => Some(Placement::Role(role.clone())),
            Self::Nodes(nodes) => Some(Placement::Nodes(nodes.clone())),
            Self::Address(_) => None,
        }
    }
}
