//! Which nodes a component means.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::definitions::Node;
use super::names::Label;
use crate::ids::NodeName;
use crate::yaml::At;

/// Which nodes have a component.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Selector {
    /// Every node.
    All,
    /// Every node with this role.
    Role(At<Label>),
    /// Every node with at least one of these roles.
    Roles(Vec<At<Label>>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
}

impl Selector {
    pub fn roles(&self) -> &[At<Label>] {
        match self {
            Self::Role(role) => std::slice::from_ref(role),
            Self::Roles(roles) => roles,
            Self::All | Self::Nodes(_) => &[],
        }
    }

    pub fn covers(&self, name: &NodeName, node: &Node) -> bool {
        match self {
            Self::All => true,
            Self::Role(role) => node.has_role(role.as_str()),
            Self::Roles(roles) => roles.iter().any(|role| node.has_role(role.as_str())),
            Self::Nodes(names) => !node.is_retired() && names.iter().any(|own| own.value == *name),
        }
    }
}
