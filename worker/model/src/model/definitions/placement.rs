//! How definitions say where something is.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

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
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Placement", rename_all = "lowercase")]
pub(in crate::model) enum PlacementForm {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
    /// Every node with at least one of these roles.
    Roles(Vec<At<Label>>),
}

/// The nodes of `roles` are filled in once the nodes are read.
impl From<PlacementForm> for Placement {
    fn from(form: PlacementForm) -> Self {
        match form {
            PlacementForm::Role(role) => Self::Role(role),
            PlacementForm::Nodes(nodes) => Self::Nodes(nodes),
            PlacementForm::Roles(_) => Self::Nodes(Vec::new()),
        }
    }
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
}

/// Where an application runs: on nodes or on external machines.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Upstream", rename_all = "lowercase")]
pub(in crate::model) enum UpstreamForm {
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

impl UpstreamForm {
    /// The nodes of a stack or of `roles` are filled in once all files are read.
    pub(in crate::model) fn into_upstream(self) -> Upstream {
        match self {
            Self::Role(role) => Upstream::Role(role),
            Self::Nodes(nodes) => Upstream::Nodes(nodes),
            Self::Address(addresses) => Upstream::Address(addresses),
            Self::Stack(_) | Self::Roles(_) => Upstream::Nodes(Vec::new()),
        }
    }
}

pub(super) fn upstream<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Upstream>, D::Error> {
    Ok(Option::deserialize(from)?.map(UpstreamForm::into_upstream))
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
