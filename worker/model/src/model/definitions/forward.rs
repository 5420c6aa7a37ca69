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

/// TCP or UDP ports that nodes forward to another machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "WrittenForward")]
pub struct Forward {
    /// The ports, such as `25`, `6000-6010` or `27015/udp`.
    pub listen: Several<PortRange>,
    /// The nodes that listen.
    pub on: Placement,
    /// The target.
    pub to: At<Target>,
    /// The addresses, CIDR ranges and network names that may connect. The carrier enforces this,
    /// not the firewall. Default: everyone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow: Option<Several<Client>>,
    /// Settings for the carrier, under its name.
    #[serde(skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
}

/// TCP or UDP ports that nodes forward to another machine.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Forward", deny_unknown_fields)]
#[schemars(inline)]
pub(in crate::model) struct WrittenForward {
    /// The ports, such as `25`, `6000-6010` or `27015/udp`.
    listen: Several<PortRange>,
    /// The nodes that listen.
    pub(in crate::model) on: PlacementForm,
    /// The target.
    pub(in crate::model) to: At<WrittenTarget>,
    /// The addresses, CIDR ranges and network names that may connect. The carrier enforces this,
    /// not the firewall. Default: everyone.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    allow: Option<Several<Client>>,
    /// Settings for the carrier, under its name.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    vars: OwnVars,
    /// The carrier. This component must be on every listening node, and support every protocol of
    /// `listen` (WL194). Default: `haproxy` for TCP, `nat` for UDP.
    pub(in crate::model) by: Option<At<ComponentName>>,
}

impl From<WrittenForward> for Forward {
    fn from(written: WrittenForward) -> Self {
        let to = written.to.with(());
        let WrittenTarget {
            node,
            network,
            address,
            port,
            proxy_protocol,
            ..
        } = written.to.value;
        Self {
            listen: written.listen,
            on: written.on.into(),
            to: to.with(Target {
                node,
                network,
                address,
                port,
                proxy_protocol,
            }),
            allow: written.allow,
            vars: written.vars,
        }
    }
}

/// The target of a forward. Set one of `stack`, `node` and `address`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Target", deny_unknown_fields)]
pub(in crate::model) struct WrittenTarget {
    /// A stack that publishes the port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::model) stack: Option<At<Label>>,
    /// A node of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node: Option<At<NodeName>>,
    /// The network of the node's address. It is optional if the node is in an `internal` network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    network: Option<At<Label>>,
    /// An address, or a name that is resolved at run time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    address: Option<At<Host>>,
    /// The target's port. Default: the port that the client used, or the stack's only port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    port: Option<At<Port>>,
    /// Sends the client's address with the PROXY protocol, which the target must expect.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    proxy_protocol: Option<At<ProxyProtocol>>,
}

/// The target of a forward. Set either `node` or `address`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    /// A node of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<At<NodeName>>,
    /// The network of the node's address. It is optional if the node is in an `internal` network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// An address, or a name that is resolved at run time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<Host>>,
    /// The target's port. Default: the port that the client used.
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
