//! `forwards/<name>.yaml`: ports that lead elsewhere.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::access::{Client, not_empty};
use super::own_vars::OwnVars;
use super::placement::{Placement, PlacementForm};
use crate::ids::{ComponentName, NodeName};
use crate::model::names::{Host, Label};
use crate::model::ports::PortRange;
use crate::model::scalars::{Port, Several};
use crate::yaml::At;

/// Ports of some nodes that lead elsewhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "WrittenForward")]
pub struct Forward {
    /// `25`, `6000-6010`, `27015/udp`, or a list of them.
    pub listen: Several<PortRange>,
    /// The nodes that listen.
    pub on: Placement,
    pub to: At<Target>,
    /// Who may connect: addresses, CIDRs and names of `networks`. Absent: everyone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow: Option<Several<Client>>,
    /// Lines of your own, below the name of the component that writes them.
    #[serde(skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
}

/// Ports of some nodes that lead elsewhere.
#[derive(Deserialize, JsonSchema)]
#[serde(rename = "Forward", deny_unknown_fields)]
#[schemars(inline)]
pub(in crate::model) struct WrittenForward {
    /// `25`, `6000-6010`, `27015/udp`, or a list of them.
    listen: Several<PortRange>,
    /// The nodes that listen.
    pub(in crate::model) on: PlacementForm,
    to: At<Target>,
    /// Who may connect: addresses, CIDRs and names of `networks`. Absent: everyone.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    allow: Option<Several<Client>>,
    /// Lines of your own, below the name of the component that writes them.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    vars: OwnVars,
    /// The component that carries it. Absent: the node's usual one for the protocol.
    pub(in crate::model) by: Option<At<ComponentName>>,
}

impl From<WrittenForward> for Forward {
    fn from(written: WrittenForward) -> Self {
        Self {
            listen: written.listen,
            on: written.on.into(),
            to: written.to,
            allow: written.allow,
            vars: written.vars,
        }
    }
}

/// A node's address in a network, or an address outside the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<At<NodeName>>,
    /// May be left out where the node is in one of the cluster's `internal` networks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// An address, or a name that is looked up while the forward runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<Host>>,
    /// Absent: the one that the client came to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<At<Port>>,
    /// Tells the target the client's address. The target must expect it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub proxy_protocol: Option<At<ProxyProtocol>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ProxyProtocol {
    /// A line of text.
    V1,
    /// Binary.
    V2,
}

impl ProxyProtocol {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::V1 => "v1",
            Self::V2 => "v2",
        }
    }
}
