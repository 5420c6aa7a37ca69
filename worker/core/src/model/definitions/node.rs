//! `nodes/<name>.yaml`: a machine, and how the worker reaches it.

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::ids::NodeName;
use crate::model::jumps;
use crate::model::names::{Host, Label, UserName};
use crate::model::retired::Retired;
use crate::model::scalars::{OneOrMany, Port, Several};
use crate::yaml::At;

/// A machine of the cluster; its name is the file's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// What the node is for; components and sites choose nodes by role.
    pub roles: Vec<At<Label>>,
    /// Name of a network → the node's address in it.
    pub addresses: BTreeMap<Label, At<IpAddr>>,
    /// Name of a network → what `ip addr` shows, where a provider or router translates the address in `addresses`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub listen: BTreeMap<Label, At<IpAddr>>,
    pub ssh: Ssh,
    /// The machine goes: `soon` takes its addresses out of the zones, `true` its roles as well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retired: Option<At<Retired>>,
    /// Values for templates; those of a component stand under its name.
    #[serde(default)]
    pub vars: Map<String, Value>,
}

impl Node {
    /// Whether it runs only what all nodes have.
    pub fn is_retired(&self) -> bool {
        self.retired.is_some_and(|at| at.value == Retired::Yes)
    }

    /// Whether its addresses have left the zones.
    pub fn is_leaving(&self) -> bool {
        self.retired.is_some_and(|at| at.value != Retired::No)
    }
}

/// How the worker reaches the node. One of `network` and `address`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ssh {
    /// The node's address in this network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// A host name or address that stands in no network of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<Host>>,
    /// Where the worker dials.
    #[serde(default = "ssh_port")]
    pub port: At<Port>,
    /// Where sshd itself listens, a port or a list, if that is not `port` alone: behind a router, or while the port moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<At<OneOrMany<Port>>>,
    /// Another node through which the worker connects, as with `ssh -J`. That node dials the address and port.
    /// Several are tried in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "jumps::first")]
    #[schemars(with = "Option<Several<NodeName>>")]
    pub jump: Option<At<NodeName>>,
    #[serde(default = "ssh_user")]
    pub user: UserName,
    /// The node's public host keys as in /etc/ssh/ssh_host_*_key.pub; any other is refused.
    pub host_keys: Vec<At<String>>,
    /// Run the agent through `sudo -n`.
    #[serde(default)]
    pub sudo: bool,
}

impl Ssh {
    /// The ports of sshd itself, each once.
    pub fn listens(&self) -> Vec<u16> {
        let own = self.listen.iter().flat_map(|listen| listen.iter());
        let mut ports = Vec::new();
        for port in own.map(|port| port.get()) {
            if !ports.contains(&port) {
                ports.push(port);
            }
        }
        if ports.is_empty() {
            ports.push(self.port.get());
        }
        ports
    }
}

fn ssh_port() -> At<Port> {
    At::nowhere(Port::new(22))
}

fn ssh_user() -> UserName {
    UserName::root()
}
