//! How definitions say where something is.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::NodeName;
use crate::model::names::Label;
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
