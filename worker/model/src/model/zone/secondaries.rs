//! The servers that fetch a zone: nodes, and servers of others. These get NOTIFY and transfers, and
//! no roll waits for them.

use std::borrow::Cow;
use std::fmt;
use std::net::IpAddr;
use std::ops::Deref;

use ipnet::IpNet;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::ids::NodeName;
use crate::model::definitions::Placement;
use crate::model::names::Label;
use crate::yaml::At;

/// Dereferences to the placement of the nodes among them, which may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "Written")]
pub struct Secondaries {
    /// `None` where none of `role`, `roles` and `nodes` is written.
    pub placement: Option<Placement>,
    /// `resolve_roles` puts the nodes that have these into `placement`.
    pub(in crate::model) roles: Option<Vec<At<Label>>>,
    pub address: Vec<At<SecondaryAddress>>,
    pub key: Option<At<String>>,
}

/// Choose nodes with `role`, `roles` or `nodes`, external servers with `address`, or both.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Written {
    /// Every node with this role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    role: Option<At<Label>>,
    /// Every node with at least one of these roles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    roles: Option<Vec<At<Label>>>,
    /// Exactly these nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    nodes: Option<Vec<At<NodeName>>>,
    /// External servers. An address gets NOTIFY and transfers; a CIDR range gets only transfers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    address: Vec<At<SecondaryAddress>>,
    /// The secret with the TSIG key for external servers. Their transfers then need the key, and
    /// may come from any address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<At<String>>,
}

impl Secondaries {
    pub fn is_left_out(&self) -> bool {
        *self == Self::default()
    }
}

impl Deref for Secondaries {
    type Target = Placement;
    fn deref(&self) -> &Placement {
        static NO_NODES: Placement = Placement::Nodes(Vec::new());
        self.placement.as_ref().unwrap_or(&NO_NODES)
    }
}

impl TryFrom<Written> for Secondaries {
    type Error = &'static str;
    fn try_from(written: Written) -> Result<Self, Self::Error> {
        if written.role.is_some() && written.nodes.is_some() {
            return Err("`secondaries` has both `role` and `nodes`: keep one of them");
        }
        if written.roles.is_some() && (written.role.is_some() || written.nodes.is_some()) {
            return Err("`secondaries` has `roles` beside `role` or `nodes`: keep one of them");
        }
        let unresolved = written.roles.as_ref().map(|_| Vec::new());
        let nodes = written.nodes.or(unresolved).map(Placement::Nodes);
        Ok(Self {
            placement: written.role.map(Placement::Role).or(nodes),
            roles: written.roles,
            address: written.address,
            key: written.key,
        })
    }
}

impl From<Secondaries> for Written {
    fn from(secondaries: Secondaries) -> Self {
        let (role, nodes) = match secondaries.placement {
            Some(Placement::Role(role)) => (Some(role), None),
            Some(Placement::Nodes(nodes)) => (None, Some(nodes)),
            None => (None, None),
        };
        Self {
            role,
            roles: None,
            nodes,
            address: secondaries.address,
            key: secondaries.key,
        }
    }
}

impl JsonSchema for Secondaries {
    fn schema_name() -> Cow<'static, str> {
        "Secondaries".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Written::json_schema(generator)
    }
}

/// One server, or the network that a provider fetches zones from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SecondaryAddress(IpNet);

impl SecondaryAddress {
    /// `None` for a network.
    pub fn single(self) -> Option<IpAddr> {
        (self.0.prefix_len() == self.0.max_prefix_len()).then(|| self.0.addr())
    }
}

impl TryFrom<String> for SecondaryAddress {
    type Error = String;
    fn try_from(written: String) -> Result<Self, String> {
        let single = written.parse::<IpAddr>().map(IpNet::from);
        let why = match single.or_else(|_| written.parse::<IpNet>()) {
            Ok(net) if net != net.trunc() => format!("write `{}` or `{}`", net.addr(), net.trunc()),
            Ok(net) if !net.addr().is_unspecified() && !net.addr().is_multicast() => {
                return Ok(Self(net));
            }
            _ => {
                "write the IP address that its operator gives for zone transfers, without a port; \
                  its name goes into `nameservers`"
                    .to_owned()
            }
        };
        let shown: String = written.chars().take(80).collect();
        Err(format!("{shown:?} is not the address of a server: {why}"))
    }
}

impl From<SecondaryAddress> for String {
    fn from(address: SecondaryAddress) -> Self {
        address.to_string()
    }
}

impl fmt::Display for SecondaryAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.single() {
            Some(address) => address.fmt(f),
            None => self.0.fmt(f),
        }
    }
}

impl JsonSchema for SecondaryAddress {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "SecondaryAddress".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[0-9A-Fa-f.:]+(/[0-9]{1,3})?$" })
    }
}
