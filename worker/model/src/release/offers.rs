//! What components offer on their nodes. Others read it: the firewall opens these ports, and a
//! preview shows which are open to everyone.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::finding::Location;
use crate::ids::{ComponentName, NodeName};
use crate::model::ports::{PortRange, Protocol};

/// The name that stands for the machine itself where a network is named.
pub const LOCAL: &str = "local";

/// A port, or a range of ports, that a component listens on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OfferedPort {
    pub node: NodeName,
    pub component: ComponentName,
    pub protocol: Protocol,
    pub first: u16,
    /// The same as `first` for a single port.
    pub last: u16,
    /// The network on which it listens: `local` for the machine itself; `None`: all of them.
    pub on: Option<String>,
    pub to: Audience,
    /// `false`: the component only opens the port, for something else.
    pub listens: bool,
    /// The owner's line that it follows from.
    pub at: Location,
}

/// Who may connect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Audience {
    Everyone,
    Nodes(Vec<NodeName>),
}

impl OfferedPort {
    /// "5432/tcp", "6000:6010/udp".
    pub fn port(&self) -> String {
        self.range().to_string()
    }

    pub fn range(&self) -> PortRange {
        PortRange {
            protocol: self.protocol,
            first: self.first,
            last: self.last,
        }
    }
}
