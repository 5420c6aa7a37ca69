//! What the owner has chosen for a node that is added or removed.

use std::net::IpAddr;

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;

use crate::setup::host_key::HostKeyTrust;
use crate::setup::login::Destination;

pub(super) const WORKER_ROLE: &str = "windlass-worker";

/// What is empty follows from the machine and the other nodes.
pub struct NodeAddition {
    pub name: Option<NodeName>,
    pub destination: Destination,
    pub roles: Vec<Label>,
    /// Also the roles of the other nodes, without asking.
    pub same_roles: bool,
    pub addresses: Vec<IpAddr>,
    pub trust: HostKeyTrust,
    pub no_commit: bool,
}

pub struct NodeRemoval {
    pub name: NodeName,
    /// The machine no longer exists, so all steps are taken at once.
    pub gone: bool,
    pub no_commit: bool,
}
