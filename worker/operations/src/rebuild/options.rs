//! What the owner has asked of a rebuild.

use std::net::IpAddr;

use windlass_model::ids::NodeName;

use crate::backup::offsite_copy::OffsiteCopy;
use crate::remote_worker::InstallOptions;
use crate::setup::host_key::HostKeyTrust;

pub struct RebuildOptions {
    /// `None`: all empty machines, which must include every member of their clustered services.
    pub only: Option<NodeName>,
    /// The public addresses of the new machines that do not have those of the old ones.
    pub addresses: Vec<(NodeName, IpAddr)>,
    /// The copy that the owner has named as the source of the newest commits.
    pub offsite: Option<OffsiteCopy>,
    /// The checkout was just made from that copy.
    pub is_cloned: bool,
    /// The time that the data is restored to. `None`: the last backups.
    pub until: Option<String>,
    pub trust: HostKeyTrust,
    pub yes: bool,
    pub install: InstallOptions,
}
