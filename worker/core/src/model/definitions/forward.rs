//! `forwards/<name>.yaml`: ports that lead elsewhere.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::placement::Placement;
use crate::ids::NodeName;
use crate::model::names::Label;
use crate::model::scalars::Port;
use crate::yaml::At;

/// A TCP port of some nodes that leads elsewhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Forward {
    pub listen: At<Port>,
    /// The nodes that listen.
    pub on: Placement,
    pub to: Target,
}

/// A node's address in a network, or an address outside the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<At<NodeName>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<IpAddr>>,
    pub port: At<Port>,
}
