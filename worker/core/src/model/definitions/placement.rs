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

/// Where an application runs: on nodes, or on machines that are none.
#[derive(Deserialize, JsonSchema)]
#[serde(rename = "Upstream", rename_all = "lowercase")]
pub(super) enum UpstreamForm {
    /// Every node with this role.
    Role(At<Label>),
    /// Exactly these nodes.
    Nodes(Vec<At<NodeName>>),
    /// Machines that are no nodes: addresses, or names that are looked up while the edge runs.
    Address(Several<Host>),
    /// The nodes on which this stack publishes its port.
    Stack(#[expect(dead_code, reason = "checked here, read with the stacks")] At<Label>),
}

/// The nodes of a stack are filled in once the stacks are read.
pub(super) fn upstream<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Upstream>, D::Error> {
    Ok(Option::deserialize(from)?.map(|form| match form {
        UpstreamForm::Role(role) => Upstream::Role(role),
        UpstreamForm::Nodes(nodes) => Upstream::Nodes(nodes),
        UpstreamForm::Address(addresses) => Upstream::Address(addresses),
        UpstreamForm::Stack(_) => Upstream::Nodes(Vec::new()),
    }))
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
