//! `nodes/<name>.yaml`: a machine, and how the worker reaches it.

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use crate::ids::NodeName;
use crate::model::names::{Host, Label, UserName};
use crate::model::retired::Retired;
use crate::model::scalars::{OneOrMany, Port, Several};
use crate::yaml::At;

/// A machine of the cluster, named after its file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// Components and definitions select nodes by role. An unused role gets a warning (WL227).
    pub roles: Vec<At<Label>>,
    /// The address in each network that clients, other nodes and the worker connect to.
    pub addresses: BTreeMap<Label, At<IpAddr>>,
    /// Behind NAT: the address in each network that `ip addr` shows. Default: `addresses`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub listen: BTreeMap<Label, At<IpAddr>>,
    /// How the worker logs in.
    pub ssh: Ssh,
    /// `soon` removes the node's addresses from the zones; `true` also removes its roles. Default:
    /// `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retired: Option<At<Retired>>,
    /// Values for templates. Values under a component's name override that component's variables.
    #[serde(default)]
    pub vars: Map<String, Value>,
}

impl Node {
    /// The nodes through which the worker reaches it, in the order in which they are tried.
    pub fn jumps(&self) -> impl Iterator<Item = &At<NodeName>> + Clone {
        self.ssh.jump.iter()
    }

    /// Whether it runs only what all nodes have.
    pub fn is_retired(&self) -> bool {
        self.retired.is_some_and(|at| at.value == Retired::Yes)
    }

    /// Whether its addresses have left the zones.
    pub fn is_leaving(&self) -> bool {
        self.retired.is_some_and(|at| at.value != Retired::No)
    }
}

/// The SSH connection to the node. Set either `network` or `address`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ssh {
    /// Connects to the node's address in this network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<At<Label>>,
    /// Connects to this host name or address, which need not be in a network of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<At<Host>>,
    /// The port that the worker connects to.
    #[serde(default = "ssh_port")]
    pub port: At<Port>,
    /// The ports that sshd listens on, behind port forwarding or while you change the port.
    /// Default: `port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<At<OneOrMany<Port>>>,
    /// The node to connect through, as with `ssh -J`. Several nodes are tried in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "jump_nodes")]
    #[schemars(with = "Option<Several<NodeName>>")]
    pub jump: Vec<At<NodeName>>,
    /// The login name.
    #[serde(default = "ssh_user")]
    pub user: UserName,
    /// The public host keys, as in `/etc/ssh/ssh_host_*_key.pub`. Any other key is refused.
    pub host_keys: Vec<At<String>>,
    /// Runs the agent through `sudo -n`.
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

fn jump_nodes<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<At<NodeName>>, D::Error> {
    let written = Option::<Several<NodeName>>::deserialize(from)?;
    match written.as_deref() {
        Some([]) => Err(D::Error::custom(
            "the list is empty: name a jump node, or remove `jump`",
        )),
        nodes => Ok(nodes.unwrap_or_default().to_vec()),
    }
}

fn ssh_port() -> At<Port> {
    At::nowhere(Port::new(22))
}

fn ssh_user() -> UserName {
    UserName::root()
}
