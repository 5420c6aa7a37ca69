//! `forwards/<name>.yaml`: ports that lead elsewhere.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::access::{Client, not_empty};
use super::own_vars::OwnVars;
use super::placement::{Listeners, Placement};
use crate::ids::{ComponentName, NodeName};
use crate::model::names::{Host, Label};
use crate::model::ports::PortRange;
use crate::model::scalars::{Port, Several};
use crate::yaml::At;

/// TCP or UDP ports that nodes forward to another machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Forward {
    /// The ports, such as `25`, `6000-6010` or `27015/udp`.
    pub listen: Several<PortRange>,
    /// The nodes that listen.
    on: Listeners,
    /// The target.
    pub to: At<Target>,
    /// The addresses, CIDR ranges and network names that may connect. The carrier enforces this,
    /// not the firewall. Default: everyone.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub allow: Option<Several<Client>>,
    /// Settings for the carrier, under its name.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
    /// The carrier. This component must be on every listening node, and support every protocol of
    /// `listen` (WL194). Default: `haproxy` for TCP, `nat` for UDP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<At<ComponentName>>,
    /// The nodes that `on.roles` stands for. `resolve_roles` sets it.
    #[serde(skip)]
    pub(in crate::model) chosen: Vec<At<NodeName>>,
    /// The nodes on which `to.stack` publishes the port. `compose::forwards` sets it, and makes the
    /// first `to.node`.
    #[serde(skip)]
    pub instances: Vec<NodeName>,
    /// Whether the service of its stack has `x-stopped`. `compose::forwards` sets it.
    #[serde(skip)]
    pub is_stopped: bool,
}

impl Forward {
    /// The nodes that listen.
    pub fn placement(&self) -> Placement {
        match &self.on {
            Listeners::Role(role) => Placement::Role(role.clone()),
            Listeners::Nodes(nodes) => Placement::Nodes(nodes.clone()),
            Listeners::Roles(_) => Placement::Nodes(self.chosen.clone()),
        }
    }

    pub(in crate::model) fn roles(&self) -> Option<&[At<Label>]> {
        match &self.on {
            Listeners::Roles(roles) => Some(roles.as_slice()),
            Listeners::Role(_) | Listeners::Nodes(_) => None,
        }
    }

    /// The name in `to.stack`.
    pub fn stack(&self) -> Option<&str> {
        self.to.stack.as_ref().map(|name| name.as_str())
    }

    /// Whether the target stack has these very ports on the node. The firewall then opens them, and
    /// no carrier listens.
    pub fn is_direct(&self, listen: PortRange, node: &NodeName) -> bool {
        let is_same = |port: At<Port>| [listen.first, listen.last] == [port.get(); 2];
        self.instances.contains(node) && self.to.port.is_none_or(is_same)
    }

    /// The node to which `listener` forwards: itself if it runs the target stack.
    pub fn target_of(&self, listener: &NodeName) -> Option<&NodeName> {
        let local = self.instances.iter().find(|node| *node == listener);
        local.or(self.to.node.as_deref())
    }
}

/// The target of a forward. Set one of `stack`, `node` and `address`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    /// A stack that publishes the port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stack: Option<At<Label>>,
    /// A node of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<At<NodeName>>,
    /// The network of the node's address. It is optional if the node is in an `internal` network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// An address, or a name that is resolved at run time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<Host>>,
    /// The target's port. Default: the port that the client used, or the stack's only port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<At<Port>>,
    /// Sends the client's address with the PROXY protocol, which the target must expect.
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
    /// The text format.
    V1,
    /// The binary format.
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
